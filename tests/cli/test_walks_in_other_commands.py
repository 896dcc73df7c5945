"""The commands other than `check` find a violation beyond the bounds by themselves."""

import json

import pytest

from oneleader.modelcheck.proof import prove
from tests.cli.walks_support import write_spec
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

ELECTION = """protocol late

process node:
    durable term: nat = 0
    durable voted_for: node? = none
    votes: set of node = {}
    timer election: 300 ms .. 500 ms

message request(term: nat)
message vote(term: nat)

network: loss, duplication, reordering
faults: restart

on start:
    reset election

on timeout election:
    term := term + 1
    voted_for := self
    votes := {self}
    broadcast request(term)
    reset election

on request(t) from candidate if t > term:
    term := t
    voted_for := candidate
    votes := {}
    send vote(t) to candidate

on vote(t) from voter if t == term and voted_for == self:
    votes := votes + {voter}

leader if quorum(votes) with token term

safety low: term < 3

check quick: 3 nodes, term <= 1
"""


@pytest.fixture
def spec(tmp_path):
    return write_spec(tmp_path, ELECTION)


def test_prove_walks_before_it_searches_for_an_invariant(spec, monkeypatch):
    monkeypatch.delattr(prove, "prove")
    assert run_cli("prove", spec, "--nodes", "3", "--fresh").returncode == 1


def test_prove_walks_before_it_asks_for_clauses(spec):
    assert run_cli("prove", spec, "--nodes", "3", "--no-search").returncode == 1


def test_compare_reports_the_violation(spec):
    result = run_cli("compare", spec, "--nodes", "3", "--trials", "10", "--json")
    assert result.returncode == 1
    assert "low: violated" in json.dumps(json.loads(result.stdout))


def test_report_with_the_violation_can_be_verified(spec, tmp_path, monkeypatch):
    monkeypatch.delattr(prove, "prove")
    assert run_cli("report", spec, "--out", tmp_path / "report.html").returncode == 1
    assert run_cli("report", "--check", tmp_path / "report.html").returncode == 0


def test_generate_warns_or_refuses(spec, tmp_path):
    assert run_cli("generate", spec, "--out", tmp_path / "elector", "--refuse-unsafe").returncode == 1
    result = run_cli("generate", spec, "--out", tmp_path / "elector")
    assert result.returncode == 0
    assert "--strict" in result.stderr
