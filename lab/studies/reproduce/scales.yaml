# Changes to recipe.yaml for each scale, as with --set.
full: {}
small:
  problems.most_steps: 3
  problems.generator: 40000
  problems.reader: 40000
  problems.checkpoints: 100
  problems.validation: 200
  problems.test: 400
  generator.validation.every: 300
  generator.run.max_steps: 1500
  reader.run.max_steps: 800
  validation_samples.num_samples: 32
  test.num_samples: 32
smoke:
  problems.most_steps: 1
  problems.generator: 1000
  problems.evaluator: 80
  problems.reader: 200
  problems.checkpoints: 10
  problems.validation: 10
  problems.test: 20
  generator.model.hidden_size: 64
  generator.model.num_layers: 2
  generator.model.num_heads: 2
  generator.model.intermediate_size: 128
  generator.tokenizer.vocab_size: 700
  generator.validation.every: 300
  generator.validation.max_tokens: 40
  generator.batch.tokens: 2048
  generator.run.max_steps: 300
  generator.run.precision: fp32
  small.hidden_size: 32
  small.num_layers: 2
  small.intermediate_size: 64
  samples.num_samples: 16
  samples.max_tokens: 40
  samples.temperature: 0.8
  validation_samples.num_samples: 8
  validation_samples.max_tokens: 40
  validation_samples.temperature: 0.8
  evaluator.validation: null
  evaluator.warmup.epochs: 1
  evaluator.batch.tokens: 4096
  evaluator.run.precision: fp32
  reader.batch.tokens: 2048
  reader.run.max_steps: 20
  reader.run.precision: fp32
  reader.optimizer.warmup_steps: 2
  again.max_steps: 10
  again.validate_every: 10
  again.optimizer.warmup_steps: 2
  test.num_samples: 8
  test.max_tokens: 40
  test.temperature: 1.0
# A pretrained model on the same problems, for a GPU.
real:
  problems.generator: 10000
  problems.reader: 10000
  generator.model: {from: Qwen/Qwen2.5-0.5B}
  generator.tokenizer: null
  generator.validation.every: 100
  generator.optimizer: &optimizer {lr: 1.0e-5, warmup_steps: 20}
  generator.run: &run {max_steps: 500, precision: bf16}
  small: {from: HuggingFaceTB/SmolLM2-135M}
  few_shot: Qwen/Qwen2.5-0.5B
  evaluator.model.attention: null
  reader.model.attention: null
  reader.optimizer: *optimizer
  reader.run: *run
  again.optimizer: *optimizer
  test.max_tokens: 300
