# Activated LoRA for the local model. `training_set.py` prints the samples, and `adapters.py` records the verdicts.
# For the other loss, copy model/ and add: --set 'loss={margin: 1.0, cross_entropy: 0}' --overwrite
model: {from: HuggingFaceTB/SmolLM3-3B}
activated_lora: true
lora: {rank: 8, alpha: 16, target_modules: [q_proj, k_proj, v_proj, o_proj]}  # 7.7 MB in fp16
data: {paths: [data/verdict-samples.jsonl]}
loss: {cross_entropy: 1.0}
batch: {tokens: 4096, micro_tokens: 4096}
optimizer: {lr: 0.0002, schedule: linear, warmup_steps: 5}
run: {epochs: 2, precision: fp32, checkpoint_every: 5}
