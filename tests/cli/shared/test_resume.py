"""`--resume`: commands that are interrupted or killed, and go on."""

import codecs
import hashlib
import json
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from signal import SIGINT, SIGKILL
from typing import Any

import pytest

from oneleader.spec.builtin import list_builtin_specs
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.support.commands import BAD_INPUT, HOLDS, UNKNOWN, VIOLATED, cli_environment, run_cli

pytestmark = pytest.mark.slow

INTERRUPTED = 130
SIMULATE = ("simulate", "raft", "--runs", "4", "--seconds", "1", "--jobs", "1")
SMALL = ("--within", "3 nodes, term <= 1")
COUNTING = """protocol counting
process node:
    count: int 0..3 = 0
    seen: bool = false
action up if count < 2: count := count + 1
action look if count == 1: seen := true
safety small: count < 3
reachable two: count == 2
check few: 1 node
check more: 2 nodes
"""


@dataclass(frozen=True)
class Ran:
    status: int
    shown: str
    told: str
    kept: frozenset[str]
    taken: frozenset[str]
    command: str

    @property
    def figures(self) -> Any:
        document = json.loads(self.shown)
        # `upgrade` searches on several threads, so its memory use differs even between uninterrupted runs.
        return self.status, _strip_times(document, ("took", "bytes") if self.command == "upgrade" else ("took",))


def _strip_times(value: Any, ignored: tuple[str, ...] = ("took",)) -> Any:
    if isinstance(value, list):
        return [_strip_times(item, ignored) for item in value]
    if isinstance(value, dict):
        return {
            key: _strip_times(one, ignored) for key, one in value.items() if "seconds" not in key and key not in ignored
        }
    return value


@dataclass(frozen=True)
class Commands:
    here: Path

    @property
    def folder(self) -> Path:
        return self.here / "kept"

    def plain(self, *arguments: str, until: tuple[int, int] = (0, 0), **changes: str) -> Ran:
        log = self.here / "log"
        log.write_text("", encoding="utf-8")
        command = [sys.executable, "-m", "tests.cli.interrupted", str(log), *(str(int(n)) for n in until), *arguments]
        done = subprocess.run(
            command, cwd=ROOT, env=cli_environment(**changes), capture_output=True, text=True, timeout=1200, check=False
        )
        assert "Traceback" not in done.stderr
        assert "could not be saved" not in done.stderr
        lines = [line.split() for line in log.read_text(encoding="utf-8").splitlines()]
        kept, taken = (frozenset(key for what, key in lines if what == one) for one in ("kept", "taken"))
        return Ran(done.returncode, done.stdout, done.stderr, kept, taken, arguments[0])

    def resumed(self, *arguments: str, until: tuple[int, int] = (0, 0), **changes: str) -> Ran:
        """`until` is a signal, and after how many pieces it comes."""
        return self.plain(*arguments, "--resume", str(self.folder), until=until, **changes)

    def goes_on(self, *arguments: str, until: tuple[int, int]) -> Ran:
        """What a command comes to that was interrupted once."""
        first = self.resumed(*arguments, until=until)
        if until[0] == SIGKILL:
            assert first.status == -SIGKILL
        else:
            assert first.status in (INTERRUPTED, UNKNOWN, VIOLATED), first.told
            assert f"progress is saved in {self.folder}" in first.told
        second = self.resumed(*arguments)
        assert f"resuming from {self.folder}" in second.told
        assert second.taken
        assert self.folder.exists() == (second.status == UNKNOWN)
        return second


@pytest.fixture
def commands(tmp_path: Path) -> Commands:
    return Commands(tmp_path)


@pytest.fixture
def counting(tmp_path: Path) -> str:
    (tmp_path / "counting.elect").write_text(COUNTING, encoding="utf-8")
    return str(tmp_path / "counting.elect")


@pytest.mark.gate_cases("bmc-raft-SIGINT")
@needs_compiler
@pytest.mark.parametrize(
    ("asked", "until"),
    [
        (SIMULATE, (SIGKILL, 2)),
        (("simulate", "vote_forgotten", "--jobs", "2", "--runs", "30"), (SIGINT, 1)),
        (("tune", "raft", "--start", "150 ms", "--spread", "150 ms", "--heartbeat", "50 ms"), (SIGINT, 30)),
        (("compare", "raft", "--nodes", "2,3", "--trials", "10", "--samples", "100"), (SIGINT, 25)),
        (("bmc", "raft", "--depth", "4"), (SIGINT, 3)),
        (("refines", "production_members", "--sizes", "2,3"), (SIGINT, 30)),
        (("diff", "raft", "prevote", *SMALL), (SIGINT, 1)),
        (("upgrade", "raft", "prevote", "--within", "2 nodes, term <= 1"), (SIGKILL, 3)),
        (("lease", "redis", "--ttl", "6s"), (SIGINT, 3)),
        (("prove", "raft", "--sizes", "3,any", "--fresh"), (SIGINT, 35)),
    ],
    ids=lambda one: "-".join(one[:2]) if isinstance(one[0], str) else one[0].name,
)
def test_resumed_command_matches_uninterrupted_run(
    commands: Commands, asked: tuple[str, ...], until: tuple[int, int]
) -> None:
    second = commands.goes_on(*asked, "--json", until=until)
    assert not second.kept & second.taken
    assert second.figures == commands.plain(*asked, "--json").figures


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
@needs_compiler
def test_resumed_mutate_matches_uninterrupted_run(commands: Commands, counting: str) -> None:
    asked = "mutate", counting, "--json", "--jobs", "1"
    assert commands.goes_on(*asked, until=(SIGINT, 8)).figures == commands.plain(*asked).figures


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
@needs_compiler
def test_resume_retries_timed_out_mutants(commands: Commands, counting: str) -> None:
    asked = "mutate", counting, "--json", "--jobs", "1", "--check", "few"
    hurried = commands.resumed(*asked, "--each", "0.000001")
    assert hurried.status == UNKNOWN
    assert commands.resumed(*asked).figures == commands.plain(*asked).figures


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@needs_compiler
@pytest.mark.parametrize("command", ["diff", "upgrade"])
def test_search_stopped_by_time_limit_resumes(commands: Commands, command: str) -> None:
    asked = command, "raft", "raft", "--within", "2 nodes, term <= 2"
    assert commands.resumed(*asked, "--time", "0.000001").status == UNKNOWN
    assert list(commands.folder.glob("*.search"))
    again = commands.resumed(*asked)
    assert (again.status, "resuming from" in again.told) == (HOLDS, True)
    assert not commands.folder.exists()


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@needs_compiler
def test_report_and_report_check_resume(commands: Commands, counting: str) -> None:
    report = str(commands.here / "report.html")
    assert commands.goes_on("report", counting, "--with", "all", "--out", report, until=(SIGKILL, 40)).status == HOLDS
    assert ": confirmed" in commands.goes_on("report", "--check", report, until=(SIGINT, 30)).shown


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@needs_compiler
def test_upgrade_check_in_generate_resumes(commands: Commands) -> None:
    asked = "generate", "prevote", "--upgrades", "raft", "--within", "2 nodes, term <= 1"
    assert commands.goes_on(*asked, "--out", str(commands.here / "elector"), until=(SIGINT, 1)).status == HOLDS


def test_prove_and_recheck_resume_and_reject_untrusted_checkpoints(commands: Commands, counting: str) -> None:
    certificate = str(commands.here / "certificate")
    asked = "prove", counting, "--sizes", "3", "--no-search", "--out", certificate
    whole = commands.resumed(*asked)
    assert commands.goes_on(*asked, until=(SIGKILL, len(whole.kept) - 1)).status == HOLDS
    again = "recheck", certificate, "--json"
    assert commands.goes_on(*again, until=(SIGINT, 5)).figures == commands.plain(*again).figures

    theirs = commands.resumed(*again, until=(SIGKILL, 3), ONELEADER_CACHE=str(commands.here / "their cache"))
    mine = commands.resumed(*again)
    assert (mine.status, mine.taken) == (HOLDS, frozenset())
    assert mine.kept >= theirs.kept
    assert "3 saved results in" in mine.told
    assert "will be recomputed" in mine.told

    refutation = next(Path(certificate).glob("3/*.drup"))
    before, manifest = refutation.read_bytes(), Path(certificate) / "manifest.json"
    assert commands.resumed(*again, "--time", "0.0001").status == UNKNOWN
    refutation.write_bytes(codecs.BOM_UTF8 + before)
    sums = (hashlib.sha256(one).hexdigest() for one in (before, refutation.read_bytes()))
    manifest.write_text(manifest.read_text(encoding="utf-8").replace(*sums), encoding="utf-8")
    assert commands.resumed(*again).status == commands.plain(*again).status == VIOLATED

    inside = commands.plain(*again, "--resume", f"{certificate}/kept")
    assert inside.status == BAD_INPUT
    assert "is inside the certificate" in inside.told


def test_checkpoint_is_keyed_by_spec_version_command_and_options(commands: Commands) -> None:
    assert commands.resumed("prove", "ring", "--on", "nowhere").status == BAD_INPUT
    assert not commands.folder.exists()
    commands.resumed(*SIMULATE, until=(SIGKILL, 2))
    before = {file: file.read_bytes() for file in commands.folder.iterdir()}
    changed = commands.here / "raft.elect"
    changed.write_text(list_builtin_specs()["raft"].read_text(encoding="utf-8") + "# more\n", encoding="utf-8")

    def refusal(*asked: str) -> str:
        done = run_cli(*asked, "--resume", commands.folder)
        assert (done.returncode, done.stdout) == (BAD_INPUT, "")
        assert "again to resume" not in done.stderr
        return done.stderr

    assert "--on" in refusal(*SIMULATE, "--on", "nowhere")

    assert "belongs to another spec" in refusal("simulate", str(changed))
    assert "was written by `simulate`, not `bmc`" in refusal("bmc", "raft")
    assert "was written by `simulate`, not `check`" in refusal("check", "raft")
    about = commands.folder / "about.json"
    about.write_text(json.dumps(json.loads(before[about]) | {"oneleader": "0.0.1"}), encoding="utf-8")
    assert "written by version 0.0.1" in refusal(*SIMULATE)
    about.write_bytes(before[about])
    assert {file: file.read_bytes() for file in commands.folder.iterdir()} == before

    assert not commands.resumed(*SIMULATE, "--loss", "0.1", until=(SIGKILL, 1)).taken
    assert len(commands.resumed(*SIMULATE, "--seed", "2").taken) == 1
