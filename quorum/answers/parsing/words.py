r"""Decide once, from what stands around them, whether letters are a unit, a word or a product of variables.

`\frac{p^2}{2 m}` has a variable and `5 cm` a unit; `v_0+at` has a product and `1 to 3` a word. Spaces decide only what
structure cannot: `2 m` is two metres and `2m` a product, unless the problem tells (see `asked.py`).
"""

from quorum.answers.parsing.lexer import UNIT_LETTERS, Token
from quorum.answers.patterns import regex

# Nobody multiplies variables that spell these.
_UNITS = frozenset(
    "mm cm dm km nm ft in yd mi kg lb lbs oz ml cl dl hr hrs min sec mph kph kmph mpg mps fps rpm bpm hz kw mw kj "
    "cal mol kpa atm psi mmHg usd eur gbp sq sqft sqm Hz kW kJ kN mL dL kHz MHz THz GHz MW GW kWh mAh Wh kPa MPa "
    "GPa hPa kV pts deg rad cc eV keV MeV GeV MJ GJ mJ um dB yr yrs wk wks yds kms kgs gms cms ltr mtr pcs tsp "
    "tbsp Gy Sv Bq lx pF kB KB MB GB TB kcal mmol ppm zl lei".split()
)
# These are also products, as in `\frac12 mg`.
_DOUBTFUL_UNITS = frozenset(
    "mg gm ms pm am pa Pa rs cu pt qt ha hp mA MN mN mV MV nA kA VA lm nF mF mH mT mC nC kr Ft Rp RM".split()
)
CURRENCY_CODES = frozenset("USD EUR GBP JPY CNY INR CAD AUD CHF RMB RS".split())
_SYMBOL = "|".join(
    ("(?:mu|k|M|m|G) Omega", "mu [mgsLlFAVWJCHNKT]", "Omega", *sorted(_UNITS | _DOUBTFUL_UNITS), *sorted(UNIT_LETTERS))
)
_POWER = r"(?: \^ (?:\{ - \d \}|\{ \d \}|(?:- )?\d))?"
_UNIT = regex(  # of tokens joined by spaces: `J/(kg K)`, `m s^{-1}`, but not the product `g h`
    rf"(?:{_SYMBOL}){_POWER}(?: [/*] (?:\( )?(?:{_SYMBOL}|[a-z]{{3,}}){_POWER}(?: \))?"
    rf"| (?:{_SYMBOL}) \^ (?:\{{ - \d \}}|- \d)| (?:{_SYMBOL}) \)"
    rf"| (?:ft|in|[ckm]m|yd|mi|[a-z]{{3,}}(?: [a-z]+)*){_POWER})*"
)
_QUOTIENT = regex(r"\w / \w\b")
_RATES = ("m / s", "m / h", "g / L", "g / m", "N / m", "J / K", "J / s", "J / g", "W / m", "V / m", "L / s", "L / h")

_SHORT_WORDS = frozenset(
    "no is it to of in if on or up so at by as be he we us do go my am an ok all any has was but may can sum".split()
)
_SEPARATORS = frozenset("= < > <= >= != in notin approx equiv sim to iff , ; : & and or".split())
_ARITHMETIC = frozenset("+ - * / ^ _ ! pm mp".split())
_OPENERS, _CLOSERS = frozenset(("(", "[", "{", "lfloor", "lceil")), frozenset((")", "]", "}", "rfloor", "rceil"))
_OPERANDS = frozenset(("num", "sym", "fn", "cmd"))
FIGURES = frozenset(("overline", "bar", "angle", "triangle", "widetilde", "tilde", "overarc"))  # take a name
_MAX_UNIT_TOKENS = 24
_NOTHING = Token("eof", "")


def decide_letters(tokens: list[Token]) -> list[Token]:
    """Turn a unit into a "text" token, and a product into one "sym" token for each letter. Words stay."""
    if not any(token.kind == "word" or (token.kind == "sym" and token.value not in "xyn") for token in tokens):
        return tokens
    tokens = _with_capitals_joined(tokens)
    decided: list[Token] = []
    start = depth = 0
    for end, token in enumerate([*tokens, _NOTHING]):
        if token.kind in ("eof", "row") or (token.kind == "op" and token.value in _SEPARATORS):
            part = tokens[start:end]
            decided += _with_products(_with_unit(part, is_nested=depth > 0))
            decided += tokens[end : end + 1]
            start, depth = end + 1, depth + _depth(part)
    return decided


def _with_capitals_joined(tokens: list[Token]) -> list[Token]:
    """`A B C` is `ABC`, which may be the name of a triangle."""
    joined: list[Token] = []
    for token in tokens:
        if joined and _is_capitals(token) and _is_capitals(joined[-1]):
            joined[-1] = Token("word", joined[-1].value + token.value, joined[-1].spaced)
        else:
            joined.append(token)
    return joined


def _is_capitals(token: Token) -> bool:
    return token.kind in ("sym", "word") and token.value.isupper() and token.value not in CURRENCY_CODES


def _depth(tokens: list[Token]) -> int:
    return sum((token.value in _OPENERS) - (token.value in _CLOSERS) for token in tokens)


def _with_unit(part: list[Token], *, is_nested: bool) -> list[Token]:
    """Join the symbols of a unit that ends a value without variables."""
    start = next((i for i, t in enumerate(part) if t.kind in ("sym", "word") and t.value != "pi"), 0)
    if start == 0 or len(part) - start > _MAX_UNIT_TOKENS:
        return part
    if not (part[start - 1].kind == "num" or part[start - 1].value in ("}", ")", "pi")):
        return part
    end = len(part)
    while _depth(part[start:end]) < 0 and part[end - 1].value in _CLOSERS:
        end -= 1
    unit = " ".join(token.value for token in part[start:end])
    if any(token.kind == "fn" and token.value not in ("min", "sec") for token in part[start:end]):
        return part
    if not _UNIT.fullmatch(unit) or (_QUOTIENT.match(unit) and not unit.startswith(_RATES)):
        return part
    first, value = part[start], part[:start]
    is_sure = first.value in _UNITS or unit.startswith(("m / s", "mu ")) or ("Omega" in unit and unit != "Omega")
    if is_sure or (not is_nested and _depth(value) == 0 and _may_have_unit(value, first)):
        return [*value, Token("text", unit, True), *part[end:]]
    return part


def _may_have_unit(value: list[Token], symbol: Token) -> bool:
    r"""Whether a symbol that may be a variable is the unit of a value: in `5 m` and `500mg`, but not in `1-2 m`."""
    is_plain = value[-1].kind == "num" and all(token.value in ("-", "$") for token in value[:-1])
    if symbol.kind == "word":
        is_long = is_plain and len(value[-1].value) > 1
        return is_long or (symbol.spaced and (is_plain or any(token.value == "*" for token in value)))
    is_term = len(value) > 2 and value[-1].kind == "num" and value[-2].value in ("+", "-")
    return (symbol.spaced or symbol.value == "Omega") and not is_term


def _with_products(part: list[Token]) -> list[Token]:
    names = [token.value for token in part if token.kind == "word" and token.value.isupper()]
    if len({"".join(sorted(name)) for name in names}) < len(set(names)):
        return part  # the order matters, as in AB - BA
    decided: list[Token] = []
    for index, token in enumerate(part):
        if token.kind == "word" and _is_product(part, index):
            decided += [Token("sym", letter, token.spaced and not i) for i, letter in enumerate(token.value)]
        else:
            decided.append(token)
    return decided


def _is_product(part: list[Token], index: int) -> bool:
    word = part[index].value
    before, after = _neighbors(part, index)
    if word.upper() in CURRENCY_CODES and (after.kind == "num" or word.isupper()):
        return False
    if word in _UNITS and before.value in ("square", "cubic", "per"):
        return False
    if before.value in FIGURES or (before.kind == "text" and after.kind not in _OPERANDS):
        return False
    if (
        before.value == "/"
        and index > 1
        and part[index - 2].kind in ("text", "word")
        and is_word(part[index - 2].value)
    ):
        return False  # miles/hr
    is_english = word.lower() in _SHORT_WORDS
    if is_english or is_word(word):
        in_sentence = (after.spaced and after.kind in _OPERANDS) or {before.kind, after.kind} & {"word", "text"}
        has_power = before.value == "^" or (after.value == "^" and word[-1] == "e" and not _is_squared(part, index))
        if in_sentence or not (is_english or (has_power and len(word) <= 4) or _is_short_product(part, index)):
            return False
    if word.isupper() and len(word) > 3 and part[index].spaced and before.kind == "num":
        return False  # 5 HOURS
    is_operand = any(token.kind in _OPERANDS or token.value in _ARITHMETIC for token in (before, after))
    if is_operand or before.value in _CLOSERS or after.value in _OPENERS:
        return True
    return not (is_english or is_word(word) or word.isupper())


def is_word(letters: str) -> bool:
    """Whether letters can be read aloud, unlike `ab`, `mgh`, `abxy`, `GMm` and `ABC`."""
    if len(letters) < 3 or not (letters.islower() or letters.istitle()):
        return len(letters) > 6
    vowels = set(letters.lower()) & set("aeiou")
    is_alphabetical = letters == "".join(sorted(set(letters)))
    return len(letters) > 6 or bool(vowels - set("au")) or (bool(vowels) and not is_alphabetical)


def _is_short_product(part: list[Token], index: int) -> bool:
    """Whether three letters are variables such as `xau`, and not a word such as the ones in `1 day` and `Day 1`."""
    word = part[index]
    follows_operand = index > 0 and word.spaced and part[index - 1].value not in _ARITHMETIC
    return len(word.value) == 3 and not set(word.value.lower()) & set("eio") and not follows_operand


def _is_squared(part: list[Token], index: int) -> bool:
    return "".join(token.value for token in part[index + 2 : index + 6]).strip("{}") in ("2", "3")


def _neighbors(part: list[Token], index: int) -> tuple[Token, Token]:
    """The tokens before and after a word, beyond brackets that hold nothing else."""
    left, right = index - 1, index + 1
    while left >= 0 and right < len(part) and part[left].value in _OPENERS and part[right].value in _CLOSERS:
        left, right = left - 1, right + 1
    return part[left] if left >= 0 else _NOTHING, part[right] if right < len(part) else _NOTHING
