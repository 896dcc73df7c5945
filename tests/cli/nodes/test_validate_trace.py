"""`oneleader validate-trace` as a person runs it."""

import json
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from oneleader.generated.raft.node import PROCESS
from oneleader.modelcheck.trace_validation.trace_file import read_traces
from oneleader.modelcheck.trace_validation.validate import validate
from oneleader.runtime.configuration.reading import Settings, read_config, settings_of
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.replica import TakenStep
from oneleader.runtime.replica.step_down import resign
from oneleader.runtime.replica.trace import record_trace
from oneleader.runtime.simulation.cluster import cluster_of
from oneleader.spec.analysis.identity import spec_names
from tests.docs.schemas import build_exact_schema
from tests.modelcheck.trace_validation.runs import RAFT, Files, edit_line, simulated
from tests.paths import ROOT
from tests.support.commands import Result, run_cli

SPEC = "spec/protocols/raft.elect"
SCHEMA = build_exact_schema("validate-trace")
FILES = simulated(4)


def run(*arguments: str, spec: str = SPEC) -> Result:
    return run_cli("validate-trace", spec, *arguments, cwd=ROOT)


def write_traces(folder: Path, files: Files) -> list[str]:
    for name, text in files.items():
        (folder / name).write_bytes(text)
    return [str(folder / name) for name in sorted(files)]


def make_corrupt_run() -> tuple[Files, str, int]:
    """A run in which a node that received a message from a leader has leapt to another term."""
    file = "node1.ndjson"
    lines = FILES[file].splitlines()
    number = next(n for n, line in enumerate(lines, 1) if b'"receive"' in line and b"heartbeat" in line and n > 20)
    return edit_line(FILES, file, number, lambda line: line["state"].update(term=77)), file, number


def test_validate_trace_accepts_conforming_run(tmp_path: Path) -> None:
    done = run(*write_traces(tmp_path, FILES))
    assert (done.returncode, done.stderr) == (0, "")
    steps = sum(line.startswith(b'{"event"') for text in FILES.values() for line in text.splitlines())
    sha = RAFT.source.sha256[:12]
    assert done.stdout.endswith(f"{steps:,} steps of 3 processes conform to raft (spec {sha})\n")


def test_validate_trace_reports_truncated_line(tmp_path: Path) -> None:
    files = {**FILES, "node1.ndjson": FILES["node1.ndjson"][:-10]}
    done = run(*write_traces(tmp_path, files))
    assert done.returncode == 0
    assert "is incomplete: the process was killed while writing it" in done.stdout


def test_validate_trace_reports_first_nonconforming_step(tmp_path: Path) -> None:
    files, file, number = make_corrupt_run()
    done = run(*write_traces(tmp_path, files))
    assert (done.returncode, done.stderr) == (1, "")
    assert (
        f"{tmp_path / file}:{number}: the spec does not allow this step: the step leads to a different state"
    ) in done.stdout
    assert "-> 77" in done.stdout
    assert "node1:" in done.stdout
    assert "before these steps" in done.stdout
    assert ", but the step above does not" in done.stdout


def test_validate_trace_json_matches_schema(tmp_path: Path) -> None:
    validator = Draft202012Validator(SCHEMA)
    good = json.loads(run(*write_traces(tmp_path, FILES), "--json").stdout)
    files, file, number = make_corrupt_run()
    done = run(*write_traces(tmp_path, files), "--json")
    bad = json.loads(done.stdout)
    cut = json.loads(
        run(*write_traces(tmp_path, {**FILES, "node1.ndjson": FILES["node1.ndjson"][:-10]}), "--json").stdout
    )
    for said in (good, bad, cut):
        validator.validate(said)
    assert (good["answer"], good["exit_status"], good["refused"]) == ("behaviour", 0, None)
    assert (bad["answer"], bad["exit_status"], done.returncode) == ("no behaviour", 1, 1)
    assert (bad["refused"]["file"], bad["refused"]["line"]) == (str(tmp_path / file), number)
    assert len(cut["cut"]) == 1
    for place in ((), ("refused",), ("refused", "leading_up", 0)):
        assert not validator.is_valid(with_more(bad, place))


def with_more(said: Any, place: tuple[str | int, ...]) -> Any:
    copied = json.loads(json.dumps(said))
    part = copied
    for key in place:
        part = part[key]
    part["more"] = 1
    return copied


@pytest.mark.parametrize(
    ("change", "said"),
    [
        (lambda text: text.replace(b'"protocol":"raft"', b'"protocol":"ring"'), ":1: this is a trace of ring"),
        (
            lambda text: text.replace(RAFT.source.sha256.encode(), b"0" * 64).replace(
                spec_names(RAFT)[0].encode(), b"1:0"
            ),
            ":1: the node ran a spec that is not equivalent",
        ),
        (
            lambda text: text.replace(b'"oneleader-trace":2', b'"oneleader-trace":9'),
            ":1: unsupported trace version 9; the latest supported is 2",
        ),
        (lambda text: text.replace(b'"step":3', b'"step":x'), ":4: invalid step"),
        (lambda text: text.replace(b'"follower"', b'"king"', 1), ':2: role: "king" is no'),
        (lambda text: text.replace(b'"process":["node",0]', b'"process":["node",8]'), ":1: unknown process node9"),
        (lambda text: b"", ":1: the file has no header line"),
    ],
)
def test_validate_trace_rejects_malformed_file(change: Any, said: str, tmp_path: Path) -> None:
    files = {**FILES, "node1.ndjson": change(FILES["node1.ndjson"])}
    done = run(*write_traces(tmp_path, files))
    assert (done.returncode, done.stdout) == (2, "")
    assert f"node1.ndjson{said}" in done.stderr


def test_validate_trace_rejects_mismatched_or_missing_files(tmp_path: Path) -> None:
    paths = write_traces(tmp_path, FILES)
    (tmp_path / "again").write_bytes(FILES["node1.ndjson"])
    done = run(*paths, str(tmp_path / "again"))
    assert done.returncode == 2
    assert "put all runs of a process in one file" in done.stderr
    done = run(*paths[1:])
    assert done.returncode == 2
    assert "no trace of node1 was given" in done.stderr
    done = run(str(tmp_path / "nowhere"))
    assert (done.returncode, "nowhere" in done.stderr) == (2, True)


# What the recorder writes --------------------------------------------------------------------------------------------


def settings_for(folder: Path, node: str) -> Settings:
    path = folder / f"{node}.toml"
    members = "".join(f'node{n} = "127.0.0.1:{7000 + n}"\n' for n in (1, 2, 3))
    path.write_text(
        f'cluster = "c"\nnode = "{node}"\nstate = "{folder / node}"\n[members]\n{members}', encoding="utf-8"
    )
    return settings_of(read_config(path), {"node": PROCESS})


def test_recorder_files_validate_after_kill_and_restart(tmp_path: Path) -> None:
    """With a line that was cut off when the process was killed, and a run after it."""
    sinks: dict[Name, Any] = {}
    contexts: dict[Name, Any] = {}

    def seen(name: Name, took: TakenStep) -> None:
        if took.number == 1:
            contexts[name] = record_trace(tmp_path / f"{name}.ndjson", settings_for(tmp_path, str(name)), PROCESS)
            sinks[name] = contexts[name].__enter__()
        sinks[name](took)

    cluster = cluster_of({"node": PROCESS}, {"node": 3}, 7, seen=seen)
    cluster.run(3)
    victim = next(iter(cluster.members))
    cluster.kill(victim)
    contexts[victim].__exit__(None, None, None)
    path = tmp_path / f"{victim}.ndjson"
    path.write_bytes(path.read_bytes()[:-7])
    cluster.run(1)
    cluster.start(victim)
    cluster.run(2)
    cluster.close()
    for context in contexts.values():
        context.__exit__(None, None, None)
    texts = [(str(one), one.read_bytes()) for one in sorted(tmp_path.glob("*.ndjson"))]
    found = validate(RAFT, read_traces(texts, RAFT))
    assert found.refusal is None
    assert [place.file for place in found.cut] == [str(path)]
    assert texts[0][1].count(b'"oneleader-trace"') == 2


def test_deliberate_leader_restart_starts_new_run_in_trace_file(tmp_path: Path) -> None:
    names = [Name("node", number) for number in range(3)]
    with ExitStack() as stack:
        sinks = {
            name: stack.enter_context(
                record_trace(tmp_path / f"{name}.ndjson", settings_for(tmp_path, str(name)), PROCESS)
            )
            for name in names
        }
        cluster = cluster_of({"node": PROCESS}, {"node": 3}, 7, seen=lambda name, took: sinks[name](took))
        assert cluster.run(10, lambda: bool(cluster.confirmed_leaders()))
        former = next(iter(cluster.confirmed_leaders()))
        replica = cluster.members[former].replica
        assert replica is not None and resign(replica, ())
        cluster.run(3)
        cluster.close()
    texts = [(str(tmp_path / f"{name}.ndjson"), (tmp_path / f"{name}.ndjson").read_bytes()) for name in names]
    assert validate(RAFT, read_traces(texts, RAFT)).refusal is None
    assert [text.count(b'"oneleader-trace"') for _, text in texts] == [1 + (name == former) for name in names]


def test_recorder_stops_and_logs_on_write_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    taken: list[TakenStep] = []
    cluster_of({"node": PROCESS}, {"node": 3}, 7, seen=lambda _, took: taken.append(took)).close()

    def full(*_: object) -> None:
        raise OSError(28, "No space left on device")

    with record_trace(tmp_path / "trace", settings_for(tmp_path, "node1"), PROCESS) as record:
        monkeypatch.setattr("oneleader.runtime.replica.trace._append", full)
        record(taken[0])
        monkeypatch.undo()
        record(taken[0])  # it does not go on after a gap
    assert (tmp_path / "trace").read_bytes().count(b"\n") == 1
    assert "ends before step 1: [Errno 28] No space left on device" in caplog.text
