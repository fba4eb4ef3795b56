# The warm-up of an embedded evaluator: two new layers on a frozen model learn from minimal pairs. It has a recipe of its
# own, because several trainings go on from it. Run by recipes/embedded-evaluators.sh, which also makes the data.
model: {from: reader/model}
added_layers: 2
warmup: {paths: [references.jsonl], epochs: 3, lr: 0.004}
data: {paths: [graded-samples.jsonl], limit: 20}
loss: {cross_entropy: 1.0}
batch: {tokens: 2048}
length: {skip_too_long: true}
optimizer: {algorithm: muon, lr: 0.0005, schedule: linear, warmup_steps: 20, weight_decay: 0.02}
run: {max_steps: 1, precision: fp32, checkpoint_every: 200, log_every: 10}
