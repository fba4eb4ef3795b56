#!/usr/bin/env bash
# Train and test the models in quorum/embedded from scratch: a generator and an evaluator for stories, and two that start
# from them for everyday questions. If interrupted, run it again to resume. It also trains a verdict evaluator for
# stories, `steps/model`, which does not ship because the likelihood gains more.
#   recipes/embedded.sh FOLDER
set -euo pipefail
here=$(realpath "$(dirname "$0")")
mkdir -p "${1:?a folder for data and runs}" && cd "$1"
data() { [ -e "$2" ] || quorum data "$1" --style fine "${@:3}" -o "$2"; }
train() { quorum train ssft --config "$here/embedded-$1.yaml" -o "$1"; }
phrases() { python -m quorum.lab.arith.phrases "$@"; }

# The generator for stories learns one half of their templates, the evaluator both. It first reads correct solutions;
# then two layers on top of it learn the verdict.
data arith generator-train.jsonl --part 1/2 --seed 1 --limit 100000
data arith validation.jsonl --split validation --seed 1 --limit 500
data arith evaluator-train.jsonl --part 2/2 --seed 2 --limit 100000
data arith graded.jsonl --split validation --part 1/2 --seed 5 --limit 148
data arith calibration.jsonl --split validation --part 2/2 --seed 5 --limit 152
data arith references.jsonl --part 2/2 --seed 22 --limit 1400
data arith new-templates.jsonl --split validation --part 1/2 --seed 24 --limit 900
data arith verdict.jsonl --part 2/2 --seed 23 --limit 350
data arith test.jsonl --split test --seed 41 --limit 500 --manifest test.manifest.jsonl
data everyday everyday-train.jsonl --seed 1 --limit 60000
data everyday everyday-calibration.jsonl --split validation --seed 5 --limit 250
data everyday everyday-test.jsonl --split test --seed 3 --limit 500

train generator
train evaluator
train everyday-generator
train everyday-evaluator
phrases generator-train.jsonl evaluator-train.jsonl -o generator/model
phrases everyday-train.jsonl -o everyday-generator/model

sample() { quorum sample "$2" --generator "$1/model" --temperature 1.0 --top-p 1.0 --max-tokens 400 "${@:3}" -o "${2%.jsonl}-samples.jsonl"; }
sample generator verdict.jsonl --n 6 --seed 12
sample generator graded.jsonl --n 32 --seed 13
cat graded.jsonl verdict.jsonl > graded-references.jsonl
quorum train evaluator --config "$here/embedded-verdict.yaml" -o verdict
quorum train evaluator --config "$here/embedded-steps.yaml" -o steps

measure() {
  sample "$1generator" "$1calibration.jsonl" --n 32 --seed 13
  quorum calibrate "$1calibration-samples.jsonl" --evaluator "$2/model" --method isotonic
  sample "$1generator" "$1test.jsonl" --n 16 --seed 14
  quorum score "$1test-samples.jsonl" --evaluator "$2/model" -o "$2-scored.jsonl"
  quorum report "$2-scored.jsonl" -o "$2-report"
}
measure "" evaluator
measure "" steps
measure everyday- everyday-evaluator
