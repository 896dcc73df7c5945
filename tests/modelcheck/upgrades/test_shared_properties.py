"""An upgrade must keep the safety properties that both specs declare, and names the state that it discards."""

import json

import pytest

from tests.compiler import needs_compiler
from tests.support.commands import BAD_INPUT, HOLDS, VIOLATED, run_cli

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
assume small: size(node) <= 2
check quick: 1 node
"""
CLAIM = "safety nothing_is_lost: forall n in node: n.acked implies n.stored\n"


@pytest.fixture
def run(tmp_path):
    def run_command(old, *arguments, new=None):
        (tmp_path / "old.elect").write_text(old)
        (tmp_path / "new.elect").write_text(new or old.replace("stored", "kept"))
        nodes = "2" if "2 nodes" in old else "1"
        return run_cli(*arguments, "--nodes", nodes, cwd=tmp_path)

    return run_command


UPGRADE = "upgrade", "old.elect", "new.elect"
GENERATE = "generate", "new.elect", "--upgrades", "old.elect", "--out", "elector"


@pytest.mark.parametrize("command", [UPGRADE, GENERATE], ids=["upgrade", "generate"])
def test_renamed_variable_violates_shared_property(run, command):
    result = run(SPEC + CLAIM, *command, "--discard", "stored")
    assert result.returncode == VIOLATED
    assert "nothing_is_lost" in result.output


def test_begin_carries_value_over(run):
    result = run(SPEC + CLAIM, *UPGRADE, "--begin", "kept = stored", "--begin", "stored = kept")
    assert result.returncode == HOLDS
    assert "--begin" not in result.stdout.splitlines()[-1]
    assert "discards" not in result.stdout


@pytest.mark.parametrize("command", [UPGRADE, GENERATE], ids=["upgrade", "generate"])
def test_stored_value_is_discarded_only_if_its_variable_is_named(run, command, tmp_path):
    refused = run(SPEC, *command)
    assert (refused.returncode, "--discard stored" in " ".join(refused.output.split())) == (VIOLATED, True)
    assert run(SPEC, *command, "--discard", "acked").returncode == BAD_INPUT
    assert not (tmp_path / "elector").exists()
    accepted = run(SPEC, *command, "--discard", "stored")
    assert (accepted.returncode, "`stored`" in accepted.stdout) == (HOLDS, True)
    assert not calls_rollback_safe(accepted)


def test_restart_that_discards_a_value_has_steps_only_once_the_loss_is_accepted(run):
    results = [run(SPEC, *UPGRADE, "--stop", *options) for options in ((), ("--discard", "stored"))]
    assert [(item.returncode, "--upgrades" in item.stdout) for item in results] == [(VIOLATED, False), (HOLDS, True)]


def calls_rollback_safe(result):
    return "rollback is safe" in result.stdout or "safe for a rolling upgrade and rollback" in result.stdout


@pytest.mark.parametrize("command", [UPGRADE, GENERATE], ids=["upgrade", "generate"])
@pytest.mark.parametrize("is_carried_back", [False, True])
def test_rollback_is_called_safe_only_if_it_keeps_every_value(run, command, is_carried_back):
    back = ("--begin", "stored = kept") if is_carried_back else ()
    result = run(SPEC, *command, "--begin", "kept = stored", *back)
    assert (result.returncode, calls_rollback_safe(result)) == (HOLDS, is_carried_back)


def test_json_names_a_loss_that_was_not_accepted(run):
    result = json.loads(run(SPEC, *UPGRADE, "--json").stdout)
    assert (result["exit_status"], result["unaccepted"]) == (VIOLATED, ["stored"])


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


PAIR = """protocol p
process node:
    given id: distinct int 1..2
    leads: bool = false
    reads: bool = false
    writes: bool = false
action lead if id == 1: leads := true
leader if leads with token 1
faults: restart, partition
check c: 2 nodes
"""
WRITER, READER = PAIR + "action work: writes := true\n", PAIR + "action work: reads := true\n"
EXCLUSIVE = "safety exclusive{}: forall a, b in node: not (a.{} and b.{})\n"
FORWARD = *UPGRADE, "--no-back"


@pytest.mark.parametrize("suffix", ["", "_now"], ids=["swapped", "swapped-and-renamed"])
def test_differently_written_property_is_not_claimed_for_a_mixed_cluster(run, suffix):
    old, new = WRITER + EXCLUSIVE.format("", "reads", "writes"), READER + EXCLUSIVE.format("", "writes", "reads")
    new = new.replace("reads", f"reads{suffix}").replace("writes", f"writes{suffix}")
    assert "exclusive" in json.loads(run(old, *FORWARD, "--json", new=new).stdout)["not_decided"]


def test_renamed_property_of_two_nodes_is_checked_in_a_mixed_cluster(run):
    claim = EXCLUSIVE.format("", "reads", "writes")
    assert run(WRITER + claim, *FORWARD, new=(READER + claim).replace("reads", "looks")).returncode == VIOLATED


def test_property_is_not_credited_to_a_search_that_lacks_it(run):
    claim = EXCLUSIVE.format(" without partition", "reads", "writes")
    result = run(WRITER + claim, *FORWARD, new=READER + claim)
    holds = result.stdout.partition("\nHolds:")[2].partition("\nChanges:")[0]
    (line,) = (line for line in holds.split("2 nodes") if "exclusive" in line)
    assert (result.returncode, "partition" in line, "rolling" in line) == (VIOLATED, True, False)


@pytest.mark.parametrize(("without", "not_decided"), [("", ["exclusive"]), (" without partition", [])])
def test_property_is_decided_only_if_both_specs_exclude_the_same_faults(run, without, not_decided):
    old, new = (WRITER + EXCLUSIVE.format(own, "reads", "writes") for own in (" without partition", without))
    assert json.loads(run(old, *FORWARD, "--json", new=new).stdout)["not_decided"] == not_decided


@pytest.mark.parametrize(("value", "status"), [("stored", HOLDS), ("false", VIOLATED)])
@pytest.mark.parametrize("read", ["stored", "is_set()"])
def test_step_property_applies_to_a_switch_only_if_that_changes_the_value(run, read, value, status):
    claim = f"define is_set(): stored\nstep is_set_once: next({read}) and not {read}\n"
    result = run(SPEC + claim, *FORWARD, "--begin", f"kept = {value}", "--json")
    assert json.loads(result.stdout)["out"]["violated"] == ("is_set_once" if status == VIOLATED else "")
    assert result.returncode == status
    assert "is_set_once" not in json.loads(result.stdout)["not_decided"]


@pytest.mark.parametrize(("value", "status"), [("not stored", HOLDS), ("stored", VIOLATED)])
@pytest.mark.parametrize(
    "claim",
    [
        "is_set() implies next(is_set())",
        "forall n in node: next(n.is_set()) and not n.is_set()",
        "size({n in node if next(n.is_set()) and not n.is_set()}) == 1",
    ],
    ids=["reflexive", "forall", "filter"],
)
def test_step_property_follows_what_a_value_means_in_each_spec(run, claim, value, status):
    old = SPEC + f"define is_set(): stored\nstep stays_set: {claim}\n"
    new = old.replace("stored: bool = false", "blank: bool = true").replace("stored := true", "blank := false")
    result = run(old, *FORWARD, "--begin", f"blank = {value}", new=new.replace("(): stored", "(): not blank"))
    assert result.returncode == status


def test_step_property_that_is_left_out_is_named(run):
    old = SPEC + "step stays_set: stored implies next(stored)\n"
    result = run(old, *FORWARD, new=old.replace("next(stored)", "next(stored == true)"))
    assert "stays_set" in result.stdout.partition("Not covered")[2]
