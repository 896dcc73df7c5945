"""Background builds: they are reused, and they never outlive their scope."""

import os
import select
import signal
import subprocess
from contextlib import ExitStack, suppress

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN, STOP_ERRORS
from oneleader.modelcheck.base.threads import allow_fork_beside_own_threads
from oneleader.modelcheck.native.compilation import build
from oneleader.modelcheck.native.compilation.build import UNOPTIMISED, CompilationError, Target
from oneleader.modelcheck.native.compilation.precompile import (
    allow_precompilation,
    finish_build,
    prepare,
    start_build,
    take_prepared,
)
from tests.compiler import needs_compiler
from tests.modelcheck.native.compilation.blocked_compiler import BlockedCompiler

TARGET = Target("int x;", UNOPTIMISED)


def count_calls(monkeypatch, module, name):
    calls, function = [], getattr(module, name)
    monkeypatch.setattr(module, name, lambda *args, **kwargs: calls.append(args) or function(*args, **kwargs))
    return calls


@needs_compiler
def test_started_build_is_not_repeated(tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    runs = count_calls(monkeypatch, build, "run_compiler")
    with allow_precompilation(DEFAULT_RUN) as run:
        start_build(TARGET, run)
        start_build(TARGET, run)
        library = finish_build(TARGET, run)
    assert len(runs) == 1
    assert list(tmp_path.iterdir()) == [library]


@needs_compiler
def test_error_is_raised_when_the_library_is_needed():
    target = Target("this is not C", UNOPTIMISED)
    with allow_precompilation(DEFAULT_RUN) as run:
        start_build(target, run)
        with pytest.raises(CompilationError):
            finish_build(target, run)


def test_prepared_result_is_used_once_and_only_in_its_scope():
    with allow_precompilation(DEFAULT_RUN) as run:
        prepare({"key": 1}, lambda: "early", run)
        assert take_prepared({"key": 2}, lambda: "late", run) == "late"
        with allow_precompilation(run) as inner:
            assert take_prepared({"key": 1}, lambda: "late", inner) == "early"
        assert take_prepared({"key": 1}, lambda: "late", run) == "late"
        prepare("unused", lambda: "early", run)
    assert take_prepared("unused", lambda: "late", DEFAULT_RUN) == "late"


@pytest.mark.parametrize("ending", ["return", "ctrl-c", "time limit"])
def test_compiler_is_stopped_when_the_scope_ends(ending, tmp_path, monkeypatch):
    compiler = BlockedCompiler(tmp_path, monkeypatch)
    with ExitStack() as stack:
        with suppress(*STOP_ERRORS), allow_precompilation(DEFAULT_RUN) as run:
            start_build(TARGET, run)
            pipe = stack.enter_context(compiler.started())
            if ending == "ctrl-c":
                signal.raise_signal(signal.SIGINT)
            elif ending == "time limit":
                finish_build(TARGET, run.within(0.01))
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
            finish_build(TARGET, DEFAULT_RUN)
        compiler.assert_stopped(pipes[0])


def test_forked_child_leaves_the_parents_compiler_alone(tmp_path, monkeypatch):
    compiler = BlockedCompiler(tmp_path, monkeypatch)
    with ExitStack() as stack, ExitStack() as scope:
        run = scope.enter_context(allow_precompilation(DEFAULT_RUN))
        start_build(TARGET, run)
        pipe = stack.enter_context(compiler.started())
        with allow_fork_beside_own_threads():
            child = os.fork()
        if child == 0:
            status = 1
            try:
                scope.close()
                status = 0
            finally:
                os._exit(status)
        assert os.waitpid(child, 0)[1] == 0
        assert select.select([pipe], [], [], 0)[0] == []
        assert list(compiler.cache.iterdir())
        scope.close()
        compiler.assert_stopped(pipe)
