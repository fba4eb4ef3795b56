# The paper's sequence for the embedded generator for stories: all weights, AdamW, no added layers and no warm-up.
# The study makes the problem files, and fills in the models, the seeds and the evaluator's loss.
generator:  # already trained; the third stage uses these settings
  model: {from: embedded, attention: eager}
  data: [{path: train.jsonl}]
  validation: {path: validation.jsonl, limit: 100, max_tokens: 200, patience: 3}
  batch: {tokens: 1024}
  length: {max_tokens: 512, skip_too_long: true}
  run: {epochs: 1, precision: bf16}
samples: {problems: train.jsonl, limit: 400, num_samples: 8, max_tokens: 200}
evaluator:
  data: {pairs: 10}
  loss: {margin: 1.0}
  batch: {tokens: 2048}
  length: {skip_too_long: true}
  optimizer: {lr: 2.0e-4, schedule: linear, warmup_steps: 10, betas: [0.9, 0.98], weight_decay: 0.05}
  run: {epochs: 1, precision: bf16}
again:  # at a constant rate, the control's steps do not depend on where the sequence stops
  max_steps: 200
  validate_every: 25
  optimizer: {lr: 1.0e-4, schedule: constant, warmup_steps: 10, betas: [0.9, 0.98], weight_decay: 0.05}
test: {problems: test.jsonl, limit: 150, num_samples: 8, max_tokens: 200}
