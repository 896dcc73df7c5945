"""Save each exploration of a check as it finishes, so that a resumed check can skip it."""

from __future__ import annotations

from dataclasses import replace
from itertools import count

from oneleader.modelcheck.checkpoint.result_cache import CacheEntry, digest_key, is_keeping
from oneleader.modelcheck.search.checks import Options, RemarkCallback, Watch, build_models, explore, run_check
from oneleader.modelcheck.search.verdict import Answer, Exploration, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Check, Protocol


def run_resumable_check(
    protocol: Protocol,
    check: Check,
    options: Options,
    watch: Watch | None = None,
    remarked: RemarkCallback | None = None,
    *,
    reuse: bool = False,
    next_check: Check | None = None,
) -> Verdict:
    """Call `run_check`, reusing and saving checkpointed explorations. `reuse` applies only without a checkpoint."""
    if not is_keeping():
        return run_check(protocol, check, options, watch, remarked=remarked, reuse=reuse, next_check=next_check)
    key = digest_key((protocol, check))
    numbers = count()
    max_models = 2 * len(build_models(protocol, check, options))  # Proof-only invariants can split each model in two.
    entries = [_ExplorationCache((key, number), options) for number in range(max_models)]
    known = {number: entry.found for number, entry in enumerate(entries) if entry.found is not None}
    return run_check(
        protocol, check, options, watch, lambda exploration: entries[next(numbers)].keep(exploration), remarked, known
    )


def explore_resumably(model: Model, options: Options) -> Exploration:
    """Call `explore`, reusing or saving the checkpointed result."""
    entry = _ExplorationCache(model, options)
    exploration = entry.found or explore(model, options)
    entry.keep(exploration)
    return exploration


class _ExplorationCache:
    """The checkpoint entries of one exploration.

    A definite answer is valid for any time and memory limits. An unknown answer is reused only for the same memory
    limit, and only if there is no time limit and the search has no checkpoint file of its own to resume from.
    """

    def __init__(self, about: object, options: Options) -> None:
        limits = options.limits
        key_options = replace(
            options, limits=replace(limits, threads=1, memory_bytes=0, seconds=0.0), kept=None, spread=None
        )
        self._decided_entry = CacheEntry[Exploration](("an exploration", about, key_options))
        self._unknown_entry = None
        if limits.memory_bytes and not limits.seconds and options.kept is None and options.spread is None:
            self._unknown_entry = CacheEntry[Exploration](("an exploration", about, key_options, limits.memory_bytes))
        self.found = next(
            iter(self._decided_entry.found or (self._unknown_entry.found if self._unknown_entry is not None else ())),
            None,
        )

    def keep(self, exploration: Exploration) -> None:
        if self.found is not None or exploration.is_interrupted:
            return
        if exploration.answer is Answer.HOLDS or (
            exploration.answer is Answer.VIOLATED and exploration.has_shortest_run
        ):
            self._decided_entry.keep(exploration)
        elif (
            self._unknown_entry is not None
            and exploration.answer is Answer.UNKNOWN
            and not exploration.model.for_proofs
        ):
            self._unknown_entry.keep(exploration)
