"""State the result of bounded model checking as facts."""

from functools import cached_property

from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Refuted, Scope, state_run
from oneleader.modelcheck.evidence.ledger import Grades, Ledger
from oneleader.modelcheck.evidence.table import Mark, Table
from oneleader.modelcheck.proof.bmc.search import BmcResult, BmcStatus
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.immutable import immutable

GRADES: Grades = {Method.BOUNDED_MODEL_CHECKING: Mark.CHECKED}
"""Each search has to finish."""


@immutable
class Instance:
    """The result for one size.

    `outcome` is None if the solver was not run. `reason` then explains why, and `violated` names the property if that
    reason is itself a violation.
    """

    model: Model
    outcome: BmcResult | None
    reason: str = ""
    violated: str = ""
    induction: bool = False
    not_decided: tuple[str, ...] = ()
    """The properties of the spec that this instance does not decide, and no other instance covers."""

    @property
    def facts(self) -> list[Fact]:
        """The fact of a search that has failed or has not finished. Any other holds only for short runs."""
        scope = Scope.of_model(self.model)
        method = Method.BOUNDED_MODEL_CHECKING
        if self.violated:
            return [Refuted(self.violated, scope, method, self.reason)]
        if self.outcome is not None and self.outcome.ended is BmcStatus.VIOLATED:
            assert self.outcome.trace is not None
            return [state_run(self.outcome.trace, method)]
        finished = (BmcStatus.PROVED,) if self.induction else (BmcStatus.PROVED, BmcStatus.CLEAN)
        if self.outcome is not None and self.outcome.ended in finished:
            return []
        return [Open("", scope, method, self.reason)]

    @cached_property
    def table(self) -> Table:
        return Ledger(self.model.protocol, self.facts).tabulate(GRADES)
