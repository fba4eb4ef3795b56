# Training in sequence (arXiv:2310.10047) on two cores of a CPU; lab/studies/words/README.md has what it gains:
#   quorum train sequential --config words-sequential-cpu -o runs/words
# The model learns to answer short word problems with programs such as `answer=86-49`, which take few tokens.
# Expect the weighted vote to beat the majority vote by about four points.
# Most of the problems are ASDiv's, whose licence excludes commercial use.
generator:
  model: {from: HuggingFaceTB/SmolLM2-135M}
  lora: {rank: 32, alpha: 32}
  data: [{path: "words:train", fields: {problem: problem, solution: program}}]
  validation: {path: "words:validation", every: 170, max_tokens: 32}
  batch: {tokens: 512}
  optimizer: {lr: 1.0e-3, schedule: linear, warmup_steps: 10}
  run: {epochs: 2, checkpoint_every: 50}
samples: {problems: "words:train", num_samples: 8, temperature: 1.0, max_tokens: 32}
validation_samples: {problems: "words:validation", num_samples: 16, temperature: 0.8, max_tokens: 32}
evaluator:
  lora: {rank: 32, alpha: 32}
  data: {max_candidates: 4}
  loss: {margin: 1.0}  # or {cross_entropy: 1.0}
  validation: {every: null}
  batch: {tokens: 512}
  optimizer: {lr: 5.0e-4, schedule: linear, warmup_steps: 10}
  run: {epochs: 1, checkpoint_every: 50}
again:
  max_steps: 40
  optimizer: {lr: 5.0e-4, schedule: linear, warmup_steps: 5}
test:
  problems: "words:test"
  num_samples: 16
  temperature: 0.8
  max_tokens: 32
  prompt: solution  # also tests the base model,
  examples: "words:train[21:25]"  # which sees an example of each operation
