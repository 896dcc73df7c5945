"""The built-in function `latest(t)`, which says that no process has a higher term than `t`."""

from oneleader.spec import protocol as ir
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.types import NAT, ProcessType, SetType

LATEST = "latest"


def expand_latest(process: ir.Local, term: str, limit: ir.Expression) -> ir.Expression:
    """Return the meaning of a call. The variable `process` has the span of that call, which identifies the result."""
    assert isinstance(process.type, ProcessType)
    span = process.span
    is_below = ir.Compare(ir.Comparison.LESS_EQUAL, ir.Read(process, term, NAT, span), limit, span)
    return ir.Quantification(ir.Quantifier.FORALL, process, ir.Everyone(SetType(process.type), span), is_below, span)


def calls_latest(protocol: ir.Protocol, root: object) -> bool:
    quantifiers = (node for node in walk_with_callees(protocol, root) if isinstance(node, ir.Quantification))
    return any(node.variable.span == node.span != NOWHERE and is_limit(node) for node in quantifiers)


def is_limit(node: object) -> bool:
    """Return whether an expression has the form of `latest`, for any variable."""
    match node:
        case ir.Quantification(
            ir.Quantifier.FORALL, bound, ir.Everyone(), ir.Compare(ir.Comparison.LESS_EQUAL, ir.Read(owner), _)
        ):
            return owner == bound
    return False


def find_term(protocol: ir.Protocol) -> tuple[str, str] | None:
    """Return the process type and the variable that `latest` is about, or None if the spec cannot call it."""
    declared: tuple[ir.Definition | ir.Procedure | ir.Message, ...]
    declared = (*protocol.definitions, *protocol.procedures, *protocol.messages)
    match protocol.leader:
        case ir.Leader(kind, _, ir.Read(ir.Self(), variable, type_)) if type_ == NAT:
            return None if any(item.name == LATEST for item in declared) else (kind, variable)
    return None
