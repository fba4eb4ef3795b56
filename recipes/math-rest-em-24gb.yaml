# ReST-EM on MATH (arXiv:2312.06585), for one GPU of 24 GB:
#   quorum train self-training --config math-rest-em-24gb -o runs/rest-em
# From the paper: three rounds of samples at temperature 0.7 and top-k 40 with a few-shot prompt, at most 10 correct
# ones per problem, and training from the base model until validation stops improving. It differs in the model (the
# paper's is PaLM 2) and the examples, and tests on MATH-500. The paper names no learning rate or batch size.
# It draws 16 samples of a training problem instead of 32, because sampling takes much of the time.
# It trains adapters, because all weights of this model and their optimizer take 23 GiB.
method: rest-em
model: Qwen/Qwen2.5-1.5B
problems: "math:train[504:]"
rounds: 3
# Qwen2.5's base models come with a chat template, but have not learned it.
sampling: {num_samples: 16, temperature: 0.7, top_k: 40, max_tokens: 1024, examples: "math:train[:4]", chat: false}
keep: {per_problem: 10}
training:
  lora: {rank: 64, alpha: 128}
  validation: {path: "math:train[4:504]", limit: 500, every: 100, max_tokens: 1024, patience: 2}
  batch: {tokens: 131072}
  length: {max_tokens: 4096, skip_too_long: true}
  optimizer: {lr: 1.0e-4, warmup_steps: 20}
  run: {epochs: 2}
validation: {problems: "math:train[4:504]", num_samples: 8, temperature: 0.7, top_p: 1.0, top_k: 40, max_tokens: 1024}
test: {problems: "math500:test", num_samples: 64, temperature: 0.7, top_p: 1.0, top_k: 40, max_tokens: 1024}
