"""Try to show on a flooded network that the safety properties of a model hold. See `analysis.flooding`.

The types are chosen on a *pilot*: the same model with at most three processes of each type, and with low bounds.
"""

import json
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property, lru_cache, partial

from oneleader.modelcheck.analysis.compared_constants import find_thresholds
from oneleader.modelcheck.analysis.flooding import carries_data, keep_only_safety
from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.store.earlier_runs import RESULTS, may_reuse
from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.compilation_check.requests import request_flooding_check
from oneleader.modelcheck.evidence.outcome import Limits, Outcome, Status, Watch, raise_if_stopped
from oneleader.modelcheck.native.bindings.engine import NativeSearch, compile_tiered
from oneleader.modelcheck.native.bindings.random_walk import MEMORY_BYTES, SEED, emit_walker, load_walker, walk
from oneleader.modelcheck.native.errors import NATIVE_ERRORS
from oneleader.modelcheck.native.generation.emit import ModelSource
from oneleader.modelcheck.native.partial_order.flooded import emit_floodable, flood
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.search.safety.flood_choice import choose_types, drop_harmful_types, guess_types, screen_types
from oneleader.modelcheck.semantics.initial_states import enumerate_given_values
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Bound

PILOT_BOUND = 2
THREAD_BYTES = 2**27
"""The memory that each thread needs, mostly for its caches."""
MIN_SECONDS = 5.0
"""With a shorter time limit, the choice of types could take longer than the search is allowed to."""
MAX_GROWTH = 2
"""An edited spec keeps its types unless its pilot then has this many times the states."""


def allows_flooding(limits: Limits) -> bool:
    return not 0 < limits.memory_bytes < THREAD_BYTES and not 0 < limits.seconds < MIN_SECONDS


@dataclass
class FloodMemory:
    """What the flooded searches of one command share.

    Attributes:
        corrections: The types that `screen` has left.
        trials: The searches of each pilot, so that a choice which has run out of time continues where it stopped.
    """

    corrections: dict[str, frozenset[str]] = field(default_factory=dict)
    trials: dict[tuple[str, frozenset[str], int], Outcome] = field(default_factory=dict)


class FloodedSearch:
    """The flooded searches of one model. `seconds` is their duration, without the choice of types.

    Unless it `is_repeatable`, it starts with the types of an earlier version of the spec.
    """

    def __init__(self, model: Model, limits: Limits, memory: FloodMemory, *, is_repeatable: bool) -> None:
        self._model, self._corrections, self._trials = model, memory.corrections, memory.trials
        self._is_repeatable = is_repeatable
        threads = min(limits.threads, limits.memory_bytes // THREAD_BYTES or limits.threads)
        self._limits = replace(limits, threads=threads)
        self._uses_earlier_types = not is_repeatable and may_reuse(limits.run)
        self.is_too_large = False
        """Whether it has passed the caller's limit on states."""
        self.seconds = 0.0

    def run(self, watch: Watch | None) -> Outcome | None:
        """Return the outcome of a complete search without a hit, or else None. Raises like `run.check`."""
        run = self._limits.run
        # An invented message may cause an overflow. The exact search reports any error that is real.
        with suppress(*NATIVE_ERRORS):
            if (found := self._decide_by_trial()) is None:
                if not (types := self._choose_for_size()):
                    return None
                budget = self._limits.max_states or budgets.FLOODED_STATES
                found = drop_harmful_types(partial(self._search, watch), types, budget)
            types, outcome = found
            if _is_safe(types, outcome):
                request_flooding_check(self._model, compile_tiered(flood(self._source, types), run), run)
                return replace(outcome, covered=frozenset(), flooded=tuple(sorted(types)))
            self.is_too_large = outcome.status is Status.DEPTH and bool(self._limits.max_states)
        return None

    def screen(self) -> None:
        """Walk the flooded model, and drop the types that cause a violation at its size. Raises like `run.check`.

        In the pilot, a leader and one follower are a quorum, so a message that speaks for a quorum is harmless there.
        """
        run = self._limits.run

        def is_violated(types: frozenset[str]) -> bool:
            walker = load_walker(flood(source, types), run, is_brief=True)
            limits = Limits(self._limits.threads, MEMORY_BYTES, run=run)
            outcome = walk(walker, limits, SEED, steps=budgets.FLOOD_SCREENING_STEPS).outcome
            raise_if_stopped(outcome.status)
            return bool(outcome.violations)

        with suppress(*NATIVE_ERRORS):
            source = emit_walker(keep_only_safety(self._model), Reductions())
            source = replace(source, program=replace(source.program, loads_start=True))
            types = self._choose_for_size()
            if (harmless := screen_types(is_violated, types)) != types:
                self._corrections[self._name_correction()] = harmless
                if self._uses_earlier_types and harmless:  # If none is left, the violation is probably real.
                    RESULTS.save(self._name_correction(), json.dumps(sorted(harmless)))

    def _decide_by_trial(self) -> tuple[frozenset[str], Outcome] | None:
        """Return the first trial that finishes, if the model is its own pilot. Better types only help larger ones."""
        if self._is_repeatable or self._model.given or self._pilot != keep_only_safety(self._model):
            return None
        if not (found := self._try_earlier_types()):
            self._report_choice()
            found = guess_types(self._try, self._list_likely_types())
        if not _is_safe(*found):
            return None
        self.seconds += found[1].seconds
        return found

    def _choose_for_size(self) -> frozenset[str]:
        key = self._name_correction()
        if key not in self._corrections and self._uses_earlier_types and (text := RESULTS.load(key)) is not None:
            self._corrections[key] = frozenset(json.loads(text))
        return self._corrections.get(key, self._types)

    def _name_correction(self) -> str:
        model = self._model
        names = [claim.name for claim in keep_only_safety(model).protocol.properties]
        return f"harmless types of {model.protocol.name} among {sorted(self._types)} for {names} with {model.sizes}"

    def _search(self, watch: Watch | None, types: frozenset[str], max_states: int) -> Outcome:
        limits = replace(self._limits, seconds=self._limits.seconds and max(self._limits.seconds - self.seconds, 1e-3))
        about = "flooded network" if self._limits.run.reports_methods else "checking safety"
        labelled: Watch | None = watch and (lambda progress: watch(replace(progress, about=about)))
        outcome = search_flooded(self._source, limits, types, max_states, labelled)
        self.seconds += outcome.seconds
        return outcome

    @cached_property
    def _source(self) -> ModelSource:
        return emit_floodable(self._model, self._limits.run)

    @cached_property
    def _pilot(self) -> Model:
        return _build_pilot(keep_only_safety(self._model))

    @cached_property
    def _pilot_source(self) -> ModelSource:
        is_own = self._pilot == keep_only_safety(self._model)
        return self._source if is_own else emit_floodable(self._pilot, self._limits.run)

    @cached_property
    def _types(self) -> frozenset[str]:
        """The types that work in the pilot."""
        run = self._limits.run
        inputs = "flooded types", self._pilot, self._uses_earlier_types
        chosen = _get_choice_cell(digest(inputs))
        if not chosen:
            if (types := recall(inputs, run)) is None:
                self._report_choice()
                remember(inputs, types := self._run_trials(), run)
            chosen.append(types)
        return chosen[0]

    def _report_choice(self) -> None:
        if self._limits.run.reports_methods:
            self._limits.run.report("choosing the message types to flood")

    def _run_trials(self) -> frozenset[str]:
        if (found := self._try_earlier_types()) is not None:
            return found[0]
        choice = choose_types(self._try, self._list_types(), self._list_likely_types())
        if self._uses_earlier_types and choice.types:
            RESULTS.save(self._name_choice(), json.dumps([sorted(choice.types), choice.states]))
        return choice.types

    def _try_earlier_types(self) -> tuple[frozenset[str], Outcome] | None:
        if not self._uses_earlier_types or (text := RESULTS.load(self._name_choice())) is None:
            return None
        names, states = json.loads(text)
        outcome = self._try(types := frozenset[str](names), MAX_GROWTH * states)
        return (types, outcome) if outcome.status is Status.EXHAUSTED else None

    def _try(self, types: frozenset[str], max_states: int) -> Outcome:
        """Search the pilot, unless the command has already done so."""
        key = digest(self._pilot), types, max_states
        if key not in self._trials:
            limits = replace(self._limits, seconds=0.0)
            self._trials[key] = search_flooded(self._pilot_source, limits, types, max_states)
        return self._trials[key]

    def _list_types(self) -> list[str]:
        return [sending.message.name for sending in self._pilot_source.layout.sendings]

    def _list_likely_types(self) -> list[str]:
        return [name for name in self._list_types() if not carries_data(self._pilot, name)]

    def _name_choice(self) -> str:
        pilot = self._pilot
        return f"flooded types of {pilot.protocol.name} among {self._list_types()} for {sorted(pilot.only or ())}"


def search_flooded(
    source: ModelSource, limits: Limits, types: frozenset[str], max_states: int, watch: Watch | None = None
) -> Outcome:
    """Run one search with some types flooded. Raises like `limits.run.check`, or an error of the native engine."""
    limits.run.check()
    explorer = compile_tiered(flood(source, types), limits.run)
    with NativeSearch(explorer, replace(limits, max_states=max_states)) as search:
        outcome = search.run(watch)
    raise_if_stopped(outcome.status)
    return outcome


def _is_safe(types: frozenset[str], outcome: Outcome) -> bool:
    return outcome.status is Status.EXHAUSTED and not outcome.hits and bool(types)


def _build_pilot(model: Model) -> Model:
    """Return the pilot that all sizes and constants share, or the model itself if the spec allows no smaller one."""
    protocol = model.protocol
    has_founders = any(find_founder_variables(protocol))  # They have been assigned for this size.
    sizes = model.sizes if has_founders else tuple(min(size, SMALL_SIZE) for size in model.sizes)
    bounds = tuple(Bound(*place, min(limit, PILOT_BOUND)) for place, limit in model.caps.declared.items())
    with suppress(SpecError):
        caps = compute_caps(protocol, sizes, bounds)
        assignments = enumerate_given_values(protocol, sizes, caps, (), find_thresholds(protocol, caps))
        pilot = replace(model, sizes=sizes, caps=caps, given=assignments[len(assignments) // 2], fixed=())
        start = take_initial_step(pilot)
        if start.state is not None and start.beyond is None:
            return pilot
    return model


@lru_cache(maxsize=100)
def _get_choice_cell(_key: str) -> list[frozenset[str]]:
    """Return the cell for the types of a pilot, so that a process chooses them once even without the cache."""
    return []
