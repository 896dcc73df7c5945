"""Find a spec's quorum systems: `quorum`, and similar predicates on sets of processes, such as `write_quorum`.

For any number of processes, each system is a separate sort. This module guesses at small sizes which systems intersect,
and `counted_quorums` builds the obligations that prove it for all sizes.
"""

from collections.abc import Callable, Collection, Iterable, Iterator
from itertools import combinations_with_replacement

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.set_counts import CountTranslator, inline_calls
from oneleader.modelcheck.proof.trusted.encode.sorts import quorum_sort
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import meets_definition
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import walk_nodes
from oneleader.spec.types import BOOL, SetType

SAMPLE_SIZES = (1, 2, 3, 4, 5)

type ModelFactory = Callable[[str, int], Model]
"""Returns a model with the given number of processes of one type."""


@immutable
class QuorumSystem:
    kind: str
    definition: ir.Definition

    @property
    def is_built_in(self) -> bool:
        return self.definition.name == "quorum" or self.definition.name.startswith("quorum:")

    @property
    def called(self) -> str:
        """The name used for files and sorts. For `quorum`, it is just the process type."""
        return self.kind if self.is_built_in else f"{self.kind}/{self.definition.name}"

    @property
    def sort(self) -> str:
        return quorum_sort(self.called)


def find_quorum_systems(
    protocol: ir.Protocol, unsized: Collection[str], make_model: ModelFactory
) -> tuple[QuorumSystem, ...]:
    """Return the quorum systems over the `unsized` process types, which have any number of processes."""
    systems = []
    for definition in protocol.definitions:
        parameter_type = definition.parameters[0].type if len(definition.parameters) == 1 else None
        if isinstance(parameter_type, SetType) and parameter_type.of.kind in unsized:
            system = QuorumSystem(parameter_type.of.kind, definition)
            # A quorum that depends on the evaluating process is not a quorum system: two need not intersect.
            if definition.kind is None and (system.is_built_in or _is_quorum_like(protocol, make_model, system)):
                systems.append(system)
    return tuple(systems)


def _is_quorum_like(protocol: ir.Protocol, make_model: ModelFactory, system: QuorumSystem) -> bool:
    """Return whether a definition depends only on member counts, and is satisfiable and monotonic at small sizes."""
    definition = system.definition
    if definition.body.type != BOOL:
        return False
    parts = list(walk_nodes(inline_calls(protocol, definition.body)))
    if any(
        isinstance(
            part,
            ir.Read
            | ir.Apply
            | ir.IsUp
            | ir.IsArmed
            | ir.ElapsedTicks
            | ir.IsPaused
            | ir.MessageQuantification
            | ir.LeaderQuantification,
        )
        for part in parts
    ):
        return False  # The definition depends on the state.
    if not any(isinstance(part, ir.Size | ir.Subset) for part in parts):
        return False
    try:
        CountTranslator(protocol, definition).condition("a")
    except UnprovableError:
        return False
    for size in SAMPLE_SIZES:
        quorums = _list_quorums(make_model, system, size)
        if frozenset(range(size)) not in quorums:
            return False
        if any(subset | {member} not in quorums for subset in quorums for member in range(size)):
            return False
    return True


def find_intersecting_systems(
    systems: Iterable[QuorumSystem], make_model: ModelFactory
) -> Iterator[tuple[QuorumSystem, QuorumSystem]]:
    """Yield the pairs of systems to prove intersecting: `quorum` with itself, and those that do at small sizes."""
    for first, second in combinations_with_replacement(systems, 2):
        if first.kind != second.kind:
            continue
        if (first == second and first.is_built_in) or all(
            a & b
            for size in SAMPLE_SIZES
            for a in _list_quorums(make_model, first, size)
            for b in _list_quorums(make_model, second, size)
        ):
            yield first, second


def _list_quorums(make_model: ModelFactory, system: QuorumSystem, size: int) -> set[frozenset[int]]:
    model = make_model(system.kind, size)
    sets = (frozenset(member for member in range(size) if bits >> member & 1) for bits in range(1 << size))
    return {subset for subset in sets if meets_definition(model, system.definition, subset)}
