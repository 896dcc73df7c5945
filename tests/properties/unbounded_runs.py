"""Refute a liveness property with random runs that have no bounds, no reductions and no compiled code.

This oracle shares the reference semantics and the preparation of models with the product, but no search. It raises
`ViolationError` for a real run that violates the property, and `DoubtError` for a run that should make the result
unknown. It never confirms a property, and no single run refutes a `recovers` without a deadline.
"""

from dataclasses import replace
from functools import cache
from itertools import islice
from random import Random

import networkx as nx

from oneleader.modelcheck.liveness.models.bounded_response_model import build_bounded_response_model
from oneleader.modelcheck.liveness.models.fairness_strength import strength_of
from oneleader.modelcheck.liveness.models.independent_timers import find_independent_timers, is_timeout_of
from oneleader.modelcheck.liveness.models.model_preparation import get_initial_state, list_subjects, prepare_model
from oneleader.modelcheck.liveness.models.phases import FAULT_STEPS
from oneleader.modelcheck.liveness.models.stays_model import build_stays_model
from oneleader.modelcheck.liveness.models.survivors import (
    find_minimal_quorums,
    list_crash_groups,
    list_quorum_complements,
)
from oneleader.modelcheck.liveness.reference.recovers import crash_and_heal, holds, is_covered_state
from oneleader.modelcheck.liveness.results import NO_FAIRNESS
from oneleader.modelcheck.native.states.labels import action_of
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.semantics.reference import are_connected, iter_candidate_steps, process_state
from oneleader.spec.fairness import Strength
from oneleader.spec.protocol import PropertyKind

INPUTS = {StepKind.INPUT}
RETURNS = {StepKind.RECOVER, StepKind.HEAL, StepKind.PARTITION}
CLOCK = {StepKind.TIMEOUT, StepKind.TICK}
CLOSURE_STATES = 3_000
"""The largest graph in which the oracle looks for a steady state."""
CLOSURE_COST = 500
"""The most steps that such a graph takes from the budget."""
SETTLING_STEPS = 1_200
SUSPICIOUS_FALLS = 4
"""A condition that becomes false this often in one fault-free run may be flapping."""


class ViolationError(Exception):
    """A run violates the property."""


class DoubtError(Exception):
    """A run contradicts the verdict "holds"."""


def remove_bounds(model):
    """Return the model without bounds on variables or links, and with two more values for each `nat` argument."""
    inputs = {place: cap + 2 for place, cap in model.caps.inputs.items()}
    few = {place: (*own, inputs[place] - 1, inputs[place]) for place, own in model.caps.representatives.items()}
    caps = replace(model.caps, variables={}, arguments={}, inputs=inputs, representatives=few)
    return replace(model, caps=caps, channel=10**9, lower=None, lower_channel=0)


def is_true(model, expression, subject, state):
    return bool(evaluate(expression, build_property_scope(model, state, subject)))


def drop_undeliverable(model, state):
    """Forget the messages that cannot arrive unless a process recovers or a partition heals."""

    def can_arrive(link):
        return process_state(model, state, link.receiver).up and are_connected(model, state, link.sender, link.receiver)

    return state._replace(links=frozenset(filter(can_arrive, state.links)))


class Runs:
    """Random runs that share a budget of steps."""

    def __init__(self, steps, seed):
        self.left = steps
        self.rng = Random(seed)

    def take(self, offer, state):
        """Return the state after a step, or None if the step is disabled or, except for a tick, has no effect."""
        self.left -= 1
        if (result := offer.taken()).failure is not None:
            raise DoubtError(f"a run ends in a runtime error ({result.failure.reason})")
        return result.state if result.state != state or offer.step.kind is StepKind.TICK else None

    def list_offers(self, model, state, excluded, waiting=()):
        """Return the candidate steps. The kinds in `waiting` must wait for every delivery that has an effect."""
        found = [offer for offer in iter_candidate_steps(model, state) if offer.step.kind not in excluded]
        if waiting and any(offer.step.kind is StepKind.DELIVER and self.take(offer, state) for offer in found):
            return [offer for offer in found if offer.step.kind not in waiting]
        return found

    def expand(self, model, state, excluded, waiting=()):
        taken = ((offer.step, self.take(offer, state)) for offer in self.list_offers(model, state, excluded, waiting))
        return [(step, after) for step, after in taken if after is not None]

    def draw_order(self):
        """Return a random sort key for steps. Each run has its own speed for time, for each link and for each timer."""
        rng, weights = self.rng, {StepKind.TICK: self.rng.choice((1e-3, 1, 1e3, 1e3))}

        def key(step):
            part = step.kind
            if part is not StepKind.TICK:
                part = step.kind, step.name, step.process, step.packet and step.packet[1:3]
            if part not in weights:
                weights[part] = 10 ** (rng.uniform(-3, 1) if step.kind in FAULT_STEPS | INPUTS else rng.uniform(-2, 2))
            return rng.expovariate(1) / weights[part]

        return key

    def walk(self, model, state, excluded=(), waiting=(), avoid=lambda _: False, tidy=lambda state: state):
        """Yield steps with their results. The walk enters a state to `avoid` only if it has no other step."""
        key, change = self.draw_order(), self.rng.choice((0, 0.02, 0.05))
        while True:
            chosen, key = None, self.draw_order() if self.rng.random() < change else key
            for offer in sorted(self.list_offers(model, state, excluded, waiting), key=lambda offer: key(offer.step)):
                if (after := self.take(offer, state)) is not None:
                    chosen = offer.step, tidy(after)
                    if not avoid(after):
                        break
            if chosen is None:
                return
            yield chosen
            state = chosen[1]

    def iter_prefixes(self, model, excluded=(), waiting=()):
        """Yield the states of one random run after another, until the budget is spent."""
        start = get_initial_state(model)
        while self.left > 0:
            self.left -= 1
            length = int(2 ** self.rng.uniform(0, 7.5)) - 1
            yield [start, *(state for _, state in islice(self.walk(model, start, excluded, waiting), length))]

    def close(self, model, state, waiting=()):
        """Return the graph of all fault-free steps without inputs from a state, or None if it is too large."""
        graph, queue, left = nx.DiGraph(), [state], self.left
        graph.add_node(state)
        for source in queue:
            for _, after in self.expand(model, source, FAULT_STEPS | INPUTS, waiting):
                queue += [] if after in graph else [after]
                graph.add_edge(source, after)
            if len(graph) > CLOSURE_STATES:
                return None
        self.left = max(self.left, left - CLOSURE_COST)
        return graph


def refute_deadline(checked, claim, runs):
    groups, _ = list_crash_groups(checked, claim)
    model = remove_bounds(build_bounded_response_model(checked, claim, 0))
    (claim,), tick = model.protocol.properties, model.protocol.clocks.timing.tick

    def is_goal(state):
        return holds(model, claim, claim.expression, state)

    for states in runs.iter_prefixes(model):
        gone = runs.rng.choice(groups)
        start = crash_and_heal(model, states[-1], gone)
        if not is_covered_state(model, claim, states[-1], gone) or is_goal(start):
            continue
        passed, excluded = 0, FAULT_STEPS | RETURNS
        walk = runs.walk(model, start, excluded, (), is_goal, lambda state: drop_undeliverable(model, state))
        for step, state in islice(walk, 200 + 20 * claim.within // tick):
            passed += tick * (step.kind is StepKind.TICK)
            if passed > claim.within:
                raise ViolationError(f"a run takes more than {claim.within} ms")
            if is_goal(state):
                break


def refute_leads_to(checked, claim, runs):
    model = remove_bounds(prepare_model(checked, claim, 0))
    (claim,), fairness = model.protocol.properties, model.protocol.fairness or NO_FAIRNESS
    excluded, waiting = FAULT_STEPS if fairness.calm else frozenset(), {StepKind.TIMEOUT} if fairness.apart else ()
    independent = find_independent_timers(model.protocol)

    @cache
    def expand(state, is_lasting):
        """Return the possible steps, the enabled actions, and the timeouts that are due although they must wait."""
        steps = runs.expand(model, state, excluded, waiting)
        due = {action_of(model, step) for step, _ in runs.expand(model, state, excluded)} if waiting else set()
        enabled, due = {action_of(model, step) for step, _ in steps}, {a for a in due if is_timeout_of(independent, a)}
        if is_lasting:
            steps = [(step, drop_undeliverable(model, after)) for step, after in steps if step.kind not in RETURNS]
        return steps, enabled, due | enabled

    def has_fair_cycle(states, is_lasting):
        graph = nx.DiGraph((s, after) for s in states for _, after in expand(s, is_lasting)[0] if after in states)
        graph.add_nodes_from(states)
        for part in nx.strongly_connected_components(graph):
            own = {state: expand(state, is_lasting) for state in part}
            taken = [step for steps, _, _ in own.values() for step, after in steps if after in part]
            if model.protocol.clocks is not None and all(step.kind is not StepKind.TICK for step in taken):
                continue
            unfair = set()
            for action in set().union(*(enabled for _, enabled, _ in own.values())) - {
                action_of(model, step) for step in taken
            }:
                strength = strength_of(model, fairness, action)
                if strength is Strength.STRONG or (strength and all(action in due for _, _, due in own.values())):
                    unfair |= {state for state in part if action in own[state][1]}
            if not unfair or has_fair_cycle(part - unfair, is_lasting):
                return True
        return False

    for states in runs.iter_prefixes(model):
        subject = runs.rng.choice(list_subjects(model, claim))
        is_lasting = runs.rng.random() < 0.5  # Whether the crashes and partitions at the end of the prefix never end.
        is_pending = False
        is_goal = cache(lambda state, subject=subject: is_true(model, claim.then, subject, state))
        for state in states:
            is_pending = not is_goal(state) and (is_pending or is_true(model, claim.expression, subject, state))
        seen, key = set(), runs.draw_order()
        for _ in range(150 * is_pending):
            seen.add(state)
            runs.left -= 1
            if not (steps := [item for item in expand(state, is_lasting)[0] if not is_goal(item[1])]):
                break
            _, state = min(steps, key=lambda item: key(item[0]))
        if has_fair_cycle(seen, is_lasting):
            raise ViolationError("a fair cycle avoids the goal")


def refute_stays(checked, claim, runs):
    prepare = build_bounded_response_model if checked.protocol.timed else prepare_model
    model = remove_bounds(prepare(checked, claim, 0))
    (claim,) = model.protocol.properties
    subjects = list_subjects(model, claim)

    def read(state):
        return {subject for subject in subjects if is_true(model, claim.expression, subject, state)}

    for *_, start in runs.iter_prefixes(model):
        before, falls = read(start), 0
        for _, state in islice(runs.walk(model, start, FAULT_STEPS | INPUTS), 400):
            falls, before = falls + bool(before - (now := read(state))), now
            if falls < SUSPICIOUS_FALLS:
                continue
            if (graph := runs.close(model, state)) is None:
                raise DoubtError("the condition is lost again and again without faults")
            if any(len({frozenset(read(s)) for s in part}) > 1 for part in nx.attracting_components(graph)):
                raise ViolationError("the condition flaps in a steady state")
            break


def refute_stays_with_quorum(checked, claim, runs):
    model = remove_bounds(build_stays_model(checked, claim, ()))
    (claim,), protect = model.protocol.properties, cache(lambda spared: replace(model, spared=spared))
    subjects, everyone = list_subjects(model, claim), frozenset(model.names[model.kind_index[claim.quorum_of]])

    def read(state):
        return frozenset(subject for subject in subjects if is_true(model, claim.expression, subject, state))

    def settle(start):
        """Return a state that recurs with a true condition in a timely run without inputs, if there is one."""
        seen, values, has_recurred = {}, [], False
        for _, state in islice(runs.walk(model, start, FAULT_STEPS | INPUTS, CLOCK), SETTLING_STEPS):
            values.append(read(state))
            if (first := seen.setdefault(state, len(values) - 1)) < len(values) - 1:
                if len(set(values[first:])) > 1:
                    raise DoubtError("the condition flaps without faults")
                if values[-1] and runs.rng.random() < 0.2:
                    return state
                if has_recurred and len(values) > 100 + 2 * len(seen):
                    return None
                has_recurred = True
        if len(values) == SETTLING_STEPS and not has_recurred:
            raise DoubtError("a run without faults does not settle")
        return None

    for *_, state in runs.iter_prefixes(model, FAULT_STEPS, CLOCK):
        if (steady := settle(state)) is None:
            continue
        for _ in range(4):
            subject = runs.rng.choice(sorted(read(steady)))
            if claim.quorum_is_own:
                quorums = find_minimal_quorums(model, steady, subject)
            else:
                quorums = [everyone - set(rest) for rest in list_quorum_complements(model, claim.quorum_of)]
            quorum = runs.rng.choice([own for own in quorums if subject in own] or quorums)
            walk = runs.walk(protect((subject, *sorted(quorum - {subject}))), steady, INPUTS)
            if any(not is_true(model, claim.expression, subject, after) for _, after in islice(walk, 250)):
                graph = runs.close(model, steady, CLOCK)
                if graph is not None and nx.is_strongly_connected(graph) and all(subject in read(s) for s in graph):
                    raise ViolationError("the condition is lost after a steady state")
                break


def refute(model, claim, steps, seed=1):
    """Return the error with which the runs contradict a positive verdict, or None if they do not."""
    if claim.kind is PropertyKind.LEADS_TO:
        method = refute_leads_to
    elif claim.kind is PropertyKind.STAYS:
        method = refute_stays if claim.quorum_of is None else refute_stays_with_quorum
    else:
        method = refute_deadline
    try:
        method(model, claim, Runs(steps, seed))
    except (ViolationError, DoubtError) as error:
        return error
    return None
