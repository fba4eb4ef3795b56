# The evaluator for everyday questions that ships with Quorum, made like that for stories. Run by recipes/embedded.sh.
model: {from: everyday-evaluator/model}
added_layers: 2
warmup: {paths: [everyday-references.jsonl], limit: 1200, epochs: 3, lr: 0.01}
data: {paths: [everyday-verdict-samples.jsonl]}
loss: {listwise: 1.0}
batch: {tokens: 1024}
length: {skip_too_long: true}
optimizer: {algorithm: muon, lr: 0.001, schedule: linear, warmup_steps: 20, weight_decay: 0.02}
run: {epochs: 2, precision: fp32, save_precision: bf16, checkpoint_every: 200, log_every: 10}
demonstration: "A demonstration model of 4 million parameters for sums, percentages, prices and short word problems. It can't solve other kinds of problems."
