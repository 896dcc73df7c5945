"""Check what lowering adds to a typed form, where evaluating the spec's code in sampled states cannot show it."""

from collections.abc import Iterator
from dataclasses import fields, replace
from functools import partial, reduce
from itertools import product

from oneleader.modelcheck.semantics import model as typed
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.source_check.derived import DerivedFact, iter_coverage_facts
from oneleader.modelcheck.source_check.text.declarations import Declarations
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.founders import assign_founders, expand_founder_choices
from oneleader.spec.lowering.clock_limits import compute_clocks
from oneleader.spec.lowering.pairs import expand_pair_quantifier
from oneleader.spec.traversal import find_nodes
from oneleader.spec.types import BOOL, IntType, MapType, ProcessType, kind_of

REWRITTEN_FOR_CLOCKS = {
    ir.Protocol: (
        "kinds",
        "messages",
        "definitions",
        "procedures",
        "handlers",
        "leader",
        "properties",
        "points",
        "clocks",
        "written",
    ),
    ir.ProcessKind: ("variables",),
    ir.Message: ("parameters",),
    ir.Definition: ("body",),
    ir.Property: ("expression", "then"),
    ir.Leader: ("condition", "token", "elected_by"),
}
"""The fields that clocks may change. Any other field, including a new one, must stay the same."""


def iter_clock_facts(
    spec: Declarations, protocol: ir.Protocol, faults: tuple[ir.Fault, ...], timed: ir.Protocol
) -> Iterator[DerivedFact]:
    """Compare the declarations of `timed`, which is `protocol` with the clocks for `faults`."""
    if protocol.timing is None:
        return
    fact = partial(DerivedFact, protocol.timing.span.line)
    clocks = compute_clocks(protocol, protocol.timing, faults)  # `declarations` compares its limits with the text.
    yield fact("the clocks", clocks, timed.clocks)
    for clock in clocks.timers:
        yield fact(f"the index of `{clock.timer}`", protocol.kind(clock.kind).timer(clock.timer).index, clock.index)
        is_free = clock.timer in protocol.timing.free
        yield fact(f"`{clock.timer}` must expire", not is_free, clock.longest <= clock.top)
        if is_free:
            yield fact(f"the fewest ticks of `{clock.timer}`", 0, clock.shortest)
    before, after = _list_declarations(protocol), _list_declarations(timed)
    yield fact("the number of declarations with clocks", len(before), len(after))
    for old, new in zip(before, after, strict=True):
        for name in (field.name for field in fields(old) if field.name not in REWRITTEN_FOR_CLOCKS[type(old)]):
            yield fact(f"`{name}` with clocks", getattr(old, name), getattr(new, name))
    for kind in protocol.kinds:
        expected = {variable.name: variable for variable in (*kind.variables, *_iter_clock_variables(kind, clocks))}
        actual = {variable.name: variable for variable in timed.kind(kind.name).variables}
        yield from (
            fact(f"variable {kind.name}.{name}", expected.get(name), actual.get(name)) for name in expected | actual
        )
    age = () if clocks.delay is None else (("age", IntType(0, clocks.delay)),)
    for message in protocol.messages:
        yield fact(f"message {message.name}", (*message.parameters, *age), timed.message(message.name).parameters)
    yield from iter_coverage_facts(spec, timed)


def _list_declarations(
    protocol: ir.Protocol,
) -> list[ir.Protocol | ir.ProcessKind | ir.Message | ir.Definition | ir.Property | ir.Leader]:
    leaders = [protocol.leader] if protocol.leader else []
    return [protocol, *protocol.kinds, *protocol.messages, *protocol.definitions, *protocol.properties, *leaders]


def _iter_clock_variables(kind: ir.ProcessKind, clocks: ir.Clocks) -> Iterator[ir.Variable]:
    """Yield the variables of a process that starts and restarts with no armed timer and no pause."""
    for clock in clocks.timers:
        if clock.kind == kind.name:
            count = IntType(-1, clock.top)
            type_ = count if clock.index is None else MapType(ProcessType(clock.index), count)
            yield ir.Variable(clock.variable, type_, initial=-1, durable=False)
    if (pause := clocks.pause(kind.name)) is not None:
        yield ir.Variable(pause.variable, BOOL, initial=False, durable=False)
        if pause.lasted is not None:
            yield ir.Variable(pause.lasted, IntType(0, pause.longest), initial=0, durable=False)


def iter_founder_facts(protocol: ir.Protocol) -> Iterator[DerivedFact]:
    """Compare the initial values of `founders` for three processes. If they are ordered, every choice counts."""
    places = [(kind.name, variable) for kind in protocol.kinds for variable in kind.variables if variable.founders]
    is_ordered = any(protocol.kind(kind_of(variable.type)).ordered for _, variable in places)
    sizes = (3,) * len(protocol.kinds)
    choices = {None: [[0, 1, 2]], 2: [[0, 1], [0, 2], [1, 2]] if is_ordered else [[0, 1]]}
    for (kind, variable), (count, expected) in product(places, choices.items()):
        rows = expand_founder_choices(protocol, ir.Row((sizes,), (), None, founders=count), sizes)
        starts = (assign_founders(protocol, sizes, row.founders).kind(kind).variable(variable.name) for row in rows)
        actual = sorted(sorted(start.initial) for start in starts)
        yield DerivedFact(variable.span.line, f"the choices of {count or 3} founders among 3", expected, actual)
        first = assign_founders(protocol, sizes, count).kind(kind).variable(variable.name)
        yield DerivedFact(variable.span.line, f"the first {count or 3} founders", expected[0], sorted(first.initial))


def iter_pair_facts(model: typed.Model) -> Iterator[DerivedFact]:
    """Compare each `beside` with the nested quantifiers that the back ends use if the messages form a set.

    The spec's own condition may hardly depend on which pairs it sees, so conditions that each single out one pair
    replace it. The two messages in flight differ in at most one end and one field.
    """
    for pair in find_nodes((model.protocol.definitions, model.protocol.properties), ir.MessageQuantification):
        if pair.later is None or not pair.is_beside:
            continue
        name, parameters = pair.later
        bound = pair.sender, pair.receiver, *pair.parameters, *parameters
        first = _make_packet(model.messages[pair.message], ())
        for positions in product((None, 0, 1), (None, *range(2, 2 + len(parameters)))):
            second = _make_packet(model.messages[name], positions)
            scope = build_property_scope(
                model, typed.State((), frozenset({first, second}), frozenset(), (), (), frozenset()), None
            )
            for one, other in product((first, second), repeat=2):
                if (one.message, other.message) == (pair.message, name):
                    values = one.sender.number, one.receiver.number, *one.arguments, *other.arguments
                    probe = _single_out(pair, bound, values)
                    results = evaluate(probe, scope), evaluate(expand_pair_quantifier(probe), scope)
                    yield DerivedFact(pair.span.line, f"`beside` with a condition on {one} and {other}", *results)


def _make_packet(message: ir.Message, positions: tuple[int | None, ...]) -> typed.Packet:
    """Return a message whose ends and fields are 0, except at the given positions. Only their equality matters."""
    sender, receiver, *arguments = (int(index in positions) for index in range(2 + len(message.parameters)))
    ends = typed.Name(message.sender, sender), typed.Name(message.receiver, receiver)
    return typed.Packet(message.name, *ends, tuple(arguments))


def _single_out(
    pair: ir.MessageQuantification, bound: tuple[ir.Local, ...], values: tuple[int, ...]
) -> ir.MessageQuantification:
    """Return the quantifier with a condition for which `values` are the only witness or counterexample."""
    tests: list[ir.Expression] = [
        ir.Compare(ir.Comparison.EQUAL, local, ir.Constant(value, local.type))
        for local, value in zip(bound, values, strict=True)
    ]
    matches = reduce(lambda left, right: ir.Logical(ir.Connective.AND, left, right), tests)
    return replace(pair, body=matches if pair.quantifier is ir.Quantifier.EXISTS else ir.Not(matches))
