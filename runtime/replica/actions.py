"""Run the actions of a spec whenever their guards are true, and name the requests that nothing makes."""

import itertools
from collections.abc import Callable, Iterable, Sequence
from random import Random
from typing import Any, assert_never

from oneleader.runtime.base.clock import Call, Clock
from oneleader.runtime.protocol.process import Accepted, Everyone, Process
from oneleader.runtime.protocol.steps import Impossible

DEFAULT_PAUSE_SECONDS = (0.3, 0.5)
"""The range of the pause before an action is repeated, in a spec without an election timeout."""
MAX_ARGUMENT_LISTS = 1000
"""The number of argument lists with which an input is tried before it counts as disabled."""


class ActionRunner:
    """Schedules the chosen actions of one process. `run` takes the step of an action if it is enabled.

    An action runs as soon as a message, a timeout or an input has enabled it. If it stays enabled, or only actions
    enable it again, it is repeated after a random election timeout. It would otherwise keep the event loop busy, and
    nodes that campaign in an action would split the vote forever.
    """

    def __init__(
        self,
        names: Sequence[str],
        process: Process[Any, Any],
        loop: Clock,
        random: Random,
        is_enabled: Callable[[str], bool],
        run: Callable[[str], object],
    ) -> None:
        self._names, self._loop, self._random = names, loop, random
        self._is_enabled, self._run = is_enabled, run
        timer = None if process.confirmation is None else process.timers[process.confirmation.within]
        self._pause = DEFAULT_PAUSE_SECONDS if timer is None else (timer.shortest, timer.longest)
        self._recent: set[str] = set()
        """The actions that have run since the last step of another kind."""
        self._calls: dict[str, Call] = {}

    def record_step(self, event: str) -> None:
        """Schedule the actions that a step has enabled, and cancel those that it has disabled."""
        if event not in self._names:
            self._recent.clear()
        for name in self._names:
            self._schedule(name)

    def close(self) -> None:
        """Stop running actions permanently."""
        for call in self._calls.values():
            call.cancel()
        self._calls.clear()
        self._names = ()

    def _schedule(self, name: str) -> None:
        if not self._is_enabled(name):
            if name in self._calls:
                self._calls.pop(name).cancel()
        elif name not in self._calls:
            pause = self._random.uniform(*self._pause) if name in self._recent else 0.0
            self._calls[name] = self._loop.call_at(self._loop.time() + pause, self._on_due, name)

    def _on_due(self, name: str) -> None:
        if self._calls.pop(name, None) is None:
            return
        self._recent.add(name)
        self._run(name)
        if name in self._names:  # The process may have declined the step, for example while it rejoins.
            self._schedule(name)


def is_enabled(process: Process[Any, Any], me: int, everyone: Everyone, state: Any, name: str) -> bool:
    """Return whether an action, or an input with some arguments, can be taken in `state`."""
    function = process.inputs.get(name) or process.actions[name]
    choices = [_list_values(accepted, everyone) for accepted in process.arguments.get(name, ())]
    argument_lists = itertools.islice(itertools.product(*choices), MAX_ARGUMENT_LISTS)
    try:
        return any(function(me, everyone, state, *arguments) is not None for arguments in argument_lists)
    except Impossible:  # The real step reports this.
        return True


def _list_values(accepted: Accepted, everyone: Everyone) -> list[object]:
    values: list[object] = []
    for option in accepted:
        match option:
            case None:
                values.append(None)
            case range():
                values += option[:MAX_ARGUMENT_LISTS]
            case frozenset():
                values += sorted(option)
            case str():
                values += sorted(everyone[option])
            case tuple():
                members = sorted(everyone[option[1]])
                subsets = (part for size in range(len(members) + 1) for part in itertools.combinations(members, size))
                values += map(frozenset, itertools.islice(subsets, MAX_ARGUMENT_LISTS))
            case type():
                values += (False, True)
            case _:
                assert_never(option)
    return values


def advise_on_actions(names: Iterable[str]) -> str:
    """Return the two ways to make a node run the given actions."""
    listed = ", ".join(f'"{name}"' for name in names)
    return f"set `actions = [{listed}]` in the configuration, or call `ask` from the application"


def describe_requests(noun: str, names: Sequence[str]) -> str:
    """Return a phrase such as "the actions `stand` and `resign`"."""
    *first, last = (f"`{name}`" for name in names)
    return f"the {noun}s {', '.join(first)} and {last}" if first else f"the {noun} {last}"
