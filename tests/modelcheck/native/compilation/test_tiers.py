"""Tiered compilation: the separate engine, and switching to another build during a search."""

import ctypes
import os
import shutil
import subprocess
import sys
import time
from contextlib import ExitStack
from dataclasses import replace
from itertools import cycle

import pytest

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.liveness.graphs import packed_graph
from oneleader.modelcheck.liveness.graphs.arrays import copy_edges
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.native.bindings.engine import NativeSearch, NumberOverflowError, compile_model, compile_tiered
from oneleader.modelcheck.native.compilation import build, tiers
from oneleader.modelcheck.native.compilation.build import OPTIMISED, QUICKLY_COMPILED, UNOPTIMISED, Target
from oneleader.modelcheck.native.compilation.program import Dimensions
from oneleader.modelcheck.native.compilation.tiers import Optimizer, Tier, load_tiered, offer_build, plan_tiers
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.native.generation.emit_context import Goals
from oneleader.report.build import Extras, _list_tool_versions
from tests.compiler import needs_compiler
from tests.modelcheck.native.bindings.search_support import SYMMETRY, oracle
from tests.modelcheck.native.compilation.blocked_compiler import BlockedCompiler
from tests.modelcheck.native.compilation.build_support import with_goals

pytestmark = [pytest.mark.slow, needs_compiler]


@pytest.fixture(scope="module", autouse=True)
def _own_cache(tmp_path_factory):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("ONELEADER_CACHE", str(tmp_path_factory.mktemp("cache")))
        yield


@pytest.fixture(params=["tcc", "cc"])
def first_compiler(request, monkeypatch):
    """Make the unoptimized builds with each of the two compilers."""
    for variable in ("ONELEADER_CC", "CC"):
        monkeypatch.delenv(variable, raising=False)
    if request.param == "cc":
        monkeypatch.setattr(tiers, "find_quick_compiler", lambda: None)
    elif shutil.which("tcc") is None:
        pytest.skip("TinyCC is not installed")
    return request.param


UNOPTIMISED_RUN = DEFAULT_RUN.limit_optimization(UNOPTIMISED)


def unique(emitted, name):
    """Return the model with a text of its own, so that its libraries are not shared with other tests."""
    return replace(emitted, program=replace(emitted.program, model=f"{emitted.program.model}\n/* {name} */"))


def switch_to(library, target):
    build.build_target(target)
    optimizer = Optimizer(library, [Tier(target, 0.0)])
    with optimizer.activate():
        optimizer.poll()


def make_build_rotator(explorer):
    """Return a progress callback that switches the search to the next build each time it is called."""
    paths = cycle([build.build_target(tier.target) for tier in plan_tiers(explorer.emitted.program)[::-1]])

    def rotate(_):
        offer_build(explorer.core, next(paths), b"")

    return rotate


def search(explorer, threads=2):
    with NativeSearch(explorer, Limits(threads=threads)) as running:
        return replace(running.run(), seconds=0.0, bytes=0)


def test_engine_unit_does_not_depend_on_the_model():
    small, large = emit(oracle(2, 1), Reductions()).program, emit(oracle(5, 3), SYMMETRY).program
    assert small.engine_unit == large.engine_unit
    assert small.model_unit != large.model_unit


@pytest.mark.parametrize("sizes", [Dimensions(17, 1, 1, 1), Dimensions(1, 33, 1, 1), Dimensions(1, 1, 257, 1)])
def test_model_that_exceeds_a_capacity_gets_a_larger_engine(sizes):
    program = emit(oracle(2, 1), Reductions()).program
    assert replace(program, dimensions=sizes).engine_unit != program.engine_unit
    assert replace(program, dimensions=Dimensions(16, 32, 256, 1)).engine_unit == program.engine_unit


def test_tiers_respect_the_level_limit():
    program = emit(oracle(2, 1), Reductions()).program
    assert [tier.target.level for tier in plan_tiers(program)] == [
        UNOPTIMISED,
        QUICKLY_COMPILED,
        OPTIMISED,
    ]
    assert [tier.target.level for tier in plan_tiers(program, QUICKLY_COMPILED)] == [
        UNOPTIMISED,
        QUICKLY_COMPILED,
    ]


def test_specialized_engine_is_compiled_with_the_model():
    program = emit(oracle(3, 2), Reductions(fingerprints=1)).program
    assert [tier.target for tier in plan_tiers(program)] == [Target(program.text, OPTIMISED)]


@pytest.mark.parametrize("partial_order", [False, True])
def test_first_tier_needs_no_other_build(first_compiler, partial_order):
    program = unique(emit(oracle(2, 1), Reductions(partial_order=partial_order)), first_compiler).program
    first = plan_tiers(program)[0].target
    load_tiered(program, DEFAULT_RUN)
    assert first.is_quick == (first_compiler == "tcc")
    assert build.find_built(first) is not None
    assert build.find_built(replace(first, is_quick=not first.is_quick)) is None or not shutil.which("tcc")


@pytest.mark.parametrize("script", ["exit 1", 'echo "not a library" > "$4"'], ids=["fails", "cannot be loaded"])
def test_broken_quick_compiler_falls_back_to_the_usual_one(script, tmp_path, monkeypatch):
    for variable in ("ONELEADER_CC", "CC"):
        monkeypatch.delenv(variable, raising=False)
    emitted = unique(emit(oracle(2, 1), Reductions()), script)
    (tmp_path / "tcc").write_text(f"#!/bin/sh\n{script}\n")
    (tmp_path / "tcc").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    assert search(compile_tiered(emitted)) == search(compile_model(emitted, UNOPTIMISED))
    assert not plan_tiers(emitted.program)[0].target.is_quick
    assert build.diagnose_quick_compiler() is not None
    assert "TinyCC" not in _list_tool_versions(Extras())


@pytest.mark.parametrize("first_compiler", ["tcc"], indirect=True)
def test_model_that_the_quick_compiler_rejects_is_compiled_again_aloud(first_compiler):
    program = unique(emit(oracle(2, 1), Reductions()), "*/\n#ifdef __TINYC__\n#error\n#endif\n/*").program
    lines = []
    load_tiered(program, replace(DEFAULT_RUN, report=lines.append))
    assert len(lines) == 1 and "TinyCC" in lines[0]


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
@pytest.mark.parametrize("first_compiler", ["tcc"], indirect=True)
def test_quick_library_leaves_the_stack_unexecutable(first_compiler):
    path = build.build_target(Target("int data[999]; int f(void) { return ++data[998]; }", UNOPTIMISED, is_quick=True))
    script = f"import ctypes; assert ctypes.CDLL({str(path)!r}).f() == 1; print(open('/proc/self/maps').read())"
    maps = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True).stdout
    assert [line.split()[1] for line in maps.splitlines() if line.endswith("[stack]")] == ["rw-p"]
    assert "TinyCC" in _list_tool_versions(Extras())


def test_chosen_compiler_replaces_the_quick_one(monkeypatch):
    monkeypatch.setenv("ONELEADER_CC", "cc")
    assert not plan_tiers(emit(oracle(2, 1), Reductions()).program)[0].target.is_quick


def test_series_of_short_searches_gets_an_optimized_build():
    program = unique(emit(oracle(2, 1), Reductions()), "series").program
    load_tiered(program, DEFAULT_RUN)[1].record(1.0)
    load_tiered(program, DEFAULT_RUN)
    assert build.find_built(plan_tiers(program)[1].target) is not None


def test_best_cached_tier_is_loaded():
    program = unique(emit(oracle(2, 1), Reductions()), "cached").program
    levels = plan_tiers(program)
    build.build_target(levels[1].target)
    load_tiered(program, DEFAULT_RUN)
    assert build.find_built(levels[0].target) is None


def test_long_search_skips_the_unoptimized_tier():
    program = unique(emit(oracle(2, 1), Reductions()), "long").program
    levels = plan_tiers(program)
    load_tiered(program, DEFAULT_RUN, expect_long_search=True)
    assert [build.find_built(tier.target) is not None for tier in levels] == [False, True, False]


@pytest.mark.usefixtures("first_compiler")
def test_every_tier_gives_the_same_outcome():
    emitted = unique(emit(oracle(3, 3), SYMMETRY), "outcome")
    expected = search(compile_model(emitted, UNOPTIMISED))
    explorer = compile_tiered(emitted, UNOPTIMISED_RUN)
    assert search(explorer) == expected
    for tier in plan_tiers(emitted.program)[1:]:
        switch_to(explorer.core, tier.target)
        assert search(explorer) == expected


@pytest.mark.usefixtures("first_compiler")
def test_switch_during_a_search_keeps_the_counts():
    emitted = unique(emit(oracle(3, 3), Reductions()), "switch")
    explorer = compile_tiered(emitted, UNOPTIMISED_RUN)
    with NativeSearch(explorer, Limits(threads=2)) as running:
        outcome = running.run(make_build_rotator(explorer), every=0.001)
    assert (outcome.status, outcome.states, outcome.steps) == (Status.EXHAUSTED, 194_179, 639_858)


def test_partial_order_reduction_uses_the_standard_engine():
    plain, reduced = (emit(oracle(3, 2), Reductions(partial_order=is_on)).program for is_on in (False, True))
    assert plan_tiers(reduced)[0].engine == plain.engine_unit


@pytest.mark.exhaustive_cases("cc")
@pytest.mark.usefixtures("first_compiler")
def test_switch_during_a_reduced_search_keeps_the_outcome():
    emitted = unique(emit(oracle(3, 4), Reductions(partial_order=True)), "reduced")
    explorer = compile_tiered(emitted, UNOPTIMISED_RUN)
    with NativeSearch(explorer, Limits(threads=2)) as running:
        outcome = running.run(make_build_rotator(explorer), every=0.001)
    assert outcome.status is Status.EXHAUSTED
    assert replace(outcome, seconds=0.0, bytes=0) == search(compile_model(emitted))


@pytest.mark.usefixtures("first_compiler")
def test_switch_during_a_liveness_search_keeps_the_graph():
    emitted = with_goals(oracle(3, 1))
    goals = Goals((emitted.layout.model.protocol.properties[0].expression,) * 2)
    model = compile_with_goals(emitted.layout.model, goals, emitted.reductions, run=UNOPTIMISED_RUN)

    def edges(halfway):
        with (
            packed_graph.open_graph(model, Limits()) as reached,
            packed_graph.open_graph(model, Limits(), symmetric=False) as calm,
        ):
            reached.add_reachable_states()
            calm.seed(reached)
            assert not calm.explore(Phase.CALM, pause=10)
            halfway()
            calm.explore(Phase.CALM)
            found = copy_edges(calm)
            return [part.tolist() for part in (found.origin, found.target, found.action, found.shifts)], calm.bounds

    faster = plan_tiers(model.explorer.emitted.program)[1].target
    assert edges(lambda: None) == edges(lambda: switch_to(model.core, faster))


@pytest.mark.usefixtures("first_compiler")
def test_long_search_switches_to_the_next_tier(monkeypatch):
    """The second tier reports an overflow and has no steps, so only a switch can end this search."""
    emitted = unique(emit(oracle(5, 9), Reductions()), "endless")
    head = "static void model_expand(struct worker *w, const uint64_t *state)\n{"
    assert head in emitted.program.model
    broken = replace(emitted.program, model=emitted.program.model.replace(head, f"{head} times(INT64_MAX, 2); return;"))
    levels = [plan_tiers(emitted.program)[0], replace(plan_tiers(broken)[1], after_cpu_seconds=0.001)]
    slowed = levels[0].target.text.replace(head, f"int usleep(unsigned);\n{head} usleep(1000);")
    levels[0] = replace(levels[0], target=replace(levels[0].target, text=slowed))
    monkeypatch.setattr(tiers, "plan_tiers", lambda *_: levels)
    with pytest.raises(NumberOverflowError):
        search(compile_tiered(emitted), threads=1)


def test_optimizer_waits_until_the_search_has_run_long_enough(monkeypatch):
    monkeypatch.setattr(tiers, "Build", pytest.fail)
    optimizer = Optimizer(ctypes.CDLL(None), [Tier(Target("int x;", OPTIMISED), 1.0)])
    with optimizer.activate():
        optimizer.record(0.9)
        optimizer.poll()


def test_failed_optimization_is_ignored():
    optimizer = Optimizer(ctypes.CDLL(None), [Tier(Target("this is not C", OPTIMISED), 0.0)])
    with optimizer.activate():
        while optimizer._tiers:
            optimizer.poll()
            time.sleep(0.01)


def test_end_of_search_stops_the_optimizing_compiler(tmp_path, monkeypatch):
    compiler = BlockedCompiler(tmp_path, monkeypatch)
    optimizer = Optimizer(ctypes.CDLL(None), [Tier(Target("int x;", OPTIMISED), 0.0)])
    with ExitStack() as stack:
        with optimizer.activate():
            optimizer.poll()
            pipe = stack.enter_context(compiler.started())
        compiler.assert_stopped(pipe)


def test_initializing_a_library_again_does_not_disturb_its_search():
    explorer = compile_tiered(emit(oracle(3, 3), Reductions(partial_order=True)), UNOPTIMISED_RUN)

    def initialize(_):
        compile_tiered(explorer.emitted, UNOPTIMISED_RUN)

    with NativeSearch(explorer, Limits(threads=1)) as running:
        outcome = running.run(initialize, every=0.001)
    assert replace(outcome, seconds=0.0, bytes=0) == search(explorer, threads=1)


def test_long_search_keeps_the_first_build_if_an_optimized_one_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    planned = [tiers.Tier(tiers.Target("", level), 0.0) for level in (tiers.UNOPTIMISED, tiers.QUICKLY_COMPILED)]

    def load_first(tier: tiers.Tier, _: object) -> str:
        if tier is not planned[0]:
            raise tiers.CompilationError("no space left on device")
        return "first build"

    monkeypatch.setattr(tiers, "plan_tiers", lambda *_: planned)
    monkeypatch.setattr(tiers, "_load_tier", load_first)
    monkeypatch.setattr(tiers, "Optimizer", lambda _, later, __: later)
    assert tiers.load_tiered(None, tiers.RunContext(), expect_long_search=True) == ("first build", [])
