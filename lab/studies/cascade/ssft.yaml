# SSFT of the local model on short programs, from the root of the repository:
#   quorum train ssft --config lab/studies/cascade/ssft.yaml -o runs/programs
model: {from: HuggingFaceTB/SmolLM3-3B}
lora: {rank: 4, alpha: 16}  # 15 MB in fp16
data:
  - {path: recipes/data/gsm8k-programs.jsonl, fields: {problem: problem, solution: program}}
  - {path: recipes/data/everyday-programs.jsonl, fields: {problem: problem, solution: program}}
  - {path: recipes/data/hand-over.jsonl, fields: {problem: problem, solution: program}}
disjoint_from:
  - lab/studies/cascade/data/everyday-validation.jsonl
  - lab/studies/cascade/data/other-validation.jsonl
  - lab/studies/cascade/data/gsm8k-validation.jsonl
  - lab/studies/cascade/data/everyday-test.jsonl
  - lab/studies/cascade/data/other-test.jsonl
  - lab/studies/cascade/data/gsm8k-test.jsonl
  - lab/studies/cascade/data/math-test.jsonl
batch: {tokens: 320, micro_tokens: 320}
optimizer: {lr: 0.0002, schedule: linear, warmup_steps: 8, weight_decay: 0}
# Saving loads a second copy of the model, which fits into 24 GiB only in bf16.
run: {epochs: 1, precision: fp32, save_precision: bf16, checkpoint_every: 1, log_every: 1}
