"""State the results of a comparison as facts, and name the grades that it requires."""

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved, Refuted, Scope, Searched, Tested
from oneleader.modelcheck.evidence.ledger import Grades, Ledger
from oneleader.modelcheck.evidence.scopes import list_safety_questions
from oneleader.modelcheck.evidence.table import Answer, Mark, Table
from oneleader.modelcheck.fault_tolerance.scenarios import Answer as Survival
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.semantics.properties import property_names
from oneleader.sizing.compare.columns import Column, list_columns
from oneleader.sizing.compare.result import Comparison, SizeResult
from oneleader.spec.protocol import LIVENESS_KINDS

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
    checked = (fact for size in comparison.all_sizes for fact in _state_properties(size, bounds))
    elections = (_judge_elections(comparison, column) for column in list_columns(comparison))
    return Ledger(protocol, (*checked, *elections, *comparison.failed_check, *comparison.unfinished))


def _state_properties(size: SizeResult, bounds: str) -> Iterator[Fact]:
    yield from size.violations
    yield from (fact for fact in size.facts if isinstance(fact, Open) and fact.method is Method.TIMELY_RUNS)
    declared = {claim.name: claim for claim in size.protocol.properties}
    safety = dict(list_safety_questions(size.protocol, size.sizes))
    scope = Scope.of_spec(size.protocol, size.sizes, bounds)
    for name in property_names(size.protocol):
        without = sorted(kind.value for kind in declared[name].without) if name in declared else []
        excluded = f"without {' or '.join(without)}" if without else ""
        conditions = tuple(filter(None, [excluded, describe_needs(size.needs.get(name, ()))]))
        if name in safety:
            yield _judge_safety(name, size, safety[name], bounds, conditions)
        elif name in size.proved_goals:
            yield Proved(name, replace(scope, bounds=""), Method.RECOVERY_PROOF, conditions)
        elif size.answer is Answer.HOLDS and declared[name].kind in LIVENESS_KINDS:
            yield (Tested if name in size.explored.tested else Searched)(name, scope, Method.SEARCH, conditions)


def _judge_safety(name: str, size: SizeResult, scope: Scope, bounds: str, conditions: tuple[str, ...]) -> Fact:
    if size.is_proved:
        return Proved(name, scope, Method.INDUCTION, conditions)
    if not size.has_safety_answer or (size.safety is None and size.answer is Answer.VIOLATED):
        return Open(name, scope, Method.SEARCH, size.reason)
    scope = replace(scope, bounds=(size.safety and size.safety.lower_bounds) or bounds)
    return Searched(name, scope, Method.SEARCH, conditions, detail=size.explored)


def _judge_elections(comparison: Comparison, column: Column) -> Fact:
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
