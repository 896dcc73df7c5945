"""Find the conditions and the quorum tests of a spec's handlers, from which candidate clauses are built."""

from collections.abc import Iterator

from oneleader.modelcheck.proof.invariants.relational.lease_timers import list_compared_clocks
from oneleader.modelcheck.proof.trusted.effects import list_effects
from oneleader.spec import protocol as ir
from oneleader.spec.environment import (
    may_be_down,
)
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import (
    contains_node,
    find_nodes,
    inline_definitions,
    iter_subexpressions,
    list_free_locals,
    walk_nodes,
)
from oneleader.spec.types import BOOL, ProcessType, SetType

GHOST_PREFIX = "backers/"
"""The prefix of the variables that `lease_backers` adds. No spec can declare such a name."""


def iter_atoms(condition: ir.Expression) -> Iterator[ir.Expression]:
    """Yield the operands of a condition's boolean connectives."""
    if isinstance(condition, ir.Logical):
        yield from iter_atoms(condition.left)
        yield from iter_atoms(condition.right)
    elif isinstance(condition, ir.Not):
        yield from iter_atoms(condition.operand)
    elif isinstance(condition, ir.Conditional):
        yield from (atom for part in iter_subexpressions(condition) for atom in iter_atoms(part))
    else:
        yield condition


def is_ghost(variable: str) -> bool:
    return variable.startswith(GHOST_PREFIX)


def is_set_predicate(definition: ir.Definition) -> bool:
    """Return whether a definition may be a quorum system: a condition on a set that reads no variables."""
    is_set = [isinstance(parameter.type, SetType) for parameter in definition.parameters]
    return definition.kind is None and definition.body.type == BOOL and is_set == [True]


def list_quorum_tests(protocol: Protocol, code: object) -> list[ir.Apply]:
    """Return the calls of quorum systems in some code, including those in the definitions that it uses."""
    systems = [definition.name for definition in protocol.definitions if is_set_predicate(definition)]
    calls = find_nodes(
        tuple(inline_definitions(call, protocol, systems) for call in find_nodes(code, ir.Apply)), ir.Apply
    )
    return list(dict.fromkeys(calls))


def list_complemented_sets(protocol: Protocol) -> list[str]:
    """Return the sets whose non-members must be a quorum, such as the nodes that have not answered yet."""
    tests = tuple(list_quorum_tests(protocol, protocol.routines))
    removed = (item.right for item in find_nodes(tests, ir.SetOperation) if item.operator is ir.SetOperator.DIFFERENCE)
    denied = (item.operand.set for item in find_nodes(tests, ir.Not) if isinstance(item.operand, ir.Member))
    return [item.variable for item in (*removed, *denied) if isinstance(item, ir.Read)]


def list_tested_atoms(protocol: Protocol, kind: str) -> list[ir.Expression]:
    """Return the atoms that the handlers and the leader condition of a process type test."""
    tests = [test for effect in list_effects(protocol) if effect.handler.kind == kind for test in effect.tests]
    if protocol.leader is not None and protocol.leader.kind == kind:
        tests.append(protocol.leader.condition)
    return list(dict.fromkeys(atom for test in tests for atom in iter_atoms(test)))


def list_state_conditions(protocol: Protocol, kind: str) -> list[ir.Expression]:
    """Return conditions on `self` that comparisons of scalar variables cannot express.

    They are the spec's own tests of sets, whether a process belongs to its own sets, and whether its timers are armed.
    A grantor's promise also holds while it is down.
    """
    process = ir.Self(ProcessType(kind))
    declared = protocol.kind(kind)
    own_sets = [
        variable
        for variable in declared.variables
        if variable.type == SetType(process.type) and not is_ghost(variable.name)
    ]
    tested = [
        atom
        for atom in list_tested_atoms(protocol, kind)
        if _is_about_sets(atom) and not list_free_locals(atom) and process in walk_nodes(atom)
    ]
    crashes = may_be_down(protocol.faults, kind)
    conditions = [
        *tested,
        *(ir.Member(process, ir.Read(process, variable.name, variable.type)) for variable in own_sets),
        *(ir.IsArmed(process, timer.name) for timer in declared.timers),
        *([ir.IsUp(process)] if crashes and list_compared_clocks(protocol, kind) else []),
    ]
    return list(dict.fromkeys(conditions))


def _is_about_sets(atom: ir.Expression) -> bool:
    if isinstance(atom, ir.Compare) and isinstance(atom.left.type, SetType):
        return True
    return contains_node(atom, ir.Apply | ir.Member | ir.Subset | ir.Size)
