"""Kill mutants without a state-space search, by checking that they still refine the spec's abstract spec."""

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

REFINES = "refines"
SECONDS = 60.0
"""The time limit for each solver query."""


@immutable
class Core:
    """The abstract spec, and the number of processes of each type at which refinement is checked."""

    protocol: Protocol
    size: int

    def explain_failure(self, full: Protocol, run: RunContext = DEFAULT_RUN) -> str | None:
        """Return why refinement is not proved for `full`: an empty string if it is proved, or None if undecided."""
        # These modules load the solver, which is slow.
        from oneleader.addons.refines.pair import RefinementMappingError, build_refinement_mapping
        from oneleader.addons.refines.smt_check import check_refinement_at_size
        from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError

        try:
            result = check_refinement_at_size(build_refinement_mapping(full, self.protocol), self.size, SECONDS, run)
        except RefinementMappingError as error:
            return error.reasons[0]
        except UnprovableError:
            return None
        if result.unmatched is not None:
            return f"refinement is no longer proved: some step does not match any step of {self.protocol.name}"
        return None if result.undecided else ""
