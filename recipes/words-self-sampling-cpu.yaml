# Self-sampling (arXiv:2205.14318) on two cores of a CPU, and the same steps on the references alone:
#   quorum train self-sampling --config words-self-sampling-cpu -o runs/self-sampling
#   quorum train self-sampling --config words-self-sampling-cpu --set objective=mle -o runs/mle
#   quorum compare runs/self-sampling/evaluations runs/mle/evaluations
# Expect some 350 new correct programs, and no significant difference in accuracy between the two runs.
# Most of the problems are ASDiv's, whose licence excludes commercial use.
model: {from: HuggingFaceTB/SmolLM2-135M}
lora: {rank: 32, alpha: 32}
data: {path: "words:train"}
objective: mle-aug
sampling: {num_samples: 4, temperature: 0.8, max_tokens: 32, first_step: 20}  # by then it has learned the format
evaluation:
  path: "words:test"  # try other settings on words:validation
  limit: 1300  # all of them
  every: 1000000  # only after the last step, so that the test chooses no checkpoint
  num_samples: 50
  best_temperature: 0.0
  max_tokens: 32
batch: {problems: 16}
optimizer: {lr: 1.0e-3, warmup_steps: 10}
run: {epochs: 2, checkpoint_every: 20}
