"""Decode a Z3 model into a counterexample to induction (CTI): a state and a step of the reference semantics.

The state need not be reachable. If the protocol is correct, it shows that the invariant is too weak. The state is
minimized: messages and history that the step does not need are removed, and variables are reset to their initial values
where possible.
"""

from collections.abc import Callable, Iterator, Sequence
from functools import cached_property, partial
from itertools import product
from typing import TYPE_CHECKING, assert_never

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.bmc.evaluate_claims import ClaimEvaluator
from oneleader.modelcheck.proof.bmc.search import with_messages
from oneleader.modelcheck.proof.bmc.step_templates import columns_sorts
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate
from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import (
    Raw,
    decode_arguments,
    decode_state,
    state_to_cells,
)
from oneleader.modelcheck.proof.trusted.encode.grounding.fixed_size import Grounder
from oneleader.modelcheck.proof.trusted.encode.logic import BOOL, NUMERIC, POSITION
from oneleader.modelcheck.proof.trusted.encode.obligations import Invariant, Obligation, render_combined_query
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit
from oneleader.modelcheck.semantics.likely_arguments import combine_arguments
from oneleader.modelcheck.semantics.model import Name, Packet, ProcessState, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import (
    attempt_step,
    iter_candidate_steps,
    take_initial_step,
)
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import types
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import OnAction, OnInput, OnTimeout, ProcessKind

if TYPE_CHECKING:
    import z3

MAX_CANDIDATE_NUMBERS = 24
"""The maximum number of integers from a model that are tried as message arguments."""


class DecodeError(Exception):
    """A model does not correspond to a violating step of the reference semantics.

    Either the encoding and the reference semantics disagree, or the step needs messages that the decoder did not try.
    """


@immutable
class Counterexample:
    """A trace of at most one step, from a state that satisfies the invariant to a violation of `broken`.

    `broken` names a clause of the invariant, a property, or `failure`.
    """

    trace: Trace
    broken: str


# Decoding ------------------------------------------------------------------------------------------------------------


class _ModelReader:
    """Reads the values of an obligation's symbols from a Z3 model."""

    def __init__(self, setting: Setting, model: z3.ModelRef) -> None:
        import z3

        self.z3 = z3
        self.setting = setting
        self.model = model
        self.context = model.ctx
        self.declared = {declaration.name(): declaration for declaration in model.decls()}
        self.initial = state_to_cells(setting, _initial_state(setting))
        self._expressions: dict[tuple[Raw, str], z3.ExprRef] = {}

    def raw(self, value: z3.ExprRef) -> Raw:
        if self.z3.is_int_value(value):
            return int(value.as_long())
        if self.z3.is_true(value) or self.z3.is_false(value):
            return bool(self.z3.is_true(value))
        name = str(value.decl().name())
        if name.startswith("value/"):
            return name.removeprefix("value/")
        return int(name.rsplit(".", 1)[1]) - 1

    def expression(self, raw: Raw, sort: str, of: z3.SortRef) -> z3.ExprRef:
        """Convert a raw value to a Z3 expression."""
        if (raw, sort) not in self._expressions:
            self._expressions[raw, sort] = self._build_expression(raw, sort, of)
        return self._expressions[raw, sort]

    def _build_expression(self, raw: Raw, sort: str, of: z3.SortRef) -> z3.ExprRef:
        if sort == BOOL:
            return self.z3.BoolVal(bool(raw), self.context)
        if sort in NUMERIC:
            return self.z3.IntVal(int(raw), self.context)
        constructor_name = (
            f"{sort.removeprefix('process/')}.{int(raw) + 1}" if sort.startswith("process/") else f"value/{raw}"
        )
        constructors = (of.constructor(index) for index in range(of.num_constructors()))
        return next(constructor() for constructor in constructors if constructor.name() == constructor_name)

    def at(self, symbol: str, arguments: Sequence[tuple[Raw, str]]) -> Raw | None:
        """Return the value of a symbol at `arguments`, or None if the model leaves it unconstrained."""
        function = self.declared.get(symbol)
        if function is None:
            return None
        z3_arguments = [self.expression(raw, sort, function.domain(i)) for i, (raw, sort) in enumerate(arguments)]
        return self.raw(self.model.eval(function(*z3_arguments), model_completion=True))

    def cell(self, symbol: str, places: tuple[int, ...]) -> Raw:
        value = self.at(symbol, list(zip(places, self.setting.symbols[symbol].arguments, strict=True)))
        return self.initial[symbol, places] if value is None else value

    @cached_property
    def numbers(self) -> list[int]:
        """The integers that occur in the model, starting with those of the symbols of lowest arity."""
        numbers: dict[int, None] = {}
        waiting: list[object] = []
        for declaration in sorted(self.model.decls(), key=lambda d: d.arity()):
            value = self.model[declaration]
            if isinstance(value, self.z3.FuncInterp):
                waiting += [value.else_value()]
                for index in range(value.num_entries()):
                    entry = value.entry(index)
                    waiting += [entry.value(), *(entry.arg_value(i) for i in range(entry.num_args()))]
            else:
                waiting.append(value)
        while waiting:
            part = waiting.pop(0)
            if self.z3.is_int_value(part):
                numbers[part.as_long()] = None  # type: ignore[attr-defined]
            elif self.z3.is_expr(part):
                waiting += part.children()  # type: ignore[attr-defined]
        return list(numbers)

    def constant(self, name: str) -> Raw | None:
        return self.at(name, ())

    def state(self) -> State:
        """Decode the pre-state."""
        setting = self.setting
        packets: set[Packet] = set()
        queues: dict[tuple[Name, Name], list[tuple[Raw, Packet]]] = {}
        for message in setting.protocol.messages:
            columns = columns_sorts(setting, message.name)
            if f"sent/{message.name}" not in self.declared:
                continue
            places = self.numbers if setting.has_positions else [None]
            empty_links: set[tuple[int, int]] = set()
            for sender, receiver, place in product(
                range(len(setting.processes[message.sender])), range(len(setting.processes[message.receiver])), places
            ):
                if (sender, receiver) in empty_links or self._is_link_empty(message.name, sender, receiver):
                    empty_links.add((sender, receiver))
                    continue
                ends = Name(message.sender, sender), Name(message.receiver, receiver)
                z3_arguments: list[tuple[Raw, str]] = [
                    (sender, f"process/{message.sender}"),
                    (receiver, f"process/{message.receiver}"),
                ]
                if place is not None:
                    z3_arguments.append((place, POSITION))
                for values in product(*(self._candidate_values(sort) for sort in columns)):
                    if self.at(f"sent/{message.name}", [*z3_arguments, *zip(values, columns, strict=True)]):
                        packet = Packet(message.name, *ends, decode_arguments(setting, message.name, values))
                        if place is None:
                            packets.add(packet)
                        else:
                            queues.setdefault(ends, []).append((place, packet))
        state = with_messages(setting, decode_state(setting, self.cell), packets, queues)
        return state._replace(led=frozenset(self._read_history()))

    def _is_link_empty(self, message: str, sender: int, receiver: int) -> bool:
        """Return whether the model plainly has no message of this type on the link."""
        function = self.declared[f"sent/{message}"]
        declared = self.setting.messages[message]
        ends = ((sender, declared.sender), (receiver, declared.receiver))
        z3_arguments = [self.expression(n, f"process/{kind}", function.domain(i)) for i, (n, kind) in enumerate(ends)]
        rest = [self.z3.FreshConst(function.domain(i)) for i in range(2, function.arity())]
        return bool(self.z3.is_false(self.z3.simplify(self.model.eval(function(*z3_arguments, *rest)))))

    def _read_history(self) -> Iterator[tuple[int, int]]:
        leader = self.setting.protocol.leader
        if leader is not None and "led" in self.declared:
            for index in range(len(self.setting.processes[leader.kind])):
                for token in self.numbers:
                    if token >= 0 and self.at("led", [(index, f"process/{leader.kind}"), (token, "number")]):
                        yield index, token

    def _candidate_values(self, sort: str) -> Sequence[Raw]:
        if sort == BOOL:
            return False, True
        if sort in NUMERIC:
            return self.numbers[:MAX_CANDIDATE_NUMBERS]
        if sort.startswith("process/"):
            return range(len(self.setting.processes[sort.removeprefix("process/")]))
        return [value.removeprefix("value/") for value in Grounder(self.setting).values[sort]]


def _initial_state(setting: Setting) -> State:
    start = take_initial_step(setting.model).state
    if start is None:
        raise DecodeError("initialization fails")
    return start


def decode_counterexample(
    setting: Setting,
    model: z3.ModelRef,
    unit: Unit | None,
    invariant: Invariant,
    properties: Sequence[StatePredicate] = (),
) -> Counterexample:
    """Decode a fixed-size model into a minimal counterexample.

    With a `unit`, it is a step from a state that satisfies the invariant, and violates a clause, one of `properties` or
    a step property. Without one, it is such a state that violates one of `properties`. Raises DecodeError.
    """
    reader = _ModelReader(setting, model)
    judge = ClaimEvaluator(setting, invariant)
    state = reader.state()
    if not judge.has_invariant(state):
        violated = next(claim.name for claim in judge.claims if not judge.holds(claim, state))
        raise DecodeError(f"the state that the solver found does not satisfy {violated}")
    if unit is None:
        return _minimize_state_counterexample(judge, state, properties)
    matches_unit = _make_step_filter(reader, unit)
    numbers = sorted({int(reader.constant(item.name) or 0) for item in unit.constants if item.sort in NUMERIC})
    for offer in iter_candidate_steps(judge.model, state, partial(combine_arguments, judge.model, numbers)):
        successor = offer.taken()
        broken = judge.find_violated_claim(state, successor, properties) if matches_unit(successor.step) else None
        if broken is not None:
            return _minimize_step_counterexample(judge, state, successor.step, broken, properties)
    raise DecodeError(f"`{unit.name}` violates nothing in the state that the solver found")


def find_induction_counterexample(
    setting: Setting,
    obligation: Obligation,
    invariant: Invariant,
    properties: Sequence[StatePredicate] = (),
    seconds: float | None = None,
    texts: dict[object, str] | None = None,
    run: RunContext = DEFAULT_RUN,
) -> Counterexample | None:
    """Solve a fixed-size obligation with Z3. Return a counterexample, or None if the obligation holds.

    `texts` caches the rendered formulas of one setting.

    Raises:
        DecodeError: Z3 gave up, or its model could not be decoded.
        MissingSolverError: Z3 is not installed.
    """
    from oneleader.modelcheck.proof.trusted.solvers import check_interruptibly, set_z3_timeout, z3_version

    z3_version()
    import z3

    context = z3.Context()
    solver = z3.Solver(ctx=context)
    set_z3_timeout(solver, seconds)
    solver.from_string(render_combined_query(setting, obligation, texts))
    answer = check_interruptibly(solver, run)
    if answer == z3.unsat:
        return None
    if answer != z3.sat:
        raise DecodeError(f"the solver gave up: {solver.reason_unknown()}")
    return decode_counterexample(setting, solver.model(), obligation.unit, invariant, properties)


def _make_step_filter(reader: _ModelReader, unit: Unit) -> Callable[[Step], bool]:
    """Return a predicate that matches the steps of `unit` with the processes that the model assigns."""
    numbers = {c.name: reader.constant(c.name) for c in unit.constants if c.sort.startswith("process/")}
    event = unit.handler.event if unit.handler is not None else None
    name = None
    if isinstance(event, OnTimeout):
        name = event.timer
    elif isinstance(event, OnAction | OnInput):
        name = event.name

    def is_same_process(number: Raw | None, process: Name | None) -> bool:
        return number is None or process is None or process.number == number

    def matches(step: Step) -> bool:
        if step.kind is not unit.step or (name is not None and step.name != name):
            return False
        if not is_same_process(numbers.get("actor"), step.process) or (
            step.process and step.process.kind != unit.actor
        ):
            return False
        return step.packet is None or is_same_process(numbers.get("sender"), step.packet.sender)

    return matches


# Minimization --------------------------------------------------------------------------------------------------------


def _minimize_state_counterexample(
    judge: ClaimEvaluator, state: State, properties: Sequence[StatePredicate]
) -> Counterexample:
    broken = next((claim for claim in properties if not judge.holds(claim, state)), None)
    if broken is None:
        raise DecodeError("the state that the solver found violates nothing")
    claim = broken

    def still_violates(smaller: State) -> bool:
        return not judge.holds(claim, smaller) and judge.has_invariant(smaller)

    state = minimize_state(judge.setting, state, still_violates)
    state = next(
        (
            compressed
            for gap in (1, 2)
            if still_violates(compressed := compress_numbers(judge.setting, state, None, gap)[0])
        ),
        state,
    )
    violation = judge.explain_violation(claim.name, [state], None, properties)
    return Counterexample(Trace(judge.model, state, (), violation, arbitrary=True), claim.name)


def _minimize_step_counterexample(
    judge: ClaimEvaluator, state: State, step: Step, name: str, properties: Sequence[StatePredicate]
) -> Counterexample:
    def take_step(before: State, step: Step) -> Successor | None:
        return next(iter(attempt_step(judge.model, before, step)), None)

    def breaks(before: State, step: Step) -> bool:
        after = take_step(before, step)
        if after is None or not judge.has_invariant(before):
            return False
        return judge.find_violated_claim(before, after, properties) == name

    state = minimize_state(judge.setting, state, lambda smaller: breaks(smaller, step))
    for gap in (1, 2):
        compressed_state, compressed_step = compress_numbers(judge.setting, state, step, gap)
        if compressed_step is not None and breaks(compressed_state, compressed_step):
            state, step = compressed_state, compressed_step
            break
    after = take_step(state, step)
    assert after is not None
    states = [state] if after.state is None else [state, after.state]
    violation = judge.explain_violation(name, states, after, properties)
    return Counterexample(Trace(judge.model, state, (after,), violation, arbitrary=True), name)


def compress_numbers(setting: Setting, state: State, step: Step | None, gap: int) -> tuple[State, Step | None]:
    """Renumber the `nat` values in a state and a step, preserving their order, with gaps of at most `gap`."""
    values = {0}

    def record(value: int) -> int:
        values.add(value)
        return value

    _map_numbers(setting, state, step, record)
    renumbering: dict[int, int] = {}
    for value in sorted(values):
        before = max((key for key in renumbering), default=None)
        renumbering[value] = value if before is None else renumbering[before] + min(value - before, gap)
    return _map_numbers(setting, state, step, renumbering.__getitem__)


def _map_numbers(
    setting: Setting, state: State, step: Step | None, to: Callable[[int], int]
) -> tuple[State, Step | None]:
    def value_to(value: types.Value, of: types.Type) -> types.Value:
        match of:
            case types.NatType():
                return to(value)
            case types.OptionType(inner):
                return None if value is None else value_to(value, inner)
            case types.MapType(_, inner):
                return tuple(value_to(entry, inner) for entry in value)
            case (
                types.BoolType()
                | types.EnumType()
                | types.IntType()
                | types.NumberType()
                | types.ProcessType()
                | types.SetType()
            ):
                return value
            case _:
                assert_never(of)

    def process_to(kind: ProcessKind, process: ProcessState) -> ProcessState:
        values = zip(process.values, kind.variables, strict=True)
        return process._replace(values=tuple(value_to(value, variable.type) for value, variable in values))

    def packet_to(packet: Packet) -> Packet:
        values = zip(packet.arguments, setting.messages[packet.message].parameters, strict=True)
        return packet._replace(arguments=tuple(value_to(value, of) for value, (_, of) in values))

    state = state._replace(
        processes=tuple(
            tuple(process_to(kind, process) for process in of)
            for kind, of in zip(setting.protocol.kinds, state.processes, strict=True)
        ),
        packets=frozenset(map(packet_to, state.packets)),
        links=frozenset(link._replace(queue=tuple(map(packet_to, link.queue))) for link in state.links),
        led=frozenset((number, to(token)) for number, token in state.led),
    )
    if step is not None and step.kind is StepKind.INPUT and step.process is not None:
        parameters = setting.model.get_input(step.process.kind, step.name).parameters
        given = map(value_to, step.given, (parameter.type for parameter in parameters))
        step = step._replace(arguments=(*given, *step.chosen))
    return state, step if step is None or step.packet is None else step._replace(packet=packet_to(step.packet))


def minimize_state(setting: Setting, state: State, shows: Callable[[State], bool]) -> State:
    """Shrink `state` greedily while `shows` holds, until nothing more can be removed or reset on its own."""
    while True:
        smaller = next(
            (
                candidate
                for candidate in _iter_smaller_states(setting, state)
                if candidate != state and shows(candidate)
            ),
            None,
        )
        if smaller is None:
            return state
        state = smaller


def _iter_smaller_states(setting: Setting, state: State) -> Iterator[State]:
    """Yield the states with one thing removed or reset. Removing all messages at once is tried first."""
    if len(state.packets) > 2:
        yield state._replace(packets=frozenset())
    if state.packets:
        yield from (state._replace(packets=state.packets - {packet}) for packet in sorted(state.packets, key=repr))
    for link in sorted(state.links, key=repr):
        others = state.links - {link}
        for position in range(len(link.queue)):
            queue = link.queue[:position] + link.queue[position + 1 :]
            links = others | {link._replace(queue=queue)} if queue else others
            yield state._replace(links=frozenset(links))
    yield from (state._replace(led=state.led - {entry}) for entry in sorted(state.led))
    if state.sides:
        yield state._replace(sides=())
    if any(state.spent):
        yield state._replace(spent=(0,) * len(state.spent))
    start = _initial_state(setting)
    for index, (processes, initially) in enumerate(zip(state.processes, start.processes, strict=True)):
        for number_, (process, fresh) in enumerate(zip(processes, initially, strict=True)):
            for simpler in _iter_simpler_processes(process, fresh):
                changed = (*processes[:number_], simpler, *processes[number_ + 1 :])
                yield state._replace(processes=(*state.processes[:index], changed, *state.processes[index + 1 :]))


def _iter_simpler_processes(process: ProcessState, fresh: ProcessState) -> Iterator[ProcessState]:
    if process != fresh:
        yield fresh
    if not process.up:
        yield process._replace(up=True)
    for position, value in enumerate(fresh.values):
        if process.values[position] != value:
            yield process._replace(values=(*process.values[:position], value, *process.values[position + 1 :]))
    if process.armed != fresh.armed:
        yield process._replace(armed=fresh.armed)
