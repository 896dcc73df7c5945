"""A search that turns to partial order reduction once it is large, and back where something is wrong.

The plain search comes first: it finds shortest runs, and most models are searched before a second one is compiled."""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack
from dataclasses import replace
from typing import Self

from oneleader.modelcheck.search.outcome import Hit, Limits, Outcome, Running, Status, Watch
from oneleader.modelcheck.traces.shortened import shortened
from oneleader.modelcheck.traces.trace import Trace

Search = Callable[[Limits], AbstractContextManager[Running]]

SHORTENING_SECONDS = 5.0


class ReducingSearch:
    """`reduced` compiles the search with partial order reduction, which takes over after so many states. To be
    closed."""

    def __init__(self, plain: Search, reduced: Callable[[], Search], after: int, limits: Limits) -> None:
        self._plain, self._reduced, self._after, self._limits = plain, reduced, after, limits
        self._open = ExitStack()
        self._last: Running | None = None
        self._traces: dict[Hit, Trace | None] = {}
        self._spent = 0.0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._open.close()

    @property
    def remarks(self) -> tuple[str, ...]:
        return () if self._last is None else self._last.remarks

    def _searched(self, search: Search, watch: Watch | None, max_states: int = 0) -> Outcome:
        """There is memory for one search at a time, and the limit of time is for all of them."""
        self._open.close()
        left = self._limits.seconds and max(self._limits.seconds - self._spent, 1e-3)
        self._last = self._open.enter_context(search(replace(self._limits, seconds=left, max_states=max_states)))
        began = time.monotonic()
        outcome = self._last.run(watch)
        self._spent += time.monotonic() - began
        return outcome

    def _trace(self, hit: Hit) -> Trace | None:
        assert self._last is not None
        return self._last.trace(hit)

    def run(self, watch: Watch | None = None) -> Outcome:
        first = self._searched(self._plain, watch, self._after)
        if first.status is not Status.DEPTH:
            return first
        try:
            reduced = self._reduced()
        except KeyboardInterrupt:
            return replace(first, status=Status.CANCELLED)
        second = self._searched(reduced, watch)
        known = {hit.checked for hit in first.hits}
        hits = (*first.hits, *(hit for hit in second.hits if hit.checked not in known))
        found = replace(second, hits=hits, covered=first.covered | second.covered, reduced_after=first.states)
        if found.violations:
            found = self._shortest(found, watch)
        return replace(found, seconds=self._spent)

    def _shortest(self, found: Outcome, watch: Watch | None) -> Outcome:
        """What the plain search says, if it gets as far; else the run that is known, with what it can do without left
        out."""
        hit = found.violations[0]
        trace = self._trace(hit)
        plain = self._searched(self._plain, watch)
        for shortest in plain.violations[:1]:
            self._traces[shortest] = self._trace(shortest)
            if trace is None or self._traces[shortest] is not None:
                return plain
        if trace is not None:
            trace = shortened(trace, hit.checked, SHORTENING_SECONDS)
            hit = replace(hit, length=len(trace))
        self._traces[hit] = trace
        status = Status.CANCELLED if plain.status is Status.CANCELLED else Status.VIOLATION
        return replace(found, status=status, hits=(*found.witnesses, hit))

    def trace(self, hit: Hit) -> Trace | None:
        """Of the first violation."""
        return self._traces[hit] if hit in self._traces else self._trace(hit)
