"""What becomes of mistakes in a small spec."""

from functools import cache

import pytest

from oneleader.addons.mutate.as_text import report
from oneleader.addons.mutate.classify import (
    EquivalentMutant,
    Fate,
    KilledMutant,
    MutantResult,
    SurvivingMutant,
    _classify_inconclusive,
    _is_cut,
)
from oneleader.addons.mutate.mutants import generate_mutants
from oneleader.addons.mutate.survey import OriginalViolatedError, Survey, SurveyRun
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.schedule.evidence import FinishedSearch
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.addons.mutate.classify_support import PROMISES
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.graphs.checkpoint_support import TRIES

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
NOT_DURABLE = "line 4: remove `durable` from `promised`"
NOT_SENT = "line 18: remove `broadcast ask()`"
NOT_ASKED = "line 26: make `if quorum(promises)` always true"
NOT_EMPTIED = "line 28: remove `promises := {}`"
NOT_LEADING = "line 33: remove `if leads`"


def survey(*wanted: str, text: str = PROMISES, jobs: int = 1, seconds: float = 0.0) -> Survey:
    protocol, _ = check(Source("promises.elect", text))
    mistakes = tuple(one for one in generate_mutants(protocol) if not wanted or str(one) in wanted)
    assert not wanted or len(mistakes) == len(wanted)
    return SurveyRun(protocol, protocol.checks, Options(Limits(memory_bytes=2**26)), jobs, seconds).test_mutants(
        mistakes
    )


@cache
def judged() -> dict[str, MutantResult]:
    found = survey(NOT_DURABLE, NOT_SENT, NOT_ASKED, NOT_EMPTIED, NOT_LEADING, jobs=2)
    assert found.is_over and not found.untried
    return {str(one.mutation): one for one in found.results}


def classification(description: str) -> Fate:
    return judged()[description].classification


def test_safety_property_kills_mutant() -> None:
    found = classification(NOT_DURABLE)
    assert isinstance(found, KilledMutant)
    assert (found.by, found.within) == ("one_leader_per_token", "2 nodes")
    assert found.length


def test_report_lists_mutants_skipped_for_time() -> None:
    found = survey(NOT_DURABLE, seconds=1e-9)
    assert [str(one) for one in found.untried] == [NOT_DURABLE]
    assert "Not tested (out of time):" in "\n".join(map(str, report(found)))


def test_unreachable_witness_kills_mutant() -> None:
    found = classification(NOT_SENT)
    assert isinstance(found, KilledMutant)
    assert (found.by, found.length) == ("someone_leads", None)


def test_mutant_is_killed_by_later_check_with_more_nodes() -> None:
    """With the first answer, both of two nodes have promised."""
    found = judged()[NOT_ASKED]
    assert found.checks == ("quick", "more")
    assert isinstance(found.classification, KilledMutant)
    assert (found.classification.by, found.classification.within) == ("one_leader_per_token", "4 nodes")


def test_equivalent_mutant_lists_checked_sizes() -> None:
    found = classification(NOT_EMPTIED)
    assert isinstance(found, EquivalentMutant)
    assert found.within == ("2 nodes", "4 nodes")


def test_surviving_mutant_has_distinguishing_trace() -> None:
    found = classification(NOT_LEADING)
    assert isinstance(found, SurvivingMutant)
    assert (found.lost, found.length) == (False, 1)
    assert found.trace is not None and found.trace.shows is not None
    assert is_behaviour(found.trace)
    assert found.trace.shows.verdict == "only the mutant has this run"


def test_mutation_testing_rejects_violated_original() -> None:
    with pytest.raises(OriginalViolatedError):
        survey(text=PROMISES.replace("durable promised", "promised"))


def test_timeout_leaves_mutants_untested() -> None:
    found = survey(seconds=1e-9)
    assert found.results == ()
    assert len(found.untried) > 10
    assert not found.is_over


def test_known_explorations_are_reused() -> None:
    protocol, _ = check(Source("promises.elect", PROMISES))
    first = run_check(protocol, protocol.checks[0], Options(Limits()))
    again = run_check(protocol, protocol.checks[0], Options(Limits()), evidence=[FinishedSearch(first.explorations[0])])
    assert again.explorations[0] is first.explorations[0]
    assert again.answer is first.answer


def test_memory_limit_at_raised_bounds_does_not_kill_mutant() -> None:
    protocol, _ = check(Source("tries.elect", TRIES + "check quick: 1 client, tries <= 12\n"))
    verdict = run_check(protocol, protocol.checks[0], Options(Limits(memory_bytes=400_000)))
    assert "with higher bounds, the memory limit was reached" in verdict.reason
    assert _is_cut(verdict.explorations[0]) and _classify_inconclusive(verdict) is None
