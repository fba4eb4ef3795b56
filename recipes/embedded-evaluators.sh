#!/usr/bin/env bash
# Train, calibrate and test the two verdict evaluators in quorum/embedded, on samples of the generators that are there.
# Each starts from a model that has read correct solutions: stories/reader/model and everyday/reader/model in FOLDER,
# from recipes/embedded.sh. If interrupted, run it again to resume.
#   recipes/embedded-evaluators.sh FOLDER
set -euo pipefail
here=$(realpath "$(dirname "$0")")
cd "${1:?the folder of recipes/embedded.sh}"
data() { [ -e "$2" ] || quorum data "$1" --style fine "${@:3}" -o "$2"; }
sample() { quorum sample "$1.jsonl" --generator embedded --temperature 1.0 --top-p 1.0 --max-tokens 400 "${@:2}" -o "$1-samples.jsonl"; }
train_and_test() {
  quorum train evaluator --config "$here/embedded-warmup.yaml" -o warmup
  quorum train evaluator --config "$here/embedded-verdict.yaml" -o verdict
  sample calibration --n 32 --seed 13
  quorum calibrate calibration-samples.jsonl --evaluator verdict/model --method isotonic
  sample test --n 16 --seed 14
  quorum score test-samples.jsonl --evaluator verdict/model -o scored.jsonl
  quorum report scored.jsonl -o report
}

# The reader has seen all training templates. On those of the validation split, it is as unsure as in use.
cd stories
data arith known.jsonl --part 2/2 --seed 22 --limit 1400
data arith new.jsonl --split validation --part 1/2 --seed 24 --limit 1200
data arith graded-known.jsonl --part 2/2 --seed 23 --limit 400
data arith graded-new.jsonl --split validation --part 1/2 --seed 25 --limit 500
data arith calibration.jsonl --split validation --part 2/2 --seed 5 --limit 500
data arith test.jsonl --split test --seed 51 --limit 500
cat known.jsonl new.jsonl > references.jsonl
cat graded-known.jsonl graded-new.jsonl > graded.jsonl
sample graded --n 6 --seed 12
train_and_test

cd ../everyday
data everyday graded.jsonl --seed 23 --limit 2500
data everyday calibration.jsonl --split validation --seed 5 --limit 250
data everyday test.jsonl --split test --seed 52 --limit 500
cp graded.jsonl references.jsonl
sample graded --n 8 --seed 12
train_and_test
