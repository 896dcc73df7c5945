"""`oneleader compare` as a person runs it."""

import csv
import importlib.util
import io
import json
import os
import re
import signal
import subprocess
import time
from functools import partial
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from tests.docs.schemas import build_exact_schema
from tests.paths import ROOT
from tests.support.commands import cli_command, run_cli

pytestmark = pytest.mark.slow

RAFT = str(ROOT / "spec" / "protocols" / "raft.elect")
RING = str(ROOT / "spec" / "protocols" / "ring.elect")
HALF = str(ROOT / "spec" / "broken" / "half_is_enough.elect")
SMALL = ("--nodes", "2,3", "--bounds", "term <= 1", "--trials", "40", "--samples", "200", "--time", "100")
SEARCH = (*SMALL, "--no-prove")
VALIDATOR = Draft202012Validator(build_exact_schema("compare"))


run = partial(run_cli, "compare", cwd=ROOT)


def run_here(*arguments: str) -> tuple[int, str]:
    """Return the exit status and the output of a run without worker processes."""
    done = run(*arguments, "--jobs", "1")
    return done.returncode, done.stdout


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_compare_writes_table_plot_and_csv(tmp_path: Path) -> None:
    picture, lines_of_sizes = tmp_path / "sizes.svg", tmp_path / "sizes.csv"
    done = run(RAFT, *SEARCH, "--verbose", "--plot", str(picture), "--csv", str(lines_of_sizes))
    assert (done.returncode, done.stderr.split()[:2]) == (0, ["Stage", "Model"])
    lines = {line[:32].strip(): line[32:].split() for line in done.stdout.splitlines()}
    assert lines["raft"] == ["2", "nodes", "3", "nodes"]
    assert lines["smallest quorum"] == ["2", "2"]
    assert lines["crashes tolerated"] == ["0", "1"]
    assert lines["partitions tolerated"] == ["0", "of", "1", "1", "of", "2"]
    assert lines["availability (node uptime 99 %)"] == ["98.01", "%", "99.9702", "%"]
    assert lines["acknowledgements per write"] == ["1", "1"]
    assert lines["model check (term <= 1)"] == ["holds", "holds"]
    assert lines["proof without bounds"][:2] == ["not", "asked"]
    assert re.search(r"^3 nodes tolerate 1 crash, while 2 nodes tolerate none\. Costs: ", done.stdout, re.MULTILINE)
    assert "seeds 1 to 40" in done.stdout
    assert picture.read_text(encoding="utf-8").startswith("<?xml")
    two, three = csv.DictReader(io.StringIO(lines_of_sizes.read_text(encoding="utf-8")))
    assert (two["crashes_survived"], three["crashes_survived"]) == ("0", "1")
    assert three["partitions_survived_shapes"] == "[2] | 1"


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_compare_json_is_independent_of_job_count() -> None:
    def told(status: int, printed: str) -> Any:
        found = json.loads(printed)
        VALIDATOR.validate(found)
        assert found["exit_status"] == status == 0
        return without_times(found)

    one = told(*run_here(RAFT, *SEARCH, "--json"))
    elsewhere = run(RAFT, *SEARCH, "--json", "--jobs", "2")
    assert told(elsewhere.returncode, elsewhere.stdout) == one
    two, three = one["sizes"]
    assert (two["election"]["without_leader"], three["election"]["without_leader"]) == (40, 0)
    assert three["crashes"] | {"scenarios": None} == {
        "survived": 1,
        "exact": True,
        "of_kind": {"node": {"survived": 1, "exact": True}},
        "scenarios": None,
    }
    assert [each["winners"] for each in three["partitions"]["scenarios"]] == [[0], []]


def without_times(found: Any) -> Any:
    """What is to be the same in each run: all but how long it took."""
    if isinstance(found, dict):
        is_measured = "messages_per_second" in found
        return {key: without_times(value) for key, value in found.items() if key != "seconds" or is_measured}
    return [without_times(one) for one in found] if isinstance(found, list) else found


def test_compare_reports_violated_spec() -> None:
    few = ("--bounds", "term <= 1", "--trials", "20", "--samples", "200", "--time", "100")
    status, printed = run_here(HALF, "--nodes", "4", "--verbose", *few)
    assert status == 1
    assert "4 nodes: the protocol violates a property (" in printed
    assert "tolerated" not in printed


def test_compare_tests_what_its_time_limit_leaves_unknown() -> None:
    limits = "--bounds", "term <= 4", "--time", "0.01", "--no-prove"
    _, printed = run_here(RAFT, "--nodes", "5", "--trials", "20", "--samples", "200", *limits, "--json")
    (size,) = json.loads(printed)["sizes"]
    assert (size["check"]["answer"], size["crashes"]["survived"]) == ("unknown", None)
    assert (size["evidence"], size["tested"]["crashes"]["survived"]) == ("tested", 2)


def test_compare_reports_that_ring_never_reelects() -> None:
    status, printed = run_here(RING, "--nodes", "3", "--trials", "3", "--time", "100")
    assert status == 0
    assert "with no process down, some states keep their current leader, and no way was found to replace" in " ".join(
        printed.split()
    )
    assert "never" in printed


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_compare_prove_option_proves_each_size() -> None:
    done = run(RAFT, *SMALL, "--json", "--prove")
    assert [one["proof"]["status"] for one in json.loads(done.stdout)["sizes"]] == ["proved", "proved"]


def test_plot_without_matplotlib_prints_install_hint(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    found = importlib.util.find_spec
    monkeypatch.setattr(importlib.util, "find_spec", lambda name: None if name == "matplotlib" else found(name))
    done = run_cli("compare", RAFT, "--plot", str(tmp_path / "sizes.svg"))
    assert done.returncode == 3
    assert "pip install matplotlib" in done.stderr


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        ((RAFT, "--nodes", "1,3"), "--nodes: invalid size '1'; expected numbers from 2 to 9, such as 3,4,5"),
        ((RAFT, "--nodes", "3,10"), "--nodes: invalid size '10'"),
        ((RAFT, "--nodes", "three"), "--nodes: invalid size 'three'"),
        ((RAFT, "--nodes", "3,3"), "--nodes: a size is listed twice"),
        ((RAFT, "--bounds", "term <= many"), "expected a number"),
        ((RAFT, "--bounds", "4 nodes"), "--bounds: expected only bounds, such as 'term <= 2'"),
        ((RAFT, "--bounds", "term <= 1, 3 nodes"), "--bounds: expected only bounds, such as 'term <= 2'; pass the"),
        ((RAFT, "--delay", "soon"), "--delay: invalid distribution 'soon'; expected `1 ms`"),
        ((RAFT, "--store", "2 ms .. 1 ms"), "--store: invalid range '2 ms .. 1 ms'"),
        ((RAFT, "--round-trips", "/nowhere/rtt.txt"), "--round-trips: /nowhere/rtt.txt: No such file or directory"),
        (
            (RAFT, "--round-trips", "x", "--delay", "1 ms"),
            "--round-trips: cannot be combined with --delay",
        ),
        ((RAFT, "--loss", "1"), "--loss: expected a probability of at least 0 and less than 1"),
        ((RING, "--loss", "0.1"), "--loss: this spec's network has no message loss"),
        ((RAFT, "--timer", "election"), "--timer: invalid value 'election'; expected NAME=DURATION"),
        ((RAFT, "--timer", "vote=1 s"), "--timer: unknown timer `vote`; the spec has election, heartbeat"),
        ((RAFT, "--timer", "election=0 ms"), "--timer: election: the duration '0 ms' must be greater than zero"),
        ((RAFT, "--availability", "1"), "--availability: expected a fraction between 0 and 1"),
        ((RAFT, "--trials", "0"), "--trials: expected 1 or more"),
        ((RAFT, "--samples", "0"), "--samples: expected 1 or more"),
        ((RAFT, "--jobs", "0"), "--jobs: expected 1 or more"),
        ((RAFT, "--time", "0"), "--time: expected more than 0 seconds"),
        ((RAFT, "--plot", "sizes.pdf"), "--plot: sizes.pdf: the file name must end in .svg or .png"),
        ((RAFT, "--plot", "/nowhere/sizes.svg"), "--plot: cannot write /nowhere/sizes.svg: expected a file name"),
        ((RAFT, "--csv", "/nowhere/sizes.csv"), "--csv: cannot write /nowhere/sizes.csv: expected a file name"),
        (("nowhere.elect",), "nowhere.elect: No such file or directory"),
    ],
)
def test_compare_rejects_invalid_options(arguments: tuple[str, ...], said: str) -> None:
    done = run_cli("compare", *arguments)
    assert done.returncode == 2
    assert said in done.stderr
    assert done.stdout == ""


def test_compare_rejects_spec_without_check_or_leader(tmp_path: Path) -> None:
    text = Path(RAFT).read_text(encoding="utf-8")
    without = tmp_path / "without_checks.elect"
    without.write_text(re.sub(r"^check .*?(?=\n\S|\Z)", "", text, flags=re.MULTILINE | re.DOTALL), encoding="utf-8")
    done = run_cli("compare", str(without))
    assert done.returncode == 2
    assert "`compare` uses the bounds of the spec's first check" in done.stderr
    nobody = tmp_path / "nobody.elect"
    nobody.write_text(
        "protocol nobody\nprocess node:\n    on: bool = false\naction go:\n    on := true\n", encoding="utf-8"
    )
    done = run_cli("compare", str(nobody))
    assert done.returncode == 2
    assert "has no `leader` declaration" in done.stderr


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_ctrl_c_stops_compare_and_its_workers() -> None:
    process = subprocess.Popen(
        cli_command("compare", RAFT, "--trials", "1000000", "--progress", "--jobs", "2", "--json", "--no-prove"),
        cwd=ROOT,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.default_int_handler),
    )
    assert process.stderr is not None
    told = ""
    while "no process down" not in told:
        assert process.poll() is None
        told += process.stderr.read(1)
    time.sleep(0.2)
    process.send_signal(signal.SIGINT)
    said, complained = process.communicate(timeout=30)
    assert process.returncode == 130
    assert "Traceback" not in complained
    assert said == ""
    with pytest.raises(ProcessLookupError):
        os.killpg(process.pid, 0)
