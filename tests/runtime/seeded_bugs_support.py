"""Specs and helpers that `test_seeded_bugs.py` shares with other test modules."""

import contextlib
from collections.abc import Callable
from typing import Any

import pytest

from oneleader.runtime.persistence.storage import Storage, StorageError
from oneleader.runtime.replica.durable_variables import DurableVariables
from oneleader.runtime.replica.replica import Replica
from oneleader.runtime.replica.timers import Timers

Patch = Callable[[pytest.MonkeyPatch], None]


def forget_on_restart(patch: pytest.MonkeyPatch) -> None:
    """Make a node start from its initial state after a crash."""
    patch.setattr(DurableVariables, "restore_state", lambda self, everyone, stored: self._process.initial(everyone))


def forget_the_vote(patch: pytest.MonkeyPatch) -> None:
    """Everything is stored but the vote."""
    kept = Replica._store

    def some(self: Replica, before: Any, after: Any) -> None:
        kept(self, before, type(after)(**{**_fields(after), "voted_for": before.voted_for}))

    patch.setattr(Replica, "_store", some)


def _fields(state: Any) -> dict[str, Any]:
    return {name: getattr(state, name) for name in state.__struct_fields__}


def go_on_after_a_failed_store(patch: pytest.MonkeyPatch) -> None:
    """Ignore an error of the disk, both in a step and in the thread in which a real node writes."""
    kept, write = Replica._store, Storage.store

    def careless(self: Replica, before: Any, after: Any) -> None:
        with contextlib.suppress(StorageError):
            kept(self, before, after)

    def write_carelessly(*arguments: Any, **options: Any) -> None:
        with contextlib.suppress(StorageError):
            write(*arguments, **options)

    patch.setattr(Replica, "_store", careless)
    patch.setattr(Storage, "store", write_carelessly)


def stopped_timer_fires(patch: pytest.MonkeyPatch) -> None:
    """`stop` is forgotten."""
    patch.setattr(Timers, "stop", lambda self, name: None)
