"""Keep the reasoning and signatures of replies that call tools.

Providers demand them back with the tools' results. Many clients drop them, and the Responses API has no place for them.
"""

import json
from collections.abc import Mapping
from typing import Any

from quorum.models.replies import provider_fields
from quorum.server.cache import Cache
from quorum.server.routes.solve import cache_key


def remember(turns: Cache, message: Mapping[str, Any], *, conversation: object) -> None:
    """Keep a reply. `conversation` tells it from others with the same ids, and includes the owner."""
    if calls := message.get("tool_calls"):
        signatures = [{"extra_content": call["extra_content"]} if "extra_content" in call else {} for call in calls]
        turns.put(_key(message, conversation), json.dumps([provider_fields(message), signatures]).encode())


def restored(turns: Cache, message: dict[str, Any], *, conversation: object) -> dict[str, Any]:
    """A client's message with what the provider had sent in it, if that is still known."""
    if not message.get("tool_calls") or (known := turns.get(_key(message, conversation))) is None:
        return message
    fields, signatures = json.loads(known)
    calls = [call | signature for call, signature in zip(message["tool_calls"], signatures, strict=True)]
    return {**message, **fields, "tool_calls": calls}


def _key(message: Mapping[str, Any], conversation: object) -> str:
    return cache_key(conversation=conversation, ids=[call.get("id") for call in message["tool_calls"]])
