"""Restrict the induction for some clauses to the steps of sorted runs.

Those runs belong to a larger system, in which some messages arrive unsent, so their other states need not be
reachable. A goal about a sorted step may therefore assume only the clauses that are themselves proved over sorted runs.
Every other goal is about an original step, and may assume all clauses.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from itertools import islice, takewhile

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.claims import encode_well_formed
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import expand_finite_quantifiers
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    Goal,
    Invariant,
    Obligation,
    build_obligations,
    list_step_goals,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.sorted_runs import conditions
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.keys import Keys
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import Clock, is_order_entry, parse_order
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Arrival, Unit, actor_term
from oneleader.modelcheck.proof.trusted.encode.values import from_columns

SORTED_PREFIX = "sorted-"
"""The name prefix of an obligation about a sorted step."""
STUTTER_SUFFIX = "-if-nothing-changes"


def build_sorted_obligations(setting: Setting, invariant: Invariant, clauses: Sequence[str]) -> tuple[Obligation, ...]:
    """Build all obligations of an invariant whose `clauses` have an entry for an order. Raises UnprovableError."""
    entries = list(filter(is_order_entry, clauses))
    if len(entries) != 1:
        raise UnprovableError("sorted runs with more than one order")
    keys = Keys(setting, parse_order(entries[0]))
    early = {*takewhile(lambda name: name != entries[0], clauses)}
    names = frozenset(claim.name for claim in invariant.claims if claim in invariant.assumed or claim.name in early)
    return tuple(_iter_obligations(keys, invariant, names))


def sort_step(keys: Keys, unconditional: Unit) -> Unit:
    """Return a step as a sorted run takes it: without a runtime error, and with a key that no clock exceeds."""
    setting = keys.setting
    before = base_view(setting)
    key = keys.read_key(unconditional)

    def is_passed(clock: Clock) -> logic.Term:
        if clock.kind in setting.processes:  # Solvers often miss the instances that they need.
            values = (before(clock.symbol, (process,)) for process in setting.processes[clock.kind])
            return logic.conjunction(logic.at_most(value, key) for value in values)
        return setting.every(clock.kind, lambda process: logic.at_most(before(clock.symbol, (process,)), key))

    parts = [unconditional.enabled, logic.negation(unconditional.fails), *map(is_passed, keys.order.all_clocks)]
    if unconditional.arrival is not None:
        parts.append(_may_arrive(keys, unconditional.arrival, actor_term(unconditional.actor), key))
    return replace(unconditional, enabled=logic.conjunction(parts))


def _may_arrive(keys: Keys, arrival: Arrival, receiver: logic.Term, key: logic.Term) -> logic.Term:
    """Return the formula that a message is in flight, or that the sorted run may send it later (condition 8)."""
    setting = keys.setting
    is_sent = base_view(setting)(f"sent/{arrival.message}", (arrival.sender, receiver, *arrival.columns))
    if arrival.message in keys.order.replies:
        return is_sent
    is_early = logic.TRUE
    if keys.order.find_stamp(arrival.message) is not None:
        is_early = logic.less(key, keys.read_stamp(arrival.message, arrival.columns))
    columns = iter(arrival.columns)
    are_typed = [
        encode_well_formed(setting, from_columns(setting, tuple(islice(columns, len(setting.columns(of)))), of), of)
        for _, of in setting.messages[arrival.message].parameters
    ]
    return logic.disjunction((is_sent, logic.conjunction((is_early, *are_typed))))


def _iter_obligations(keys: Keys, invariant: Invariant, sorted_names: frozenset[str]) -> Iterator[Obligation]:
    setting = keys.setting
    before = base_view(setting)
    units = encode_steps(setting, before)
    steps = list(zip(units, encode_steps(setting, before, is_unconditional=True), strict=True))
    conditions.refuse_initial_requests(keys, units)
    initial, *others = build_obligations(setting, invariant)
    yield initial
    yield conditions.require_equal_start(keys, initial)
    expand = cache(lambda goal: _expand_inner_quantifiers(setting, goal))
    hypotheses = tuple(expand(Goal(claim.name, claim.text, claim.holds(before))) for claim in invariant.claims)
    known = tuple(goal for goal in hypotheses if goal.name in sorted_names)
    yield from conditions.iter_step_conditions(keys, hypotheses, steps)
    # A partition and its healing change nothing that a step of a process does, so they need no place in a sorted run.
    in_order = [sort_step(keys, unconditional) if unit.has_actor else None for unit, unconditional in steps]
    declared = {claim.name: claim for claim in setting.protocol.properties}
    local = [claim for claim in list_step_goals(setting) if keys.is_local(declared[claim.name], claim.reads)]
    sortable = sorted_names.union(claim.name for claim in local)
    for obligation in others:
        goals = tuple(map(expand, obligation.goals))
        if obligation.number and (unit := in_order[obligation.number - 1]) is not None:
            if chosen := tuple(goal for goal in goals if goal.name in sortable):
                yield replace(
                    obligation, name=SORTED_PREFIX + obligation.name, hypotheses=known, unit=unit, goals=chosen
                )
            goals = tuple(goal for goal in goals if goal.name not in sortable)
        if goals:
            yield replace(obligation, hypotheses=hypotheses, goals=goals)
    for claim in local:  # Sorting changes the states that the other processes have during a step (condition 12).
        goal = Goal(claim.name + STUTTER_SUFFIX, claim.text, claim.holds(before, before))
        title = f"{claim.name} holds for: a process that takes no step"
        yield Obligation(f"{conditions.PREFIX}{goal.name}", title, hypotheses, None, (goal,))


def _expand_inner_quantifiers(setting: Setting, goal: Goal) -> Goal:
    """Return an equivalent formula for a fixed size. Z3 loops on `forall n in node: n.term <= t` within a clause."""
    if setting.any_number:
        return goal
    *bound, body = goal.formula.arguments if goal.formula.operator == "forall" else (goal.formula,)
    return replace(goal, formula=logic.for_all(bound, expand_finite_quantifiers(setting, body)))
