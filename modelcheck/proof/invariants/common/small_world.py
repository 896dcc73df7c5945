"""Encode the steps between two small states in a SAT solver.

A small world has a few processes, a few numbers, and a few distinct payloads per message type, on any links. On a
network with queues, a payload starts with the message's position. A counterexample to induction rarely needs more than
the delivered message and those that the clause mentions. If it does, a non-inductive clause is accepted here, and the
final proof rejects it.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from itertools import combinations, pairwise, product

import numpy as np
from numpy.typing import NDArray

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.invariants.common.any_quorums import iter_intersection_axioms, list_possible_quorums
from oneleader.modelcheck.proof.invariants.common.bounded_numbers import OrderEncodingBuilder
from oneleader.modelcheck.proof.invariants.common.circuit_solver import CircuitSolver
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.ballots import OWNER
from oneleader.modelcheck.proof.trusted.encode.claims import list_well_formedness_claims, make_history_claim
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.propositional import define_exact_quorums
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, base_view, finite_values, is_message_symbol
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort, quorum_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.clocks import clock_symbols
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import SendEffect
from oneleader.modelcheck.proof.trusted.encode.transitions.initial import initial_view
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import POST_STATE_PREFIX, Unit, actor_term
from oneleader.modelcheck.proof.trusted.encode.values import Members
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import (
    OnMessage,
)
from oneleader.spec.types import IntType, find_numeric_type

Truths = NDArray[np.bool_]
type Payload = tuple[logic.Term, ...]
INITIAL_STEP_NAME = "initialization"
PAYLOAD_SLOTS = 3
"""The number of distinct payloads per message type, and of distinct tokens in the leader history."""


@immutable
class Step:
    """A step whose literal `taken` implies that the post-state follows from the pre-state.

    `changes` holds the symbols that it writes. It is None for the initialization, which may follow any state.
    """

    name: str
    taken: int
    fails: int
    changes: frozenset[str] | None


class SmallWorld:
    """The small world of a setting, in which a number has one of the sorted values `numbers`.

    Raises:
        UnprovableError: The spec uses a feature that the encoding does not support.
        MissingSolverError: No SAT solver is installed.
    """

    def __init__(
        self, setting: Setting, numbers: Sequence[int], run: RunContext = DEFAULT_RUN, slot_count: int = PAYLOAD_SLOTS
    ) -> None:
        self.setting = setting
        self._run = run
        self.clauses = OrderEncodingBuilder(setting, numbers, _list_clock_ranges(setting), CircuitSolver(run))
        slot_count = max(PAYLOAD_SLOTS, min(slot_count, len(numbers)))  # The slots of tokens need distinct numbers.
        self.slots: dict[str, list[Payload]] = {}
        """For each relation, the payloads that it may hold in addition to its processes."""
        self._meanings = define_exact_quorums(setting)
        self._meanings |= {OWNER + kind: partial(self._owns, kind) for kind in setting.processes}
        for name, symbol in setting.symbols.items():
            if name == "led" or is_message_symbol(name):
                sorts = symbol.arguments[1 if name == "led" else 2 :]
                self.slots[name] = self.slots[POST_STATE_PREFIX + name] = self._list_slots(name, sorts, slot_count)
                self._meanings |= {
                    relation: partial(self._is_held, relation) for relation in (name, POST_STATE_PREFIX + name)
                }
        self._plain: dict[logic.Term, logic.Term] = {}
        self.quorums = {name: list_possible_quorums(setting, system) for name, system in setting.quorum_systems.items()}
        self.before: View = base_view(setting)
        self.after: View = lambda symbol, arguments: logic.apply(
            POST_STATE_PREFIX + symbol, setting.symbols[symbol].result, *arguments
        )
        self.further = {
            kind: Members(kind, partial(logic.apply, f"further/{kind}", logic.BOOL)) for kind in setting.kinds
        }
        """Processes that take no part in the step.

        A chain of origins ends among a few processes, but a solver cannot rely on that for an arbitrary number. No
        statement that needs an origin is therefore made about these processes.
        """
        self.steps = self._encode_transitions()

    def _list_slots(self, name: str, sorts: tuple[str, ...], count: int) -> list[Payload]:
        return [
            tuple(logic.apply(f"slot/{name}/{slot}/{at}", sort) for at, sort in enumerate(sorts))
            for slot in range(count if sorts else 1)
        ]

    def _encode_transitions(self) -> list[Step]:
        """Add the constraints on quorums and states, and return the steps."""
        setting = self.setting
        for name, system in setting.quorum_systems.items():
            self._meanings[system.sort] = partial(self._holds_a_quorum, name)
        for axiom in iter_intersection_axioms(setting):
            self.clauses.require(axiom)
        for first, *others in self.slots.values():
            self._break_slot_symmetry(first, others)
        history = make_history_claim(setting)
        for claim in (*list_well_formedness_claims(setting), *([history] if history else [])):
            self.clauses.add(self.literal(claim.holds(self.before)))
        if history is not None:
            self.clauses.add(self.literal(history.holds(self.after)))  # reserves a slot for a new token
        start, fails = initial_view(setting)
        return [
            self._encode_step(INITIAL_STEP_NAME, start, logic.TRUE, fails, None),
            *map(self._encode_unit, encode_steps(setting, self.before)),
        ]

    def iter_rows(self, symbol: str, view: View, processes: tuple[logic.Term, ...]) -> Iterator[tuple[Payload, int]]:
        """Yield each payload that a relation may hold for some processes, with the literal that it does."""
        return ((slot, self.literal(view(symbol, (*processes, *slot)))) for slot in self.slots[symbol])

    def literal(self, formula: logic.Term) -> int:
        return self.clauses.literal(logic.unfold_definitions(self._expand_quantifiers(formula), self._meanings))

    def core(self, assumptions: Sequence[int]) -> set[int] | None:
        """Return an unsat core of `assumptions`, or None if they are satisfiable."""
        self.clauses.solver.add_clauses(self.clauses.clauses)
        self.clauses.clauses.clear()
        return self.clauses.solver.find_core(assumptions)

    def model(self) -> Truths:
        """Return the model of the last satisfiable query, indexed by variable."""
        return self.clauses.solver.read_model(self.clauses.variables)

    def _break_slot_symmetry(self, first: Payload, others: Sequence[Payload]) -> None:
        """Sort the payloads, so that the solver does not refute each permutation. The first is left for deliveries."""
        for earlier, later in pairwise(others):
            self.clauses.require(self._precedes(earlier, later))
        for other in others:
            self.clauses.require(logic.disjunction((self._precedes(first, other), self._precedes(other, first))))

    def _precedes(self, left: Payload, right: Payload) -> logic.Term:
        """Return the lexicographic order. It is strict if payloads have a number, and so enough values to differ."""
        precedes = logic.truth(not any(term.sort in logic.NUMERIC for term in left))
        for own, other in zip(left[::-1], right[::-1], strict=True):
            if own.sort in logic.NUMERIC:
                is_less = logic.less(own, other)
            else:
                pairs = combinations(finite_values(self.setting, own.sort) or (), 2)
                is_less = logic.disjunction(
                    logic.conjunction((logic.equal(own, low), logic.equal(other, high))) for low, high in pairs
                )
            precedes = logic.disjunction((is_less, logic.conjunction((logic.equal(own, other), precedes))))
        return precedes

    def _encode_unit(self, unit: Unit) -> Step:
        enabled = [unit.enabled]
        event = unit.handler.event if unit.handler is not None else None
        if isinstance(event, OnMessage):  # By symmetry, deliver the payload in the first slot.
            first = self.slots[f"sent/{event.message}"][0]
            payload = sorted(unit.constants[2 : 2 + len(first)], key=lambda term: term.sort != logic.POSITION)
            enabled += map(logic.equal, payload, first)
        for kind, further in self.further.items():
            involved = [term for term in unit.constants if term.sort == process_sort(kind)]
            enabled += [logic.negation(further.has(term)) for term in involved]
            if not self.setting.kinds[kind].ordered:  # By symmetry, the first processes take part.
                everyone = self.setting.processes[kind]
                enabled += [
                    logic.disjunction(logic.equal(term, item) for item in everyone[: at + 1])
                    for at, term in enumerate(involved)
                ]
        for sending in unit.sent:
            for receiver in self.setting.processes[self.setting.messages[sending.message].receiver]:
                has_room = logic.implication(sending.to(receiver), self._has_room(unit, sending, receiver))
                enabled.append(logic.disjunction((has_room, unit.fails)))  # No slot holds a value that is out of range.
        for name, slots in self.slots.items():
            if not (isinstance(event, OnMessage) and name.endswith(f"sent/{event.message}")) and len(slots) > 1:
                enabled.append(self._precedes(slots[0], slots[1]))
        after = unit.after(self.before)
        return self._encode_step(unit.name, after, logic.conjunction(enabled), unit.fails, frozenset(unit.changes))

    def _has_room(self, unit: Unit, sending: SendEffect, receiver: logic.Term) -> logic.Term:
        """Return the formula that some slot has the payload of a message that a step sends."""
        symbol, message = f"sent/{sending.message}", self.setting.messages[sending.message]
        link, cases = (actor_term(message.sender), receiver), []
        for slot in self.slots[symbol]:
            conditions = list(map(logic.equal, sending.carries(receiver)[::-1], slot[::-1]))
            if self.setting.has_positions:
                end = self.before(f"end/{message.sender}/{message.receiver}", link)
                conditions += [logic.at_most(end, slot[0]), unit.after(self.before)(symbol, (*link, *slot))]
            cases.append(logic.conjunction(conditions))
        return logic.disjunction(cases)

    def _encode_step(
        self, name: str, after: View, enabled: logic.Term, fails: logic.Term, changes: frozenset[str] | None
    ) -> Step:
        taken = self.clauses.fresh()
        failure = self.literal(fails)
        self.clauses.add(-taken, self.literal(enabled))
        for symbol in self.setting.symbols.values():
            slots = self.slots.get(symbol.name, [()])
            ranges = [finite_values(self.setting, sort) or () for sort in symbol.arguments]
            for who, slot in product(product(*ranges[: len(ranges) - len(slots[0])]), slots):
                same = logic.equal(self.after(symbol.name, (*who, *slot)), after(symbol.name, (*who, *slot)))
                self.clauses.add(-taken, failure, self.literal(same))
        return Step(name, taken, failure, changes)

    def _is_held(self, relation: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
        slots = self.slots[relation]
        cut = len(arguments) - len(slots[0])
        who, what = arguments[:cut], arguments[cut:]
        return logic.disjunction(
            logic.conjunction((logic.apply(f"{relation}/{at}", logic.BOOL, *who), *map(logic.equal, what, slot)))
            for at, slot in enumerate(slots)
            if what == slot or what not in slots
        )

    def _holds_a_quorum(self, system: str, inside: tuple[logic.Term, ...]) -> logic.Term:
        return logic.disjunction(
            logic.conjunction((is_quorum, *(inside[at] for at in subset))) for subset, is_quorum in self.quorums[system]
        )

    def _owns(self, kind: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
        (ballot, owner), everyone = arguments, self.setting.processes[kind]
        return logic.disjunction(
            logic.conjunction(
                (logic.equal(ballot, logic.number(value)), logic.equal(owner, everyone[value % len(everyone)]))
            )
            for value in self.clauses.numbers
        )

    def _expand_quantifiers(self, part: logic.Term) -> logic.Term:
        """Expand the remaining quantifiers, which range over quorums, message payloads or tokens."""
        return logic.replace_quantifiers(part, self._expand_quantifier, self._plain)

    def _expand_quantifier(self, quantifier: logic.Term) -> logic.Term:
        self._run.check()
        *bound, body = quantifier.arguments
        if quantifier.operator == "exists" and bound[0].sort.startswith(quorum_sort("")):
            instances = self._iter_quorum_instances(*quantifier.arguments)
        else:
            instances = self._iter_slot_instances(frozenset(bound), body)
        return logic.join_instances(quantifier.operator, map(self._expand_quantifiers, instances))

    def _iter_quorum_instances(self, quorum: logic.Term, body: logic.Term) -> Iterator[logic.Term]:
        name, system = next(item for item in self.setting.quorum_systems.items() if item[1].sort == quorum.sort)
        inside = [
            logic.apply(f"member/{system.called}", logic.BOOL, item, quorum)
            for item in self.setting.processes[system.kind]
        ]
        for subset, is_quorum in self.quorums[name]:
            yield logic.conjunction(
                (is_quorum, logic.substitute(body, {item: logic.truth(at in subset) for at, item in enumerate(inside)}))
            )

    def _iter_slot_instances(self, bound: frozenset[logic.Term], body: logic.Term) -> Iterator[logic.Term]:
        parts = [term for term in logic.subterms(body) if not bound.isdisjoint(term.arguments)]
        if not parts:
            yield body
            return
        applications = [term for term in parts if term.operator == "apply" and term.name in self.slots]
        if not applications:
            raise UnprovableError("a quantifier over numbers that no message carries")
        for slot in self.slots[applications[0].name]:
            chosen = {
                term: value
                for term, value in zip(applications[0].arguments[::-1], slot[::-1], strict=False)
                if term in bound
            }
            yield from self._iter_slot_instances(bound - chosen.keys(), logic.substitute(body, chosen))


def _list_clock_ranges(setting: Setting) -> dict[str, range]:
    """Return all values of each clock, by the names of its symbols before and after a step."""
    clocks = clock_symbols(setting)
    return {
        f"{prefix}{kind.name}.{variable.name}": range(count.low, count.high + 1)
        for kind in setting.protocol.kinds
        for variable, prefix in product(kind.variables, ("", POST_STATE_PREFIX))
        if f"{kind.name}.{variable.name}" in clocks and isinstance(count := find_numeric_type(variable.type), IntType)
    }
