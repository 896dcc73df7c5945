"""Background builds: they are reused, and they never outlive their scope."""

from __future__ import annotations

import os
import select
import signal
import subprocess
from contextlib import ExitStack, suppress

import pytest

from oneleader.modelcheck.base.timeout import interrupt_after
from oneleader.modelcheck.liveness import packed_graph
from oneleader.modelcheck.native import build, precompile
from oneleader.modelcheck.native.build import UNOPTIMISED, CompilationError, Target
from oneleader.modelcheck.native.precompile import (
    allow_precompilation,
    finish_build,
    prepare,
    start_build,
    take_prepared,
)
from oneleader.modelcheck.search import checks, engines
from oneleader.modelcheck.search.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Answer, Result
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.overrides import check_from
from oneleader.spec.typecheck import load
from tests.compiler import needs_compiler
from tests.modelcheck.native.blocked_compiler import BlockedCompiler

TARGET = Target("int x;", UNOPTIMISED)


def check_raft(within):
    protocol, _ = load(list_builtin_specs()["raft"])
    return run_check(protocol, check_from(within, protocol, "--within"), Options())


def count_calls(monkeypatch, module, name):
    calls, function = [], getattr(module, name)
    monkeypatch.setattr(module, name, lambda *args, **kwargs: calls.append(args) or function(*args, **kwargs))
    return calls


@needs_compiler
def test_started_build_is_not_repeated(tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    runs = count_calls(monkeypatch, build, "run_compiler")
    with allow_precompilation():
        start_build(TARGET)
        start_build(TARGET)
        library = finish_build(TARGET)
    assert len(runs) == 1
    assert list(tmp_path.iterdir()) == [library]


@needs_compiler
def test_error_is_raised_when_the_library_is_needed():
    target = Target("this is not C", UNOPTIMISED)
    with allow_precompilation():
        start_build(target)
        with pytest.raises(CompilationError):
            finish_build(target)


def test_prepared_result_is_used_once_and_only_in_its_scope():
    with allow_precompilation():
        prepare({"key": 1}, lambda: "early")
        assert take_prepared({"key": 2}, lambda: "late") == "late"
        with allow_precompilation():
            assert take_prepared({"key": 1}, lambda: "late") == "early"
        assert take_prepared({"key": 1}, lambda: "late") == "late"
        prepare("unused", lambda: "early")
    assert take_prepared("unused", lambda: "late") == "late"


@pytest.mark.parametrize("ending", ["return", "ctrl-c", "time limit"])
def test_compiler_is_stopped_when_the_scope_ends(ending, tmp_path, monkeypatch):
    compiler = BlockedCompiler(tmp_path, monkeypatch)
    with ExitStack() as stack:
        with suppress(KeyboardInterrupt), allow_precompilation():
            start_build(TARGET)
            pipe = stack.enter_context(compiler.started())
            if ending == "ctrl-c":
                signal.raise_signal(signal.SIGINT)
            elif ending == "time limit":
                with interrupt_after(0.01):
                    finish_build(TARGET)
        compiler.assert_stopped(pipe)


def test_ctrl_c_while_the_compiler_is_starting_stops_it(tmp_path, monkeypatch):
    compiler, popen, pipes = BlockedCompiler(tmp_path, monkeypatch), subprocess.Popen, []
    with ExitStack() as stack:

        def start_and_interrupt(*args, **kwargs):
            process = popen(*args, **kwargs)
            pipes.append(stack.enter_context(compiler.started()))
            signal.raise_signal(signal.SIGINT)
            return process

        monkeypatch.setattr(subprocess, "Popen", start_and_interrupt)
        with pytest.raises(KeyboardInterrupt):
            finish_build(TARGET)
        compiler.assert_stopped(pipes[0])


@pytest.mark.filterwarnings("ignore:This process .* is multi-threaded:DeprecationWarning")
def test_forked_child_leaves_the_parents_compiler_alone(tmp_path, monkeypatch):
    compiler = BlockedCompiler(tmp_path, monkeypatch)
    with ExitStack() as stack, ExitStack() as scope:
        scope.enter_context(allow_precompilation())
        start_build(TARGET)
        pipe = stack.enter_context(compiler.started())
        if (child := os.fork()) == 0:
            status = 1
            try:
                status = int(precompile.is_started(TARGET))
                scope.close()
            finally:
                os._exit(status)
        assert os.waitpid(child, 0)[1] == 0
        assert select.select([pipe], [], [], 0)[0] == []
        assert list(compiler.cache.iterdir())
        scope.close()
        compiler.assert_stopped(pipe)


@pytest.mark.slow
@needs_compiler
def test_check_analyzes_and_emits_each_model_once(monkeypatch):
    monkeypatch.setattr(precompile, "MAX_RUNNING_BUILDS", 100)
    started = count_calls(monkeypatch, precompile, "Build")
    counts = [
        count_calls(monkeypatch, module, name)
        for module in (engines, packed_graph)
        for name in ("compute_reductions", "emit")
    ]
    shared = count_calls(monkeypatch, packed_graph, "emit_shared")
    verdict = check_raft("2, 3 nodes, term <= 2")
    assert [exploration.answer for exploration in verdict.explorations] == [Answer.HOLDS] * 2
    assert list(map(len, counts)) == [2, 2, 6, 0]
    assert [len(liveness_checks) for (liveness_checks,) in shared] == [2, 1, 2, 1]  # The `recovers` share a library.
    assert len(started) == 5  # all but the first


@pytest.mark.slow
@needs_compiler
def test_interrupt_while_precompiling_keeps_the_safety_result(monkeypatch):
    monkeypatch.setattr(checks, "precompile_ahead", lambda *_, **__: signal.raise_signal(signal.SIGINT))
    (exploration,) = check_raft("3, 4 nodes, term <= 2").explorations
    results = {result.name: result.result for result in exploration.properties}
    assert exploration.is_interrupted
    assert (results["one_leader_per_token"], results["a_leader_emerges"]) == (Result.HOLDS, Result.UNDECIDED)


@needs_compiler
def test_next_check_is_compiled_ahead_and_only_once(tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    monkeypatch.setattr(precompile, "MAX_RUNNING_BUILDS", 100)
    protocol, _ = load(list_builtin_specs()["raft"])
    first, second = (check_from(f"2 nodes, term <= {limit}", protocol, "--within") for limit in (1, 2))
    options = Options(only=frozenset({"a_leader_emerges"}))
    runs = count_calls(monkeypatch, build, "run_compiler")
    with allow_precompilation():
        run_check(protocol, first, options, next_check=second)
        started = len(runs)
        assert run_check(protocol, second, options).explorations[0].answer is Answer.HOLDS
    assert len(runs) == started
