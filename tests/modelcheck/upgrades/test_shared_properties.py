"""An upgrade must keep the safety properties that both specs declare, and names the state that it discards."""

import pytest

from tests.compiler import needs_compiler
from tests.support.commands import HOLDS, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, needs_compiler]

SPEC = """protocol p
process node:
    durable stored: bool = false
    durable acked: bool = false
    leads: bool = false
    timer election: 100 ms
faults: restart
on start: reset election
on timeout election: leads := true
input store():
    stored := true
    acked := true
leader if leads with token 1
check quick: 1 node
"""
CLAIM = "safety nothing_is_lost: forall n in node: n.acked implies n.stored\n"


@pytest.fixture
def run(tmp_path):
    def run_command(old, *arguments, new=None):
        (tmp_path / "old.elect").write_text(old)
        (tmp_path / "new.elect").write_text(new or old.replace("stored", "kept"))
        return run_cli(*arguments, cwd=tmp_path)

    return run_command


UPGRADE = "upgrade", "old.elect", "new.elect"
GENERATE = "generate", "new.elect", "--upgrades", "old.elect", "--out", "elector"


@pytest.mark.parametrize("command", [UPGRADE, GENERATE], ids=["upgrade", "generate"])
def test_renamed_variable_violates_shared_property(run, command):
    result = run(SPEC + CLAIM, *command)
    assert result.returncode == VIOLATED
    assert "nothing_is_lost" in result.output


def test_begin_carries_value_over(run):
    result = run(SPEC + CLAIM, *UPGRADE, "--begin", "kept = stored", "--begin", "stored = kept")
    assert result.returncode == HOLDS
    assert "--begin" not in result.stdout.splitlines()[-1]
    assert "discards" not in result.stdout


@pytest.mark.parametrize("command", [UPGRADE, GENERATE], ids=["upgrade", "generate"])
def test_last_line_names_discarded_variable(run, command):
    result = run(SPEC, *command)
    last = result.stdout.splitlines()[-1]
    assert (result.returncode, "`stored`" in last, "--begin" in last) == (HOLDS, True, True)


def test_upgrade_may_fix_a_violated_property(run):
    result = run(SPEC.replace("stored := true", "stored := false") + CLAIM, *UPGRADE, new=SPEC + CLAIM)
    assert result.returncode == HOLDS
    assert "nothing_is_lost" in result.output


def test_begin_names_values_of_new_enumeration(run):
    new = SPEC.replace("stored: bool = false", "disk: blank | used = blank").replace("stored := true", "disk := used")
    begin = "--begin", "disk = if stored then used else blank", "--begin", "stored = disk != blank"
    assert run(SPEC, *UPGRADE, *begin, new=new).returncode == HOLDS


def test_upgrade_may_not_break_a_property_that_held(run):
    result = run(SPEC + CLAIM, *UPGRADE, new=SPEC.replace("stored := true", "stored := false") + CLAIM)
    assert result.returncode == VIOLATED
