"""A question about the future that goes on from its file comes to what one comes to that was never interrupted."""

from __future__ import annotations

import math
import resource
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from oneleader.modelcheck.analysis import reductions
from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.liveness.futures import Keeping, futures
from oneleader.modelcheck.search.outcome import Limits, Status
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.specs import RAFT, model

pytestmark = [needs_compiler, pytest.mark.slow]


@pytest.mark.parametrize("name", ["a_leader_emerges", "there_is_a_leader"])
@pytest.mark.parametrize("harm", ["none", "torn", "changed"])
def test_each_time_it_gets_further(name: str, harm: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reductions, "time", SimpleNamespace(monotonic=lambda: math.inf))  # they are found in any case
    of = replace(model(RAFT, "4 nodes, term <= 2"), only=frozenset({name}))
    (whole,) = futures(of, Limits(), ALL, native=True)
    sizes: list[int] = []
    keeping = Keeping(tmp_path, pytest.fail)
    while True:
        # So little time that it ends wherever it looks at the clock.
        (found,) = futures(of, Limits(seconds=1e-9 if len(sizes) < 4 else 0), ALL, native=True, keeping=keeping)
        if found.stopped is None:
            break
        assert found.stopped is Status.TIME
        (file,) = tmp_path.iterdir()
        kept = bytearray(file.read_bytes())
        sizes.append(len(kept))
        if len(sizes) == 4 and harm == "torn":
            file.write_bytes(kept[:-5])
        if len(sizes) == 4 and harm == "changed":
            kept[len(kept) // 2 :: 97] = bytes(one ^ 1 for one in kept[len(kept) // 2 :: 97])
            file.write_bytes(kept)
    assert len(sizes) == 4 and sizes == sorted(set(sizes))
    assert replace(found, seconds=0) == replace(whole, seconds=0)
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(("folder", "why"), [(".", "File too large"), ("gone", "No such file or directory")])
def test_a_file_that_lacks_the_last_steps_is_told(folder: str, why: str, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr(reductions, "time", SimpleNamespace(monotonic=lambda: math.inf))
    of = replace(model(RAFT, "4 nodes, term <= 2"), only=frozenset({"a_leader_emerges"}))
    (whole,) = futures(of, Limits(), ALL, native=True)  # it is compiled, too, while files may be large
    said: list[str] = []
    keeping, before = Keeping(tmp_path / folder, said.append), resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (1000, before[1]))
    try:
        (early,) = futures(of, Limits(seconds=1e-9), ALL, native=True, keeping=keeping)
        (found,) = futures(of, Limits(), ALL, native=True, keeping=keeping)
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, before)
    assert early.stopped is Status.TIME and replace(found, seconds=0) == replace(whole, seconds=0)
    assert said == [f"a_leader_emerges: its last steps could not be kept in {keeping.folder}: {why}"]
