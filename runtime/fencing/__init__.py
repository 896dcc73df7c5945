"""Fencing checks for the resources that a leader writes to: once a newer leader has written, an older one cannot.

A leader may be paused between confirming its leadership and the arrival of its write. The receiver must therefore
compare fencing tokens, atomically with the write. Each guard here remembers the highest token seen for each resource
and rejects writes with a lower one. The same token may be used repeatedly.

A resource is any name for a unit of writing. Writes that must not overtake each other have to share one resource.
"""

from oneleader.runtime.fencing.middleware import (
    HEADER,
    READING,
    Application,
    FencingMiddleware,
    Message,
    Receive,
    Scope,
    Send,
    token_of,
)
from oneleader.runtime.fencing.postgresql import fenced_postgresql, fenced_postgresql_async
from oneleader.runtime.fencing.sqlite import fenced, fenced_async
from oneleader.runtime.fencing.token_stores import MemoryTokens, SQLiteTokens, TokenStore
from oneleader.runtime.fencing.tokens import MAX_TOKEN, Fence, Fenced
from oneleader.runtime.fencing.transactions import TABLE

__all__ = [
    "HEADER",
    "MAX_TOKEN",
    "READING",
    "TABLE",
    "Application",
    "Fence",
    "Fenced",
    "FencingMiddleware",
    "MemoryTokens",
    "Message",
    "Receive",
    "SQLiteTokens",
    "Scope",
    "Send",
    "TokenStore",
    "fenced",
    "fenced_async",
    "fenced_postgresql",
    "fenced_postgresql_async",
    "token_of",
]
