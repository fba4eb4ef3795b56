# The whole method on two cores of a CPU: SSFT, self-sampling, a calibrated evaluator, and the generator again.
#   quorum train sequential --config words-full-cpu -o runs/words
# The epochs of SSFT, the temperatures, and the evaluator's data and loss were tuned on validation problems.
# Expect about 36% right answers after SSFT, and 43% from the weighted vote, in under three hours (docs/results.md).
# Most of the problems are ASDiv's, whose licence excludes commercial use.
generator:
  model: {from: HuggingFaceTB/SmolLM2-135M}
  lora: {rank: 32, alpha: 32}
  data: [{path: "words:train", fields: {problem: problem, solution: program}}]
  validation: {path: "words:validation", limit: 100, every: 170, max_tokens: 32}  # the other 100 calibrate
  batch: {tokens: 512}
  optimizer: {lr: 1.0e-3, schedule: linear, warmup_steps: 10}
  run: {epochs: 4, checkpoint_every: 50}
self_sampling:
  lora: {rank: 32, alpha: 32}
  data: {path: "words:train"}
  sampling: {num_samples: 4, temperature: 0.8, max_tokens: 32}
  batch: {problems: 16}
  optimizer: {lr: 5.0e-4, warmup_steps: 10}
  run: {epochs: 0.5, checkpoint_every: 20}
samples: {problems: "words:train", num_samples: 32, temperature: 1.0, max_tokens: 32}
validation_samples: {problems: "words:validation", num_samples: 16, temperature: 0.8, max_tokens: 32}
evaluator:
  lora: {rank: 32, alpha: 32}
  data: {max_candidates: 6}
  loss: {margin: 1.0, listwise: 1.0}  # margin alone stalls while all scores are near 1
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
  temperature: 1.3
  max_tokens: 32
  prompt: solution  # also tests the base model,
  examples: "words:train[21:25]"  # which sees an example of each operation
