"""Find dead messages, which can no longer affect their receiver, by abstract interpretation.

A monotonic message set never loses a message, but many become irrelevant, such as a request of term 1 to a node in term
2. A message is *dead* for a receiver if no sequence of steps leads the receiver to a state in which it reacts, that is,
in which a handler executes a statement for it. States that differ only in dead messages are bisimilar. If coverage is
not needed, only a statement that may change something counts as a reaction. It then makes no difference whether a
condition appears in a guard, an `if` or a procedure.

The analysis projects a receiver's state onto its variables with small domains. Sets, maps and timers are unknown, and
conditions on them can go either way. It explores the projection under arbitrary inputs: every possible message from
every sender, and every timeout, action, input and fault. The projection over-approximates the receiver, so a message
that causes no reaction in it is dead.

The analysis runs before the search. If it is too expensive, no message is considered dead. That is always sound, but
the search has more states.
"""

import math
from collections import Counter, defaultdict
from collections.abc import Iterator
from functools import cache, partial
from itertools import product
from math import prod
from typing import NamedTuple, assert_never

from oneleader.modelcheck.analysis.budget import DEFAULT_BUDGET_STEPS, Budget, BudgetExceededError
from oneleader.modelcheck.analysis.dataflow import propagate_backwards
from oneleader.modelcheck.analysis.dead_variables import clock_variables, find_always_armed_timers, list_restart_kinds
from oneleader.modelcheck.analysis.memoize import LazyMapping, Look, MemoizedFunction, Placeholder
from oneleader.modelcheck.analysis.partial_eval import SELF, UNKNOWN, KnownScope, UnknownAbove, evaluate_partially
from oneleader.modelcheck.semantics.model import Model, Name, Packet
from oneleader.modelcheck.semantics.reference import enumerate_arguments, enumerate_values
from oneleader.modelcheck.semantics.renaming import begin_alike, rename_packet, rename_values
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Local as Parameter
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import contains_node, find_nodes, find_reads
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    Value,
    count_of,
)

MAX_PROJECTED_STATES = 4_000
"""The maximum number of projected states. The variables with the largest domains are dropped until it is met."""
MAX_DISTINCT_MESSAGES = 2_000
"""The maximum number of distinct messages to one receiver. With more, the analysis gives up."""
MAX_GUARD_STATES, MAX_GUARD_MESSAGES, MAX_GUARD_PAIRS = 400, 20_000, 80_000
"""The same two limits if only the variables of guards are kept, and the limit on the product of the two numbers."""
BUDGET_STEPS = 5 * DEFAULT_BUDGET_STEPS
"""A larger budget, because most steps are memoized, and searches whose messages carry sets rarely finish without it."""

Local = tuple[Value, ...]


@immutable
class DeadMessages:
    """The dead packets for receivers of one process type, keyed by receiver and by the values of `variables`.

    `domains` lists the values of each variable in order. A local state without an entry in `dead` keeps all its
    messages.
    """

    kind: str
    variables: tuple[str, ...]
    domains: tuple[tuple[Value, ...], ...]
    dead: dict[tuple[int, Local], frozenset[Packet]]
    left_out: str = ""
    """The reason why the analysis gave up, or empty if it finished."""


type Place = tuple[str, str | int]
"""A variable as (process type, name), or a message argument as (message, position)."""


def find_dead_messages(
    model: Model,
    above: frozenset[Place] = frozenset(),
    until: float = math.inf,
    *,
    covers: bool = True,
    prefers_guards: bool = False,
) -> tuple[DeadMessages, ...]:
    """Find the dead messages of each process type that receives messages.

    Args:
        model: The model to analyse.
        above: The numbers that may exceed their bounds. All larger values are abstracted to one value, `UnknownAbove`.
        until: The deadline, as a `time.monotonic()` value.
        covers: Whether coverage matters, so that executing any statement counts as a reaction.
        prefers_guards: Whether to keep the variables that the guards of message handlers read, instead of the smallest
            ones. That is quicker and rarely gives up, but changes the state counts that reports contain.

    Returns:
        One entry per receiving process type. The result is empty unless the network is a monotonic message set and no
        property mentions messages.
    """
    if not model.network.is_growing_set or observes_network(model.protocol.properties):
        return ()
    receiving = {message.receiver for message in model.protocol.messages}
    results = []
    for kind in model.protocol.kinds:
        if kind.name in receiving:
            try:
                results.append(
                    _analyze_kind(model, kind.name, above, Budget(BUDGET_STEPS, until), covers, prefers_guards)
                )
            except BudgetExceededError as problem:
                results.append(DeadMessages(kind.name, (), (), {}, str(problem)))
    return tuple(results)


def observes_network(claims: tuple[ir.Property, ...]) -> bool:
    """Return whether a property quantifies over in-flight messages, and can therefore observe a dead one."""
    return contains_node(claims, ir.MessageQuantification)


def _analyze_kind(
    model: Model, kind: str, above: frozenset[Place], effort: Budget, covers: bool, prefers_guards: bool
) -> DeadMessages:
    """Find the dead messages of one process type. Raises BudgetExceededError."""
    unicast = _find_unicast_messages(model.protocol)
    total = _count_messages(model, kind, above, unicast)
    if total > (MAX_GUARD_MESSAGES if prefers_guards else MAX_DISTINCT_MESSAGES):
        raise BudgetExceededError(f"one process can receive {total:,} different messages, which is too many to analyse")
    declared = model.protocol.kind(kind)
    clocks = clock_variables(model.protocol)
    sizes = {
        v.name: _count_values(model, v.type, model.caps.variables.get((kind, v.name), 0)) + ((kind, v.name) in above)
        for v in declared.variables
        if (kind, v.name) not in clocks and not isinstance(v.type, SetType | MapType)
    }
    if prefers_guards:
        sizes = _select_guard_variables(model, kind, sizes, min(MAX_GUARD_STATES, MAX_GUARD_PAIRS // max(total, 1)))
    elif prod(sizes.values()) > MAX_PROJECTED_STATES**2:  # Dropping the largest domains would leave only flags.
        sizes = _select_guard_variables(model, kind, sizes, MAX_GUARD_STATES)
    while prod(sizes.values()) > MAX_PROJECTED_STATES:
        del sizes[max(sizes, key=lambda name: sizes[name])]
    domains = {v.name: _domain(model, kind, v, above) for v in declared.variables if v.name in sizes}
    ordered = tuple(domains)
    receiver = _ReceiverAnalysis(model, kind, domains, above, unicast, effort, covers)
    first, *others = model.names[model.kind_index[kind]]
    effort_before = effort.steps_left
    of_first = receiver.find_dead_packets(first)
    effort_of_first = effort_before - effort.steps_left
    dead = {(first.number, local): packets for local, packets in of_first.items()}
    for name in others:
        if begin_alike(model, kind):
            effort.spend(effort_of_first)  # the budget also limits the size of the tables
            of_other = _swap_with_first(model, name, ordered, of_first)
        else:
            of_other = receiver.find_dead_packets(name)
        dead |= {(name.number, local): packets for local, packets in of_other.items()}
    return DeadMessages(kind, ordered, tuple(domains[v] for v in ordered), dead)


def _select_guard_variables(model: Model, kind: str, sizes: dict[str, int], max_states: int) -> dict[str, int]:
    """Keep the variables that most guards of message handlers read, with the sizes of their domains."""
    handlers = (handler for pairs in model.receivers.values() for handler, _ in pairs if handler.kind == kind)
    uses = Counter(name for handler in handlers for _, name in find_reads(model.protocol, handler.guard or ()))
    kept: dict[str, int] = {}
    for name in sorted(sizes, key=lambda name: (-uses[name], not model.kinds[kind].variable(name).durable)):
        if uses[name] and prod(kept.values()) * sizes[name] <= max_states:
            kept[name] = sizes[name]
    return kept


def _swap_with_first(
    model: Model, receiver: Name, variables: tuple[str, ...], of_first: dict[Local, frozenset[Packet]]
) -> dict[Local, frozenset[Packet]]:
    """Derive a receiver's dead packets by symmetry from those of the first process of its kind."""
    swap = {kind: tuple(range(model.size(kind))) for kind in model.kinds}
    swap[receiver.kind] = tuple({0: receiver.number, receiver.number: 0}.get(n, n) for n in swap[receiver.kind])
    types = [model.kinds[receiver.kind].variable(name).type for name in variables]
    rename = cache(partial(rename_packet, model, to=swap))
    renamed = {packets: frozenset(map(rename, packets)) for packets in set(of_first.values())}
    return {rename_values(types, local, swap): renamed[packets] for local, packets in of_first.items()}


def _count_messages(model: Model, kind: str, above: frozenset[Place], unicast: frozenset[str]) -> int:
    """Return the number of distinct messages that a process can receive.

    They are counted without being enumerated, because one message can have more argument values than fit in memory.
    """
    total = 0
    for message in model.protocol.messages:
        if message.receiver == kind:
            combinations = prod(
                _count_values(model, type_, model.caps.arguments.get((message.name, position), 0))
                + ((message.name, position) in above)
                for position, (_, type_) in enumerate(message.parameters)
            )
            total += combinations * (
                model.size(message.sender) - (message.sender == kind and message.name not in unicast)
            )
    return total


def _domain(model: Model, kind: str, variable: ir.Variable, above: frozenset[Place]) -> tuple[Value, ...]:
    """Return the values of a variable under the model's bounds."""
    cap = model.caps.variables.get((kind, variable.name), 0)
    return (*_values(model, variable.type, cap), *((UnknownAbove(cap),) if (kind, variable.name) in above else ()))


def _count_values(model: Model, type_: Type, cap: int) -> int:
    """Return the length of `_values(model, of, cap)` without building the list."""
    match type_:
        case NatType() | NumberType():
            return cap + 1
        case OptionType(inner):
            return 1 + _count_values(model, inner, cap)
        case BoolType() | EnumType() | IntType() | ProcessType() | SetType() | MapType():
            return count_of(type_, model.size)
        case _:
            assert_never(type_)


def _values(model: Model, type_: Type, cap: int) -> list[Value]:
    match type_:
        case NatType() | NumberType():
            return list(range(cap + 1))
        case OptionType(inner):
            return [None, *_values(model, inner, cap)]
        case SetType():
            everyone = range(model.size(type_.of.kind))
            chosen = product((False, True), repeat=len(everyone))
            return [frozenset(e for e, is_in in zip(everyone, bits, strict=True) if is_in) for bits in chosen]
        case BoolType() | EnumType() | IntType() | ProcessType() | MapType():
            return enumerate_values(model, type_)
        case _:
            assert_never(type_)


# One receiver --------------------------------------------------------------------------------------------------------


Change = tuple[tuple[Value, ...] | None, ...]
"""For each projected variable, its possible values after a step, or None if it is unchanged."""


class _Effect(NamedTuple):
    """Whether a receiver may react to an event, the changes that it may make, and the cost of finding that out."""

    reacts: bool
    changes: set[Change]
    effort: int


Handling = MemoizedFunction[_Effect]
"""The memoized handlers of one event. The input is a projected state, the receiver, the arguments and the sender."""


class _ReceiverAnalysis:
    """The exploration of the projected state graphs of the receivers of one process type."""

    def __init__(
        self,
        model: Model,
        kind: str,
        domains: dict[str, tuple[Value, ...]],
        above: frozenset[Place],
        singly: frozenset[str],
        effort: Budget,
        covers: bool,
    ) -> None:
        self.model = model
        self.effort = effort
        self.above = above
        self.singly = singly
        self.covers = covers
        self.always_armed = frozenset() if covers else find_always_armed_timers(model, effort.until)
        self.domains = domains
        self.variables = tuple(domains)
        self.kind = model.protocol.kind(kind)
        self.restart_kinds = list_restart_kinds(model)
        self.first = Name(kind, 0)
        self.unchanged = {name: Placeholder(position) for position, name in enumerate((*self.variables, SELF))}
        handlers = [handler for handler in model.protocol.handlers if handler.kind == kind]
        self.starting = self._memoize_handlers(
            [(handler, ()) for handler in handlers if isinstance(handler.event, ir.OnStart)]
        )
        self.own = [
            self._memoize_local_event(handler)
            for handler in handlers
            if not isinstance(handler.event, ir.OnMessage | ir.OnStart)
        ]
        self.receiving = {m.name: self._memoize_message(m.name) for m in model.protocol.messages if m.receiver == kind}

    def find_dead_packets(self, me: Name) -> dict[Local, frozenset[Packet]]:
        """Return the dead packets of each reachable projected state that has any. Raises BudgetExceededError."""
        universe = list(self._iter_universe(me))
        arriving = [
            (self.receiving[item.message], (me.number, *item.arguments, item.sender.number)) for item in universe
        ]
        # Under symmetry, a process can have the `given` value of any other.
        declared = [self.kind.variable(name) for name in self.variables]
        initial_values = [self.domains[item.name] if item.given is not None else (item.initial,) for item in declared]
        predecessors: defaultdict[Local, set[Local]] = defaultdict(set)
        live: defaultdict[Local, int] = defaultdict(int)  # bit i: the receiver may react to universe[i]
        worklist = [
            local for first in product(*initial_values) for local in (first, *self._iter_start_successors(first, me))
        ]
        seen = set(worklist)
        while worklist:
            local = worklist.pop()
            successors = set(self._iter_local_successors(local, me))
            effort = len(universe)
            changes = set[Change]()
            for index, (handling, arguments) in enumerate(arriving):
                handled = handling(local + arguments)
                effort += handled.effort
                if handled.reacts:
                    live[local] |= 1 << index
                    changes |= handled.changes
            successors.update(self._apply_effect(local, _Effect(True, changes, effort)))
            for item in successors:
                predecessors[item].add(local)
                if item not in seen:
                    seen.add(item)
                    worklist.append(item)
        propagate_backwards(live, predecessors)
        self.effort.spend(sum(bits.bit_count() for bits in live.values()))
        dead = {
            bits: frozenset(packet for index, packet in enumerate(universe) if not bits >> index & 1)
            for bits in {live[local] for local in seen}
        }
        return {local: dead[live[local]] for local in seen if dead[live[local]]}

    def _iter_universe(self, me: Name) -> Iterator[Packet]:
        """Yield every packet that can be addressed to this receiver."""
        for message in self.model.protocol.messages:
            if message.receiver != me.kind:
                continue
            domains = []
            for position, (_, type_) in enumerate(message.parameters):
                place = message.name, position
                cap = self.model.caps.arguments.get(place, 0)
                domains.append(
                    [*_values(self.model, type_, cap), *([UnknownAbove(cap)] if place in self.above else [])]
                )
            senders = self.model.names[self.model.kind_index[message.sender]]
            if message.name not in self.singly:
                senders = tuple(sender for sender in senders if sender != me)
            for sender in senders:
                for arguments in product(*domains):
                    yield Packet(message.name, sender, me, arguments)

    def _memoize_message(self, message: str) -> Handling:
        return self._memoize_handlers(
            [(handler, (*on.parameters, on.sender)) for handler, on in self.model.receivers[message]]
        )

    def _memoize_local_event(self, handler: ir.Handler) -> tuple[Handling, list[Local]]:
        """Return the memoized handler of a timeout, action or input, and all its argument tuples.

        Raises BudgetExceededError.
        """
        if not isinstance(event := handler.event, ir.OnInput):
            self.effort.spend(1)
            return self._memoize_handlers([(handler, ())]), [()]
        self.effort.spend(self.model.caps.count_calls(handler.kind, event, self.model.size))
        return self._memoize_handlers([(handler, event.parameters)]), list(enumerate_arguments(self.model, event))

    def _iter_local_successors(self, local: Local, me: Name) -> Iterator[Local]:
        for handling, all_arguments in self.own:
            self.effort.spend(len(all_arguments))
            for arguments in all_arguments:
                yield from self._apply_effect(local, handling((*local, me.number, *arguments)))
        for disk in self.restart_kinds:
            reset = tuple(
                value if self.kind.variable(name).survives(disk) else self.kind.variable(name).initial
                for name, value in zip(self.variables, local, strict=True)
            )
            yield reset
            yield from self._iter_start_successors(reset, me)

    def _iter_start_successors(self, local: Local, me: Name) -> Iterator[Local]:
        return self._apply_effect(local, self.starting((*local, me.number)))

    def _apply_effect(self, local: Local, handled: _Effect) -> Iterator[Local]:
        """Yield the projected successors. A memoized result is charged to the budget as if it were recomputed."""
        self.effort.spend(handled.effort)
        for change in handled.changes:
            yield from product(*((old,) if new is None else new for old, new in zip(local, change, strict=True)))

    def _memoize_handlers(self, candidates: list[tuple[ir.Handler, tuple[Parameter, ...]]]) -> Handling:
        start = len(self.unchanged)
        bound = [
            (handler, {local.identity: Placeholder(position) for position, local in enumerate(parameters, start)})
            for handler, parameters in candidates
        ]
        return MemoizedFunction(partial(self._handle, bound))

    def _handle(self, candidates: list[tuple[ir.Handler, dict[int, Placeholder]]], look: Look) -> _Effect:
        effort = Budget(self.effort.steps_left, self.effort.until)
        reacts = False
        changes = set()
        for handler, arguments in candidates:
            effort.spend()
            run = _AbstractRun(self, effort, look, self.unchanged, arguments, False)
            truth = True if handler.guard is None else evaluate_partially(handler.guard, run.scope())
            if truth is False:
                continue
            for end in _run_block(handler.body, [run]):
                reacts = reacts or end.done
                if (change := end.change()) is not None:
                    changes.add(change)
            if truth is True:
                break
        return _Effect(reacts, changes, self.effort.steps_left - effort.steps_left)


def _find_unicast_messages(protocol: Protocol) -> frozenset[str]:
    """Return the messages that appear in a `send`. Unlike broadcasts, these can reach their own sender."""
    return frozenset(part.message for part in find_nodes(protocol.routines, ir.Send))


# Abstract execution of handlers --------------------------------------------------------------------------------------


class _AbstractRun(NamedTuple):
    """One abstract path through a handler.

    Values are concrete, `Placeholder` or `UNKNOWN`. `done` means it has reacted.
    """

    receiver: _ReceiverAnalysis
    effort: Budget
    look: Look
    values: dict[str, Value]
    locals: dict[int, Value]
    done: bool

    def scope(self) -> KnownScope:
        values, named = LazyMapping(self.values, self.look), LazyMapping(self.locals, self.look)
        return KnownScope(self.receiver.model, self.receiver.first, values, named)

    def mark_covered(self) -> _AbstractRun:
        """Return the run after a statement that counts as a reaction only if coverage matters."""
        return self.mark_done() if self.receiver.covers else self

    def mark_done(self) -> _AbstractRun:
        return self if self.done else self._replace(done=True)

    def change(self) -> Change | None:
        """Return the change that this run makes, or None if it exceeds the bounds.

        An unknown value can be any value.
        """
        choices: list[tuple[Value, ...] | None] = []
        for name, domain in self.receiver.domains.items():
            value = self.values[name]
            if isinstance(value, Placeholder):
                choices.append(None)
            elif value is UNKNOWN:
                choices.append(domain)
            elif value in domain:
                choices.append((value,))
            elif isinstance(domain[-1], UnknownAbove) and value > domain[-1].limit:
                choices.append((domain[-1],))
            else:
                return None
        self.effort.spend(prod(len(values) for values in choices if values is not None))
        return tuple(choices)


def _run_block(statements: tuple[ir.Statement, ...], runs: list[_AbstractRun]) -> list[_AbstractRun]:
    for statement in statements:
        runs = [after for run in runs for after in _run_statement(statement, run)]
    return runs


def _run_statement(statement: ir.Statement, run: _AbstractRun) -> list[_AbstractRun]:
    run.effort.spend()
    match statement:
        case ir.If(arms):
            ends: list[_AbstractRun] = []
            for arm in arms:
                truth = True if arm.condition is None else evaluate_partially(arm.condition, run.scope())
                if truth is not False:
                    ends += _run_block(arm.body, [run.mark_covered()])
                if truth is True:
                    return ends
            return [*ends, run]
        case ir.Let(local, value):
            return [run._replace(locals={**run.locals, local.identity: evaluate_partially(value, run.scope())})]
        case ir.Choose(local):
            return [run._replace(locals={**run.locals, local.identity: UNKNOWN})]
        case ir.For(variable, _, body):
            # The body can change only maps, which are unknown anyway. All that matters is whether it runs.
            once = _run_block(body, [run._replace(locals={**run.locals, variable.identity: UNKNOWN})])
            return [run, *once]
        case ir.Call(name, arguments):
            procedure = run.receiver.model.protocol.procedure(name)
            bound = {
                p.identity: evaluate_partially(a, run.scope())
                for p, a in zip(procedure.parameters, arguments, strict=True)
            }
            return _run_block(procedure.body, [run.mark_covered()._replace(locals={**run.locals, **bound})])
        case ir.Assign(variable, None, value) if variable in run.values:
            new = evaluate_partially(value, run.scope())
            # Avoid reading the old value unless it matters, so that the memoized result applies to more states.
            if (not run.done or new is UNKNOWN or isinstance(new, UnknownAbove)) and _stays(variable, value, run):
                return [run.mark_covered()]
            return [run._replace(values={**run.values, variable: new}, done=True)]
        case ir.Reset(timer) if (run.receiver.kind.name, timer) in run.receiver.always_armed:
            return [run.mark_covered()]
        case ir.Assign() | ir.Send() | ir.Broadcast() | ir.Reset() | ir.Stop():
            return [run.mark_done()]
        case ir.Pass() | ir.Assert() | ir.Unreachable():
            return [run.mark_covered()]
        case ir.Wait():
            return [run.mark_done()]  # It blocks the messages behind it.
        case _:
            assert_never(statement)


def _stays(variable: str, value: ir.Expression, run: _AbstractRun) -> bool:
    """Return whether assigning `value` certainly leaves a variable unchanged."""
    match value:
        case ir.Read(_, name) if name == variable:
            return True
        case ir.Conditional(condition, yes, no):
            truth = evaluate_partially(condition, run.scope())
            return (truth is False or _stays(variable, yes, run)) and (truth is True or _stays(variable, no, run))
        case (ir.Arithmetic(ir.Operator.MAXIMUM, ir.Read(_, name) as mine, other)) | (
            ir.Arithmetic(ir.Operator.MAXIMUM, other, ir.Read(_, name) as mine)
        ) if name == variable:
            return evaluate_partially(ir.Compare(ir.Comparison.LESS_EQUAL, other, mine), run.scope()) is True
        case _:
            result = evaluate_partially(value, run.scope())
            return (
                result is not UNKNOWN
                and not isinstance(result, UnknownAbove)
                and bool(result == run.scope().values[variable])
            )
