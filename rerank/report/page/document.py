"""One HTML file that works offline, with its style, script and data inline.

Generated text cannot become markup: it is escaped here or set as text nodes by the script, and the content policy
allows no script, style or request except the page's own.
"""

import base64
import hashlib
import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from html import escape
from importlib.resources import files
from string import Template
from typing import Any

from quorum.reranking.display.markup import block_html, inline_html

# Without these characters, the JSON cannot close its <script> element.
ESCAPES = {"<": "\\u003c", ">": "\\u003e", "&": "\\u0026", "\u2028": "\\u2028", "\u2029": "\\u2029"}


@dataclass(frozen=True, slots=True)
class PageSection:
    """A part of a page; `id` is its link, and `html` is trusted. A folded one shows only its heading at first."""

    id: str
    heading: str
    html: str
    is_folded: bool = True


def render_document(
    *,
    title: str,
    files: str,
    reading: list[str],
    heading: str,
    size: str,
    numbers: str,
    sections: Sequence[PageSection],
    settings: PageSection,
    list_note: str,
    data: dict[str, Any],
) -> Iterator[str]:
    """The parts of a page. All arguments are plain text; only `numbers`, `list_note` and the sections are HTML.

    Args:
        reading: the sentences on what was read.
        data: the list of problems, from `page_data`.
    """
    style = _assets("typeset/temml.css", "page.css")
    script = _assets("typeset/temml.min.js", "typeset/typeset.js", "page.js")
    contents = [*sections, PageSection("problems", "Problems", ""), settings]
    before, after = _assets("template.html").split("$data")
    yield Template(before).substitute(
        policy=_policy(style, script),
        title=escape(title),
        contents="".join(f'<a href="#{section.id}">{escape(section.heading)}</a>' for section in contents),
        files=escape(files),
        reading=block_html(reading),
        heading=escape(heading),
        size=escape(size),
        numbers=numbers,
        sections="".join(map(_section, sections)),
        list_note=list_note,
        settings=_section(settings),
        style=style,
    )
    yield from _data_parts(data)
    yield Template(after).substitute(script=script)


def _section(section: PageSection) -> str:
    title = f"{section.id}-title"
    heading = f'<h2 id="{title}">{escape(section.heading)}</h2>'
    folded = f'<details class="folded"><summary>{heading}</summary>{section.html}</details>'
    body = folded if section.is_folded else heading + section.html
    return f'<section id="{section.id}" aria-labelledby="{title}">{body}</section>'


def tile(name: str, value: str, *notes: str, kind: str = "") -> str:
    """A number with its name and notes, for a <dl>. `kind` is a class of the style."""
    lines = "".join(f"<small>{escape(note)}</small>" for note in notes if note)
    opening = f'<div class="{kind}">' if kind else "<div>"
    return f"{opening}<dt>{escape(name)}</dt><dd>{escape(value)}{lines}</dd></div>"


def notes(sentences: Sequence[str]) -> str:
    """A box of warnings; empty without any."""
    if not sentences:
        return ""
    return '<div class="warnings" role="note">' + "".join(f"<p>{inline_html(s)}</p>" for s in sentences) + "</div>"


def _data_parts(data: Mapping[str, Any]) -> Iterator[str]:
    """The result of `page_data` as JSON. Problems are read one by one, because together they take much memory."""
    for number, (name, value) in enumerate(data.items()):
        yield f"{',' if number else '{'}{to_script_json(name)}:"
        if isinstance(value, Iterator):
            yield "["
            for i, item in enumerate(value):
                yield ("," if i else "") + to_script_json(item)
            yield "]"
        else:
            yield to_script_json(value)
    yield "}"


def to_script_json(value: Any) -> str:
    """JSON without any markup; lone surrogates become `?`."""
    text = json.dumps(value, ensure_ascii=False, separators=(",", ":"), allow_nan=False)
    text = text.encode("utf-8", "replace").decode()
    for character, escaped in ESCAPES.items():
        text = text.replace(character, escaped)
    return text


def _assets(*names: str) -> str:
    return "\n".join((files("quorum.reranking.report.page") / name).read_text(encoding="utf-8") for name in names)


def _policy(style: str, script: str) -> str:
    return (
        f"default-src 'none'; style-src '{_hash(style)}'; script-src '{_hash(script)}'; base-uri 'none'; "
        "form-action 'none'"
    )


def _hash(text: str) -> str:
    return "sha256-" + base64.b64encode(hashlib.sha256(text.encode()).digest()).decode()
