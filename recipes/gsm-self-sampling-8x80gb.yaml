# Self-sampling on GSM5.5K-Python with the paper's model and settings (arXiv:2205.14318, table 3), for 8 GPUs of 80 GB:
#   quorum train self-sampling --config gsm-self-sampling-8x80gb --gpus 8 -o runs/self-sampling
# It learns from fully and partially correct solutions with MLE-Aug, which was best in the paper.
model: {from: EleutherAI/gpt-neo-2.7B}
data: {path: "gsm-python:train"}
solutions: programs
partial: true
objective: mle-aug
sampling: {num_samples: 1, temperature: 0.8, max_tokens: 256}
evaluation:
  path: "gsm-python:validation"
  limit: 2000  # all of them
  every: 2500
  num_samples: 100
  temperature: 0.8
  best_temperature: 0.2
batch: {problems: 32}
optimizer: {lr: 1.0e-4, schedule: linear, warmup_steps: 100, betas: [0.9, 0.999], weight_decay: 0.1, clip: 1.0}
run: {max_steps: 25000}
