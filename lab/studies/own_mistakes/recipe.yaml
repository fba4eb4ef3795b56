# Activated LoRA for the local model, on its own samples. `adapter.py` runs it for each fold, and sets `data.paths`.
model: {from: HuggingFaceTB/SmolLM3-3B}
activated_lora: true
lora: {rank: 8, alpha: 16, target_modules: [q_proj, k_proj, v_proj, o_proj]}
data: {paths: [samples.jsonl]}
loss: {listwise: 1.0}
batch: {tokens: 4096, micro_tokens: 4096}
optimizer: {lr: 0.0002, schedule: linear, warmup_steps: 5}
run: {epochs: 2, precision: bf16, checkpoint_every: 10}
