"""Check refinement for one cluster size after another, and combine the results."""

from collections.abc import Iterable
from dataclasses import replace

from oneleader.addons.refines.inheritance import find_inherited_properties
from oneleader.addons.refines.pair import Pair
from oneleader.addons.refines.reference import build_model_pair, find_unmatched_step
from oneleader.addons.refines.smt_check import SizeResult, check_refinement_at_size
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.semantics.properties import property_names
from oneleader.spec.immutable import immutable

MAX_SEARCH_STATES = 3000
"""The number of states to search for a run that takes a step the core cannot match."""


@immutable
class Recovery:
    """A `recovers` property and the sizes for which it is proved, provided that the abstract spec's properties are."""

    name: str
    sizes: tuple[int, ...]


@immutable
class Refinement:
    """The results for each size, up to the first at which refinement is not proved.

    `is_reached` is true if a real run takes a step that the core cannot match.
    """

    pair: Pair
    sizes: tuple[SizeResult, ...]
    is_reached: bool = False
    recovery: tuple[Recovery, ...] = ()

    @property
    def proved(self) -> tuple[int, ...]:
        return tuple(result.size for result in self.sizes if result.unmatched is None and not result.undecided)

    @property
    def not_decided(self) -> list[str]:
        """The properties of the refining spec that are neither proved nor follow from those of the abstract spec."""
        proved: set[str] = set()
        if self.answer is Answer.HOLDS:
            proved = set(find_inherited_properties(self.pair)[0])
            invariants = {name for size in self.sizes for name in size.invariants}
            proved |= {name for name in invariants if all(name in size.invariants for size in self.sizes)}
            proved |= {claim.name for claim in self.recovery if claim.sizes == self.proved}
        return [name for name in property_names(self.pair.full) if name not in proved]

    @property
    def answer(self) -> Answer:
        if len(self.proved) == len(self.sizes):
            return Answer.HOLDS
        return Answer.VIOLATED if self.is_reached else Answer.UNKNOWN


def check_refinement(pair: Pair, sizes: Iterable[int], seconds: float, run: RunContext = DEFAULT_RUN) -> Refinement:
    """Check refinement at each size, stopping at the first that is not proved.

    Args:
        pair: The two specs and the refinement mapping.
        sizes: The numbers of processes of each type to check.
        seconds: The time limit for each solver query.
        run: The run that receives progress and checkpoints.

    Raises:
        UnprovableError: A spec cannot be encoded for the solver.
    """
    results: list[SizeResult] = []
    for size in sizes:
        run.report(f"proving for {size} of each process type")
        last = check_refinement_at_size(pair, size, seconds, run)
        if last.unmatched is not None:
            run.report("found a step that the abstract spec cannot match; searching for a run that takes it")
            unmatched = find_unmatched_step(build_model_pair(pair, size), MAX_SEARCH_STATES)
            return Refinement(
                pair, (*results, replace(last, unmatched=unmatched or last.unmatched)), unmatched is not None
            )
        results.append(last)
        if last.undecided:
            break
        run.keep(f"size {size}", f"the refinement is proved for {size} of each process type")
    return Refinement(pair, tuple(results))
