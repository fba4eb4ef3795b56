#!/usr/bin/env bash
# The paper's tables for the embedded generator of stories: six strategies for both losses, with an evaluator that knows no
# more than the generator, and generator, evaluator, generator against its control. Run it after recipes/embedded.sh.
#   lab/studies/reproduce/embedded.sh FOLDER
set -euo pipefail
recipes=$(realpath "$(dirname "$0")/../../../recipes")
cd "${1:?the folder of recipes/embedded.sh}"

# The warm-up reads templates that the generator knows, so the graded samples are all that is new.
[ -e known.jsonl ] || quorum data arith --style fine --part 1/2 --seed 25 --limit 400 -o known.jsonl
for loss in margin cross_entropy; do
  quorum train evaluator --config "$recipes/embedded-verdict.yaml" --model generator/model -o "$loss" \
    --set "warmup={paths: [known.jsonl], limit: 400, epochs: 3, lr: 0.01}" --set "loss={$loss: 1.0}" --set data.limit=150
  quorum score test-samples.jsonl --limit 120 --evaluator "$loss/model" -o "$loss.jsonl"
  quorum report "$loss.jsonl" -o "$loss-report"
done

for start in generator margin cross_entropy; do
  quorum train ssft --config "$recipes/embedded-generator.yaml" -o "again-$start" --set "model={from: $start/model}" \
    --set tokenizer=null --set validation=null --set "data=[{path: known.jsonl}]" --set batch.tokens=1024 \
    --set "optimizer={lr: 1.0e-4, warmup_steps: 5}" --set "run={max_steps: 30}"
  quorum sample test.jsonl --limit 120 --generator "again-$start/model" --n 1 --temperature 0 --max-tokens 300 -o "again-$start.jsonl"
done
quorum compare again-margin.jsonl again-generator.jsonl
quorum compare again-cross_entropy.jsonl again-generator.jsonl
