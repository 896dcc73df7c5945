"""Mistakes in a spec that names a core."""

import pytest

from oneleader.addons.mutate.classify import KilledMutant
from oneleader.addons.mutate.mutants import generate_mutants
from oneleader.addons.mutate.refinement import REFINES
from oneleader.addons.mutate.survey import SurveyRun
from oneleader.modelcheck.search.schedule.checks import Options
from tests.addons.refines.verdict_support import CORE
from tests.modelcheck.upgrades.specs import protocol

pytestmark = pytest.mark.slow

LEADERLESS = CORE.replace("leader if mode == busy with token count", "")
SAME = LEADERLESS.replace("protocol core", "protocol full") + "refines core\ncheck quick: 2 nodes, count <= 1\n"


def run_survey(core: str):
    full = protocol(SAME)
    mistakes = tuple(one for one in generate_mutants(full) if one.description == "remove `if mode == idle`")
    return SurveyRun(full, full.checks, Options(), core=protocol(core)).test_mutants(mistakes)


def test_refinement_check_kills_mutant() -> None:
    (judged,) = run_survey(LEADERLESS).results
    assert isinstance(judged.classification, KilledMutant) and judged.classification.by == REFINES


def test_refinement_is_skipped_if_original_fails_it() -> None:
    found = run_survey(LEADERLESS.replace("count + 1", "count + 2"))
    assert found.candidate_checks[0].left_out == (REFINES,)
    assert getattr(found.results[0].classification, "by", None) != REFINES
