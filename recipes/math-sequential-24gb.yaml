# Training in sequence on MATH (arXiv:2310.10047), for one GPU of 24 GB:
#   quorum train sequential --config math-sequential-24gb -o runs/math
# From the paper: 64 samples at temperature 0.6 and top-p 0.95, margin loss on 10 pairs per problem, two epochs as a
# generator, one as an evaluator and 200 steps as a generator again, 1,000 validation problems, and MATH-500 as the test.
# It differs in the model (the paper's is PaLM 2) and learns only from MATH's training split and its own solutions,
# without PRM800K. The paper names no learning rates or batch sizes.
# It draws 16 samples of a training problem instead of 64, most of which the evaluator's 10 pairs would never use.
# It trains adapters, because all weights of this model and their optimizer take 23 GiB.
generator:
  model: {from: Qwen/Qwen2.5-1.5B}
  lora: {rank: 64, alpha: 128}
  data: [{path: "math:train[1000:]"}]
  validation: {path: "math:train[:1000]", limit: 1000, every: 50, max_tokens: 1024}
  batch: {tokens: 32768}
  length: {max_tokens: 2048, skip_too_long: true}
  optimizer: {lr: 1.0e-4, warmup_steps: 10}
  run: {epochs: 2}
samples: {problems: "math:train[1000:]", num_samples: 16, temperature: 0.6, top_p: 0.95, max_tokens: 1024}
validation_samples: {problems: "math:train[:1000]", limit: 400, num_samples: 16, max_tokens: 1024}
evaluator:  # `warmup: {}` adds a warm-up on minimal pairs, which the paper does not have
  lora: {rank: 64, alpha: 128}
  data: {pairs: 10}
  loss: {margin: 1.0}  # or {cross_entropy: 1.0}
  validation: {every: 200}
  batch: {tokens: 32768}  # for a few hundred steps, as in words-sequential-cpu, where both losses learn
  length: {max_tokens: 2048, skip_too_long: true}
  optimizer: {lr: 1.0e-4, warmup_steps: 20}
  run: {epochs: 1}
again:
  max_steps: 200
  optimizer: {lr: 1.0e-4, warmup_steps: 10}
test: {problems: "math500:test", num_samples: 64, temperature: 0.6, top_p: 0.95, max_tokens: 1024}
