# A verdict evaluator for the embedded stories: two new layers on a frozen model that has read correct solutions
# (embedded-evaluator.yaml). Run by recipes/embedded.sh, which also makes the data.
model: {from: evaluator/model}
added_layers: 2
warmup:
  paths: [references.jsonl, new-templates.jsonl]  # on new templates, the frozen model is as unsure as in use
  epochs: 3
  lr: 0.01
data: {paths: [verdict-samples.jsonl]}
loss: {listwise: 1.0}
batch: {tokens: 2048}
length: {skip_too_long: true}
optimizer: {algorithm: muon, lr: 0.001, schedule: linear, warmup_steps: 20, weight_decay: 0.02}
run: {epochs: 2, precision: fp32, save_precision: bf16, checkpoint_every: 200, log_every: 10}
demonstration: "A demonstration model of a few million parameters for sums, percentages, prices and short word problems. It can't solve other kinds of problems."
