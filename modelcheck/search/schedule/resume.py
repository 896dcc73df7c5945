"""Save each exploration of a check as it finishes, so that a resumed check can skip it."""

from dataclasses import replace

from oneleader.modelcheck.base.store.result_cache import NO_CACHE, CacheEntry
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model


class ExplorationCheckpoint:
    """The checkpoint entries of one exploration. `found` is the saved exploration, if there is one.

    A definite answer is valid for any time and memory limits. An unknown answer is reused only for the same memory
    limit, and only if there is no time limit and the search has no checkpoint file of its own to resume from. A result
    that was only tested is reused only for the same budget.
    """

    def __init__(self, model: Model, options: Options) -> None:
        cache, limits = options.run.cache, options.limits
        unlimited = options.with_limits(threads=1, memory_bytes=0, seconds=0.0)
        unlimited = replace(unlimited, checkpoint_directory=None, distribution=None, recovery_budget=0)
        key = cache.digest(("exploration", model, unlimited))
        has_own_file = options.checkpoint_directory is not None or options.distribution is not None
        is_repeatable = limits.memory_bytes and not limits.seconds and not has_own_file and not model.for_proofs
        self._decided = CacheEntry[Exploration](cache, key)
        self._unknown = CacheEntry[Exploration](
            cache if is_repeatable else NO_CACHE, (key, limits.memory_bytes, options.recovery_budget)
        )
        self._tested = CacheEntry[Exploration](cache, (key, "tested", options.recovery_budget))
        self.found = next(iter(self._decided.found or self._tested.found or self._unknown.found), None)

    def save(self, exploration: Exploration) -> None:
        if self.found is not None or exploration.is_interrupted:
            return
        if exploration.answer is Answer.UNKNOWN:
            self._unknown.save(exploration)
        elif exploration.tested:
            self._tested.save(exploration)
        elif exploration.answer is Answer.HOLDS or exploration.has_final_run:
            self._decided.save(exploration)
