"""Validation with a temporary file gives the same results as in memory, and its memory does not grow."""

import errno
import json
import os
import tracemalloc
from random import Random
from types import SimpleNamespace

import pytest

from bench.checker.traces import SPEC, write_traces
from oneleader.modelcheck.render.validation_json import validation_to_json
from oneleader.modelcheck.trace_validation import causal_order, spool
from oneleader.modelcheck.trace_validation.spool import Storage
from oneleader.modelcheck.trace_validation.trace_file import InvalidTraceError, read_traces
from oneleader.modelcheck.trace_validation.validate import validate
from tests.modelcheck.trace_validation.runs import RAFT, protocol_of, simulated
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _small_buffers(monkeypatch):
    monkeypatch.setattr(spool, "CHUNK_ITEMS", 7)
    monkeypatch.setattr(spool, "MAX_REMEMBERED", 3)
    monkeypatch.setattr(causal_order, "CACHED_STEPS_PER_PEER", 1)


def damage(files, random):
    """Return the files with one fault, which is often the loss of a run's last line."""
    name = random.choice(sorted(files))
    lines = files[name].splitlines(keepends=True)
    ends = [at - 1 for at, line in enumerate(lines) if at and b"oneleader-trace" in line]
    at, end = random.randrange(1, len(lines)), random.choice([*ends, len(lines) - 1])
    step = json.loads(lines[at])
    moved = json.dumps({**step, "letter": step["letter"] + random.randint(-9, 9)} if "letter" in step else step)
    edits = [
        (end, b""),
        (end, lines[end][:20] + b"\n"),
        (at, b""),
        (at, b"\n" + lines[at]),
        (at, moved.encode() + b"\n"),
    ]
    place, lines[place] = random.choice(edits)
    return {**files, name: b"".join(lines[: at if random.random() < 0.1 else None])}


def judge(files, storage):
    texts = [(name, text if storage is None else text.splitlines(keepends=True)) for name, text in files.items()]
    try:
        return validation_to_json(validate(RAFT, read_traces(texts, RAFT, storage=storage)))
    except InvalidTraceError as error:
        return {"answer": str(error), "lost": []}


def test_storage_does_not_change_the_result():
    files, results = simulated(1), []
    for seed in range(25):
        damaged = damage(files, Random(seed))
        with Storage() as storage:
            results.append(judge(damaged, storage))
        assert results[-1] == judge(damaged, None)
    assert {"behaviour", "no behaviour"} <= {result["answer"] for result in results}
    assert any(result["lost"] for result in results)


@pytest.mark.exhaustive_cases("busy")
@pytest.mark.parametrize("is_busy", [False, True], ids=["idle", "busy"])
def test_memory_does_not_grow_with_the_traces(tmp_path, monkeypatch, is_busy):
    monkeypatch.setattr(spool, "CHUNK_ITEMS", 32)
    protocol = protocol_of(SPEC)

    def measure(rounds):
        _, *paths = write_traces(tmp_path, rounds, is_busy=is_busy)
        texts = [(path.name, path.read_bytes().splitlines()) for path in paths]
        tracemalloc.start()
        try:
            with Storage() as storage:
                assert validate(protocol, read_traces(texts, protocol, storage=storage)).steps == 3 + 5 * rounds
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    measure(1)
    assert measure(1500) < 1.3 * measure(150)


def test_full_disk_is_bad_input(tmp_path, monkeypatch):
    def refuse():
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    paths = write_traces(tmp_path, 20, is_busy=False)
    monkeypatch.setattr(spool, "tempfile", SimpleNamespace(TemporaryFile=refuse))
    result = run_cli("validate-trace", *map(str, paths))
    assert result.returncode == 2 and "TMPDIR" in result.stderr
