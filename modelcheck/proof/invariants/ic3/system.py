"""Turn a spec with a fixed number of processes into a finite transition system that has all of its steps.

The system ignores partitions, the limits on faults and the order of messages. It never loses a message, and removes one
only if it counts copies. On a network that does remove them, a lemma holds as long as it requires no message to exist.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import combinations, pairwise, permutations, product
from math import prod
from typing import NamedTuple, assert_never

from oneleader.modelcheck.proof.invariants.ic3.atoms import ARMED_PREFIX, LED, UP, Predicate, Relation, Slot
from oneleader.modelcheck.proof.invariants.ic3.domains import (
    FIRST_FIELD,
    TOKEN,
    Domain,
    Domains,
    Place,
    list_column_types,
)
from oneleader.modelcheck.proof.invariants.ic3.expressions import Row, Scope, SymbolicState, decide, evaluate
from oneleader.modelcheck.proof.invariants.ic3.gates import FALSE, TRUE, Gates
from oneleader.modelcheck.proof.invariants.ic3.intervals import Interval, relate
from oneleader.modelcheck.proof.invariants.ic3.statements import Effects, Execution, RowChange, list_event_locals
from oneleader.modelcheck.proof.invariants.ic3.values import Algebra, Symbolic, make_known
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.semantics.model import Name, StepKind
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.founders import find_founder_variables

MAX_ROWS = 20_000
"""The most combinations of a sender, a receiver and the cells of the arguments that one message may have."""
FAULT_STEPS = {
    ir.FaultKind.RESTART: (StepKind.RESTART,),
    ir.FaultKind.DISK_LOSS: (StepKind.DISK_LOSS,),
    ir.FaultKind.CRASH: (StepKind.CRASH, StepKind.RECOVER),
}


class Event(NamedTuple):
    """Something that can happen at a process of type `kind`. `name` is that of a message, timer, action or input."""

    kind: str
    step: StepKind
    name: str = ""


def find_unsupported(protocol: ir.Protocol) -> str:
    """Return the feature of a spec that rules out the abstraction, or an empty string."""
    if protocol.timed:
        return "clocks"
    return "changing members" if any(find_founder_variables(protocol)) else ""


class System:
    """The circuit of a spec. Creating it raises UnprovableError.

    The acting process is symbolic, so the circuit has only one copy of each handler.

    Attributes:
        places: The domain of each variable and column.
        slot_tests: The variable of the circuit for each predicate of each slot.
        pivot_tests: The same for each pivot.
        next: The value after the step of each variable that describes the state. All others describe the step.
        initial: The condition that the state is an initial one.
        assumed: The spec's assumptions about its constants.
        enabled: The condition that the step can be taken. The event None, which changes nothing, always can.
        fails: The condition that the step has a runtime error.
    """

    def __init__(self, domains: Domains, faults: Sequence[ir.Fault], gates: Gates, *, counts_copies: bool) -> None:
        self.domains, self.protocol, self.gates = domains, domains.protocol, gates
        self.algebra = Algebra(gates, domains.radius)
        if unsupported := find_unsupported(self.protocol):
            raise UnprovableError(unsupported)
        self._counts_copies = counts_copies
        self.places: dict[Place, Domain] = {}
        self.slot_tests: dict[Slot, dict[Predicate, int]] = {}
        self.pivot_tests: dict[str, dict[Predicate, int]] = {}
        self.before = SymbolicState()
        self._initial_values: dict[Slot, Symbolic] = {}
        self.scope = Scope(self.algebra, domains, self.before)
        events = [event for kind in self.protocol.kinds for event in self._iter_events(kind, faults)]
        for pivot, domain in domains.pivots.items():
            self.pivot_tests[pivot], self.algebra.pivots[pivot] = self._declare(domain)
        for kind in self.protocol.kinds:
            self._declare_processes(kind, may_crash=Event(kind.name, StepKind.CRASH) in events)
        for table in [message.name for message in self.protocol.messages] + [LED] * bool(self.protocol.leader):
            self._declare_table(table)
        self.event = self.algebra.choose([None, *events])
        self.actors = {kind: self.algebra.choose(names) for kind, names in domains.processes.items()}
        self.senders = {kind: self.algebra.choose(names) for kind, names in domains.processes.items()}
        self.effects = [self._encode_events(kind, events) for kind in self.actors]
        self.after, self.next = self._apply(self.before, self.effects)
        fixed = (literal for tests in self.pivot_tests.values() for literal in tests.values())
        self.next |= {abs(literal): abs(literal) for literal in (*fixed, *self.algebra.precedes.values())}
        self.enabled = -gates.disjoin(*(literal for item in self.effects for literal in item.obstacles))
        self.fails = gates.disjoin(*(literal for item in self.effects for literal in item.errors))
        self.initial = self._encode_initial()
        self.assumed = gates.conjoin(*self._iter_assumptions())

    # States ----------------------------------------------------------------------------------------------------------

    def _declare(self, domain: Domain) -> tuple[dict[Predicate, int], Symbolic]:
        gates = self.gates
        tests = {predicate: gates.create_variable() for predicate in domain.predicates}
        if isinstance(domain.type, types.SetType):
            return tests, Symbolic({predicate.operand: literal for predicate, literal in tests.items()})
        if len(tests) == len(domain.cells) and all(predicate.relation is Relation.IS for predicate in tests):
            gates.require_one(list(tests.values()))
            return tests, Symbolic({predicate.operand: literal for predicate, literal in tests.items()})
        cases = {
            cell: gates.conjoin(*(literal if test.accepts(cell) else -literal for test, literal in tests.items()))
            for cell in domain.cells
        }
        for first, second in pairwise(tests):
            if all(first.accepts(cell) for cell in domain.cells if second.accepts(cell)):
                gates.axioms.append((tests[first], -tests[second]))
        if len(cases) > len(tests) + 1:
            gates.axioms.append(list(cases.values()))
        for cell, holds in cases.items():
            self._exclude_impossible((cell,), holds)
        return tests, Symbolic(cases)

    def _exclude_impossible(self, cells: Row, holds: int) -> None:
        """State that no number is below a pivot of 0, and the like."""
        for cell in dict.fromkeys(cell for cell in cells if isinstance(cell, Interval) and cell.pivot):
            cases = self.algebra.pivots[cell.pivot].cases.items()
            self.gates.axioms += [
                (-holds, -case) for bounds, case in cases if relate(cell, cell.pivot, bounds).is_empty
            ]

    def _declare_processes(self, kind: ir.ProcessKind, *, may_crash: bool) -> None:
        names, precedes = self.domains.processes[kind.name], self.algebra.precedes
        flags = [ir.Variable(ARMED_PREFIX + timer.name, types.BOOL, False, False) for timer in kind.timers]
        for variable in (*kind.variables, *flags, ir.Variable(UP, types.BOOL, True, False)):
            type_, place = variable.type, (kind.name, variable.name)
            keys = self.domains.processes[type_.key.kind] if isinstance(type_, types.MapType) else (None,)
            domain = self.domains.choose(place, type_.value if isinstance(type_, types.MapType) else type_)
            self.places[place] = Domain(type_, (True,), ()) if variable.name == UP and not may_crash else domain
            initial = self.algebra.fit(self.algebra.make_constant(variable.initial), domain)
            for slot in (Slot(name, variable.name, key) for name in names for key in keys):
                self.slot_tests[slot], self.before.slots[slot] = self._declare(self.places[place])
                self._initial_values[slot] = self.before.slots[slot] if variable.given else initial
        if kind.ordered:
            for first, second in combinations(names, 2):
                precedes[first, second] = self.gates.create_variable()
                precedes[second, first] = -precedes[first, second]
            self.gates.axioms += [
                (precedes[a, b], precedes[b, c], precedes[c, a]) for a, b, c in permutations(names, 3)
            ]

    def _declare_table(self, table: str) -> None:
        cells = []
        for column, type_ in enumerate(list_column_types(self.protocol, table)):
            self.places[table, column] = self.domains.choose((table, column), type_)
            cells.append(self.places[table, column].cells)
        if prod(map(len, cells)) > MAX_ROWS:
            raise UnprovableError(f"a message with as many values as {table}")
        rows = self.before.rows[table] = {row: self.gates.create_variable() for row in product(*cells)}
        for row, exists in rows.items():
            self._exclude_impossible(row, exists)
        if self._counts_copies and table != LED:
            self.before.doubles[table] = {row: self.gates.create_variable() for row in rows}
            self.gates.axioms += [(rows[row], -twice) for row, twice in self.before.doubles[table].items()]

    def _iter_assumptions(self) -> Iterator[int]:
        yield from (decide(item.expression, self.scope, TRUE) for item in self.protocol.assumptions)
        for kind in self.protocol.kinds:
            for variable in (item for item in kind.variables if item.given is ir.GivenConstraint.DISTINCT):
                values = (self.before.slots[Slot(name, variable.name)] for name in self.domains.processes[kind.name])
                yield from (-self.algebra.equate(one, other, variable.type) for one, other in combinations(values, 2))

    def _encode_initial(self) -> int:
        rows, doubles = (
            {table: dict.fromkeys(tables[table], FALSE) for table in tables}
            for tables in (self.before.rows, self.before.doubles)
        )
        declared = SymbolicState(self._initial_values, rows, doubles)
        starts = [Effects(kind, make_known(name)) for kind, names in self.domains.processes.items() for name in names]
        for effects in starts:
            execution = Execution(self._enter(declared, effects), self.places, effects, TRUE)
            execution.dispatch(self._list_handlers(Event(effects.kind, StepKind.RESTART)))
        return self.gates.conjoin(*(self.gates.equate(*pair) for pair in self._apply(declared, starts)[1].items()))

    # Steps -----------------------------------------------------------------------------------------------------------

    def _iter_events(self, kind: ir.ProcessKind, faults: Sequence[ir.Fault]) -> Iterator[Event]:
        events = [_name_event(item) for item in self.protocol.handlers if not isinstance(item.event, ir.OnStart)]
        events += [Event(kind.name, StepKind.TIMEOUT, timer.name) for timer in kind.timers]
        for fault in (fault for fault in faults if fault.happens_to(kind.name)):
            events += [Event(kind.name, step) for step in FAULT_STEPS.get(fault.kind, ())]
        return (event for event in dict.fromkeys(events) if event.kind == kind.name)

    def _list_handlers(self, event: Event) -> list[ir.Handler]:
        return [handler for handler in self.protocol.handlers if _name_event(handler) == event]

    def _list_slots(self, kind: str) -> list[Slot]:
        return [slot for slot in self.before.slots if slot.process == Name(kind, 0)]

    def _enter(self, state: SymbolicState, effects: Effects) -> Scope:
        scope = replace(self.scope, state=state, me=effects.me)
        own = {(name, key): scope.read(effects.me, name, key) for _, name, key in self._list_slots(effects.kind)}
        return replace(scope, own=own)

    def _encode_events(self, kind: str, events: Sequence[Event]) -> Effects:
        effects = Effects(kind, self.actors[kind])
        scope = self._enter(self.before, effects)
        for event in (event for event in events if event.kind == kind):
            execution = Execution(scope, self.places, effects, self.event.get(event))
            execution.require(-scope.read(effects.me, UP).get(event.step is StepKind.RECOVER))
            handlers, arguments = self._list_handlers(event), []
            if event.step is StepKind.DELIVER:
                arguments = self._receive(event, effects)
            elif event.step is StepKind.TIMEOUT:
                execution.require(scope.read(effects.me, ARMED_PREFIX + event.name).get(True))
                execution.write(ARMED_PREFIX + event.name, None, make_known(False))
            elif event.step in (StepKind.INPUT, StepKind.ACTION):
                arguments = [self._choose_argument(local) for local in list_event_locals(handlers[0].event)]
            else:
                self._suffer(event, execution)
                handlers = [] if event.step is StepKind.CRASH else self._list_handlers(Event(kind, StepKind.RESTART))
            execution.dispatch(handlers, arguments)
        return effects

    def _choose_argument(self, parameter: ir.Local) -> Symbolic:
        domain = self.domains.choose(("", parameter.identity), parameter.type)
        return self._declare(domain)[1]

    def _receive(self, event: Event, effects: Effects) -> list[Symbolic]:
        message = self.protocol.message(event.name)
        columns = range(FIRST_FIELD, FIRST_FIELD + len(message.parameters))
        values = [self.algebra.choose(self.places[event.name, column].cells) for column in columns]
        change = RowChange(event.name, self.event.get(event), (self.senders[message.sender], effects.me, *values))
        rows = self.before.rows[event.name]
        effects.obstacles += [self.gates.conjoin(*chosen, -rows[row]) for row, chosen in self._iter_rows(change)]
        if self._counts_copies:
            effects.taken.append(change)
        return [self.senders[message.sender], *values]

    def _suffer(self, fault: Event, execution: Execution) -> None:
        variables = self.protocol.kind(fault.kind).variables
        kept = {item.name for item in variables if item.survives(disk_loss=fault.step is StepKind.DISK_LOSS)}
        for slot in self._list_slots(fault.kind):
            if slot.variable == UP:
                execution.write(UP, None, make_known(fault.step is not StepKind.CRASH))
            elif slot.variable not in kept and fault.step is not StepKind.RECOVER:
                execution.write(slot.variable, slot.key, self._initial_values[slot])

    def _iter_rows(self, change: RowChange) -> Iterator[tuple[Row, tuple[int, int]]]:
        """Yield each row that a change may affect, with two literals that are both true if it does."""
        options = []
        for column, value in enumerate(change.columns):
            matches = ((cell, self.algebra.match(value, cell)) for cell in self.places[change.table, column].cells)
            options.append([match for match in matches if match[1] != FALSE])
        for chosen in product(*options):
            row, literals = zip(*chosen, strict=True)
            link = self.gates.conjoin(*literals[:FIRST_FIELD])
            yield row, (link, self.gates.conjoin(change.condition, *literals[FIRST_FIELD:]))

    def _apply(self, old: SymbolicState, effects: Sequence[Effects]) -> tuple[SymbolicState, dict[int, int]]:
        """Return the state after some effects, and the value that each variable of the circuit has in it."""
        rows, doubles = ({table: dict(tables[table]) for table in tables} for tables in (old.rows, old.doubles))
        new = SymbolicState(dict(old.slots), rows, doubles)
        values = {
            literal: literal if old is self.before else self.algebra.test(old.slots[slot], predicate)
            for slot, tests in self.slot_tests.items()
            for predicate, literal in tests.items()
        }
        for item in effects:
            self._apply_writes(item, new, values)
            self._apply_rows(item.taken, [*item.sent, *self._iter_leaders(item, new)], new)
        for variables, tables in ((self.before.rows, rows), (self.before.doubles, doubles)):
            values |= {variables[table][row]: value for table in tables for row, value in tables[table].items()}
        return new, values

    def _apply_writes(self, effects: Effects, state: SymbolicState, values: dict[int, int]) -> None:
        gates, algebra = self.gates, self.algebra
        for (variable, key), writes in effects.writes.items():
            written, last_writes = FALSE, []
            for condition, value in reversed(writes):
                last_writes.append((gates.conjoin(condition, -written), value))
                written = gates.disjoin(written, condition)
            last = algebra.merge(last_writes)
            for name, acts in effects.me.cases.items():
                slot, changes = Slot(name, variable, key), gates.conjoin(acts, written)
                old = state.slots[slot]
                state.slots[slot] = replace(algebra.select(changes, last, old), origin=(old, -changes))
                for predicate, literal in self.slot_tests[slot].items():
                    values[literal] = gates.select(changes, algebra.test(last, predicate), values[literal])

    def _apply_rows(self, taken: Sequence[RowChange], added: Sequence[RowChange], state: SymbolicState) -> None:
        conjoin, disjoin = self.gates.conjoin, self.gates.disjoin
        for change in taken:
            rows, doubles = state.rows[change.table], state.doubles[change.table]
            for row, chosen in self._iter_rows(change):
                rows[row] = disjoin(doubles[row], conjoin(rows[row], -conjoin(*chosen)))
        for change in added:
            rows, doubles = state.rows[change.table], state.doubles.get(change.table, {})
            for row, chosen in self._iter_rows(change):
                if doubles:
                    doubles[row] = disjoin(doubles[row], conjoin(rows[row], *chosen))
                rows[row] = disjoin(rows[row], conjoin(*chosen))

    def _iter_leaders(self, effects: Effects, state: SymbolicState) -> Iterator[RowChange]:
        leader = self.protocol.leader
        if leader is None or leader.kind != effects.kind:
            return
        for name, acts in effects.me.cases.items():
            me = make_known(name)
            scope = replace(self.scope, state=state, me=me)
            leads = self.gates.conjoin(acts, -scope.read(me, UP).get(False), decide(leader.condition, scope))
            yield RowChange(LED, leads, (me, self.algebra.fit(evaluate(leader.token, scope), self.places[TOKEN])))


def _name_event(handler: ir.Handler) -> Event:
    match event := handler.event:
        case ir.OnStart():
            return Event(handler.kind, StepKind.RESTART)
        case ir.OnTimeout():
            return Event(handler.kind, StepKind.TIMEOUT, event.timer)
        case ir.OnMessage():
            return Event(handler.kind, StepKind.DELIVER, event.message)
        case ir.OnInput():
            return Event(handler.kind, StepKind.INPUT, event.name)
        case ir.OnAction():
            return Event(handler.kind, StepKind.ACTION, event.name)
        case _:
            assert_never(event)
