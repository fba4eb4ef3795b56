# The whole method on GSM5.5K-Python, for one GPU of 24 GB: SSFT, self-sampling (arXiv:2205.14318), a calibrated
# evaluator that reads each program's result, and the generator again (arXiv:2310.10047).
#   quorum train sequential --config gsm-full-24gb -o runs/gsm
# No paper has this combination, and its settings have not been tuned.
generator:
  model: {from: Qwen/Qwen2.5-1.5B}
  lora: {rank: 64, alpha: 128}
  data: [{path: "gsm-python:train", fields: {problem: problem, solution: program}}]
  validation: {path: "gsm-python:validation", limit: 500, every: 50, max_tokens: 256}
  batch: {tokens: 8192}
  optimizer: {lr: 1.0e-4, warmup_steps: 10}
  run: {epochs: 2}
self_sampling:
  lora: {rank: 64, alpha: 128}
  data: {path: "gsm-python:train"}
  sampling: {num_samples: 4, temperature: 0.8, max_tokens: 256}
  batch: {problems: 32, micro_tokens: 8192}
  optimizer: {lr: 1.0e-4, warmup_steps: 10}
  run: {epochs: 2}
samples: {problems: "gsm-python:train", num_samples: 16, temperature: 0.8, max_tokens: 256}
# The first 500 validation problems choose checkpoints, and the next 500 calibrate the evaluator.
validation_samples: {problems: "gsm-python:validation", limit: 500, num_samples: 16, temperature: 0.8, max_tokens: 256}
evaluator:
  lora: {rank: 64, alpha: 128}
  data: {pairs: 10}
  loss: {margin: 1.0}  # or {cross_entropy: 1.0}
  validation: {every: 200}
  batch: {tokens: 8192}
  optimizer: {lr: 1.0e-4, warmup_steps: 20}
  run: {epochs: 1}
again:
  max_steps: 200
  optimizer: {lr: 1.0e-4, warmup_steps: 10}
test: {problems: "gsm8k:test", num_samples: 64, temperature: 0.8, max_tokens: 256}
