"""The commands other than `check` find a violation beyond the bounds by themselves."""

import json
import re

import pytest

from oneleader import api
from oneleader.api.vetting import vet
from oneleader.modelcheck.base.run import make_plain_run
from oneleader.modelcheck.proof import prove
from oneleader.modelcheck.search.random_runs import walks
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
TWO_VOTES = ELECTION.replace("quorum(votes)", "size(votes) >= 2").replace("safety low: term < 3", "")
"""An election that is correct for up to three nodes."""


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


def test_generate_refuses_or_warns(spec, tmp_path):
    assert run_cli("generate", spec, "--out", tmp_path / "elector").returncode == 1
    result = run_cli("generate", spec, "--out", tmp_path / "elector", "--allow-unsafe")
    assert result.returncode == 0
    assert "low fails" in result.stderr


def test_refusal_says_how_to_exclude_an_undeclared_size():
    refusal = vet(api.parse(TWO_VOTES), "my.elect", make_plain_run(1))
    assert [fact.scope.sizes for fact in refusal.violations] == [(5,)]
    (assumption,) = re.findall("`(assume .*)`", refusal.problem)
    assert not vet(api.parse(f"{TWO_VOTES}{assumption}\n"), "my.elect", make_plain_run(1)).violations


def test_generate_walks_in_a_deployed_size_that_the_default_walks_skip(tmp_path):
    spec = write_spec(tmp_path, ELECTION.replace("term < 3", "size(node) != 4"))
    result = run_cli("generate", spec, "--out", "elector", "--upgrades", "raft", "--nodes", "4", cwd=tmp_path)
    assert result.returncode == 1
    assert "--within '4 nodes" in " ".join(result.stderr.split())
    assert not (tmp_path / "elector").exists()


def test_generate_warns_if_the_walks_cannot_run(monkeypatch):
    monkeypatch.setattr(walks, "has_compiler", lambda: False)
    assert "C compiler" in vet(api.parse(ELECTION), "my.elect", make_plain_run(1)).warnings[-1]
