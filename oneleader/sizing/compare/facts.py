"""State the results of a comparison as facts, and name the grades that it requires."""

from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved, Refuted, Scope, Searched, Tested
from oneleader.modelcheck.evidence.ledger import Grades, Ledger
from oneleader.modelcheck.evidence.table import Mark, Table
from oneleader.modelcheck.fault_tolerance.scenarios import Answer as Survival
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.sizing.compare.columns import Column, list_columns
from oneleader.sizing.compare.result import Comparison

ELECTIONS = "fault_tolerance"
"""The row for the claim that a leader can be elected after each failure that counts as tolerated."""
TIMEOUTS_PER_TRIAL = 4
"""A trial that has lasted for fewer of the longest timeouts may only be slow."""
GRADES: Grades = {Method.SEARCH: Mark.CHECKED, Method.FAULT_SCENARIOS: Mark.TESTED, Method.TIMELY_RUNS: Mark.TESTED}
"""Each size needs safety within some bounds, a test of its fault tolerance, and the timely runs."""
KINDS: dict[str, type[Proved | Searched | Tested]] = {"proved": Proved, "checked": Searched, "tested": Tested}


def tabulate_comparison(comparison: Comparison) -> Table:
    return collect_facts(comparison).tabulate(GRADES)


def collect_facts(comparison: Comparison) -> Ledger:
    protocol, bounds = comparison.protocol, comparison.assumptions.within
    checked = (fact for size in comparison.all_sizes for fact in size.state_facts(bounds))
    elections = (_state_elections(comparison, column) for column in list_columns(comparison))
    return Ledger(protocol, (*checked, *elections, *comparison.failed_check, *comparison.unfinished))


def _state_elections(comparison: Comparison, column: Column) -> Fact:
    tolerance = column.size.tolerance
    subject = ELECTIONS, Scope.of_spec(comparison.protocol, column.size.sizes), Method.FAULT_SCENARIOS
    if all(own.tolerance.crashes[0].answer is Survival.DOES_NOT for own in comparison.all_sizes):
        return Refuted(*subject, "no size can always elect a leader, even without failures")
    if column.has_failed_trials and (column.unaided or column).tolerated:
        elections, reason = column.elections, "some simulated elections found no leader"
        if elections is not None and elections.limit >= TIMEOUTS_PER_TRIAL * _find_longest_timeout(comparison):
            return Refuted(*subject, reason)
        return Open(*subject, reason)
    if tolerance.unknown:
        return Open(*subject, tolerance.unknown[0].reason)
    if tolerance.evidence not in KINDS:
        return Open(*subject, "", is_optional=True)
    return KINDS[tolerance.evidence](*subject, tuple(filter(None, [describe_needs(tolerance.needs)])))


def _find_longest_timeout(comparison: Comparison) -> float:
    """Return the longest duration of any timer in the trials, in seconds."""
    declared = {timer.name: timer.high / 1000 for kind in comparison.protocol.kinds for timer in kind.timers}
    chosen = {name: high for name, (_, high) in comparison.assumptions.timers.items()}
    return max((declared | chosen).values(), default=0.0)
