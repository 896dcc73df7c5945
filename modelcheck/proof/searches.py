"""Put the invariant searches behind one interface, and choose the order in which they run.

The relational search needs an untimed spec and a monotonic message set. It runs first for elections that count votes
and for Paxos. The Houdini search also handles clocks and networks that preserve order or never duplicate, so it runs
first for rings and locks. Its longer clauses are the last resort for every spec.
"""

from __future__ import annotations

import math
import time
import typing
from contextlib import suppress
from dataclasses import dataclass, replace

from oneleader.modelcheck.proof.attempts import TRIAL_SECONDS, Attempts, list_open_goals, make_setting
from oneleader.modelcheck.proof.encode.setting import Setting
from oneleader.modelcheck.proof.inference.deadline import Deadline, deadline_after, enforce_deadline
from oneleader.modelcheck.proof.inference.relational.queries import Goal, ProofGoal
from oneleader.modelcheck.proof.inference.relational.search import (
    LARGER_SIZE,
    RelationalInvariant,
    RelationalSearch,
    is_relational,
)
from oneleader.modelcheck.proof.inference.search import ALL_SIZES, SIZES, InferenceResult, infer
from oneleader.modelcheck.proof.inferred_clauses import phrase_houdini_invariant, phrase_relational_invariant
from oneleader.modelcheck.proof.networks import WEAKEST_NETWORK, holds_on_any_network, with_weakest_network
from oneleader.modelcheck.proof.result import Proof
from oneleader.modelcheck.proof.scope import Assumptions, find_singleton_kinds
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol

LONG_CLAUSE_SEARCH_SECONDS = 120.0
"""The time limit of a search with longer clauses."""
GRACE_SECONDS = 0.2
"""The time that a search has after its deadline to return what it has found, before it is interrupted."""
PREFERRED_TIME_SHARE, FALLBACK_TIME_SHARE = 0.8, 0.5
"""The fraction of the remaining time that the relational search gets, if it runs first and if it does not."""
MAX_REPAIRS = 4
"""The most times that a relational invariant is repaired after it has failed at a larger size."""


class InvariantSearch(typing.Protocol):
    """A way to look for an inductive invariant."""

    @property
    def description(self) -> str:
        """The words that follow "an invariant" in messages about this search, with a leading space."""

    @property
    def is_slow(self) -> bool:
        """Whether it is worth looking for a counterexample with more processes first."""

    def run(self, attempts: Attempts) -> None:
        """Propose invariants to `attempts` until it is finished or the search has no more.

        Raises:
            UnprovableError: The search does not support the spec.
            DeadlineExceededError: The search has used up its time.
        """


def plan_searches(protocol: Protocol, assumptions: Assumptions) -> list[InvariantSearch]:
    """Return the searches that apply to a spec, most promising first."""
    network = assumptions.network
    may_weaken = holds_on_any_network(protocol, assumptions)
    houdini = [HoudiniStrategy(assumptions)]
    if not network.is_growing_set:
        houdini.insert(0, HoudiniStrategy(assumptions, " that holds on any network", is_for_any_network=True))
    longer = [replace(search, description=f"{search.description} with longer clauses", effort=1) for search in houdini]
    if may_weaken and not network.reordering and not network.duplication:
        unordered = replace(assumptions, network=replace(network, reordering=True))
        houdini.append(HoudiniStrategy(unordered, " on a network with reordering"))
    if protocol.timed or not (network.is_growing_set or may_weaken):
        return [*houdini, *longer]
    weakest = replace(assumptions, network=WEAKEST_NETWORK)
    if is_relational(protocol):
        return [RelationalStrategy(weakest, PREFERRED_TIME_SHARE), *houdini, *longer]
    return [*houdini, RelationalStrategy(weakest, FALLBACK_TIME_SHARE), *longer]


@dataclass(frozen=True)
class RelationalStrategy:
    """Runs the relational search for a share of the remaining time, and repairs its invariant at larger sizes."""

    assumptions: Assumptions
    time_share: float
    description: str = " that relates messages to the state of the nodes"
    is_slow: bool = False

    def run(self, attempts: Attempts) -> None:
        protocol, wanted = attempts.protocol, attempts.wanted
        until = deadline_after((wanted.until.at - time.monotonic()) * self.time_share)
        with enforce_deadline(until.extend(GRACE_SECONDS)):
            settings = _make_search_settings(protocol, self.assumptions)
            search = RelationalSearch(settings, find_singleton_kinds(protocol), attempts.notify, until)
            invariant = search.find_invariant()
        repairs: set[tuple[int, frozenset[ProofGoal]]] = set()
        with suppress(SpecError):  # The language cannot express every clause about the parts of a record.
            while invariant is not None:
                proposed = phrase_relational_invariant(protocol, invariant, self.assumptions.without)
                repair = _choose_repair(attempts.prove(proposed, self.assumptions, wanted.seconds), invariant)
                if repair is None or repair in repairs or len(repairs) == MAX_REPAIRS:
                    return
                repairs.add(repair)
                with enforce_deadline(until.extend(GRACE_SECONDS)):
                    invariant = search.repair_invariant(invariant, *repair)


def _choose_repair(proof: Proof, invariant: RelationalInvariant) -> tuple[int, frozenset[ProofGoal]] | None:
    """Return a size and the parts that fail at it, if the proof fails only above the size of the first small world."""
    failed = [size for size in proof.sizes if not size.proved and not size.refused]
    is_any_proved = any(size.size is None and size.proved for size in proof.sizes)
    if not failed or is_any_proved or any(size.size is not None and size.size <= SIZES[0] for size in failed):
        return None
    smallest = min(failed, key=lambda size: size.size or math.inf)
    names = list_open_goals((smallest,))
    parts = (part for name, part in zip(proof.clauses, invariant.parts, strict=True) if name in names)
    return min(smallest.size or LARGER_SIZE, SIZES[-1]), frozenset((*parts, *map(Goal, names)))


@dataclass(frozen=True)
class HoudiniStrategy:
    """Runs the Houdini search.

    Attributes:
        effort: 0 for short clauses, and 1 for longer ones.
        is_for_any_network: Whether to search on the weakest network, without clauses that assert that a message is in
            flight. Such an invariant holds on the assumed network too, and is easier to find.
    """

    assumptions: Assumptions
    description: str = ""
    effort: int = 0
    is_for_any_network: bool = False

    @property
    def is_slow(self) -> bool:
        return self.effort > 0

    def run(self, attempts: Attempts) -> None:
        protocol, wanted = attempts.protocol, attempts.wanted
        settings = _make_search_settings(protocol, self.assumptions)
        until = wanted.until
        if self.is_slow:
            until = Deadline(min(until.at, deadline_after(LONG_CLAUSE_SEARCH_SECONDS).at))

        def is_enough(result: InferenceResult) -> bool:
            proposed = phrase_houdini_invariant(protocol, result, self.assumptions)
            attempts.prove(proposed, self.assumptions, min(wanted.seconds, TRIAL_SECONDS))
            return attempts.is_finished

        result = infer(
            with_weakest_network(settings) if self.is_for_any_network else settings,
            find_singleton_kinds(protocol),
            self.effort,
            attempts.notify,
            self.is_for_any_network,
            is_enough,
            until,
            attempts.report_limit,
        )
        if attempts.is_finished:
            return
        if not result.unproved:  # The trial may only have lacked time.
            attempts.prove(
                phrase_houdini_invariant(protocol, result, self.assumptions), self.assumptions, wanted.seconds
            )
        elif self == HoudiniStrategy(attempts.assumptions):
            attempts.incomplete = phrase_houdini_invariant(protocol, result, self.assumptions)


def _make_search_settings(protocol: Protocol, assumptions: Assumptions) -> dict[int, Setting]:
    """Build the settings for inference, skipping larger sizes that have too few values for the `given` constants."""
    settings = {size: make_setting(protocol, size, assumptions) for size in ALL_SIZES}
    return {size: setting for size, setting in settings.items() if size <= SIZES[0] or setting.has_enough_values}
