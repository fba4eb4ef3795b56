"""The last resort if no box or statement gives the answer: the value in the text's conclusion."""

import re
from bisect import bisect_left, bisect_right

from quorum.answers.finding.phrases import first_form, repeats
from quorum.answers.finding.question import NUMBER_WORDS, numbers_in, plain_number
from quorum.answers.parsing.literals import in_digits
from quorum.answers.parsing.numbers import FUNCTION, JOINERS, UNIT, ValueSpan, find_values, read_value
from quorum.answers.patterns import regex

_SENTENCE_START = regex(r"[.!?)*\n。✅]\s?[*_(#>-]{0,4}\s?(?=[\w¿])")
_OFFER = regex(
    r"(?:would\syou\slike|let\sme\sknow|feel\sfree|do\syou\swant|want\sme\sto|shall\si|should\si\s|i\s(?:can|could)\s(?:also|explain|show|go|walk|help|solve)|just\s(?:say|ask|let)|good\sluck|great\sjob|keep\spracti|i(?:['’]m|\sam)\s(?:\d|confident|sure)|let['’]?s\stry|do\s(?:you\shave\s|\d+\smore)|dis-moi|sag\sbescheid|want\sto\stry|next,\swe\scould|ready\sfor|i['’]d\sbe"
    r"|(?:i['’]m\s)?happy\sto|(?:i\s)?hope\s(?:this|that)|need\s(?:more|any)\s|is\sthere\sanything|if\syou(?:['’]d|\swould)?\s(?:want|like)\b"
    r"|was\sthis\s|if\sanything|you\scan\s(?:verify|check|also)|next\sup|you\sgot\sthis|if\syou\s(?:need|have)\s(?:\d|any|more|other|further|help)|please\s(?:let|ask|feel)|möchtest|möchten\ssie|soll\sich|wenn\sdu\smöchtest"
    r"|falls\sdu|¿(?:quieres|quiere|te|le|necesitas)\b|si\squieres|avísame|veux-tu|voulez-vous|souhait|n['’]hésit|si\stu\sveux|si\svous"
    r"|vuoi\s|se\svuoi|fammi\ssapere|gostaria|você\sgostaria|se\squiser|me\savise|хотите|если\s(?:хотите|нужно)|дай(?:те)?\sзнать"
    r"|如果你|如果您|需要我|要不要|もし|よろしければ|원하시면|더\s필요)",
    re.IGNORECASE,
)
_NOTE = regex(
    r"\s*[*_(\[#>-]{0,4}\s?(?:note|nb|n\.b\.|p\.?\s?s\.?|confidence|certainty|difficulty|rating|tip|hint|remark|fun\sfact|sources?|score|bonus|(?:estimated|explanation|answer)\s(?:difficulty|length|verified|checked)"
    r"|references?|check(?:ed|ing)?|verified|verification|proof|tokens?|generated|time\staken|solved|topics?|tags?|level|schwierigkeit|hinweis|dificultad|nota|difficulté|remarque|confianza"
    r"|сложность|примечание|难度|注意?|備考|참고)\b",
    re.IGNORECASE,
)
_CLOSING_ASIDE = regex(
    r"\n[*_]{0,2}[(（\[][^()（）\[\]\n]*[^\W\d_]{2}[^()（）\[\]\n]*[)）\]][*_]{0,2}\Z"
)  # a line in brackets
_HAS_DIGIT = regex(r"\d")
_ASKS_FOR = (
    r"\b(?:what (?:is|was|are|will be)|find|calculate|compute|how (?:many|much)) (?:(?!and |then )[\w'’]+ ){0,3}"
)
_MOST_NOTES = 4
_CLOSING_REACH = 600  # characters at the end


def without_closing(text: str, problem: str = "") -> str:
    """The text up to an offer or note at its end, if it has a number before that.

    "Tip: $6" is no note if the problem asks for the tip.
    """
    for start in _SENTENCE_START.finditer(text, max(0, len(text) - _CLOSING_REACH)):
        if _OFFER.match(text, start.end()) and _HAS_DIGIT.search(text, 0, start.start()):
            text = text[: start.start() + 1]
            break
    for _ in range(_MOST_NOTES):
        text = text.rstrip()
        if (aside := _CLOSING_ASIDE.search(text, max(0, len(text) - _CLOSING_REACH))) and _HAS_DIGIT.search(
            text, 0, aside.start()
        ):
            text = text[: aside.start()]
            continue
        begin = _last_note(text, problem)
        if begin <= 0 or not _HAS_DIGIT.search(text, 0, begin):
            break
        text = text[:begin]
    return text


def _last_note(text: str, problem: str) -> int:
    """Where a note in the last line or a question in the last sentence begins; 0 if there is neither."""
    line = text.rfind("\n") + 1
    if (note := _NOTE.match(text, line)) and not _is_asked(note[0].strip(" \t*_([#>-"), problem):
        return line
    end = text.rstrip("*_)\"' ")
    if not end.endswith(("?", "？")):
        return 0
    return max(line, *(end.rfind(mark) + len(mark) for mark in (". ", "! ", "。") if mark in end), 0)


def _is_asked(label: str, problem: str) -> bool:
    return re.search(rf"{_ASKS_FOR}{re.escape(label)}\b", problem, re.IGNORECASE) is not None


_SENTENCE = regex(
    r"[.!?](?=\s)(?<!\bMr\.)(?<!\bMs\.)(?<!\bDr\.)(?<!\bSt\.)(?<!\bMrs\.)(?<!\bi\.e\.)(?<!\be\.g\.)(?P<gap>\s+)|。\s*|\n+"
)
_DENIED = regex(
    r"(?:\banswers?\s(?:is|are|can)\s?not\b[^.,;:!?\n\d]{0,20}|,\s(?:and\s)?not\s[$€£]?)\d[\d,]{0,40}(?:\.\d{1,40})?",
    re.IGNORECASE,
)
_DIGIT = regex(r"\d")
_CONCLUSION = regex(
    r"(?:\d{1,2}[.)]\s|[-*#]{1,4}\s)?[*_]{0,2}"
    r"(?:therefore|thus|hence|in conclusion|in total|so,? in total|finally)\b",
    re.I,
)
_NUMBERED_ANSWER = regex(r"\n[ \t]{0,8}(?:\*\*)?A\d{1,2}[:：]")
_RESULT = regex(r"[=≈:]\s{0,2}-?[$€£¥₹]?(\d[\d,]{0,40}(?:\.\d{1,40})?)(?!\s?[-+*/x×÷\d]|[a-z]\b)")
_OPERAND = regex(r"(?<![\w.,])\d[\d,]{0,40}(?:\.\d{1,40})?(?!\.\s)")
_REACH = 4000  # characters before the conclusion that are searched for its computation
_LONGEST_SEQUEL = 200  # characters
_COMPLETE = regex(r"(?:[.!。)*$°%²³]|=\s?[$€£]?[\d.,/]+(?:\s\w+)?)\Z")
_REMARK = regex(
    r"[*_>#-]{0,3}\s?[(（\[]|(?:this|that|these|those|you|i|we|note|check|checking|verif\w*|to (?:check|verify)"
    r"|indeed|remember|recall|[^.\n]{1,40}\s(?:began|started|had|originally)\b"
    r"|because|since|which|for example|if|as|but|however|given)\b",
    re.IGNORECASE,
)
_REPEATS_STEPS = regex(r"\b(?:steps?|solution|explanation|check|proof)\b|\n\s*\d{1,2}[.)]\s", re.IGNORECASE)
_CHECKS = regex(
    r"\b(?:check|verif|confirm|explanation|proof|steps\b|note\b|wait\b|maybe|make\ssure|alternative|another\s(?:way|method))",
    re.IGNORECASE,
)
_STATES = regex(r"(?:=|\b(?:is|equals))[\s*$(\\]{1,6}(?:-?\d|[a-z] ?=|d?frac|sqrt)")
_SUMS_UP = regex(r"(?:\d{1,2}[.)]\s|[-*#]{1,4}\s)?[*_]{0,2}(?:so\b|(?:final\s)?answer\b)", re.IGNORECASE)
_IN_WORDS = regex(  # 32 + 48 is 80
    r"\d\s?(?:[-+*/×÷]|\sx|plus|minus|times|divided\sby)\s?[$€£]?\d[\d.,]{0,40}(?:\s\w{1,20}){0,3}?,?\s(?:which\s)?(?:is|equals)\s\Z"
)
_BOLD = regex(r"\*\*([^*\n]{1,200})\*\*")
_BOLD_RESULT = regex(r"\b(?:is|was|in) \*\*(-?\$?\d[\d,]*(?:\.\d+)?%?)\*\*(?!(?s:.*)\bSo\b)")
# A clause that explains the value before it
_EXPRESSION_REACH = 200  # characters before and after a value that may belong to its expression
_REASON = regex(
    r",?\s(?:because|since|while|whereas|as\s(?:there|each|we|it|he|she|they|\d)|given\sthat|weil|denn|porque|parce\sque|car|perch[ée]"
    r"|omdat|ponieważ|потому\sчто|так\sкак)\b|因为|因為|,\s(?:each|compared|with\smost)\b"
    r"|\s(?:(?:when|if|for|at)\s\$?[a-z]\s?=|(?:in|per|every)\s1\s)(?![^\n]*(?:=|\b(?:is|are|we|gives)\b))",
    re.IGNORECASE,
)
# The whole that a value before it is part of: "$15 of her $40", "6 of the 10", "6 von 10", "18 pens in her 3 packs"
_LARGER = regex(
    r"(?:\b(?:out\sof|(?:of|in)\s(?:her|his|their|its|my|your|our)|of\s(?:the|these|those|all))|(?<=\d)\s(?:of|von|de|di|av|из))"
    r"\s[$*]{0,3}\Z"
)
_ASIDE = regex(r"[(（](?=[^()（）]*?(?:[^\W\d_]{2}|[≈~=%]|\d\s[A-Za-z][)）]))[^()（）\n]{0,200}[)）]")
# A value that is part of a longer expression or list has one of these next to it.
_JOINED_BEFORE = regex(
    r"(?:[-+*/^×÷·−–±√∛∜⟨π=<>≤≥≈|([{,;]|\d|(?<![^\W\d_])[^\W\d_]|\b(?:and|or))[\s*$]{0,3}\Z", re.IGNORECASE
)
_JOINED_AFTER = regex(
    r"[\s$]{0,2}(?:[-+*/^×÷·−√π²³=<>≤≥≈({\\]|[^\W\d_](?![^\W\d_'’-])|[\])]|(?:hundred|thousand|[mbtr]{1,2}illion|dozen)\b)"
)
_PROSE = regex(r"(?<![\\A-Za-z])[^\W\d_⁰-ⁿ₀-ₜ²³¹¼-¾⅐-⅞]{2,}(?:['’][a-z]{1,2}\b)?")
_RANGE = regex(r"[$€£¥₹]?\d[\d,.]*\s?[-–]\s?[$€£¥₹]?\d[\d,.]*")
# Two numbers side by side, half a calculation, a tag, words glued to a number, or a letter before one: `il y a 24`
_NO_EXPRESSION = regex(
    r"\d\s?[$€£¥₹]\s?\d|\d\s+(?!\d{3}(?!\d)|\d+/)\d|^\s?(?:[*/+=^<>×·÷)]|[-–−]\s)|\d[A-Za-z]{3}|</?[a-z]"
    r"|(?<![^\W\d_])[^\W\d_]\s+[$€£]?\d"
)
_QUANTITY = regex(  # units are not part of a concluding value, but `1.5 million` is
    r"[-−]?\s?[$€£¥₹]?\s?\d[\d,]*(?:\.\d+)?\s?(?!hundred|thousand|[mbtr]{1,2}illion|dozen)[A-Za-z][A-Za-z&'’ ]*[²³]?",
    re.IGNORECASE,
)
_NOISE = regex(r"[\s*_$:=：]*")
_APPROXIMATE = regex(r"≈|≃|\\approx(?![a-z])")
_EQUATION = regex(r"(?<![<>!:=])=(?![=>])")
_LIST = regex(r"[,;]|\b(?:and|or)\b")
_IN_BRACKETS = regex(r"[(\[{][^()]*[)\]}]|\\?\{.*\}", re.DOTALL)
_INTRODUCES_LIST = regex(
    r"(?:[:=]|\b(?:is|are|be|equals?|so|then|thus|hence|therefore|get|gives?|have|obtain|sind|ist|sont|est|son|es|sono|è"
    r"|either|são|é|zijn|são|равны|являются))[\s*_$,]{0,6}\Z|(?:[是为は得]|所以|因此|故)[\s，]?\Z",
    re.IGNORECASE,
)
# Where a formula holds: `3n + 1 for all n ≥ 1`
_RANGED = regex(
    r",?\s(?:for|where)\s(?:(?:all|every|any|each)\s)?(?:[a-z]+\s){0,2}\$?[a-z]\$?\s?(?:[≥≤><∈]|\\(?:[gl]e|in)(?![a-z]))[^.;\n]{1,40}"
)
_POSITION = regex(r"\b(\d{1,9})(?:st|nd|rd|th)(?: [a-z]{1,20}){0,3}\.\Z")  # "Bill is on the 18th floor."
_ANNOUNCES = regex(r"(?:\b(?:is|are|equals)|[=:])[\s*$]+")
_OPERATION = regex(rf"[⁰-ⁿ²³√π/^+*×·∞]|[−-]\s|\A\d+[a-z]\Z|\b(?:{FUNCTION.pattern})\b")
_CLAUSE_END = regex(r"[*_$`'\")]{0,4}(?:\s(?:[^\W\d_]+[ .]?){1,2})?[*_$`'\")]{0,4}\s*(?:[.;!?。]|\n|\Z)")
_RELATION = regex(r"[<>]=?|[=≤≥]")
_UNKNOWN = regex(r"(?<![A-Za-z])[A-Za-z](?![A-Za-z])")
_RESTATES = regex(
    r"(?P<aside>For (?:example|instance)|(?:Please n|N)ote that|The \w+ for (?:\S+ ){1,2}answer)"
    r"|In other words|(?:This|That) \w+s\b"
)
_BEFORE_WORDS = regex(r"\b(?<!This )(?<!That )(?:are|were|be|have|had|need|get|exactly|only|total of|[a-z]+s)\s\**\Z")
_IS_MORE = regex(r"\b(?:is|are) (?:\w+er|more|less) than\b")
_LESS = regex(r"\b(?:small|low|few|short|cold|cheap|slow|light|young)e(?:r|st)\b|\ble(?:ss|ast)")
_COPULA = regex(r"\b(?:is|be|equals|equal to)(?: also| about| approximately)?:? \Z")
_SUBJECT = regex(r"(?:(?:So|Thus|Hence|Therefore),? )?((?:[-\d(),./ ]|and){1,80}) (?:is|are) the (?!same)([^=\n]*)\Z")
_PREMISE = regex(r"(?:Since|Because)\b.{1,200}?, (?=[a-z])")
_TIMES = regex(r"(?<=[\d)%])\s?x\s?(?=[\d$(.])")


def last_value(text: str, problem: str = "") -> str | None:
    """The value in the concluding sentence; None if the text has no number and no formula with a value.

    If the text is just a value, that is the answer. Otherwise, the answer is in the last concluding sentence
    ("Therefore, ...") with a value, or else in the last sentence with a value. In that sentence, the answer is the
    first of these that exists: the value in bold; the tuple or equation at the end; the result of the last computation
    ("... = 525. Therefore, she saves $525 in 5 days" is $525); the last value that the problem does not give. List and
    step numbers and ordinals are ignored, unless the text has no other number and ends in an ordinal.
    """
    text = _with_result_in_digits(without_closing(text, problem).strip(), problem)
    if _RANGED.search(text, max(0, len(text) - _EXPRESSION_REACH)):
        text = _RANGED.sub("", text)
    if " not " in text:
        text = _DENIED.sub(" ", text)
    whole = read_value(text)
    if (
        whole is not None
        and '":' not in whole.content  # a JSON object is no set
        and (_DIGIT.search(text) or text[0] == "$")
        and not text[whole.end :].strip(" \t\n.*_`$€\"'\\")
    ):
        return first_form(whole.content)
    values = find_values(text)
    if not values:
        position = _POSITION.search(text, max(0, len(text) - _EXPRESSION_REACH))
        return position[1] if position else _formula(text)
    bounds = _sentence_starts(text, values)
    start, inside = _conclusion(text, bounds, values)
    if (restates := _RESTATES.match(text, start)) and (earlier := [value for value in values if value.end <= start]):
        begin, concluded = _conclusion(text[:start], bounds, earlier)
        is_new = (
            numbers_in(text[start:].replace("-", ""))
            - numbers_in(text[begin:start].replace("-", ""))
            - numbers_in(problem)
        )
        if restates["aside"] or (_SUMS_UP.match(text, begin) and not is_new):
            start, inside = begin, concluded
    bold = _BOLD_RESULT.search(text) if text.count("**") == 2 and "=" not in text else None
    if bold and not _CONCLUSION.match(text, start):
        return bold[1]  # a reply that gives its result first
    if lead := _CONCLUSION.match(text, start):
        rest = text[lead.end() : inside[-1].end + 80].lstrip(" ,:")
        alone = read_value(rest)
        if alone is not None and re.match(r"[$*\s]{0,4}(?:\.?\s*\Z|\.?\s*\n)", rest[alone.end :]):
            return alone.content  # "Thus, x = 4 and y = 3."
    return _choose(text, start, inside, problem)


def _with_result_in_digits(text: str, problem: str) -> str:
    """Rewrite a number in words in the last sentence, if that has no other new number: "There are four angles." """
    start = max(text.rfind("\n"), text.rfind(". "), len(text) - _EXPRESSION_REACH, -1) + 1
    for words in NUMBER_WORDS.finditer(text, start):
        if _BEFORE_WORDS.search(text, start, words.start()) and not text.startswith(" of ", words.end()):
            is_concluding = _CONCLUSION.match(last := text[start:].lstrip()) or _SUMS_UP.match(last)
            is_only = numbers_in(last) - numbers_in(problem) == numbers_in(words[0])
            if is_only and (is_concluding or not _DIGIT.search(text, 0, start)):
                return text[: words.start()] + in_digits(words[0]) + text[words.end() :]
    return text


def _formula(text: str) -> str | None:
    """The formula without numbers that ends a text, such as `x + y` or `cos x` after "is"; None if there is none."""
    announced = None
    for announced in _ANNOUNCES.finditer(text, max(0, len(text) - _EXPRESSION_REACH)):  # noqa: B007, the last is wanted
        pass
    value = read_value(text[announced.end() :].replace("**", "")) if announced else None
    return value.content if value and _OPERATION.search(value.content) else None


def calculates(text: str) -> bool:
    """Whether the rest of a solution states a further result, and does not just check one."""
    text = without_closing(text)
    return _STATES.search(text) is not None and _CHECKS.search(text) is None


def repeated_result(text: str, start: int, sentence: str) -> str | None:
    """The value in a sentence that repeats the result of the last calculation before it, which ends at `start`."""
    value = None if "=" in sentence else _same_as_result(text, start, _main_clause(sentence, 0, find_values(sentence)))
    return value.answer if value else None


def _same_as_result(text: str, start: int, values: list[ValueSpan]) -> ValueSpan | None:
    """The last of the values that is the result of the last calculation before `start`.

    `1 pack × 1 dollar = 1 dollar` calculates nothing, so it does not count.
    """
    result = None
    for result in _RESULT.finditer(text, max(0, start - _REACH), start):  # noqa: B007, the last one is wanted
        pass
    if result is None:
        return None
    line = text[max(text.rfind("\n", 0, result.start()), result.start() - _EXPRESSION_REACH) + 1 : result.start()]
    number = plain_number(result[1])
    operands = {plain_number(operand) for operand in _OPERAND.findall(line.rpartition(":")[2])}
    if operands == {number}:
        return None
    return next((value for value in reversed(values) if plain_number(value.answer) == number), None)


def _sentence_starts(text: str, values: list[ValueSpan]) -> list[int]:
    """Where sentences begin. A line break inside a formula does not begin one."""
    starts = [v.start for v in values]
    bounds = [0]
    for gap in _SENTENCE.finditer(text):
        start = gap.start("gap") if gap["gap"] else gap.start()
        index = bisect_right(starts, start) - 1
        if index < 0 or values[index].end <= start + 1:
            bounds.append(gap.end())
    return bounds


def _conclusion(text: str, bounds: list[int], values: list[ValueSpan]) -> tuple[int, list[ValueSpan]]:
    """The start of the concluding sentence and its values.

    If the text answers sub-questions (lines `A1: ...`, `A2: ...`), only the last one can hold the conclusion: "A1:
    Therefore, she used 78 cups." + "A2: She used 42 spoons." is 42.
    """
    labels = [label.start() for label in _NUMBERED_ANSWER.finditer("\n" + text)]
    floor = labels[-1] if len(labels) > 1 and labels[-1] < values[-1].start else 0
    starts = [value.start for value in values]
    last: tuple[int, list[ValueSpan]] | None = None
    stop = len(values)
    while stop > 0:
        start = bounds[bisect_right(bounds, starts[stop - 1]) - 1]
        first = bisect_left(starts, start)
        if start >= floor and _CONCLUSION.match(text, start):
            is_step = last is not None and _goes_on(text, values[first:stop], *last)
            return last if last and is_step else (start, values[first:stop])
        last = last or (start, values[first:stop])
        stop = first
    assert last is not None, "`values` is not empty"
    return last


def _goes_on(text: str, concluded: list[ValueSpan], last: int, final: list[ValueSpan]) -> bool:
    """Whether the text calculates more after a conclusion: "Therefore, one costs $8. Five cost $40."

    Steps repeated after the answer, remarks on it and texts that were cut off do not count.

    Args:
        concluded: the values of the conclusion.
        last, final: the start and the values of the last sentence that has any.
    """
    end = concluded[-1].end
    if _COMPLETE.search(text, max(0, len(text) - _EXPRESSION_REACH)) is None or _REMARK.match(text, last):
        return False
    if len(text) - end <= _LONGEST_SEQUEL and _REPEATS_STEPS.search(text, end) is None:
        return True
    is_closing = len(text) - final[-1].end <= _LONGEST_SEQUEL
    results = final[-1:] if text[: final[-1].start].rstrip("$ ").endswith("=") else final  # and not their operands
    is_new = all(plain_number(value.answer) != plain_number(concluded[-1].answer) for value in results)
    if not is_closing or not text.endswith(".") or _CHECKS.search(text, end):
        return False
    return _SUMS_UP.match(text, last) is not None or (is_new and "=" in text[end:])


def _choose(text: str, start: int, inside: list[ValueSpan], problem: str) -> str:
    inside = _main_clause(text, start, inside)
    subject = _SUBJECT.match(text, start)  # "So (2, 4) is the midpoint of (0, 2) and (4, 6)."
    if subject and numbers_in(subject[2]) <= numbers_in(problem) and (value := read_value(subject[1])):
        return value.content
    bold = _last_bold(text, start, inside)
    if bold is not None:
        return _whole(text, start, bold)
    if (
        len(inside) > 1
        and first_form(text[inside[-2].start : inside[-1].end]) != text[inside[-2].start : inside[-1].end]
    ):
        return _whole(text, start, inside[-2])
    return _whole(text, start, inside[0] if len(inside) == 1 else _asked_value(text, start, inside, problem))


def _asked_value(text: str, start: int, inside: list[ValueSpan], problem: str) -> ValueSpan:
    """Of several values in a sentence, the one that answers the problem."""
    last = inside[-1]
    if _IN_WORDS.search(text, start, last.start):
        return last
    if (equals := text.rfind("=", start, last.end)) >= 0:
        inside = [value for value in inside if value.end > equals]
    elif said := _IS_MORE.search(text, inside[-2].end, last.start):  # "2/5 is larger than 3/8"
        is_opposite = "which" in problem.lower() and bool(_LESS.search(said[0])) != bool(_LESS.search(problem))
        return last if is_opposite else inside[-2]
    elif result := _same_as_result(text, start, inside):
        is_given = numbers_in(result.answer) <= numbers_in(problem)
        return last if is_given and _COPULA.search(text, start, last.start) else result
    if _COPULA.search(text, start, last.start):
        return last
    new = [value for value in inside if not numbers_in(value.answer) <= numbers_in(problem)]
    return (new or inside)[-1]


def _main_clause(text: str, start: int, inside: list[ValueSpan]) -> list[ValueSpan]:
    """The values without those that explain the first ones: "It's 42, because there are 6 rows", "12 (in 2 steps)"."""
    if len(inside) <= 1:
        return inside
    if premise := _PREMISE.match(text, start, inside[-1].start):
        inside = [value for value in inside if value.start >= premise.end()]
    reason = _REASON.search(text, inside[0].end, inside[-1].end + 1)
    kept = [value for value in inside if reason is None or value.start < reason.start()]
    kept = [
        value
        for value in kept
        if value is kept[0] or not _LARGER.search(text, max(kept[0].end, value.start - 20), value.start)
    ]
    asides = [aside.span() for aside in _ASIDE.finditer(text, kept[0].end, kept[-1].end + 200)]
    return [value for value in kept if not any(a <= value.start < b for a, b in asides)]


def _whole(text: str, floor: int, found: ValueSpan) -> str:
    """The expression or list that a value is part of: 5π/6, not 5, and `8 and 15`, not 15."""
    if not (
        _JOINED_BEFORE.search(text, max(floor, found.start - 8), found.start) or _JOINED_AFTER.match(text, found.end)
    ):
        return found.answer
    begin = max(
        (
            word.end()
            for word in _PROSE.finditer(text, max(floor, found.start - _EXPRESSION_REACH), found.start)
            if word[0].lower() not in JOINERS and not FUNCTION.fullmatch(word[0]) and not UNIT.fullmatch(word[0])
        ),
        default=max(floor, found.start - _EXPRESSION_REACH),
    )
    before = text[begin : found.end].replace("**", "").lstrip(" ,;.、，。|")
    after = text[found.end : found.end + _EXPRESSION_REACH].replace("**", "")
    if (aside := _ASIDE.search(after)) and after[aside.start() - 1 : aside.start()] == " ":
        after = after[: aside.start()]
    value = read_value(before + after)
    if value is None or value.end < len(before):
        return found.answer
    if _relates_unknowns(value.content) and "=" in text[begin + value.end :]:
        return found.answer  # a step, from which the text goes on
    lead = text[max(0, begin - 12) : begin] + _NOISE.match(before)[0]  # type: ignore[index]
    is_alone = _INTRODUCES_LIST.search(lead) and _CLAUSE_END.match(after, value.end - len(before))
    return _result(value.content, is_alone=bool(is_alone)) or found.answer


def _result(content: str, *, is_alone: bool) -> str | None:
    """What an expression says; None if its last value says more: 12 for `3 × 4 = 12`, and 17 for `16.7 ≈ 17`.

    Lists count only if they are all that the sentence states, because "12 pens, 5 of them red" is no list.
    """
    content = first_form(content)
    if len(content) > _EXPRESSION_REACH or _NO_EXPRESSION.search(content):
        return None
    if approximate := _APPROXIMATE.search(content):
        if not repeats(content[: approximate.start()], content[approximate.end() :]):
            return None
        content = content[: approximate.start()]
    if _LIST.search(_IN_BRACKETS.sub("", content)):
        return content if is_alone else None
    if _relates_unknowns(content):
        return content
    result = _EQUATION.split(content)[-1].strip()
    return (
        None
        if _RANGE.fullmatch(result)
        or _QUANTITY.fullmatch(result)
        or not any(c.isdigit() or c in "π½¼¾" for c in result)
        else result
    )


def _relates_unknowns(content: str) -> bool:
    """Whether the text relates unknowns, as `y = 3x - 2` and `x > 5` do; `x = 5` does not."""
    relations = _RELATION.findall(content)
    unknowns = set(_UNKNOWN.findall(_TIMES.sub(" ", content)))
    return len(relations) == 1 and len(unknowns) >= (2 if relations[0] == "=" else 1)


def _last_bold(text: str, start: int, inside: list[ValueSpan]) -> ValueSpan | None:
    spans = [bold.span() for bold in _BOLD.finditer(text, start, inside[-1].end + 80)]
    for value in reversed(inside):
        index = bisect_right(spans, (value.start, len(text))) - 1
        if index >= 0 and value.start < spans[index][1]:
            return value
    return None
