"""Details for the web page: formulas, why answers count as equal, and what each strategy would choose.

It works on the candidates that a solve returned and runs no model.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from quorum.answers.comparing.keys import canonical
from quorum.answers.extract import find_boxes
from quorum.answers.finding.statements import find_markers
from quorum.answers.policy import Policy
from quorum.arithmetic.claims import claims
from quorum.reranking.candidates import tie_order
from quorum.reranking.clusters import Cluster, build_clusters
from quorum.reranking.display.names import meaning, stem
from quorum.reranking.report.page.formulas import Formulas, Marked, marked_segments
from quorum.reranking.strategies import STRATEGIES, choose
from quorum.samples.rank_scores import LOGIT, reward_score
from quorum.server.worker.jobs import Event, JobModels
from quorum.types import Candidate

MAX_FORMS = 12  # spellings of one answer that are listed
_MAX_OCCURRENCES = 1_000
_MAX_TRIED = 50  # boxes and markers, starting with the last
_KINDS = {
    "date": "date",
    "f": "expression",
    "interval": "interval",
    "letter": "choice",
    "matrix": "matrix",
    "ratio": "ratio",
    "region": "set of numbers",
    "relation": "relation",
    "text": "words",
    "time": "time of day",
}
_READABLE = re.compile(r"[-0-9/.,() ]{1,60}")  # canonical forms that make sense to readers


def explain(fields: dict[str, Any], models: JobModels) -> Iterator[Event]:
    """The response of `/v1/explain`; `fields` is an ExplainRequest."""
    formulas = Formulas()
    question = formulas.segments(fields["question"]) if fields["question"] else []
    candidates = [Candidate(c["sample"], c["answer"], _score(c)) for c in fields["candidates"]]
    numbers = [c["cluster"] for c in fields["candidates"]]
    clusters = build_clusters(candidates, numbers, problem=fields["question"])
    number_of = {c.sample: number for c, number in zip(candidates, numbers, strict=True)}
    groups, texts = [], []
    for cluster in clusters:
        models.job.check()
        groups.append({"cluster": number_of[cluster.first_sample], **_spellings(cluster, formulas)})
    strategies = _strategies(candidates, clusters, fields, formulas)
    for text in fields["texts"]:
        models.job.check()
        segments = highlight_answer(text["generation"], text["answer"], formulas, question=fields["question"])
        texts.append({"sample": text["sample"], "segments": segments})
    result = {"question": question, "clusters": groups, "strategies": strategies, "texts": texts}
    yield "done", {**result, "formulas": formulas.entries}


def _score(candidate: dict[str, Any]) -> float | None:
    """With its raw reward, so that strategies weigh it as the solve did."""
    logit = candidate.get(LOGIT)
    return candidate["score"] if logit is None else reward_score(logit)


def _spellings(cluster: Cluster, formulas: Formulas) -> dict[str, Any]:
    forms = Counter(candidate.answer for candidate in cluster.candidates if candidate.answer is not None).most_common()
    return {
        "answer": formulas.answer(cluster.answer or ""),
        "reason": why_equal([form for form, _ in forms]),
        "forms": [{"answer": formulas.answer(form), "text": form, "count": count} for form, count in forms[:MAX_FORMS]],
        "num_forms": len(forms),
    }


def why_equal(forms: Sequence[str], policy: Policy = Policy()) -> str:
    """One sentence on why the distinct spellings in a cluster count as the same answer."""
    if len(forms) == 1:
        return "All samples write it the same way."
    keys = {canonical(form, policy).key for form in forms}
    written = f"Written in {len(forms)} ways"
    if len(keys) > 1:
        return f"{written}."  # the client grouped them by its own rule
    kind = min(keys).partition(":")[0]
    if not canonical(forms[0], policy).decided:
        return f"{written} that differ only in spacing."
    if _READABLE.fullmatch(kind):
        return f"{written}, all equal to {kind}."
    return f"{written}, all the same {_KINDS.get(kind, 'value')}."


def _strategies(
    candidates: Sequence[Candidate], clusters: Sequence[Cluster], fields: dict[str, Any], formulas: Formulas
) -> list[dict[str, Any]]:
    """What each strategy would choose; null if it can choose nothing, for example without scores."""
    if not candidates:
        return []
    first_sample = min(candidate.sample for candidate in candidates)
    order = tie_order(fields["seed"], fields["question"])  # as in `quorum.server.worker.tasks.solve`
    rows = []
    for name, strategy in STRATEGIES.items():
        winners = choose(name, clusters, first_sample=first_sample, order=order, k=fields["k"], top_n=fields["top_n"])
        number = strategy.parameter_value(k=fields["k"], top_n=fields["top_n"])
        chosen = next((cluster for cluster in clusters if winners and winners[0].sample in cluster), None)
        rows.append(
            {
                "name": name,
                "label": stem(name, number),
                "meaning": meaning(name, len(candidates), number),
                "sample": winners[0].sample if winners else None,
                "answer": None if chosen is None else formulas.answer(chosen.answer or ""),
                "needs_scores": strategy.needs_scores,
            }
        )
    return rows


def highlight_answer(text: str, answer: str | None, formulas: Formulas, *, question: str = "") -> Marked:
    """Split a solution into segments, and mark its answer and its calculations."""
    return marked_segments(text, formulas, answer=answer_span(text, answer), marks=claims(text, question))


def answer_span(text: str, answer: str | None) -> tuple[int, int] | None:
    r"""The position of the extracted answer in a text; None if the text does not contain it literally.

    Takes the last box that contains it, else its first occurrence after the last marker ("The answer is", `####`), else
    its last occurrence. `extract_answer` reads the same place, except when a solution repeats its answer: in
    "\boxed{5}, as 2 + 3 = 5" this is the box.
    """
    places = _occurrences(text, answer or "")
    if not places:
        return None
    for box in reversed(find_boxes(text)[-_MAX_TRIED:]):
        if any(box.start <= start and end <= box.end for start, end in places):
            return box.start, box.end
    for marker in reversed(find_markers(text)[-_MAX_TRIED:]):
        after = [place for place in places if place[0] >= marker.start]
        if after:
            return after[0]
    return places[-1]


def _occurrences(text: str, answer: str) -> list[tuple[int, int]]:
    """The positions of the answer as a separate word or number: the 5 in 15 or 5.2 does not count."""
    if not answer or len(answer) > len(text):
        return []
    pattern = re.compile(rf"(?<![\w.]){re.escape(answer)}(?!\w|[.,]\d)")
    return [match.span() for match in pattern.finditer(text)][-_MAX_OCCURRENCES:]
