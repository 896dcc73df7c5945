"""A result that says that safety holds has been checked, even if the rest of it is violated or unknown."""

from unittest.mock import patch

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.schedule.checks import Options, explore, plan_models, recall_check, run_check
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.report.checker import Checker
from oneleader.report.scope import Scope
from oneleader.sizing.compare import safety
from oneleader.sizing.compare.check_results import check_size
from tests.modelcheck.compilation_check.faults_support import FAULTS, SPECS, plant

pytestmark = pytest.mark.slow

OPTIONS = Options().with_run(RunContext(jobs=1))
STUCK = "recovers impossible: false\n"


def load(name, addition=""):
    return api.parse((SPECS / f"{name}.elect").read_text().replace("3 nodes", "2 nodes") + addition)


def compare(protocol):
    row = protocol.checks[0].rows[0]
    check_size(protocol, row, row.sizes[0], OPTIONS)


def compare_with_lower_bounds(protocol):
    safety._search(protocol, protocol.checks[0].rows[0], OPTIONS, must_finish=True)


def report(protocol):
    Checker(protocol, OPTIONS.run, Scope(), print, 0).run_checks(protocol.checks)


def check_without_time_for_proofs(protocol):
    def limit(task, options):
        return options.run.within_cpu(0) if task.model.for_proofs else options.run

    with patch("oneleader.modelcheck.search.schedule.attempts._limit_model", limit):
        run_check(protocol, protocol.checks[0], OPTIONS)


@pytest.mark.parametrize("command", [compare, report])
def test_safety_is_confirmed_beside_a_liveness_violation(command):
    with plant(FAULTS["property-not-evaluated"]), pytest.raises(SourceMismatchError):
        command(load("chain", STUCK))


@pytest.mark.parametrize("command", [compare, compare_with_lower_bounds, check_without_time_for_proofs])
def test_choice_of_constants_is_confirmed(command):
    protocol = load("ranked", "invariant sent: forall hello(r) from a to b: a != b\n")
    with plant(FAULTS["sum-of-constants"]), pytest.raises(SourceMismatchError, match="--given"):
        command(protocol)


def test_stored_assignments_do_not_stand_for_unchecked_ones(tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_REUSE", "1")
    monkeypatch.setattr("oneleader.modelcheck.base.store.earlier_runs.cache_directory", lambda: tmp_path)
    protocol = load("ranked")
    with plant(FAULTS["sum-of-constants"]):
        for model in plan_models(protocol, protocol.checks[0], OPTIONS):
            explore(model, OPTIONS, reuse=True)
        with pytest.raises(SourceMismatchError):
            recall_check(protocol, protocol.checks[0], OPTIONS)
