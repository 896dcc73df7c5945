"""Trace a variable back to the messages without a term from which it is copied.

Such a *notice* may arrive unsent in a sorted run, so its variable can have any value there. A property about that
variable is therefore proved in three parts. The search finds clauses about the notices that have been sent, an ordinary
induction shows that each value comes from one of them, and the two together imply the property.
"""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from functools import partial, reduce
from typing import NamedTuple

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import ORIGIN_ROLE
from oneleader.modelcheck.proof.invariants.data.comparisons import at_most
from oneleader.modelcheck.proof.invariants.data.world.step import list_broadcasts
from oneleader.modelcheck.proof.invariants.printing.declarations import declare_part
from oneleader.modelcheck.proof.invariants.relational.fact import Fact, Form, everyone
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.effects import list_effects
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_nodes, find_reads
from oneleader.spec.types import MapType, ProcessType, is_number

type Location = tuple[str, str]
"""A process type and one of its variables."""


class _Cause(NamedTuple):
    """A branch of the handler of a notice."""

    trigger: ir.OnMessage
    path: tuple[ir.Expression, ...]


type _Stores = Mapping[_Cause, ir.Expression]
"""The values that the notices assign to one variable."""


def list_written(protocol: ir.Protocol, messages: Collection[str]) -> frozenset[Location]:
    """Return the variables that the handlers of some messages assign."""
    return frozenset(_collect_stores(protocol, messages))


def declare_origins(protocol: ir.Protocol, notices: Collection[str]) -> tuple[ClauseDeclaration, ...]:
    """Return a clause for each group of variables that safety properties read, and that notices set together."""
    claims = tuple(claim for claim in protocol.properties if claim.kind is ir.PropertyKind.SAFETY)
    stores = _collect_stores(protocol, notices)
    groups: defaultdict[tuple[str, tuple[_Cause, ...]], dict[str, _Stores]] = defaultdict(dict)
    for kind, name in sorted(stores.keys() & find_reads(protocol, claims)):
        groups[kind, tuple(stores[kind, name])][name] = stores[kind, name]
    declarations: list[ClauseDeclaration] = []
    for (kind, causes), group in groups.items():
        if (expression := _state_origin(protocol, kind, causes, group)) is not None:
            lemma = Lemma(expression, f"origin of {' and '.join(group)}", ORIGIN_ROLE)
            declarations.append(declare_part(protocol, [item.name for item in declarations], lemma, frozenset()))
    return tuple(declarations)


def _collect_stores(protocol: ir.Protocol, messages: Collection[str]) -> dict[Location, _Stores]:
    stores: defaultdict[Location, dict[_Cause, ir.Expression]] = defaultdict(dict)
    for effect in list_effects(protocol):
        if isinstance(store := effect.statement, ir.Assign) and effect.trigger and effect.trigger.message in messages:
            stores[effect.handler.kind, store.variable][_Cause(effect.trigger, effect.path)] = store.value
    return dict(stores)


def _state_origin(
    protocol: ir.Protocol, kind: str, causes: Sequence[_Cause], group: Mapping[str, _Stores]
) -> ir.Expression | None:
    """Build the condition that some variables have their initial values, or those of one message."""
    process = make_variable(Purpose.DATA_VARIABLE, "p", ProcessType(kind))
    variables = [protocol.kind(kind).variable(name) for name in group]
    if any(isinstance(item.type, MapType) for item in variables):
        return None
    reads = [ir.Read(process, item.name, item.type) for item in variables]
    initial = [
        equality(read, ir.Constant(item.initial, item.type)) for read, item in zip(reads, variables, strict=True)
    ]
    cases = [conjoin_expressions(initial)]
    for cause in causes:
        fact = _bind_message(protocol.message(cause.trigger.message))
        sender, receiver, *parameters = fact.bound
        fields = dict(zip((cause.trigger.sender, *cause.trigger.parameters), (sender, *parameters), strict=True))
        tests = [test for read in reads if (test := _test_source(read, group[read.variable][cause], fields))]
        if len(tests) < len(reads):
            return None
        # The sender of a broadcast often sets its own variables too, and does not receive its own message.
        if fact.declared_name not in list_broadcasts(protocol):
            tests.append(equality(receiver, process))
        cases.append(fact.quantified(ir.Quantifier.EXISTS, conjoin_expressions(tests)))
    body = reduce(partial(ir.Logical, ir.Connective.OR), dict.fromkeys(cases))
    return ir.Quantification(ir.Quantifier.FORALL, process, everyone(process), body)


def _bind_message(message: ir.Message) -> Fact:
    named = [("p", ProcessType(message.sender)), ("q", ProcessType(message.receiver)), *message.parameters]
    bound = (make_variable(Purpose.DATA_VARIABLE, name, of, at, group=1) for at, (name, of) in enumerate(named))
    return Fact(Form.MESSAGE, message.name, tuple(bound), ())


def _test_source(read: ir.Read, stored: ir.Expression, fields: Mapping[ir.Local, ir.Local]) -> ir.Expression | None:
    """Guess how a variable relates to the `fields` of the message from whose handler it has got a value."""
    sources = {fields[local] for local in find_nodes(stored, ir.Local) if local in fields}
    match stored, [*sources]:
        case ir.Constant(), _:
            return equality(read, stored)
        case ir.Local(), [source]:
            return equality(read, source)
        case _, [source] if is_number(read.type) and is_number(source.type):
            return at_most([read], [source])
        case _:
            return None
