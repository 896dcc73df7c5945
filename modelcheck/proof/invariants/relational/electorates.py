"""List the fixed quorum tests among which a spec switches, as when it counts votes before and after adding a node."""

from collections.abc import Iterator
from functools import lru_cache, reduce

from oneleader.modelcheck.proof.trusted.effects import list_effects
from oneleader.modelcheck.proof.trusted.set_sizes import match_majority_of
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import contains_node, inline_definitions, list_free_locals, walk_nodes
from oneleader.spec.types import NAT, SetType


@lru_cache(maxsize=4)
def list_electorates(protocol: Protocol) -> tuple[ir.Expression, ...]:
    """Return the fixed sets of which a spec tests for a majority, if there are several."""
    written = dict.fromkeys(test for effect in list_effects(protocol) for test in effect.tests)
    tests = (inline_definitions(test, protocol) for test in written)
    comparisons = (node for node in walk_nodes(tuple(tests)) if isinstance(node, ir.Compare))
    majorities = filter(None, (match_majority_of(protocol, comparison) for comparison in comparisons))
    electorates = dict.fromkeys(item for majority in majorities for item in _iter_values(majority.electorate))
    fixed = [item for item in electorates if not contains_node(item, ir.Self) and not list_free_locals(item)]
    return tuple(fixed) if any(not isinstance(item, ir.Everyone) for item in fixed) and len(fixed) > 1 else ()


def build_weakest_test(protocol: Protocol, voters: ir.Expression) -> ir.Expression | None:
    """Return the condition that `voters` are a majority of some electorate, or None unless there are several."""
    cases = [_build_majority(voters, item) for item in list_electorates(protocol) if item.type == voters.type]
    return reduce(lambda left, right: ir.Logical(ir.Connective.OR, left, right), cases) if cases else None


def _iter_values(electorate: ir.Expression) -> Iterator[ir.Expression]:
    if isinstance(electorate, ir.Conditional):
        yield from _iter_values(electorate.yes)
        yield from _iter_values(electorate.no)
    else:
        yield electorate


def _build_majority(voters: ir.Expression, electorate: ir.Expression) -> ir.Expression:
    assert isinstance(voters.type, SetType)
    counted = ir.Size(ir.SetOperation(ir.SetOperator.INTERSECTION, voters, electorate, voters.type), NAT)
    doubled = ir.Arithmetic(ir.Operator.TIMES, ir.Constant(2, NAT), counted, NAT)
    return ir.Compare(ir.Comparison.GREATER, doubled, ir.Size(electorate, NAT))
