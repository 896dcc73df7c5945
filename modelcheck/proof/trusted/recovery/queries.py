"""Write the queries with which a solver confirms a recovery proof."""

from collections.abc import Iterator, Sequence
from functools import lru_cache

from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.recovery.obligation import RecoveryObligation, Side, list_sides
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof, Strategy


def write_queries(
    setting: Setting, invariant: Sequence[StatePredicate], proof: RecoveryProof
) -> Iterator[tuple[str, str]]:
    """Yield the name and the SMT-LIB text of each query that must be unsatisfiable for a proof to be valid.

    Raises:
        UnprovableError: The proof does not fit the spec.
    """
    sides = list_sides(setting, proof.goal)
    if len(sides) != len(proof.strategies):
        raise UnprovableError(f"{len(proof.strategies)} strategies for {len(sides)} groups of survivors")
    for number, (side, strategy) in enumerate(zip(sides, proof.strategies, strict=True), start=1):
        yield f"{proof.goal}-{number}", write_query(setting, tuple(invariant), proof.goal, side, strategy)


@lru_cache(maxsize=32)  # A certificate repeats the queries for any number of nodes, which are slow to write.
def write_query(
    setting: Setting, invariant: tuple[StatePredicate, ...], goal: str, side: Side, strategy: Strategy
) -> str:
    return RecoveryObligation(setting, invariant, goal, side).write(strategy)
