# The last training of the verdict evaluator for the embedded stories. Its added layers learn on which line the
# generator's samples go wrong, which makes the scores of different problems comparable. Run by recipes/embedded.sh.
model: {from: verdict/model}
added_layers: 2
data:
  paths: [graded-samples.jsonl, verdict-samples.jsonl]
  references: graded-references.jsonl
  max_candidates: 10
  limit: 340
loss: {listwise: 1.0, steps: 2.0}
batch: {tokens: 2048}
length: {skip_too_long: true}
optimizer: {algorithm: muon, lr: 0.002, schedule: linear, warmup_steps: 10, weight_decay: 0.02}
run: {epochs: 2, precision: fp32, save_precision: bf16, checkpoint_every: 20, log_every: 10}
demonstration: "A demonstration model of a few million parameters for sums, percentages, prices and short word problems. It can't solve other kinds of problems."
