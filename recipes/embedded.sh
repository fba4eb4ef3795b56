#!/usr/bin/env bash
# Train and test the models in quorum/embedded from scratch: a generator and an evaluator for stories, and two that start
# from them for everyday questions. If interrupted, run it again to resume. The evaluators end up in `verdict/model` and
# `everyday-verdict/model`.
#   recipes/embedded.sh FOLDER
set -euo pipefail
here=$(realpath "$(dirname "$0")")
mkdir -p "${1:?a folder for data and runs}" && cd "$1"
data() { [ -e "$2" ] || quorum data "$1" --style fine "${@:3}" -o "$2"; }
train() { quorum train ssft --config "$here/embedded-$1.yaml" -o "$1"; }
phrases() { python -m quorum.lab.arith.phrases "$@"; }

# The generator for stories learns one half of their templates, the evaluator both. An evaluator first reads correct
# solutions; then two layers on top of it learn the verdict.
data arith generator-train.jsonl --part 1/2 --seed 1 --limit 100000
data arith validation.jsonl --split validation --seed 1 --limit 500
data arith evaluator-train.jsonl --part 2/2 --seed 2 --limit 100000
data arith calibration.jsonl --split validation --seed 5 --limit 300
data arith references.jsonl --part 2/2 --seed 22 --limit 1400
data arith new-templates.jsonl --split validation --part 1/2 --seed 24 --limit 900 --exclude calibration.jsonl
data arith verdict.jsonl --part 2/2 --seed 23 --limit 350
data arith test.jsonl --split test --seed 41 --limit 500 --manifest test.manifest.jsonl
data everyday everyday-train.jsonl --seed 1 --limit 60000
data everyday everyday-references.jsonl --seed 22 --limit 1500
data everyday everyday-verdict.jsonl --seed 23 --limit 400
data everyday everyday-calibration.jsonl --split validation --seed 5 --limit 250
data everyday everyday-test.jsonl --split test --seed 3 --limit 300

train generator
train evaluator
train everyday-generator
train everyday-evaluator
phrases generator-train.jsonl evaluator-train.jsonl -o generator/model
phrases everyday-train.jsonl -o everyday-generator/model

for kind in "" everyday-; do
  sample() { quorum sample "$@" --generator ${kind}generator/model --temperature 1.0 --top-p 1.0 --max-tokens 400; }
  sample ${kind}verdict.jsonl --n 6 --seed 12 -o ${kind}verdict-samples.jsonl
  quorum train evaluator --config "$here/embedded-${kind}verdict.yaml" -o ${kind}verdict
  # The calibration of answers holds for the default of 32 samples, and comes from the stories alone.
  sample ${kind}calibration.jsonl --n $([ -z "$kind" ] && echo 32 || echo 16) --seed 13 -o ${kind}calibration-samples.jsonl
  quorum calibrate ${kind}calibration-samples.jsonl --evaluator ${kind}verdict/model --method isotonic
  sample ${kind}test.jsonl --n 16 --seed 14 -o ${kind}test-samples.jsonl
  quorum score ${kind}test-samples.jsonl --evaluator ${kind}verdict/model -o ${kind}test-scored.jsonl
  quorum report ${kind}test-scored.jsonl -o ${kind}report
done
