"""Run a node in a background thread, for programs that do not use asyncio."""

from oneleader.runtime.hosting.threads import Election, leadership

__all__ = ["Election", "leadership"]
