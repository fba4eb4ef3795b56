# words-self-sampling-cpu for many epochs. record.py keeps the problems that take several operations.
model: {from: HuggingFaceTB/SmolLM2-135M}
lora: {rank: 32, alpha: 32}
data: {path: "words:train", limit: 300}
sampling: {num_samples: 4, temperature: 0.8, max_tokens: 32, first_step: 19}  # from the second epoch on
evaluation:
  path: "words:test"
  limit: 1300
  every: 38  # two epochs
  num_samples: 50
  best_temperature: 0.0
  best_k: 50
  max_tokens: 32
batch: {problems: 16}
optimizer: {lr: 1.0e-3, warmup_steps: 10}
run: {epochs: 20, checkpoint_every: 19}
