"""One small run of each of the four jobs, so that `make test` notices if one of them breaks."""

import json
import sys

import pytest

from oneleader.report.verify import parse_report
from tests.cli.nodes.nodes_support import Nodes
from tests.support.commands import HOLDS, VIOLATED, run_cli
from tests.support.waiting import eventually

pytestmark = pytest.mark.usefixtures("quickly_compiled")

SPEC = """protocol small
process node:
    durable term: nat = 0
    durable voted_for: node? = none
    votes: set of node = {}
    timer election: 300 ms .. 900 ms
message ask(term: nat)
message vote(term: nat)
faults: restart
on start:
    reset election
on timeout election:
    term := term + 1
    voted_for := self
    votes := {self}
    broadcast ask(term)
    reset election
on ask(t) from candidate if t > term or t == term and voted_for == none:
    term := t
    voted_for := candidate
    votes := {}
    send vote(t) to candidate
    reset election
on vote(t) from voter if t == term and self in votes:
    votes := votes + {voter}
leader if quorum(votes) with token term
check quick: 3 nodes, term <= 1
"""


@pytest.fixture
def spec(tmp_path):
    path = tmp_path / "small.elect"
    path.write_text(SPEC)
    return path


def test_check_finds_the_counterexample_of_an_edit(spec):
    assert run_cli("check", spec).returncode == HOLDS
    spec.write_text(SPEC.replace("durable voted_for", "voted_for"))
    assert run_cli("check", spec).returncode == VIOLATED


def test_generated_nodes_fail_over(spec, tmp_path):
    assert run_cli("generate", spec, "--out", tmp_path / "elector").returncode == HOLDS
    cluster = Nodes(["env", f"PYTHONPATH={tmp_path}", sys.executable, "-m", "elector"], tmp_path)
    try:
        for number in (1, 2, 3):
            cluster.file(number).write_text(
                f"exclusive = false\nbootstrap = 'disposable'\n{cluster.file(number).read_text()}"
            )
            cluster.start(number)
        leader, token = eventually(cluster.leader, "a leader")
        cluster.kill(leader)
        assert eventually(lambda: cluster.leader(token), "a successor")[0] != leader
    finally:
        for number in tuple(cluster.running):
            cluster.kill(number)


def test_fourth_node_tolerates_no_further_failure(spec):
    result = run_cli("compare", spec, "--nodes", "3,4", "--no-prove", "--trials", "2", "--samples", "10", "--json")
    assert result.returncode == HOLDS, result.output
    assert [size["crashes"]["survived"] for size in json.loads(result.stdout)["sizes"]] == [1, 1]


def test_report_has_a_proof_that_verifies(spec, tmp_path):
    report = tmp_path / "report.html"
    assert run_cli("report", spec, "--out", report).returncode == HOLDS
    claims = parse_report(report.read_text(encoding="utf-8")).report.claims
    assert claims[0].standing.value == "proved"
    assert run_cli("report", "--check", report).returncode == HOLDS
