"""Specs and helpers that `test_checkpoint.py` shares with other test modules."""

from dataclasses import replace
from pathlib import Path

from oneleader.modelcheck.evidence.outcome import Limits, Outcome
from oneleader.modelcheck.native.bindings.checkpoint import CheckpointedSearch
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch


def figures(outcome: Outcome) -> Outcome:
    return replace(outcome, seconds=0, bytes=0)


def run_checkpointed(explorer: Explorer, folder: Path, limits: Limits, every: float = 300) -> Outcome:
    with CheckpointedSearch(explorer, limits, folder, every) as search:
        return search.run()


def whole(explorer: Explorer) -> Outcome:
    with NativeSearch(explorer, Limits()) as search:
        return search.run()
