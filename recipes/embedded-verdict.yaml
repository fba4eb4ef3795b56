# An embedded evaluator, after its first warm-up. A second one has harder pairs. The step labels say on which line a sample
# goes wrong, which makes the scores of different problems comparable. Run by recipes/embedded-evaluators.sh.
model: {from: warmup/model}
added_layers: 2
warmup: {paths: [references.jsonl], rivals: true, limit: 3000, epochs: 2, lr: 0.002}
data: {paths: [graded-samples.jsonl], references: graded.jsonl, max_candidates: 8}
loss: {cross_entropy: 1.0, listwise: 1.0, steps: 2.0}
batch: {tokens: 2048}
length: {skip_too_long: true}
optimizer: {algorithm: muon, lr: 0.0007, schedule: linear, warmup_steps: 10, weight_decay: 0.02}
run: {epochs: 2, precision: fp32, save_precision: bf16, checkpoint_every: 200, log_every: 10}
demonstration: "A demonstration model of a few million parameters for sums, percentages, prices and short word problems. It can't solve other kinds of problems."
