# ReST-EM (arXiv:2312.06585) on two cores of a CPU; lab/studies/words/README.md has what it gains:
#   quorum train self-training --config words-rest-em-cpu -o runs/words-rest-em
# Apart from four examples in the base model's prompt, it learns from expected answers, without reference solutions.
# Expect greedy accuracy to rise from 14% to about 34%, in 80 minutes.
# Most of the problems are ASDiv's, whose licence excludes commercial use.
method: rest-em
model: HuggingFaceTB/SmolLM2-135M
problems: "words:train"
rounds: 2
sampling: {num_samples: 8, temperature: 0.7, max_tokens: 24, prompt: solution, examples: "words:train[21:25]"}
keep: {per_problem: 1}  # more would mostly repeat the programs of easy problems
training:
  examples: null  # they would be most of the tokens
  lora: {rank: 32, alpha: 32}
  batch: {tokens: 512}
  optimizer: {lr: 1.0e-3, schedule: linear, warmup_steps: 10}
  run: {epochs: 2, checkpoint_every: 50}
validation: {problems: "words:validation", num_samples: 4, temperature: 0.7, max_tokens: 32}
test: {problems: "words:test", num_samples: 8, temperature: 0.7, max_tokens: 32}
