"""The claims of the guide to `production_register`: its proof, its edit, and the procedure for a lost disk."""

import json
import re

import pytest

from oneleader import api
from oneleader.modelcheck.proof.search.stored_invariants import list_stored_invariants
from oneleader.modelcheck.proof.trusted.clauses import append_clauses
from oneleader.spec.builtin import list_builtin_specs
from tests.runtime.node.application.register_support import add_second_number
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

TEXT = list_builtin_specs()["production_register"].read_text(encoding="utf-8")
# Pre-votes, timers and hand-overs decide when a node stands, which the model allows at any time.
KEPT = re.compile(
    r"protocol|type|process|network|faults|procedure|define (?!sole_node|has_reached)|input write"
    r"|message heartbeat\(|(message|on) (accept|request_vote|vote)|safety (a_version|no_commit|a_leader_reads)"
)
VARIABLES = """process node:
    given may_lose_disk: bool
    durable disk: intact | lost | restored = intact
    sources: set of node = {}
"""
# Rejoining has its own proof for the term and the vote, so the node keeps both here. It also keeps `committed`, so that
# the properties remember a commit that only this node has seen. Its old messages can still arrive.
LOST_DISK = """
message status_request()
message status(term: nat, latest: entry)

assume one_loss: size({n in node if n.may_lose_disk}) == 1

action stand if disk != lost:
    become_follower(term)
    start_election()

on heartbeat(t) from sender if t >= term:
    become_follower(t)

action lose_disk if may_lose_disk and disk == intact:
    become_follower(term)
    disk := lost
    stored := (0, 0, 0)
    broadcast status_request()

on status_request() from asker:
    send status(term, stored) to asker

on status(t, e) from peer if disk == lost and peer not in sources:
    become_follower(t)
    if is_up_to_date(e.term, e.version):
        stored := e
    sources := sources + {peer}
    if ENOUGH:
        disk := restored
        voted_for := self
        sources := {}

reachable a_restored_node_leads: disk == restored and role == leader and stored.version > 0

check quick: SIZE nodes, term <= 2, stored.version <= 1, stored.value <= 1
"""


def model_lost_disk(enough, nodes):
    """Return the spec with a lost disk, after which the node only collects entries until it has `enough`."""
    declarations = re.split(r"^(?=\S)", TEXT, flags=re.MULTILINE)
    text = "".join(item for item in declarations if KEPT.match(item)).replace("process node:\n", VARIABLES)
    text = re.sub(r"^ +(timer|reset|stop|content)\b.*\n", "", text, flags=re.MULTILINE)
    text = re.sub(r"^on .* from \w+ if ", r"\g<0>disk != lost and ", text, flags=re.MULTILINE)
    return text + LOST_DISK.replace("ENOUGH", enough).replace("SIZE", str(nodes))


def run_on(text, directory, command, *options):
    (spec := directory / "my.elect").write_text(text)
    return run_cli(command, spec, *options)


@pytest.mark.exhaustive_cases("3")
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("nodes", [2, 3])
def test_newest_entry_of_all_members_replaces_a_lost_disk(nodes, tmp_path):
    result = run_on(model_lost_disk("sources == node - {self}", nodes), tmp_path, "check")
    assert result.returncode == 0, result.stdout


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_newest_entry_of_a_quorum_can_lack_a_commit(tmp_path):
    text = model_lost_disk("quorum(sources + {self})", 3).replace("value <= 1", "value <= 0")
    result = run_on(text, tmp_path, "check", "--property", "no_commit_is_lost", "--faults", "none", "--json")
    assert result.returncode == 1 and "no_commit_is_lost" in json.loads(result.stdout)["reason"]


@pytest.mark.parametrize(
    ("old", "new", "name"),
    [
        ("durable stored", "stored", "entries_only_advance"),
        ("stored_term := term", "stored := (term, stored.version + 1, 0)", "a_new_leader_keeps_its_value"),
    ],
    ids=["restart", "election"],
)
def test_edit_that_discards_the_value_is_refuted(old, new, name, tmp_path):
    result = run_on(TEXT.replace(old, new), tmp_path, "check", "--property", name, "--nodes", "1", "--json")
    assert result.returncode == 1 and name in json.loads(result.stdout)["reason"]


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_small_clusters_can_always_accept_another_write(tmp_path):
    """The spec omits this property, because `check` would need minutes for it with three nodes."""
    text = f"{TEXT}recovers can_write: exists n in node: n.role == leader and n.committed == n.stored\n"
    assert run_on(text, tmp_path, "check", "--property", "can_write", "--nodes", "1,2").returncode == 0


def test_whole_invariant_fits_a_second_number():
    def list_clauses(text):
        ((origin, clauses),) = list_stored_invariants(protocol := api.parse(text))
        assert origin == "production_register"
        return [claim.name for claim in append_clauses(protocol, clauses).properties]

    assert list_clauses(add_second_number()) == list_clauses(TEXT)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("is_edited", [False, True], ids=["built in", "second number"])
def test_register_is_proved_without_options(is_edited, tmp_path):
    text = add_second_number() if is_edited else TEXT
    assert run_on(text, tmp_path, "prove", "--out", tmp_path / "proof").returncode == 0
    assert run_cli("recheck", tmp_path / "proof").returncode == 0
