"""The analysis of the rounds as text."""

from collections.abc import Mapping, Sequence
from typing import Any

from quorum.reranking.display.names import title
from quorum.reranking.display.numbers import counted, interval, p_value, percent, points
from quorum.reranking.display.tables import Table

_HEAD = ("before", "after", "difference, points", "95% interval", "p (Holm)", "after is")


def to_markdown(analysis: Mapping[str, Any]) -> str:
    """The conclusion, the rounds, and comparisons with the base model."""
    parts = [
        f"# Self-training{'' if analysis['method'] is None else ': ' + analysis['method']}",
        conclusion(analysis),
        "## Rounds",
        _rounds(analysis["rounds"]),
        "Mean@1 is the share of correct samples, and tokens is the mean length of the test samples. The gap is Mean@1 "
        "on training problems minus Mean@1 on test problems.",
        "## Test problems by round",
        by_round(analysis),
        "If Mean@1 rises and greedy answers do not improve, training has only sharpened the distribution.",
        f"## Test problems: round {analysis['compared_round']} compared with the base model",
        _changes_text(analysis["test"]),
    ]
    if analysis["difficulty"] is not None:
        parts += [
            "## By difficulty",
            _buckets(analysis["difficulty"]),
            "Every other sample of the base model decides how difficult a problem is, and the others give its accuracy "
            "before. This way, problems that were merely unlucky do not seem to gain.",
        ]
    if analysis["transfer"] is not None:
        parts += ["## Another family of problems", _changes_text(analysis["transfer"])]
    parts.append(
        "Values are percent with 95% intervals. Comparisons are paired by problem. p-values are adjusted (Holm) within "
        "a table; differences with p >= 0.05 are not significant."
    )
    return "\n\n".join(parts) + "\n"


def conclusion(analysis: Mapping[str, Any]) -> str:
    """One sentence that says whether self-training helped."""
    chosen, number = analysis["chosen_round"], analysis["num_test_problems"]
    if chosen == 0:
        return "No round beats the base model on the validation problems, so the result is the base model."
    mean = next(change for change in analysis["test"] if change["name"] == "mean")
    claim = {
        "better": f"round {chosen} beats the base model",
        "worse": f"round {chosen} loses to the base model",
    }.get(mean["verdict"], f"there is no significant difference between round {chosen} and the base model")
    return (
        f"On {counted(number, 'test problem')}, {claim}: Mean@1 {points(mean['difference'])} points (95% interval "
        f"{points(mean['low'])} to {points(mean['high'])}, {p_value(mean['p_adjusted'])})."
    )


def by_round(analysis: Mapping[str, Any]) -> str:
    """Each metric on the test problems after each round, and the gain of the compared round."""
    rounds = [{(m["name"], m["n"]): m["value"] for m in each["test"]} for each in analysis["rounds"]]
    rows = []
    for change in analysis["test"]:
        key = change["name"], change["n"]
        values = [percent(metrics[key]) if key in metrics else "" for metrics in rounds]
        gain = f"{points(change['difference'])} ({points(change['low'])} to {points(change['high'])})"
        rows.append([title(*key) + (", greedy" if key == ("pass", 1) else ""), *values, gain])
    names = [f"round {number}" for number in range(1, len(rounds))]
    return str(Table(["correct, %", "base model", *names, f"gain of round {analysis['compared_round']}"], rows))


def _rounds(rounds: Sequence[Mapping[str, Any]]) -> str:
    rows = []
    for each in rounds:
        samples, kept, gap = each["samples"], each["kept"], each["gap"]
        rows.append(
            [
                str(each["round"]),
                "" if samples is None else f"{samples['rows']:,}",
                "" if samples is None else percent(samples["correct"] / samples["rows"]),
                "" if kept is None else f"{kept['rows']:,}",
                "" if kept is None else f"{kept['problems']:,}",
                _mean(each.get("validation")),
                _mean(each["test"]),
                "" if each["test_tokens"] is None else f"{each['test_tokens']:,.0f}",
                _mean(each.get("seen")),
                "" if gap is None else points(gap["value"]),
                "" if gap is None else f"{points(gap['low'])} to {points(gap['high'])}",
            ]
        )
    head = [
        "round",
        "samples",
        "correct",
        "kept",
        "problems",
        "Mean@1 validation",
        "test",
        "tokens",
        "seen",
        "gap",
        "95%",
    ]
    return str(Table(head, rows))


def _mean(metrics: Sequence[Mapping[str, Any]] | None) -> str:
    if metrics is None:
        return ""
    mean = next(metric for metric in metrics if metric["name"] == "mean")
    return f"{percent(mean['value'])} ({interval(mean['low'], mean['high'])})"


def _changes_text(changes: Sequence[Mapping[str, Any]]) -> str:
    rows = [[title(change["name"], change["n"], None), *_cells(change)] for change in changes]
    return str(Table(["metric", *_HEAD], rows))


def _buckets(buckets: Sequence[Mapping[str, Any]]) -> str:
    rows = []
    for bucket in buckets:
        cells = _cells(bucket["change"]) if bucket["change"] else [""] * len(_HEAD)
        rows.append([f"{bucket['bucket']}, {bucket['num_problems']:,}", *cells])
    return str(Table(["problems", *_HEAD], rows))


def _cells(change: Mapping[str, Any]) -> list[str]:
    return [
        percent(change["before"]),
        percent(change["after"]),
        points(change["difference"]),
        f"{points(change['low'])} to {points(change['high'])}",
        p_value(change["p_adjusted"]).removeprefix("p ").removeprefix("= "),
        change["verdict"],
    ]
