"""A fixed date for chat templates. With today's, scores and cached states would change at midnight."""

import re
from datetime import date

DAY = date(2026, 1, 1)
_NOW = re.compile(r"""strftime_now\(\s*("[^"]*"|'[^']*')\s*\)""")


def with_date(template: str, day: date) -> str:
    return _NOW.sub(lambda call: day.strftime(call[1]), template)
