#!/usr/bin/env bash
# Tables 2 and 3 of arXiv:2310.10047 with the embedded generator for stories: each strategy with both losses.
# It goes on from recipes/embedded-evaluators.sh, and resumes.
#   recipes/embedded-paper.sh FOLDER
set -euo pipefail
here=$(realpath "$(dirname "$0")")
generator=$(python -c 'import importlib.resources as r; print(r.files("quorum.embedded") / "generator")')
cd "${1:?the folder of recipes/embedded-evaluators.sh}/stories"
[ -e generator-train.jsonl ] || quorum data arith --style fine --part 1/2 --seed 1 --limit 4000 -o generator-train.jsonl

# The frozen layers of `own` are the generator, and it warms up on the generator's problems, so it knows no more.
quorum train evaluator --config "$here/embedded-warmup.yaml" --set model.from="$generator" \
  --set 'warmup.paths=[generator-train.jsonl]' --set warmup.limit=1500 -o own-warmup
for start in own-warmup warmup; do
  for loss in margin cross_entropy; do
    name=${start%warmup}$loss
    quorum train evaluator --config "$here/embedded-verdict.yaml" --set model.from=$start/model --set "loss={$loss: 1.0}" \
      --set warmup=null --set run.epochs=1 -o "$name"
    quorum score test-samples.jsonl --limit 300 --evaluator "$name/model" -o "$name-scored.jsonl"
    quorum report "$name-scored.jsonl" -o "$name-report"
  done
done
