"""Share the results of fault scenarios between commands, through the cache directory.

The scenarios of one size share budgets and samples, so a result can depend on the scenarios before it. They are
therefore part of its key, and a command gets the same results with and without the cache.
"""

from dataclasses import dataclass, field
from functools import partial
from operator import le

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.earlier_runs import Store
from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.evidence.outcome import Status, raise_if_interrupted
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.scenarios import Answer, Scenario, ScenarioResult, Survives
from oneleader.modelcheck.search.reuse import recall_or_compute
from oneleader.spec.protocol import Protocol

SCENARIOS = Store("fault-scenarios", max_entries=2_000)


@dataclass
class _History:
    """A digest of the settings and the scenarios of one size so far, and the scenarios that the engine has not seen."""

    key: str
    pending: list[Scenario] = field(default_factory=list)
    is_too_large: bool = False


class StoredTolerance:
    """A `Survives` engine that asks `engine` unless it has a stored result. `search` must have all its settings."""

    def __init__(self, search: NativeEngine, engine: Survives, run: RunContext) -> None:
        self._search, self._engine, self._run = search, engine, run
        self._histories: dict[tuple[int, ...], _History] = {}

    def __call__(self, protocol: Protocol, sizes: tuple[int, ...], scenario: Scenario) -> ScenarioResult:
        if self._search.seconds:
            return self._engine(protocol, sizes, scenario)
        if sizes not in self._histories:
            if self.is_too_large(sizes):
                self._search.rule_out(sizes)
            self._histories[sizes] = _History(self._search.identify(sizes))
        history = self._histories[sizes]
        history.key = digest((history.key, scenario))
        history.pending.append(scenario)

        def catch_up() -> tuple[ScenarioResult, bool]:
            while len(history.pending) > 1:
                raise_if_interrupted(self._engine(protocol, sizes, history.pending.pop(0)))
            return self._engine(protocol, sizes, history.pending.pop()), self._search.is_too_large(sizes)

        def is_final(found: tuple[ScenarioResult, bool]) -> bool:
            return found[0].answer is not Answer.UNKNOWN and self._search.is_repeatable

        result, history.is_too_large = recall_or_compute(history.key, catch_up, is_final, self._run, SCENARIOS)
        return result

    def exceeds_limits(self, sizes: tuple[int, ...]) -> bool:
        """Return whether the first scenario of a size has too many states or bytes, so that no other is searched.

        Call this before asking about any scenario of that size. Raises KeyboardInterrupt.
        """
        search = self._search
        if search.is_too_large(sizes) or self.is_too_large(sizes):
            return True
        key, attempt = ("first scenario", search.identify(sizes)), partial(search.try_first_scenario, sizes)
        status = recall_or_compute(key, attempt, (Status.EXHAUSTED, Status.DEPTH).__contains__, self._run, SCENARIOS)
        raise_if_interrupted(status)
        if status is Status.DEPTH:
            search.rule_out(sizes)
        return status in (Status.DEPTH, Status.MEMORY)

    def is_too_large(self, sizes: tuple[int, ...]) -> bool:
        """Return whether the graph of this size or a smaller one was too large, possibly in an earlier command."""
        return any(history.is_too_large and all(map(le, other, sizes)) for other, history in self._histories.items())
