"""What the command line asks for: what makes no sense is refused, before anything is measured."""

import importlib.util
from pathlib import Path
from typing import Any

import pytest
from click.exceptions import Exit

from oneleader.cli.options.sizing import TuneOptions
from oneleader.cli.sizing.tune import run
from tests.paths import ROOT

RAFT = "spec/protocols/raft.elect"


@pytest.fixture(autouse=True)
def at_the_root(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(ROOT)


@pytest.mark.parametrize(
    ("spec", "asked", "said"),
    [
        (
            "spec/protocols/ring.elect",
            {},
            "ring.elect: the spec has no timers to tune",
        ),
        (
            "spec/broken/bully.elect",
            {},
            "cannot tell which of the timers announcement, answer, suspicion starts elections",
        ),
        (RAFT, {"delay": "soon"}, "--delay: invalid distribution 'soon'; expected `1 ms`"),
        (RAFT, {"round_trips": Path("none.txt")}, "--round-trips: none.txt: No such file or directory"),
        (RAFT, {"round_trips": Path("x"), "delay": "1 ms"}, "--round-trips and --delay both set the message latency"),
        (RAFT, {"heartbeat_timer": "election"}, "--heartbeat-timer: `election` is the election timer (the spec's"),
        (RAFT, {"loss": 1.0}, "--loss: expected a probability"),
        ("spec/protocols/lock_service.elect", {"duplication": 0.1}, "the spec's network does not allow duplication"),
        (RAFT, {"pauses": "2 min"}, "--pauses: '2 min': say how often"),
        (RAFT, {"round_trips": Path("40")}, "--round-trips: 40: no such file, and not a time with a unit"),
        (RAFT, {"pauses": "1 s often"}, "--pauses: invalid distribution '1 s often'"),
        (
            RAFT,
            {"pauses": "1 s every 0 ms"},
            "--pauses: '1 s every 0 ms': the time between pauses must be greater than 0",
        ),
        (RAFT, {"start": "1 s, x"}, "--start: invalid duration 'x'; expected a list such as"),
        (RAFT, {"spread": "1 s .. 2 s"}, "--spread: '1 s .. 2 s' is a range; expected a list of single durations"),
        (RAFT, {"start": "0 ms"}, "--start: '0 ms' must be greater than 0"),
        (RAFT, {"start": "50 ms", "heartbeat": "60 ms"}, "must be shorter than a --start value"),
        (RAFT, {"heartbeat_timer": "none", "heartbeat": "60 ms"}, "--heartbeat: no heartbeat timer was found"),
        (RAFT, {"false_elections": 0.0}, "--false-elections: expected a finite number of elections per day"),
        (RAFT, {"jobs": 0}, "--jobs: expected 1 or more"),
        (RAFT, {"within": "1 node"}, "--within: failover needs at least two nodes"),
        (RAFT, {"within": "3 nodes, term <= 2"}, "--within: a simulation has no bounds"),
        (RAFT, {"plot": Path("all.pdf")}, "--plot: all.pdf: the file name must end in .svg or .png"),
        (RAFT, {"plot": Path("nowhere/all.svg")}, "--plot: nowhere: no such directory"),
        (RAFT, {"csv": Path("docs")}, "--csv: docs is a directory; expected a file"),
    ],
)
def test_tune_rejects_invalid_options(
    spec: str, asked: dict[str, Any], said: str, capsys: pytest.CaptureFixture[str]
) -> None:
    with pytest.raises(Exit) as ended:
        run(TuneOptions(Path(spec), **asked))
    assert ended.value.exit_code == 2
    told = capsys.readouterr()
    assert said in told.err
    assert told.out == ""


def test_plot_without_matplotlib_prints_install_hint(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    monkeypatch.setattr(importlib.util, "find_spec", lambda _: None)
    with pytest.raises(Exit) as ended:
        run(TuneOptions(Path(RAFT), plot=tmp_path / "all.svg"))
    assert ended.value.exit_code == 3
    assert capsys.readouterr().err.startswith("oneleader: --plot needs matplotlib: pip install matplotlib")
