"""`oneleader mutate` as people run it."""

import os
import signal
import subprocess
import time
from pathlib import Path

import pytest

from tests.addons.mutate.classify_support import PROMISES
from tests.cli.checking.diff_support import valid
from tests.compiler import needs_compiler
from tests.paths import PYTHONPATH
from tests.support.commands import cli_command, run_cli

NOTICED, UNNOTICED, BAD_INPUT, UNKNOWN = 0, 1, 2, 3


@pytest.fixture
def spec(tmp_path: Path) -> Path:
    file = tmp_path / "promises.elect"
    file.write_text(PROMISES, encoding="utf-8")
    return file


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
@needs_compiler
def test_mutate_lists_survivors_first_with_traces(spec: Path) -> None:
    done = run_cli("mutate", str(spec), "--check", "quick")
    assert done.returncode == UNNOTICED, done.stderr
    head, _, rest = done.stdout.partition("\n\n")
    assert "mutants" in head
    assert rest.startswith("SURVIVED: line ")
    assert "only the mutant has this run" in rest
    assert "Killed mutants, by the first property that fails:\n" in rest
    assert "  one_leader_per_token " in rest


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
@needs_compiler
def test_mutate_json_has_result_for_each_mutant(spec: Path) -> None:
    done = run_cli("mutate", str(spec), "--json", "--within", "2 nodes", "--jobs", "2")
    found = valid("mutate", done.stdout)
    assert found["exit_status"] == done.returncode == UNNOTICED
    assert found["complete"] is True
    mistakes: list[dict[str, object]] = found["mistakes"]  # type: ignore[assignment]
    by_line = {(one["line"], one["says"]): one for one in mistakes}
    assert by_line[4, "remove `durable` from `promised`"]["result"] == "noticed"
    assert {one["result"] for one in mistakes} == {"noticed", "not noticed", "no difference"}


@needs_compiler
def test_mutate_time_limit_gives_unknown(spec: Path) -> None:
    done = run_cli("mutate", str(spec), "--time", "0.01")
    assert done.returncode == UNKNOWN, done.stderr
    assert "time ran out" in done.stdout  # before any mutant was generated or checked


@pytest.mark.parametrize(
    ("arguments", "description"),
    [
        (("vote_forgotten",), "is violated even without mutations"),
        (("raft", "--jobs", "0"), "--jobs: expected 1 or more"),
        (("raft", "--check", "slow"), "raft has no check `slow`; it has: quick, full"),
        (("raft", "--property", "nothing"), "unknown property `nothing`"),
        (("raft", "--check", "quick", "--within", "3 nodes"), "do not select a check by name"),
    ],
)
def test_mutate_rejects_invalid_options(arguments: tuple[str, ...], description: str) -> None:
    done = run_cli("mutate", *arguments)
    assert done.returncode == BAD_INPUT, done.stdout
    assert description in done.stderr
    assert done.stdout == ""


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
@needs_compiler
def test_ctrl_c_stops_mutate_with_partial_results(spec: Path, tmp_path: Path) -> None:
    cache = tmp_path / "cache"
    cache.mkdir()
    process = subprocess.Popen(
        cli_command("mutate", str(spec), "--progress", "--jobs", "2"),
        env={**os.environ, "PYTHONPATH": PYTHONPATH, "ONELEADER_CACHE": str(cache)},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
    )
    assert process.stderr is not None
    for line in process.stderr:
        if " mutants tested, " in line:
            break
    time.sleep(0.2)
    os.killpg(process.pid, signal.SIGINT)
    printed, _ = process.communicate(timeout=120)
    assert "Not tested (interrupted):" in printed
    assert process.returncode in (UNNOTICED, UNKNOWN)
    assert not [one for one in cache.iterdir() if one.is_dir()]
