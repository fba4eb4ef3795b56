# The generator for everyday questions that ships with Quorum. It starts from the one for stories, and reads some of them
# again. Run by recipes/embedded.sh, which makes the data with:
#   quorum data everyday --style fine --seed 1 --limit 60000 -o everyday-train.jsonl
model:
  from: generator/model
  attention: eager  # faster than sdpa on CPUs at these lengths
data:
  - path: everyday-train.jsonl
  - path: generator-train.jsonl
    weight: 0.15
batch:
  tokens: 4096
length:
  max_tokens: 512
  skip_too_long: true
optimizer:
  lr: 1.0e-3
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
