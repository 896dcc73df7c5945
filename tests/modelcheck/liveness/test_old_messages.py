"""Whether a `recovers` depends on messages that the default network never removes."""

import json
from pathlib import Path

import pytest

from oneleader.api.checking import check as check_protocol
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.searches.recovers import check_recovers, reject_lost_messages
from oneleader.modelcheck.liveness.searches.sampled_recovers import sample_recovers
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import RAFT, edit_spec, model, recovered
from tests.support.commands import HOLDS, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
engines = pytest.mark.parametrize("native", [True, False], ids=["native", "python"])

ASKS_ONCE = """\
protocol asks
process node:
    asked: bool = false
    served: bool = false
message request()
message reply()
action ask if not asked:
    asked := true
    broadcast request()
on request() from c: send reply() to c
on reply() from s: served := true
recovers is_served: served
check small: 2 nodes
"""
RETRIES = edit_spec(ASKS_ONCE, ("if not asked", "if not served"))


@engines
def test_recovers_needs_old_messages_only_without_retries(native: bool) -> None:
    once, retries = (recovered(model(text, "2 nodes"), "is_served", native=native) for text in (ASKS_ONCE, RETRIES))
    assert once.holds and once.needs_old_messages is True
    assert retries.holds and retries.needs_old_messages is False


@engines
def test_recovers_needs_old_messages_although_terms_grow(native: bool) -> None:
    text = edit_spec(ASKS_ONCE, ("    served: bool", "    term: nat = 0\n    served: bool"))
    found = recovered(model(text + "action tick: term := term + 1\n", "2 nodes, term <= 1"), "is_served", native=native)
    assert found.holds and found.needs_old_messages is True


@pytest.mark.parametrize("network", ["reliable", "duplication, reordering"])
def test_network_without_loss_has_no_caveat(network: str) -> None:
    found = recovered(model(ASKS_ONCE, "2 nodes", network=network), "is_served")
    assert found.holds and found.needs_old_messages is False


def test_cut_links_lose_old_messages_too() -> None:
    found = recovered(model(ASKS_ONCE, "2 nodes", network="duplication, reordering", faults="cut"), "is_served")
    assert found.holds and found.needs_old_messages is True


@pytest.mark.parametrize("engine", ["native", "python"])
def test_dead_end_after_a_loss_is_saved_and_replays(engine: str, tmp_path: Path) -> None:
    def run(command, text, *options):
        (tmp_path / "p.elect").write_text(text)
        return run_cli(command, "p.elect", *options, cwd=tmp_path).returncode

    assert run("check", ASKS_ONCE, "--engine", engine, "--trace", "run.json") == VIOLATED
    edits = (ASKS_ONCE, RETRIES)
    assert [run("replay", text, "run.json", "--events") for text in edits] == [VIOLATED, HOLDS]


def test_sample_finds_the_dead_end_after_a_loss() -> None:
    checked = model(ASKS_ONCE, "2 nodes")
    claim = checked.protocol.properties[0]
    found = reject_lost_messages(sample_recovers(checked, claim, DEFAULT_RUN, finds_needs=False))
    assert confirm_violation(found.trace, claim).property == "is_served"


def test_raft_recovers_without_old_messages() -> None:
    assert recovered(model(RAFT, "3 nodes, term <= 1"), "a_leader_emerges").needs_old_messages is False


@pytest.mark.parametrize(
    ("text", "network", "status"),
    [(ASKS_ONCE, None, VIOLATED), (RETRIES, None, HOLDS), (ASKS_ONCE, "duplication, reordering", HOLDS)],
    ids=["once", "retries", "no-loss"],
)
def test_recovery_may_not_need_a_message_that_can_be_lost(text: str, network: str | None, status: int) -> None:
    result = check_protocol(check(Source("p.elect", text))[0], network=network)
    assert (result.exit_status, result.conditions) == (status, {})


def test_verdict_says_if_a_bound_leaves_the_dependence_open() -> None:
    text = edit_spec(ASKS_ONCE, ("    served: bool", "    waited: nat = 0\n    served: bool"))
    text += "action wait:\n    waited := waited + 1\n    served := served or waited > 9\n"
    result = check_protocol(check(Source("p.elect", text))[0], within="2 nodes, waited <= 1")
    *_, last_line = lines = result.summarize()
    assert "if delayed messages can still arrive, otherwise not determined" in " ".join(" ".join(lines).split())
    assert last_line.endswith("is subject to a condition")
    assert '"needs_old_messages": null' in json.dumps(result.to_json())


def test_default_network_hides_no_dead_end() -> None:
    spec = Path(__file__).parent / "cases" / "joiner_has_higher_term.elect"
    result = run_cli("check", spec, "--network", "loss, duplication, reordering", "--within", "3 nodes, term <= 3")
    assert result.returncode == VIOLATED
    assert "all_follow" in result.stdout.splitlines()[-1]


@pytest.mark.parametrize(("text", "needs_old_messages"), [(ASKS_ONCE, True), (RETRIES, False)], ids=["once", "retries"])
def test_local_states_decide_only_a_recovery_without_old_messages(text: str, needs_old_messages: bool) -> None:
    checked = model(text, "2 nodes")
    found = check_recovers(checked, checked.protocol.properties[0], Limits(), may_reduce=True)
    assert found.holds and found.needs_old_messages is needs_old_messages
    assert found.ignores_messages is not needs_old_messages
