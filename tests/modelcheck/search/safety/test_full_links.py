"""The default capacity of a link does not decide the safety of a timed spec."""

import json

import pytest

from tests.compiler import needs_compiler
from tests.modelcheck.liveness.searches.test_growing_links import CASES
from tests.modelcheck.liveness.specs import edit_spec
from tests.support.commands import HOLDS, UNKNOWN, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
STANDBY = (CASES / "standby.elect").read_text(encoding="utf-8")
PATIENT = "silence: 10 s", "silence: 40 s"
NO_PARTITION = ", partition", ""
STATED = "1 primary, 1 backup", "1 primary, 1 backup, channel <= 2"
FLOODS = "safety no_split", "action poke at primary if active: broadcast heartbeat()\nsafety no_split"


@pytest.fixture
def check(tmp_path):
    def run(*changes, options=()):
        (tmp_path / "p.elect").write_text(edit_spec(STANDBY, *changes))
        result = run_cli("check", "p.elect", "--json", *options, cwd=tmp_path)
        (search,) = json.loads(result.stdout)["explorations"]
        return result.returncode, search.get("full_link")

    return run


@pytest.mark.parametrize("engine", ["native", "python"])
def test_split_brain_during_a_long_partition_is_found(check, engine):
    assert check(options=("--engine", engine)) == (VIOLATED, None)


def test_split_brain_that_needs_a_long_delay_is_found(check):
    assert check(NO_PARTITION, ("delay 1 s", "delay 10 s")) == (VIOLATED, None)


def test_result_is_unknown_if_the_longest_link_stops_time(check):
    assert check(PATIENT) == (UNKNOWN, 16)


def test_loss_shows_the_split_brain_that_stopped_time_hides(check):
    assert check(PATIENT, options=("--network", "loss")) == (VIOLATED, None)


def test_safety_holds_if_longer_links_never_fill_up(check):
    assert check(NO_PARTITION, ("delay 1 s", "delay 4 s")) == (HOLDS, None)


@pytest.mark.parametrize(("changes", "capacity"), [((PATIENT, STATED), 2), ((NO_PARTITION, FLOODS), 16)])
def test_remaining_full_link_is_a_condition(check, tmp_path, changes, capacity):
    assert check(*changes) == (HOLDS, capacity)
    output = run_cli("check", "p.elect", cwd=tmp_path).stdout
    assert f"more than {capacity} messages" in " ".join(output.split())
    assert "subject to a condition" in output.splitlines()[-1]


@pytest.mark.usefixtures("default_walks")
def test_walks_use_long_links_even_if_the_check_states_short_ones(check):
    assert check(STATED, options=("--strict",))[0] == VIOLATED


def test_full_link_is_a_condition_if_a_liveness_violation_ends_the_check(check):
    assert check(("safety no_split", "recovers leads: exists p in primary: p.active\nsafety no_split")) == (VIOLATED, 2)
