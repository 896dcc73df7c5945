"""Prove a recovery goal for several cluster sizes."""

from collections.abc import Callable, Sequence
from contextlib import suppress

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.search.recovery.synthesis import minimize, synthesize
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.recovery.confirmation import confirm_recovery
from oneleader.modelcheck.proof.trusted.recovery.obligation import RecoveryObligation, list_sides
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof, Schedule, Strategy

type Instantiate = Callable[[int | None], tuple[Setting, Sequence[StatePredicate]]]
"""Returns the setting and the invariant for a cluster size."""

TEMPLATE_SIZE = 5
"""The size whose schedules are tried for any number of nodes. Smaller quorums allow shortcuts that do not
generalize."""


def prove_goal(
    instantiate: Instantiate,
    goal: str,
    sizes: Sequence[int | None],
    seconds: float,
    run: RunContext = DEFAULT_RUN,
    known: Sequence[RecoveryProof] = (),
) -> list[RecoveryProof]:
    """Return `known` or new proofs of a goal for as many sizes as possible. `seconds` limits each solver query."""
    proofs = {proof.size: proof for proof in known if proof.goal == goal}
    hints: tuple[Schedule, ...] = ()
    fixed_sizes = {size for size in sizes if size is not None} | ({TEMPLATE_SIZE} if None in sizes else set())
    with suppress(UnprovableError):
        for size in sorted(fixed_sizes):
            if proof := proofs.get(size) or _prove_fixed_size(*instantiate(size), goal, hints, seconds, run):
                proofs[size] = proof
                hints = tuple(dict.fromkeys(schedule for item in proof.strategies for schedule in item.schedules))
            elif size > 2:  # failures are slow, and a larger cluster rarely succeeds where a smaller one has failed
                break
        if None in sizes and TEMPLATE_SIZE in proofs:
            setting, invariant = instantiate(None)
            strategy = Strategy(proofs[TEMPLATE_SIZE].strategies[0].schedules)
            proposals = [
                (RecoveryObligation(setting, invariant, goal, side), strategy) for side in list_sides(setting, goal)
            ]
            if (proof := confirm_recovery(setting, invariant, goal, proposals, seconds, run)) is not None:
                proofs[None] = proof
    return [proofs[size] for size in sizes if size in proofs]


def is_provable(
    setting: Setting, invariant: Sequence[StatePredicate], goal: str, seconds: float, run: RunContext = DEFAULT_RUN
) -> bool:
    """Return whether a goal is proved for one fixed size. This is quicker than `prove_goal`, which shortens proofs."""
    with suppress(UnprovableError):
        return _prove_fixed_size(setting, invariant, goal, (), seconds, run, minimizes=False) is not None
    return False


def _prove_fixed_size(
    setting: Setting,
    invariant: Sequence[StatePredicate],
    goal: str,
    hints: Sequence[Schedule],
    seconds: float,
    run: RunContext,
    minimizes: bool = True,
) -> RecoveryProof | None:
    proposals = []
    for side in list_sides(setting, goal):
        obligation = RecoveryObligation(setting, invariant, goal, side)
        strategy = synthesize(obligation, hints, seconds, run)
        if strategy is None:
            return None
        # With per-process quorums the groups grow, and each needless schedule slows down the query for the next one.
        has_own_quorums = obligation.claim is not None and obligation.claim.quorum_is_own
        if (minimizes or has_own_quorums) and strategy.schedules != tuple(hints):  # Hints are already minimized.
            strategy = minimize(obligation, strategy, seconds, run)
        proposals.append((obligation, strategy))
        hints = strategy.schedules
    return confirm_recovery(setting, invariant, goal, proposals, seconds, run)
