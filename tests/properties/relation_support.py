"""Specs and helpers that `test_relation.py` shares with other test modules."""

from __future__ import annotations

import random
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields, replace
from functools import cached_property
from itertools import product

from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.vendor.pretty import RepresentationPrinter

from oneleader.modelcheck.proof.trusted.encode.claims import (
    claim_from_expression,
    encode_unchanged,
    list_declared_step_claims,
    list_standard_claims,
)
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.logic import (
    BOOL,
    FALSE,
    NUMBER,
    POSITION,
    TRUE,
    Term,
    disjunction,
    number,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view, is_message_symbol
from oneleader.modelcheck.proof.trusted.encode.transitions.initial import initial_view
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit
from oneleader.modelcheck.proof.trusted.encode.values import founders_name
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import (
    Link,
    Model,
    Name,
    Packet,
    ProcessState,
    State,
    Step,
    StepKind,
    packet_order,
)
from oneleader.modelcheck.semantics.properties import (
    is_hit_in_state,
    is_hit_in_step,
    iter_leaders,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import (
    attempt_all_steps,
    list_partitions,
    list_successors,
    take_initial_step,
)
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import IN_EVERY_STATE, OnAction, OnInput, Property
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import (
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
)
from tests.modelcheck.proof.trusted.encode.concrete_view import (
    Evaluation,
    InFormOfAnyNumber,
    Place,
    Tables,
    quorum_tables,
    state_of_tables,
    structure,
    tables_of,
    view_of,
)
from tests.properties.declarations import Tape
from tests.properties.expressions import Spot
from tests.properties.protocols import Writer, choosing, founding, renamed, waiting
from tests.support.profiles import examples

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.filter_too_much)
WITHOUT_SHRINKING = tuple(phase for phase in Phase if phase is not Phase.shrink)
drawn = settings(max_examples=examples(30), deadline=None, suppress_health_check=SLOW, phases=WITHOUT_SHRINKING)
"""Shrinking encodes thousands of protocols; whoever looks into a failure may leave `phases` out."""
QUEUE = 3
"""No link holds more in a state that is looked at."""


def looking(writer: Writer) -> Iterator[str]:
    """Draw properties about the messages in flight and the history."""
    choose, around = writer.choose, writer.around
    spot = Spot(around, None, observes=True, reads_self=False)
    for count in range(choose.number(1, 3)):
        message = choose.pick(writer.messages)
        names = [around.fresh("c") for _ in message.parameters]
        ends = [around.fresh("s"), around.fresh("r")]
        inner = spot
        for name, of in zip(names, message.parameters, strict=True):
            inner = inner.binding(name, of)
        for name, kind in zip(ends, (message.sender, message.receiver), strict=True):
            inner = inner.binding(name, ProcessType(kind))
        head = f"{message.name}({', '.join(names)}) from {ends[0]} to {ends[1]}"
        others = [m for m in writer.messages if (m.sender, m.receiver) == (message.sender, message.receiver)]
        if choose.chance(50):
            later = choose.pick(others)
            more = [around.fresh("c") for _ in later.parameters]
            for name, of in zip(more, later.parameters, strict=True):
                inner = inner.binding(name, of)
            head += f" {choose.pick(['before', 'beside'])} {later.name}({', '.join(more)})"
        quantifier = choose.pick(["forall", "exists"])
        yield f"safety looking{count}: {quantifier} {head}: {writer.expressions.condition(inner, 2).text}"


def remembering(writer: Writer, kind: str) -> Iterator[str]:
    choose, around = writer.choose, writer.around
    spot = Spot(around, None, observes=True, reads_self=False)
    process, token = around.fresh("l"), around.fresh("t")
    inner = spot.binding(process, ProcessType(kind)).binding(token, NatType())
    quantifier = choose.pick(["forall", "exists"])
    yield f"safety remembering: {quantifier} {process} led with {token}: {writer.expressions.condition(inner, 2).text}"


def text_of(tape: bytes, *, wide: bool = False) -> str:
    writer = Writer(Tape(tape, wide=wide))
    text = writer.text()
    sizes = ", ".join(f"{size} {kind}s" for kind, size in zip(writer.kinds, writer.sizes, strict=True))
    lines = list(looking(writer))
    if "\nleader" in text:
        head = text.partition("\nleader")[2]
        kind = "client" if head.startswith(" at client") else "node"
        lines += remembering(writer, kind)
    return renamed(f"{text}\n" + "\n".join(lines) + f"\n\ncheck all: {sizes}\n", writer.choose)


@dataclass(frozen=True, eq=False)
class Encoded:
    """A protocol, and the formulas of its steps and properties."""

    setting: Setting
    seed: int
    meant: Setting
    """The setting whose formulas are looked at: of the same sizes, or of any number of processes."""

    @property
    def model(self) -> Model:
        return self.setting.model

    @cached_property
    def units(self) -> tuple[Unit, ...]:
        return encode_steps(self.meant, base_view(self.meant))

    @cached_property
    def quorums(self) -> Tables:
        everybody = {
            founders_name(kind): {(process,): TRUE for process in processes}
            for kind, processes in self.setting.processes.items()
        }
        return {**quorum_tables(self.setting), **everybody, **self.structure[1]}

    @cached_property
    def structure(self) -> tuple[Mapping[str, tuple[Term, ...]], Tables]:
        return ({}, {}) if self.meant is self.setting else structure(self.setting)

    def evaluation(self, tables: Tables, beside: tuple[Tables, ...] = ()) -> Evaluation:
        return Evaluation(self.setting, tables, beside, self.structure[0])

    def __repr__(self) -> str:
        return f"\n{self.setting.protocol.source.text}\n{self.setting.sizes} seed {self.seed}"

    def _repr_pretty_(self, printer: RepresentationPrinter, cycle: bool) -> None:
        printer.text(repr(self))


def encoded(tape: bytes, seed: int, *, wide: bool = False) -> Encoded | None:
    text = text_of(tape, wide=wide)
    text = {0: waiting, 1: choosing, 2: founding}.get(seed % 5, str)(text)
    try:
        protocol, _ = check(Source("drawn.elect", text))
        sizes = protocol.checks[0].rows[0].sizes[0]
    except SpecError:
        return None
    setting = Setting(protocol, sizes, protocol.network, protocol.faults)
    return Encoded(setting, seed, setting)


def protocols() -> st.SearchStrategy[Encoded]:
    tapes = st.binary(min_size=Tape.LENGTH, max_size=Tape.LENGTH)
    found = st.builds(encoded, tapes, st.integers(0, 1 << 30))
    return found.filter(lambda one: one is not None).map(_certain)


def _certain(found: Encoded | None) -> Encoded:
    assert found is not None
    return found


def walked(model: Model, dice: random.Random, length: int) -> list[State]:
    """The states of a walk of the reference semantics."""
    state = take_initial_step(model).state
    found = []
    for _ in range(length):
        if state is None:
            break
        found.append(state)
        after = [s.state for s in list_successors(model, state) if s.state is not None and _is_small(s.state)]
        state = dice.choice(after) if after else None
    return found


def _is_small(state: State) -> bool:
    return all(len(link.queue) <= QUEUE for link in state.links) and len(state.packets) <= 12


def perturbed(model: Model, state: State, dice: random.Random) -> State:
    """A state with some of it changed, reachable or not; who leads in it is in its history."""
    protocol = model.protocol
    processes = tuple(
        tuple(
            ProcessState(
                tuple(
                    drawn_value(model, v.type, dice) if dice.random() < 0.4 else value
                    for v, value in zip(kind.variables, process.values, strict=True)
                ),
                tuple(armed != (dice.random() < 0.4) for armed in process.armed),
                process.up if not has(model, "crash") else process.up != (dice.random() < 0.3),
            )
            for process in group
        )
        for kind, group in zip(protocol.kinds, state.processes, strict=True)
    )
    state = state._replace(processes=processes)
    if protocol.messages and dice.random() < 0.7:
        state = _with_messages(model, state, dice)
    if has(model, "partition") and dice.random() < 0.4:
        state = state._replace(sides=dice.choice([(), *list_partitions(model)]))
    spent = tuple(dice.randint(0, fault.up_to or 0) for fault in model.bounded_faults)
    state = state._replace(spent=spent)
    if protocol.leader is not None:
        size = model.size(protocol.leader.kind)
        led = {(dice.randrange(size), dice.randint(0, 3)) for _ in range(dice.randint(0, 2))}
        led |= {(name.number, token) for name, token in iter_leaders(model, state)}
        state = state._replace(led=frozenset(led | state.led))
    return state


def has(model: Model, fault: str) -> bool:
    return any(one.kind.value == fault and one.up_to != 0 for one in model.faults)


def _with_messages(model: Model, state: State, dice: random.Random) -> State:
    packets = set(state.packets)
    queues = {(link.sender, link.receiver): list(link.queue) for link in state.links}
    for _ in range(dice.randint(1, 4)):
        message = dice.choice(model.protocol.messages)
        sender = Name(message.sender, dice.randrange(model.size(message.sender)))
        receiver = Name(message.receiver, dice.randrange(model.size(message.receiver)))
        arguments = tuple(drawn_value(model, of, dice) for _, of in message.parameters)
        packet = Packet(message.name, sender, receiver, arguments)
        if model.network.is_growing_set:
            packets.add(packet)
            continue
        queue = queues.setdefault((sender, receiver), [])
        if len(queue) < QUEUE:
            queue.insert(dice.randint(0, len(queue)), packet)
        if model.network.reordering:
            queue.sort(key=packet_order)
    links = frozenset(Link(*ends, tuple(queue)) for ends, queue in queues.items() if queue)
    return state._replace(packets=frozenset(packets), links=links)


def drawn_value(model: Model, of: Type, dice: random.Random) -> Value:
    match of:
        case EnumType(values):
            return dice.choice(values)
        case NatType() | NumberType():
            return dice.randint(0, 3)
        case IntType(low, high):
            return dice.randint(low, high)
        case ProcessType(kind):
            return dice.randrange(model.size(kind))
        case OptionType(inner):
            return None if dice.random() < 0.4 else drawn_value(model, inner, dice)
        case SetType(ProcessType(kind)):
            return frozenset(p for p in range(model.size(kind)) if dice.random() < 0.5)
        case MapType(ProcessType(kind), inner):
            return tuple(drawn_value(model, inner, dice) for _ in range(model.size(kind)))
        case _:
            return dice.random() < 0.5


def states_of(found: Encoded, count: int) -> list[State]:
    dice = random.Random(found.seed)
    walk = walked(found.model, dice, 12)
    chosen = dice.sample(walk, min(count, len(walk)))
    return chosen + [perturbed(found.model, state, dice) for state in chosen]


def spread(found: Encoded, tables: Tables, dice: random.Random) -> Tables:
    """The same state with other positions: with gaps between them and, where no order is kept, in another order."""
    setting = found.setting
    places = sorted(dice.sample(range(9), 6))
    if setting.network.reordering:
        dice.shuffle(places)

    def moved(name: str, place: Place) -> Place:
        if not is_message_symbol(name):
            return place
        return (*place[:2], number(places[place[2].value], POSITION), *place[3:])

    ends = {f"end/{sender}/{receiver}" for sender, receiver in setting.links}
    return {
        name: dict.fromkeys(table, number(9, POSITION))
        if name in ends
        else {moved(name, place): value for place, value in table.items()}
        for name, table in tables.items()
    }


def tables_for(found: Encoded, state: State) -> Tables:
    tables = tables_of(found.setting, state)
    if found.setting.has_positions and found.seed % 2:
        return spread(found, tables, random.Random(found.seed))
    return tables


Taken = tuple[StepKind, Name | None, str, tuple[Value, ...], State | None]
"""A step as both sides tell it: its kind, who acts, which action or input with which arguments; the state after it,
None where it fails."""


def told(step: Step, after: State | None) -> Taken:
    name = step.name if step.kind in (StepKind.ACTION, StepKind.INPUT) else ""
    return step.kind, step.process, name, step.given, after


def chosen_constants(found: Encoded, unit: Unit, tables: Tables) -> Iterator[dict[str, Term]]:
    """Return the values to try for a unit's constants, which are those of a message in flight, or else all values."""
    setting = found.setting
    chosen = [one for one in unit.constants if one.name.startswith("chosen.")]
    if chosen:
        plain = replace(unit, constants=tuple(one for one in unit.constants if one not in chosen))
        everyone = Evaluation(setting, {}).universe
        for here in chosen_constants(found, plain, tables):
            for picked in product(*(everyone[one.sort] for one in chosen)):
                yield {**here, **dict(zip((one.name for one in chosen), picked, strict=True))}
        return
    names = [constant.name for constant in unit.constants]
    if unit.step in (StepKind.DELIVER, StepKind.DELIVER_AND_KEEP, StepKind.LOSE):
        for message in setting.protocol.messages:
            for place in tables[f"sent/{message.name}"]:
                sender, receiver, *rest = place
                ends = [sender, receiver] if unit.step is StepKind.LOSE else [receiver, sender]
                if setting.has_positions and unit.step is not StepKind.LOSE:
                    rest = [*rest[1:], rest[0]]
                here = [*ends, *rest]
                if [v.sort for v in here] == [c.sort for c in unit.constants]:
                    yield dict(zip(names, here, strict=True))
        return
    universe = Evaluation(setting, {}).universe
    least = 0 if found.meant.any_number else -2  # a total order has nothing below its least element
    ranges = [universe[c.sort] if c.sort != NUMBER else tuple(map(number, range(least, 4))) for c in unit.constants]
    for values in product(*ranges):
        yield dict(zip(names, values, strict=True))


def chosen_functions(found: Encoded, unit: Unit) -> Iterator[dict[str, dict[Place, Term]]]:
    places = [
        (name, process)
        for name, (sort,), _ in unit.functions
        for process in Evaluation(found.setting, {}).universe[sort]
    ]
    for values in product((FALSE, TRUE), repeat=len(places)):
        tables: dict[str, dict[Place, Term]] = {name: {} for name, _, _ in unit.functions}
        for (name, process), value in zip(places, values, strict=True):
            tables[name][process,] = value
        yield tables


def taken_by_formulas(found: Encoded, state: State) -> Iterator[tuple[Taken, Unit, State | None]]:
    """The steps that the relation has from a state."""
    setting = found.setting
    tables = tables_for(found, state)
    base = base_view(setting)
    for unit in found.units:
        for constants in chosen_constants(found, unit, tables):
            for functions in chosen_functions(found, unit):
                known: Tables = {
                    **found.quorums,
                    **tables,
                    **{name: {(): value} for name, value in constants.items()},
                    **functions,
                }
                evaluation = found.evaluation(known)
                if not evaluation.is_true(unit.enabled):
                    continue
                after = None
                if not evaluation.is_true(unit.fails):
                    view = unit.after(base)
                    changed = {symbol: evaluation.table(view, symbol) for symbol in unit.changes}
                    after = _named_sides(state_of_tables(setting, {**tables, **changed}))
                yield _told_by_unit(found, unit, constants, after), unit, after


def _named_sides(state: State) -> State:
    """Of the two sides of a split, the one without the first process is the one that is cut off."""
    if state.sides and state.sides[0][0]:
        return state._replace(sides=tuple(tuple(not cut for cut in group) for group in state.sides))
    return state


def _told_by_unit(found: Encoded, unit: Unit, constants: dict[str, Term], after: State | None) -> Taken:
    if unit.step in (StepKind.PARTITION, StepKind.HEAL, StepKind.LOSE, StepKind.TICK):
        return unit.step, None, "", (), after
    everyone = found.setting.processes[unit.actor]
    me = Name(unit.actor, everyone.index(constants["actor"]))
    event_ = unit.handler.event if unit.handler is not None else None
    if isinstance(event_, OnInput):
        arguments = tuple(_argument(found.setting, constants, f"with/{p.name}", p.type) for p in event_.parameters)
        return unit.step, me, event_.name, arguments, after
    return unit.step, me, event_.name if isinstance(event_, OnAction) else "", (), after


def _argument(setting: Setting, constants: dict[str, Term], name: str, of: Type) -> Value:
    match of:
        case OptionType(ProcessType() as inner):
            return _argument(setting, constants, name, inner) if constants[f"{name}.given"] is TRUE else None
        case OptionType(inner):
            return _scalar(setting, constants[f"{name}.1"], inner) if constants[f"{name}.0"] is TRUE else None
        case _:
            return _scalar(setting, constants[name], of)


def _scalar(setting: Setting, held: Term, of: Type) -> Value:
    match of:
        case ProcessType(kind):
            return setting.processes[kind].index(held)
        case EnumType():
            return held.name.removeprefix("value/")
        case _:
            return held is TRUE if held.sort == BOOL else held.value


def compared(found: Encoded, state: State) -> set[Taken]:
    """The steps of the relation from a state, after making sure that they are those of the reference."""
    tried = {told(s.step, s.state) for s in attempt_all_steps(found.model, state)}
    taken = {told(s.step, s.state) for s in list_successors(found.model, state)}
    made = set()
    for one, unit, after in taken_by_formulas(found, state):
        made.add(one)
        # A fault that changes nothing but how often it happened is no step of the reference.
        idle = after is not None and after._replace(spent=state.spent) == state
        if not (idle and unit.step in (StepKind.RESTART, StepKind.DISK_LOSS)):
            assert one in tried, (unit.name, state)
    assert taken <= made, (taken - made, state)
    return made


def reference_holds(model: Model, declared: Property, state: State) -> bool:
    names = [None] if declared.about is None else model.names[model.kind_index[declared.about]]
    return all(evaluate(declared.expression, build_property_scope(model, state, name)) for name in names)


def for_any_number(found: Encoded) -> Encoded:
    """Return the formulas for any number of processes, to be evaluated at the sizes of `found`."""
    setting = found.setting
    same = InFormOfAnyNumber(**{part.name: getattr(setting, part.name) for part in fields(setting)})
    return replace(found, setting=same, meant=replace(setting, sizes=(None,) * len(setting.sizes)))


def compare_initial_state(taken: Encoded) -> None:
    view, fails = initial_view(taken.meant)
    start = take_initial_step(taken.model).state
    evaluation = taken.evaluation(taken.quorums)
    assert evaluation.is_true(fails) == (start is None)
    if start is not None:
        setting = taken.setting
        assert state_of_tables(setting, {s: evaluation.table(view, s) for s in setting.symbols}) == start


def compare_state_properties(taken: Encoded) -> None:
    setting, meant, model = taken.setting, taken.meant, taken.model
    base = base_view(meant)
    declared = [p for p in model.protocol.properties if p.kind in IN_EVERY_STATE]
    claims = []
    for one in declared:
        try:
            claims.append((one, claim_from_expression(meant, one.name, one.expression, one.about).holds(base)))
        except UnprovableError:
            continue
    general = {claim.name: claim.holds(base) for claim in list_standard_claims(meant)}
    for state in states_of(taken, 4):
        evaluation = taken.evaluation({**taken.quorums, **tables_for(taken, state)})
        folded = taken.evaluation(taken.quorums, (tables_of(setting, state),))
        for declared_, formula in claims:
            expected = reference_holds(model, declared_, state)
            assert evaluation.is_true(formula) == expected, (declared_.name, state)
            there = claim_from_expression(meant, "", declared_.expression, declared_.about).holds(
                view_of(setting, state)
            )
            assert folded.is_true(there) == expected, (declared_.name, state)
        for item in list_checked_properties(model):
            if item.declared is None and item.name in general:
                expected = not is_hit_in_state(model, item, state)
                assert evaluation.is_true(general[item.name]) == expected, (item.name, state)


def compare_step_properties(taken: Encoded) -> None:
    setting, model = taken.setting, taken.model
    items = {item.name: item for item in list_checked_properties(model) if item.in_step and item.declared is not None}
    states = states_of(taken, 3) if items else []
    for claim in list_declared_step_claims(taken.meant) if items else ():
        for before, after in product(states, repeat=2):
            old, new = tables_for(taken, before), tables_for(taken, after)
            evaluation = taken.evaluation(taken.quorums, (old, new))
            views = [view_of(setting, before), view_of(setting, after)]
            try:
                formula = disjunction((claim.holds(*views), encode_unchanged(taken.meant, claim.reads, *views)))
            except UnprovableError:
                continue
            violated = is_hit_in_step(model, items[claim.name], before, after)
            assert evaluation.is_true(formula) != violated, (claim.name, before, after)
