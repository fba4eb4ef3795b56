"""Questions and solutions in conversations and chat templates, and the options of multiple choices."""

import itertools
import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Any

from quorum.answers import has_choices
from quorum.answers.finding.thinking import REPLY_HEADER, TURN_START
from quorum.samples.fields.columns import TEXT, column_named

QUESTIONER, SOLVER = ("user", "human"), ("assistant", "gpt", "model", "bot")  # roles
ROLES = ("user", "assistant")  # our names for the two
REASONING = ("reasoning_content", "thinking", "thinking_content")  # kept apart from the reply

# The user's turn in the templates of ChatML (Qwen), Llama 3, Gemma, DeepSeek and Mistral.
_USER_TURN = re.compile(
    r"(?:<\|im_start\|>user\n|<\|start_header_id\|>user<\|end_header_id\|>|<start_of_turn>user\n|<｜User｜>|\[INST\])"
    r"(.*?)"
    r"(?:<\|im_end\|>|<\|eot_id\|>|<end_of_turn>|<｜Assistant｜>|\[/INST\]|\Z)",
    re.DOTALL,
)

# The same templates without their special tokens, as trainers decode them: roles stand on lines of their own.
_PLAIN_TURNS = re.compile(r"\A\s*(?:system\n.*?\n)?user\n(.*)\n(?:assistant|model)\s*(?:<think>\s*)?\Z", re.DOTALL)


def is_conversation(value: object) -> bool:
    """Whether a value is a list of messages, such as `[{"role": "user", "content": "..."}]`.

    The Responses API puts reasoning and calls of tools between them, which have a `type` and no role.
    """
    if not isinstance(value, list) or not all(_role(m) or (isinstance(m, dict) and "type" in m) for m in value):
        return False
    return any(_role(message) in ("system", *QUESTIONER, *SOLVER) for message in value)


def question_text(value: object) -> object:
    """The last message of the user, without the system text and the examples before it. Other values stay the same."""
    if isinstance(value, str):
        return _last_user_turn(value)
    return _last_message(value, QUESTIONER) if is_conversation(value) else value


@lru_cache(maxsize=16)  # each sample of a problem has the same prompt
def _last_user_turn(text: str) -> str:
    if turns := _USER_TURN.findall(text):
        return str(turns[-1].strip())
    if plain := _PLAIN_TURNS.match(text):
        return re.split(r"\nuser\n", plain[1])[-1].strip()
    return text


def prompt_length(text: str, question: str) -> int:
    """Where the question first ends in a text that begins with its prompt; 0 if the text does not have it."""
    place = text.find(question := question.strip()) if question else -1
    return 0 if place < 0 else place + len(question)


def solution_text(value: object) -> object:
    """The text of a solution that is an object, or the last message of a conversation. Other values stay the same."""
    if is_conversation(value):
        return _last_message(value, SOLVER)
    if isinstance(value, dict):
        message = value.get("message", value)
        return next((_plain(message[name]) for name in TEXT if name in message), value)
    return value


def reasoning_text(value: object) -> str | None:
    """What the model thought, if a message, or the last replies of a chat, keep that beside their content."""
    messages = [value]
    if isinstance(value, list) and is_conversation(value):
        messages = [message for message in _after_question(value) if _role(message) in SOLVER]
    objects = (message.get("message", message) for message in messages if isinstance(message, Mapping))
    texts = (_reasoning(message) for message in objects if isinstance(message, Mapping) and _role(message))
    return "\n".join(filter(None, texts)) or None


def _reasoning(message: Mapping[str, Any]) -> str:
    texts = (message.get(name) for name in (*REASONING, "reasoning"))
    return next((text for text in texts if text and isinstance(text, str)), "")


def last_message(messages: Sequence[object], side: object) -> object:
    """The text of the user's last message, or of the model's last one after it; None if there is none.

    Args:
        side: one of ROLES.
    """
    if side == "user":
        return _last_message(messages, QUESTIONER)
    return _last_message(_after_question(messages), SOLVER)


def _after_question(messages: Sequence[object]) -> Sequence[object]:
    asked = max((i for i, message in enumerate(messages) if _role(message) in QUESTIONER), default=0)
    return messages[asked:]


def responses_text(output: Sequence[object]) -> str:
    """The model's last message in the `output` of the Responses API."""
    return str(_last_message(output, SOLVER) or "")


def _last_message(messages: Any, roles: Sequence[str]) -> object:
    return next((_plain(message) for message in reversed(messages) if _role(message) in roles), None)


def _role(message: object) -> Any:
    role = message.get("role", message.get("from")) if isinstance(message, Mapping) else None
    return role.lower() if isinstance(role, str) else role


def _plain(content: Any) -> Any:
    """The text of a message or of its content, which may be a list of parts."""
    if isinstance(content, Mapping):
        content = next((content[name] for name in ("content", "value", "prompt") if name in content), None)
    if isinstance(content, list):
        parts = (part.get("text") if isinstance(part, Mapping) else part for part in content)
        return "\n".join(part for part in parts if isinstance(part, str))
    return content


COLUMNS = ("options", "choices")


def options_of(record: Mapping[str, Any]) -> tuple[object, list[str]] | None:
    """The options of a record's question, and the columns that hold them; None if there are none."""
    column = column_named(COLUMNS, record)
    if column is not None and _listed(record[column]) is not None:
        return record[column], [column]
    if "A" not in record:
        return None
    letters = list(itertools.takewhile(lambda letter: record.get(letter) not in (None, ""), "ABCDEFGHIJ"))
    return ({letter: str(record[letter]) for letter in letters}, letters) if len(letters) > 2 else None


def with_options(question: str, options: object, answer: Any) -> dict[str, Any]:
    """The fields of a row: the question with its options as lines `A. 42`, and the answer as a letter if it names one.

    Options that have letters keep them. A question that lists its options already stays as it is.

    Args:
        options: a list, `{"A": "42", ...}`, or `{"label": ["A", ...], "text": ["42", ...]}`.
        answer: the expected one. An integer is an index, and a text may be a label.
    """
    labels, texts = _listed(options) or ([], [])
    letters = [chr(ord("A") + number) for number in range(len(texts))]
    has_letters = all(
        text.strip("( ").startswith((f"{letter})", f"{letter}.")) for letter, text in zip(letters, texts, strict=True)
    )
    lines = texts if has_letters else [f"{letter}. {text}" for letter, text in zip(letters, texts, strict=True)]
    fields = {"problem": question if has_choices(question) else "\n".join([question, *lines])}
    if type(answer) is int and 0 <= answer < len(texts):
        fields["expected_answer"] = letters[answer]
    elif answer in labels:
        fields["expected_answer"] = letters[labels.index(answer)]
    return fields


def _texts(options: Mapping[str, Any]) -> list[Any]:
    return [str(value) if isinstance(value, int | float) else value for value in options.values()]


def _listed(options: object) -> tuple[list[str], list[str]] | None:
    """Labels, if there are any, and texts; None if these are no options."""
    labels: object = []
    if isinstance(options, Mapping):
        is_pair = options.keys() == {"label", "text"}
        labels, options = (options["label"], options["text"]) if is_pair else (list(options), _texts(options))
    if not (isinstance(options, list) and isinstance(labels, list) and len(labels) in (0, len(options))):
        return None
    return (labels, options) if options and all(isinstance(text, str) for text in (*labels, *options)) else None


# Of ChatML (Qwen, SmolLM), Llama, Gemma, Mistral, DeepSeek, Phi and OpenAI's open models
_TOKEN = (
    r"<\|/?[\w-]{1,40}\|>|<｜[\w▁ ]{1,40}｜>|</?(?:s|bos|eos|pad|unk|EOT|eod)>|<(?:start|end)_of_(?:turn|utterance)>"
    r"|<\|turn>|<turn\|>|\[/?(?:INST|PAD|SEP|CLS|EOS)\]"
)
_ROLE = r"(?:assistant|user|system|model|human|final)"
_MARKUP = rf"{TURN_START}[ \t]{{0,4}}{_ROLE}\b|{_TOKEN}"
_AT_START = re.compile(rf"\s{{0,99}}(?:{_MARKUP})")
_AT_END = re.compile(rf"(?:{_MARKUP})\Z")
_REACH = 64  # characters of the longest markup


def bare_solution(text: str) -> str:
    """Remove special tokens and chat markup at both ends, and blanks at the end.

    Tools that decode a model's tokens often leave its end-of-sequence token or the start of the next turn in the text.
    An evaluator that reads them scores how the sample was stored, not whether it is correct.

    Blanks at the start stay, because a model may have learned them as part of a solution.
    """
    start, end = 0, len(text.rstrip())
    while match := _AT_END.search(text, max(0, end - _REACH), end):
        end = match.start()
        while end and text[end - 1].isspace():
            end -= 1
    while match := _AT_START.match(text, start, end):
        start = match.end()
    return text[start:end].lstrip() if start else text[:end]


def split_reply(text: str) -> tuple[str, str] | None:
    """A conversation in a chat template, split where the model's last message starts; None if it has none."""
    *_, last = [None, *REPLY_HEADER.finditer(text)]
    return None if last is None else (text[: last.start()], text[last.end() :])
