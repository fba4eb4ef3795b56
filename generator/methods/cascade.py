"""The cascade: a few short programs first, and solutions in words only if those are unsure.

A program has a fifth of the tokens, and its arithmetic is exact. This file says how programs are asked for and when
they are sure; `quorum/solving/first_stage.py` draws them.

Source: programs with named steps, arXiv:2211.12588; agreement as the gate of a cascade, arXiv:2310.03094.
"""

import re
from collections.abc import Sequence
from dataclasses import replace
from decimal import Decimal

from quorum.arithmetic.numerals import numerals
from quorum.generator.methods.method import FirstStage, Method
from quorum.models import SamplingParams
from quorum.models.prompts import NEXT_PROBLEM, SolutionPrompt
from quorum.problems.templates import PROMPTS
from quorum.programs.solutions import program_in
from quorum.programs.worked import WorkedSolution, worked_solution
from quorum.types import Candidate

MAX_PROGRAMS = 4
MIN_VOTES = 2
MIN_TOKEN_PROB = 0.83  # chosen for `local` by `python -m lab.studies.cascade`
MAX_TOKENS = 140
HAND_OVER = "answer = None"

_WITH_COMMAS = re.compile(r"(?<![\w.])\d{1,3}(?:,\d{3})+(?:\.\d+)?(?!\d)")
_INSTRUCTION = (
    "Answer each question with a short Python program that sets `answer`. Write one step on each line, and no "
    f"comments. If the answer is not one number, write only `{HAND_OVER}`.\n\n"
)
_EXAMPLES = (  # some chat templates have no system message, so the instruction opens the first turn
    (
        _INSTRUCTION + "A baker makes 14 trays of 24 rolls and sells two thirds. How many are left?",
        "rolls = 14 * 24\nsold = rolls * 2 / 3\nanswer = rolls - sold",
    ),
    ("Solve x^2 + x = 12.", HAND_OVER),
    (
        "Mia has 5 more than twice as many cards as Ben. Mia has 31. How many cards do they have together?",
        "ben = (31 - 5) / 2\nanswer = 31 + ben",
    ),
    ("A film starts at 7:40 pm and lasts 95 minutes. When does it end?", HAND_OVER),
    (
        "A pump moves 40 litres a minute. It runs 3 hours a day, but half as long on Sunday. How much is that a week?",
        "litres_per_hour = 40 * 60\nweek_hours = 6 * 3 + 3 / 2\nanswer = litres_per_hour * week_hours",
    ),
    ("Is $20 enough for 3 tickets at $7?", HAND_OVER),
    (
        "A sofa costs $1,084.50 after a discount of 35%. How much was the discount?",
        "full_price = 1084.50 / (1 - 0.35)\nanswer = round(full_price - 1084.50, 2)",
    ),
)
FEW_SHOT_PROMPT = SolutionPrompt(chat=PROMPTS["problem"], examples=_EXAMPLES, solutions="programs")


def program_prompt(prompt: SolutionPrompt) -> SolutionPrompt:
    """Only a model that has not learned to write programs needs examples."""
    if prompt.solutions == "programs":
        return prompt
    return replace(FEW_SHOT_PROMPT, system=prompt.system)


def program_params(params: SamplingParams, reasons: bool) -> SamplingParams:
    """Keep programs short, unless the model has to think first. The gate reads the probabilities of their tokens."""
    params = replace(params, num_alternatives=1)
    if reasons:
        return params
    stop_strings = tuple(dict.fromkeys((*params.stop_strings, NEXT_PROBLEM)))
    return replace(params, max_tokens=min(params.max_tokens or MAX_TOKENS, MAX_TOKENS), stop_strings=stop_strings)


def read_program(text: str, question: str) -> WorkedSolution | None:
    """The solution that a reply's program gives; None if it must not vote.

    Models copy numbers with their separators. `max(1,250, 900)` has two arguments if the question has 1250, and else
    three.
    """
    values = {numeral.value for numeral in numerals(question)}

    def copied(found: re.Match[str]) -> str:
        plain = found[0].replace(",", "")
        return plain if Decimal(plain) in values else found[0]

    program = _WITH_COMMAS.sub(copied, program_in(text.strip()))
    return worked_solution(program, given=[format(value.normalize(), "f") for value in values])


def is_sure(programs: Sequence[Candidate]) -> bool:
    """Whether the programs agree, and the model found one of them likely."""
    return agree(programs) and any(_is_likely(program) for program in programs if program.answer is not None)


def agree(programs: Sequence[Candidate]) -> bool:
    return len(_answers(programs)) >= MIN_VOTES and not is_disputed(programs)


def num_to_draw(programs: Sequence[Candidate]) -> int:
    """The fewest further programs that could agree; 0 if these do, or if trying on is not worth it.

    They only replace programs without an answer, because a majority after a dispute is often wrong.
    """
    answers = _answers(programs)
    if programs and (is_disputed(programs) or not answers):
        return 0
    missing = max(0, MIN_VOTES - len(answers))
    return missing if len(programs) + missing <= MAX_PROGRAMS else 0


def _answers(programs: Sequence[Candidate]) -> list[str]:
    return [program.answer for program in programs if program.answer is not None]


def is_disputed(programs: Sequence[Candidate]) -> bool:
    return len(set(_answers(programs))) > 1 or any(HAND_OVER in program.generation for program in programs)


def _is_likely(program: Candidate) -> bool:
    """The probability of a reasoning model's tokens says little about its program."""
    return program.token_prob is None or bool(program.reasoning) or program.token_prob >= MIN_TOKEN_PROB


CASCADE = Method(
    "cascade",
    first_stage=FirstStage(
        name="programs",
        max_samples=MAX_PROGRAMS,
        prompt=program_prompt,
        params=program_params,
        read=read_program,
        num_to_draw=num_to_draw,
        gives_up=is_disputed,
        is_sure=is_sure,
        answered_note="Short programs gave this answer. Their arithmetic is exact, but they may have misread the "
        "question.",
        handed_over_note="Short programs did not settle the question, so solutions in words followed.",
        unconfirmed_note="The answer is not confirmed, because the other programs failed",
    ),
)
