"""Query how a spec uses its `given` constants in `assume` declarations and in the definition of `quorum`."""

from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_reads, walk_with_callees


def reads_others(part: object) -> bool:
    """Return whether an expression reads a variable of another process, or evaluates a definition for one."""
    return isinstance(part, ir.Read | ir.Apply) and not isinstance(part.process, ir.Self | None)


def find_constant_quorum(protocol: Protocol) -> ir.Definition | None:
    """Return the `quorum` definition if it reads constants of other processes, such as their weights.

    Whether a set is a quorum then depends on who is in it, and a step depends on more than the state of its process.
    """
    for definition in protocol.definitions:
        if definition.name == QUORUM and any(map(reads_others, walk_with_callees(protocol, definition.body))):
            return definition
    return None


def list_constants_read(protocol: Protocol, root: object) -> list[tuple[str, str]]:
    """Return the process type and the name of each constant that `root` reads, including through calls."""
    constants = {(kind.name, item.name) for kind in protocol.kinds for item in kind.variables if item.given}
    return sorted(constants & find_reads(protocol, root))


def describe_assumption(assumption: ir.Assumption) -> str:
    """Return an assumption's name and condition, with its description if it has one."""
    description = f' "{assumption.description}"' if assumption.description else ""
    return f"{assumption.name}{description}: {show(assumption.expression)}"


def describe_assumptions(protocol: Protocol) -> list[str]:
    """Return a line of a verdict for each `assume` declaration."""
    return [f"assume {describe_assumption(assumption)}" for assumption in protocol.assumptions]


def list_size_assumptions(protocol: Protocol) -> list[ir.Assumption]:
    """Return the assumptions that read no constants. Each is simply true or false for given numbers of processes."""
    return [item for item in protocol.assumptions if not list_constants_read(protocol, item)]


def find_cluster_wide_construct(protocol: Protocol) -> tuple[str, ir.Assumption | ir.Definition] | None:
    """Name the first `assume` or `quorum` that reads the constants of a cluster, for a command that refuses both."""
    for assumption in protocol.assumptions:
        if list_constants_read(protocol, assumption):
            return f"`assume {assumption.name}`", assumption
    quorum = find_constant_quorum(protocol)
    return None if quorum is None else ("a `quorum` that reads `given` constants", quorum)
