"""The initial members of a cluster ("founders"): a set that is configured identically on every process."""

from dataclasses import replace
from itertools import combinations

from oneleader.spec.protocol import ProcessKind, Protocol, Row, Variable
from oneleader.spec.types import kind_of

FOUNDERS = "founders"
"""The keyword, as in `members: set of node = founders` and `5 nodes, 3 founders`."""


def find_founder_variables(protocol: Protocol) -> tuple[Variable, ...]:
    """Return the variables whose initial value is `founders`."""
    return tuple(variable for kind in protocol.kinds for variable in kind.variables if variable.founders)


def expand_founder_choices(protocol: Protocol, row: Row, sizes: tuple[int, ...]) -> list[Row]:
    """Expand a row into one row per distinct choice of founders.

    If the processes are ordered, every subset of the given size is distinct. Otherwise they are all symmetric.
    """
    size_of = {kind.name: size for kind, size in zip(protocol.kinds, sizes, strict=True)}
    kinds = {kind_of(variable.type) for variable in find_founder_variables(protocol)}
    if not isinstance(row.founders, int) or not any(protocol.kind(kind).ordered for kind in kinds):
        return [row]
    size = min(size_of[kind] for kind in kinds)
    subsets = combinations(range(size), min(row.founders, size))
    return [replace(row, founders=frozenset(subset)) for subset in subsets]


def founders_among(protocol: Protocol, kind: str) -> frozenset[int] | None:
    """Return the founders of a kind in a result of `assign_founders`, or None if no variable starts with them."""
    return next(
        (variable.initial for variable in find_founder_variables(protocol) if kind_of(variable.type) == kind), None
    )


def assign_founders(protocol: Protocol, sizes: tuple[int, ...], some: int | frozenset[int] | None = None) -> Protocol:
    """Return the protocol with the initial values of its `founders` variables filled in.

    `some` is a set of process indices, or a count N for the first N processes. By default, all are founders,
    as they are if a row is applied to a cluster of fewer than N processes.

    Symmetry reduction remains sound. Disk loss is not allowed together with founders, so no process returns to its
    initial state, and states that differ only by a renaming of processes have the same behaviours.
    """
    if not find_founder_variables(protocol):
        return protocol
    sizes_of = {kind.name: size for kind, size in zip(protocol.kinds, sizes, strict=True)}

    def initialize_variable(variable: Variable) -> Variable:
        if not variable.founders:
            return variable
        processes = range(sizes_of[kind_of(variable.type)])
        return replace(variable, initial=some if isinstance(some, frozenset) else frozenset(processes[:some]))

    def initialize_kind(kind: ProcessKind) -> ProcessKind:
        return replace(kind, variables=tuple(map(initialize_variable, kind.variables)))

    return replace(protocol, kinds=tuple(map(initialize_kind, protocol.kinds)))
