"""The default time limit of `check`, and what a command that reaches it shows and keeps."""

import json
import math
import shlex
import time
from pathlib import Path

import pytest

from oneleader.cli.checking import check
from oneleader.modelcheck.search.schedule import attempts
from tests.cli.elections import SOUND
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

SPEC = SOUND[: SOUND.index("\ncheck ")] + "\ncheck small: 2, 3 nodes, term <= 1\ncheck large: 4 nodes, term <= 1\n"


@pytest.fixture(autouse=True)
def _user(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("CI")
    Path("my.elect").write_text(SPEC)


@pytest.fixture
def stages(monkeypatch):
    """Stop the clock, let an hour pass before the stage in `stages.slow`, and list the subjects of all stages."""

    class Log(list):
        slow = None
        now = time.monotonic()

    def time_stage(name, subject, run, original=attempts.time_stage):
        log.append((name, subject))
        log.now += 3600 * (log.slow is not None and log.slow(name, subject))
        return original(name, subject, run)

    log = Log()
    monkeypatch.setattr(attempts, "time_stage", time_stage)
    monkeypatch.setattr(time, "monotonic", lambda: log.now)
    return log


@pytest.mark.parametrize(
    ("options", "is_build", "seconds"),
    [
        ("", False, [60, 60]),
        ("--json --no-strict -v --jobs 1", False, [60, 60]),
        ("", True, [math.inf] * 2),
        ("--total-time inf", False, [math.inf] * 2),
        ("--total-time 100", True, [100, 90]),
        *((work, False, [math.inf] * 2) for work in ("-c small", "--nodes 3", "--time 5", "-p elects", "--for 1s")),
    ],
)
def test_limit_of_each_spec(options, is_build, seconds, stages, monkeypatch):
    def run(_request, _last, deadline, *_):
        limits.append(deadline - stages.now)
        stages.now += 10

    limits = []
    monkeypatch.setenv("CI", "true" if is_build else "")
    monkeypatch.setattr(check, "_run", run)
    run_cli("check", "my.elect", "raft", *options.split())
    assert limits == pytest.approx(seconds)


@pytest.mark.usefixtures("reused_results")
def test_unfinished_check_is_unknown_and_continues_without_repeating(stages):
    stages.slow = lambda _, subject: subject == "4 nodes: elects"
    result = run_cli("check", "my.elect", "--jobs", "1")
    assert result.returncode == 3
    assert ": holds within bounds for 2 and 3 nodes; only safety holds for 4 nodes;" in result.stdout.splitlines()[-1]
    command = " ".join(result.stdout.split()).partition("`oneleader ")[2].partition("`")[0]
    stages.slow = None
    stages.clear()
    assert run_cli(*shlex.split(command)).returncode == 0
    searched = {subject for name, subject in stages if subject and name != "stored result"}
    assert searched == {"4 nodes: elects"}


def test_json_has_the_usual_answers_and_leaves_the_command_to_standard_error(stages):
    stages.slow = lambda _, subject: subject == "4 nodes"
    result = run_cli("check", "my.elect", "--jobs", "1", "--json")
    assert result.returncode == 3
    assert [verdict["answer"] for verdict in json.loads(result.stdout)] == ["holds within bounds", "unknown"]
    assert "oneleader check my.elect --jobs 1 --total-time inf" in result.stderr
