"""`--jobs` and the API's `jobs` limit all work of a command."""

import shlex
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from importlib import import_module
from pathlib import Path
from unittest.mock import Mock

import pytest

from oneleader import api
from oneleader.cli.main import COMMANDS
from oneleader.modelcheck.base.jobs import Job
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.compilation_check import requests
from oneleader.modelcheck.native.bindings import engine, random_walk
from oneleader.modelcheck.proof.search.guarantees import prove as guarantees
from oneleader.modelcheck.source_check import background, pending
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

SPEC = """protocol tiny
process node:
    ready: bool = false
    leads: bool = false
    timer election: 300 ms .. 500 ms
faults: restart
on start: reset election
on timeout election: ready := true
input resign(): leads := false
leader if leads with token 1
invariant follows: not leads
recovers settles: forall n in node: n.ready
check quick: 1 node
"""
SESSIONS = {
    "check": ["check tiny.elect"],
    "mutate": ["mutate tiny.elect"],
    "lease": ["lease kubernetes --duration 4s --renew 3s --retry 1s"],
    "upgrade": ["upgrade tiny.elect tiny.elect"],
    "generate": ["generate tiny.elect --out elector"],
    "bundle": ["bundle tiny.elect --out dist"],
    "simulate": ["simulate tiny.elect --nodes 1 --runs 2 --seconds 1"],
    "prove": ["prove tiny.elect --nodes 2 --out certificate", "recheck certificate"],
    "refines": ["refines tiny.elect --core tiny.elect --nodes 2 --recovery"],
    "report": ["report tiny.elect --out report.html", "report --check report.html"],
    "compare": ["compare tiny.elect --nodes 2 --trials 2 --samples 2"],
    "tune": ["tune tiny.elect --nodes 3 --loss 0 --pauses none --start 50ms --spread 50ms"],
}


@pytest.fixture
def widths(monkeypatch, tmp_path):
    """Provide the number of cores that each pool, search and job has asked for, on a machine with five of them."""
    recorded = []

    def record(cls, count):
        original = cls.__init__

        def initialize(instance, *arguments, **keywords):
            original(instance, *arguments, **keywords)
            recorded.append(count(instance))

        monkeypatch.setattr(cls, "__init__", initialize)

    record(ThreadPoolExecutor, lambda pool: pool._max_workers)
    record(ProcessPoolExecutor, lambda pool: pool._max_workers)  # Their parent only waits for them.
    record(engine.SearchOptions, lambda options: options.threads)
    record(random_walk._Options, lambda options: options.threads)
    record(Job, lambda _: 2)  # It runs beside its parent.
    monkeypatch.setitem(vars(DEFAULT_RUN), "jobs", 5)
    # Otherwise the work on this spec would be too small for a second process, or done already.
    monkeypatch.setattr(pending, "MIN_FORKED_CHARACTERS", 0)
    monkeypatch.setattr(requests, "MIN_FORKED_STEPS", 0)
    monkeypatch.setattr(background, "_passed", {})
    monkeypatch.setattr(guarantees, "_check_spec", guarantees._check_spec.__wrapped__)
    monkeypatch.chdir(tmp_path)
    Path("tiny.elect").write_text(SPEC)
    return recorded


@pytest.mark.exhaustive_cases("generate", "prove", "report")
@pytest.mark.parametrize("name", SESSIONS)
def test_jobs_limits_all_work_of_a_command(name, widths):
    for line in SESSIONS[name]:
        result = run_cli(*shlex.split(line), "--jobs", "1")
        assert result.returncode in ((3,) if name == "tune" else (0, 1)), result.stdout + result.stderr
    assert set(widths) == {1}


def test_command_uses_all_cores_by_default(widths):
    assert run_cli("generate", "tiny.elect", "--out", "elector").returncode == 0
    assert max(widths) == 5


def test_jobs_limits_all_work_of_the_api(widths):
    protocol = api.parse(SPEC)
    api.compare(protocol, nodes=[2], trials=2, samples=2, jobs=1)
    assert api.prove(protocol, sizes=[2], jobs=1)
    assert set(widths) == {1}


def test_guarantees_are_proved_once_for_any_number_of_jobs(monkeypatch):
    guarantees._check_spec.cache_clear()
    monkeypatch.setattr(guarantees, "confirm_guarantees", confirm := Mock(wraps=guarantees.confirm_guarantees))
    for count in (None, 1, 2):
        guarantees.prove_guarantees(api.parse(SPEC), jobs=count)
    assert confirm.call_count == 1


@pytest.mark.parametrize("line", [line for lines in SESSIONS.values() for line in lines])
def test_zero_jobs_is_rejected_before_any_work(line, monkeypatch):
    arguments = shlex.split(line)
    monkeypatch.delattr(import_module(f"oneleader.{COMMANDS[arguments[0]].module}"), "run")
    result = run_cli(*arguments, "--jobs", "0")
    assert result.returncode == 2 and "--jobs" in result.stderr
