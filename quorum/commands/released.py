"""The long options of each command, by the release that added them. Scripts may abbreviate them, as argparse allows."""

_FIRST = {
    "calibrate": "device evaluator field from guarantee help interval-or-tuple k limit list-order method "
    "no-last-number percent quiet re-extract records risk score score-transform significant-digits skip-bad-rows "
    "skip-unlabelled step-score top-n units workers",
    "compare": "field from help intersection interval-or-tuple json k list-order n no-last-number output percent "
    "quiet re-extract records score score-transform seed significant-digits skip-bad-rows skip-unlabelled step-score "
    "strategy top-n units workers",
    "data": "exclude field help hub input limit manifest output part seed skip-bad-rows split start style",
    "demo": "help output rows",
    "env": "help json",
    "export": "field from help interval-or-tuple judge list-order no-last-number output per-problem percent pick "
    "prompt quiet re-extract records score score-transform seed significant-digits skip-bad-rows step-score to units "
    "workers",
    "grade": "field from help interval-or-tuple judge list-order no-last-number output overwrite percent quiet "
    "re-extract records score score-transform seconds significant-digits skip-bad-rows step-score tests units workers",
    "import": "field from help output records score score-transform skip-bad-rows step-score",
    "plan": "all confidence evaluator-price evaluator-speed field free-scores from help interval-or-tuple json k "
    "limit list-order n no-last-number output percent price problems prompt-price quiet re-extract records score "
    "score-transform seed significant-digits skip-bad-rows skip-unlabelled speed step-score stop target top-n units "
    "workers",
    "report": "field from help interval-or-tuple json judge k limit list-order min-samples no-last-number output "
    "page-mb percent quiet re-extract records score score-transform seed significant-digits skip-bad-rows "
    "skip-unlabelled step-score stopping top-n units workers",
    "rerank": "backend evaluator field from help interval-or-tuple k limit list-order no-last-number output overwrite "
    "percent quiet re-extract records score score-transform seed significant-digits skip-bad-rows step-score strategy "
    "top-n units weights workers",
    "sample": "backend batch chat chunk-id device examples extra-body generator greedy help keep-fields limit "
    "max-tokens min-p model n no-chat num-chunks output overwrite precision presence-penalty prompt run-code seed "
    "solutions stop system temperature top-k top-p workers",
    "score": "backend chunk-id device evaluator field from help limit model num-chunks output overwrite precision "
    "quiet raw records score score-transform skip-bad-rows step-score workers",
    "serve": "config device evaluator generator help host model new-key port set",
    "solve": "chat device evaluator extra-body generator help input json k limit max-risk max-tokens min-p model n "
    "no-chat output overwrite precision presence-penalty prompt seed solutions stop strategy system temperature top-k "
    "top-n top-p",
    "train": "help",
    "train evaluator": "config help output overwrite set",
    "train probe": "device help limit model output",
    "train reranker": "field from help interval-or-tuple limit list-order no-last-number output percent quiet "
    "re-extract records score score-transform significant-digits skip-bad-rows step-score units workers",
    "train self-sampling": "config help output overwrite set",
    "train self-training": "config help output overwrite set",
    "train sequential": "config help output overwrite set",
    "train ssft": "config help output overwrite set",
}
_VERSION_0_2 = {
    "calibrate": "precision unfinished-reasoning",
    "compare": "unfinished-reasoning",
    "export": "template unfinished-reasoning",
    "grade": "unfinished-reasoning",
    "plan": "budget evaluator generator no-reranker unfinished-reasoning",
    "report": "unfinished-reasoning",
    "rerank": "max-risk unfinished-reasoning",
    "score": "column",
    "serve": "chat extra-body k max-risk max-tokens min-p n no-chat precision presence-penalty prompt seed "
    "solutions stop strategy system temperature top-k top-n top-p",
    "solve": "config",
    "train evaluator": "dry-run gpu-memory gpus model",
    "train reranker": "scores unfinished-reasoning",
    "train self-sampling": "dry-run gpu-memory gpus",
    "train self-training": "dry-run gpu-memory gpus",
    "train sequential": "dry-run gpu-memory gpus",
    "train ssft": "dry-run gpu-memory gpus",
}
_VERSION_0_3 = {
    "rerank": "scoring",
    "sample": "method rounds",
    "serve": "method rounds run-code scoring",
    "solve": "method rounds run-code scoring",
    "train self-training": "backend",
    "train sequential": "backend",
}
RELEASED_OPTIONS = (_FIRST, _VERSION_0_2, _VERSION_0_3)
