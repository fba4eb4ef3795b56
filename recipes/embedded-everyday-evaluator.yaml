# The reader for everyday questions: the frozen layers of their embedded evaluator. It starts from the one for stories.
# Run by recipes/embedded.sh.
model:
  from: evaluator/model
  attention: eager  # faster than sdpa on CPUs at these lengths
data:
  - path: everyday-train.jsonl
    prompt: verdict
    weight: 0.3
  - path: evaluator-train.jsonl
    prompt: verdict
    weight: 0.03
  - path: generator-train.jsonl
    prompt: verdict
    weight: 0.03
batch:
  tokens: 4096
length:
  max_tokens: 512
  skip_too_long: true
optimizer:
  lr: 6.0e-4
  warmup_steps: 50
  final_lr_share: 0.03
  betas: [0.9, 0.98]
  weight_decay: 0.05
run:
  epochs: 1
  precision: bf16
  save_precision: bf16
  checkpoint_every: 100
  log_every: 20
demonstration: "A demonstration model of a few million parameters for sums, percentages, prices and short word problems. It can't solve other kinds of problems."
