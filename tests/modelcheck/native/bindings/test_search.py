"""The native search itself: known counts, threads, limits, traces; and its compiler."""

import os
import subprocess
import sys
from pathlib import Path
from threading import Timer

import pytest

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits, Outcome, Progress, Status
from oneleader.modelcheck.native.bindings.engine import NativeSearch, build_explorer
from oneleader.modelcheck.native.compilation import build
from oneleader.modelcheck.semantics.model import Model
from tests.modelcheck.native import models
from tests.modelcheck.native.bindings.search_support import SYMMETRY, oracle
from tests.paths import PYTHONPATH

pytestmark = pytest.mark.slow


def run(model: Model, reductions: Reductions, limits: Limits) -> Outcome:
    with NativeSearch(build_explorer(model, reductions), limits) as search:
        return search.run()


@pytest.mark.parametrize(
    ("nodes", "terms", "states", "orbits", "steps", "orbit_steps", "depth"),
    [
        (3, 2, 6_140, 1_061, 18_867, 3_269, 13),
        (3, 3, 194_179, 32_514, 639_858, 107_204, 19),
        (4, 1, 845, 67, 2_572, 205, 9),
        (4, 2, 114_801, 5_386, 497_156, 23_355, 17),
        (5, 1, 8_138, 168, 32_050, 670, 11),
    ],
)
@pytest.mark.parametrize("threads", [1, 2, 5])
def test_state_counts_match_oracle(
    nodes: int, terms: int, states: int, orbits: int, steps: int, orbit_steps: int, depth: int, threads: int
) -> None:
    model = oracle(nodes, terms)
    limits = Limits(threads=threads)
    plain, symmetric = run(model, Reductions(), limits), run(model, SYMMETRY, limits)
    assert (plain.status, plain.states, plain.steps, plain.depth) == (Status.EXHAUSTED, states, steps, depth)
    assert (symmetric.status, symmetric.states, symmetric.steps, symmetric.depth) == (
        Status.EXHAUSTED,
        orbits,
        orbit_steps,
        depth,
    )
    assert sum(plain.levels) == states


def test_same_violation_with_any_number_of_threads() -> None:
    model = models.model(models.LOCK, (2, 2), {"counter": 1, "token": 2})
    native = build_explorer(model)
    found = []
    for threads in (1, 2, 4):
        with NativeSearch(native, Limits(threads=threads)) as search:
            outcome = search.run()
            assert outcome.status is Status.VIOLATION
            (hit,) = outcome.violations
            found.append((outcome.states, outcome.levels, outcome.hits, search.trace(hit)))
            assert search.states() == [], "there is memory for one search, not for two"
    assert found[0] == found[1] == found[2]


def test_search_respects_memory_limit() -> None:
    outcome = run(oracle(3, 3), Reductions(), Limits(memory_bytes=2 << 20))
    assert outcome.status is Status.MEMORY
    assert 1_000 < outcome.states < 194_179
    assert outcome.bytes <= 3 << 20


@pytest.mark.parametrize("threads", [1, 2])
def test_search_stops_on_time_limit_or_cancel(threads: int) -> None:
    endless = models.model(models.MAPS, (3,))
    outcome = run(endless, Reductions(), Limits(threads=threads, seconds=0.1))
    assert outcome.status is Status.TIME
    assert 0 < outcome.seconds < 2
    with NativeSearch(build_explorer(endless, Reductions()), Limits(threads=threads)) as search:
        timer = Timer(0.1, search.cancel)
        timer.start()
        seen: list[Progress] = []
        outcome = search.run(seen.append, every=0.02)
        timer.join()
    assert outcome.status is Status.CANCELLED
    assert outcome.states > 0
    assert seen
    assert seen[-1].states <= outcome.states


def test_library_is_built_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    text = "int answer(void) { return 42; }"
    first = build.build(text)
    assert build.build(text) == first
    assert [path.name for path in tmp_path.iterdir()] == [first.name]


def test_build_raises_without_compiler(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("CC", raising=False)
    monkeypatch.setattr("importlib.util.find_spec", lambda name: None)
    with pytest.raises(build.CompilerNotFoundError):
        build.build("int x;")


def test_compile_error_leaves_cache_empty(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    with pytest.raises(build.CompilationError):
        build.build("this is not C")
    assert not list(tmp_path.iterdir())


@pytest.mark.external("gcc", "clang", "zig")
@pytest.mark.parametrize("compiler", ["gcc", "clang", pytest.param(f"{sys.executable} -m ziglang cc", id="zig")])
def test_alternative_compilers_give_same_state_count(
    compiler: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    monkeypatch.setenv("ONELEADER_CC", compiler)
    assert run(oracle(3, 2), SYMMETRY, Limits(threads=2)).states == 1_061


def test_generated_c_does_not_depend_on_hash_seed() -> None:
    """Or it would be compiled each time: sets must not be gone through in an order that differs between runs."""
    program = (
        "import hashlib; from tests.modelcheck.native.bindings.search_support import oracle; "
        "from oneleader.modelcheck.native.generation.emit import emit; "
        "from oneleader.modelcheck.analysis.reductions import compute_reductions; model = oracle(3, 2); "
        "print(hashlib.sha256(emit(model, compute_reductions(model)).text.encode()).hexdigest())"
    )
    texts = {
        subprocess.run(
            [sys.executable, "-c", program],
            env={**os.environ, "PYTHONHASHSEED": seed, "PYTHONPATH": PYTHONPATH},
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        for seed in ("1", "2", "3")
    }
    assert len(texts) == 1
