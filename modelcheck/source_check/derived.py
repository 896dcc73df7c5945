"""Check the facts that the front end derives from a spec, and that no value of an expression shows.

They decide what is checked. For example, `quorums_intersect` applies only to a quorum that is not local. Each fact is
derived again, from the text or from typed code whose values are compared with the text.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from oneleader.modelcheck.analysis.number_bounds import list_caps_of_checks
from oneleader.modelcheck.source_check.result import report_mismatch
from oneleader.modelcheck.source_check.text.arguments import derive_arguments, is_unambiguous
from oneleader.modelcheck.source_check.text.declarations import Declarations
from oneleader.modelcheck.source_check.text.settings import holds_nat
from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.source import Source
from oneleader.spec.traversal import find_nodes, walk_nodes, walk_with_callees
from oneleader.spec.types import kind_of


class DerivedFact(NamedTuple):
    """Something about the declaration on `line`, with the value that it must have and that of the front end."""

    line: int
    name: str
    expected: object
    actual: object


def compare_facts(source: Source, facts: Iterable[DerivedFact]) -> None:
    """Raise SourceMismatchError for the first fact that has two different values."""
    for line, name, expected, actual in facts:
        if expected != actual:
            raise report_mismatch(source, max(line, 1), f"{name}: {expected}", f"{name}: {actual}")


def iter_derived_facts(spec: Declarations, protocol: ir.Protocol) -> Iterator[DerivedFact]:
    yield from _iter_locality_facts(protocol)
    yield from _iter_quorum_facts(spec, protocol)
    yield from _iter_error_property_facts(protocol)
    yield from iter_coverage_facts(spec, protocol)
    yield from _iter_argument_facts(spec, protocol)


def _iter_argument_facts(spec: Declarations, protocol: ir.Protocol) -> Iterator[DerivedFact]:
    """Require that each check tries the arguments which the text calls for, unless it bounds them itself."""
    kinds = {handler.span: handler.kind for handler in protocol.handlers}
    parameters = {
        (kinds[item.head], f"{item.name}.{parameter.name}"): (item, parameter.name.text)
        for item in spec.select(syntax.HandlerItem)
        for parameter in item.parameters
        if isinstance(parameter, syntax.Parameter) and holds_nat(parameter.type) and item.head in kinds
    }
    for caps in list_caps_of_checks(protocol) if parameters else ():
        limits = {name: limit for (_, name), limit in caps.attainable.items() if is_unambiguous(spec, name)}
        for place in sorted(parameters.keys() - caps.declared.keys()):
            least, values = derive_arguments(spec, *parameters[place], limits)
            tried = caps.representatives.get(place, values)
            line, name = parameters[place][0].head.line, place[1]
            yield DerivedFact(line, f"`{name}` goes up to at least", least, min(least, caps.inputs[place]))
            yield DerivedFact(line, f"`{name}` is tried with", sorted(values), sorted(values.intersection(tried)))


def _iter_locality_facts(protocol: ir.Protocol) -> Iterator[DerivedFact]:
    """Require that something is about one process exactly if its code uses that process.

    The typed code decides, because one part of a record can be local although another is not.
    """
    declarations: list[tuple[ir.Definition | ir.Property, str | None]] = [
        *((definition, definition.kind) for definition in protocol.definitions),
        *((claim, claim.about) for claim in protocol.properties),
    ]
    for declaration, kind in declarations:
        used = sorted({me.type.kind for me in find_nodes(declaration, ir.Self)})
        yield DerivedFact(declaration.span.line, f"`{declaration.name}` is local to", used, [kind] if kind else [])
    kinds = {definition.name: definition.kind for definition in protocol.definitions}
    code = protocol.routines, protocol.definitions, protocol.properties, protocol.leader, protocol.assumptions
    for call in find_nodes((*code, protocol.refines), ir.Apply):
        given = None if call.process is None else kind_of(call.process.type)
        yield DerivedFact(call.span.line, f"`{call.definition}` is called on", kinds[call.definition], given)


def _iter_quorum_facts(spec: Declarations, protocol: ir.Protocol) -> Iterator[DerivedFact]:
    quorums = [definition for definition in protocol.definitions if definition.name.partition(":")[0] == "quorum"]
    written = next((definition for definition in quorums if definition.name in spec.definitions), None)
    line = spec.definitions["quorum"].span.line if "quorum" in spec.definitions else 1
    yield DerivedFact(line, "`quorum` is defined", "quorum" in spec.definitions, written is not None)
    is_local = written is not None and written.kind is not None
    yield DerivedFact(line, "`quorum` is local", is_local, find_local_quorum(protocol) is not None)
    reads = (node for node in walk_with_callees(protocol, written) if isinstance(node, ir.Read | ir.Apply))
    reads_others = any(read.process is not None and not isinstance(read.process, ir.Self) for read in reads)
    yield DerivedFact(line, "`quorum` reads other processes", reads_others, find_constant_quorum(protocol) is not None)

    counted = {kind_of(definition.parameters[0].type) for definition in quorums}
    own = {kind_of(definition.parameters[0].type) for definition in quorums if definition.kind is not None}
    if (leader := protocol.leader) is not None and leader.elected_by is not None:
        yield DerivedFact(leader.span.line, "the voters have quorums", True, kind_of(leader.elected_by.type) in counted)
    for claim in protocol.properties:
        kind = None if claim.one_is_enough else claim.quorum_of
        yield DerivedFact(claim.span.line, "it uses a defined quorum", kind is not None, kind in counted)
        yield DerivedFact(claim.span.line, "each process has its own quorums", kind in own, claim.quorum_is_own)


def _iter_error_property_facts(protocol: ir.Protocol) -> Iterator[DerivedFact]:
    """Require that runtime errors in a declaration are excluded in every state to which the declaration applies."""
    without = {claim.name: sorted(fault.value for fault in claim.without) for claim in protocol.properties}
    for claim in protocol.properties:
        if claim.name.endswith(ir.NO_ERRORS_SUFFIX):
            expected = "safety", without.get(claim.name.removesuffix(ir.NO_ERRORS_SUFFIX), [])
            actual = claim.kind.value, without[claim.name]
            yield DerivedFact(claim.span.line, f"property {claim.name}", expected, actual)


def iter_coverage_facts(spec: Declarations, protocol: ir.Protocol) -> Iterator[DerivedFact]:
    """Require a coverage point of its own for each handler and branch, unless it waits or is `unreachable`."""
    written: dict[int, list[list[int]]] = defaultdict(list)
    for node in spec.nodes:
        if isinstance(node, syntax.HandlerItem | syntax.ConditionalArm):
            line = (node.head if isinstance(node, syntax.HandlerItem) else node.span).line
            if not (node.body and isinstance(node.body[0], syntax.UnreachableStatement | syntax.WaitStatement)):
                written[line].append([line])
    users: dict[int, list[int]] = defaultdict(list)
    for node in walk_nodes(protocol.routines):
        if isinstance(node, ir.Handler | ir.Arm):
            users[node.point].append(node.span.line)
    typed: dict[int, list[list[int]]] = defaultdict(list)
    for index, point in enumerate(protocol.points):
        if not point.unreachable:
            typed[point.span.line].append(users[index])
    for line in sorted({*written, *typed}):
        yield DerivedFact(line, "the lines that count for each branch that must run", written[line], typed[line])
