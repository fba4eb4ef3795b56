# Settings at full scale; scales.yaml changes them for smaller ones. Data paths are names of stages.
problems:
  generator: 50000
  evaluator: 6000
  reader: 50000
  checkpoints: 200
  validation: 200
  test: 500
generator:
  model:
    architecture: llama
    hidden_size: 192
    num_layers: 6
    num_heads: 3
    intermediate_size: 512
    max_position_embeddings: 768
    attention: eager  # faster than sdpa on CPUs at these lengths
  tokenizer: {vocab_size: 2048}
  data: [{path: terse}, {path: fine}]
  validation: {path: checkpoints, limit: 200, every: 600, max_tokens: 200}
  batch: {tokens: 4096}
  length: {max_tokens: 512, skip_too_long: true}
  optimizer: {lr: 2.0e-3, warmup_steps: 100, final_lr_share: 0.03, betas: [0.9, 0.98], weight_decay: 0.05}
  run: {max_steps: 3000, precision: bf16, checkpoint_every: 200, log_every: 50}
small:
  architecture: llama
  hidden_size: 96
  num_layers: 4
  num_heads: 2
  intermediate_size: 256
  max_position_embeddings: 768
  attention: eager
samples: {problems: evaluator, num_samples: 16, max_tokens: 200, seed: 1}
validation_samples: {problems: validation, num_samples: 64, max_tokens: 200}
evaluator:
  model: {from: generator, attention: eager}
  added_layers: 2
  warmup: {epochs: 3, lr: 0.004}
  data: {pairs: 10}
  loss: {cross_entropy: 1.0, weight_by_count: true}  # the other evaluator has the margin loss instead
  validation: {limit: 200, every: 250}
  batch: {tokens: 2048}
  length: {max_tokens: 768, skip_too_long: true}
  optimizer: {algorithm: muon, lr: 1.0e-3, warmup_steps: 50, final_lr_share: 0.03, betas: [0.9, 0.98], weight_decay: 0.05}
  run: {epochs: 1, precision: bf16, checkpoint_every: 100, log_every: 25}
reader:
  model: {from: both, attention: eager}
  data: [{path: reader-terse, prompt: verdict}, {path: reader-fine, prompt: verdict}]
  batch: {tokens: 4096}
  length: {max_tokens: 512, skip_too_long: true}
  optimizer: {lr: 1.2e-3, warmup_steps: 100, final_lr_share: 0.03, betas: [0.9, 0.98], weight_decay: 0.05}
  run: {max_steps: 3000, precision: bf16, checkpoint_every: 200, log_every: 50}
again:
  max_steps: 200
  optimizer: {lr: 5.0e-4, warmup_steps: 20, final_lr_share: 0.03, betas: [0.9, 0.98], weight_decay: 0.05}
  validate_every: 50
test: {problems: test, num_samples: 64, max_tokens: 200}
