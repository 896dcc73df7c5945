"""The API in threads of another program. The large searches would take days, so no test measures time."""

import signal
from concurrent.futures import ThreadPoolExecutor
from multiprocessing import active_children
from threading import Barrier, Event

import pytest

from oneleader import api
from tests.compiler import needs_compiler
from tests.modelcheck.native.compilation.blocked_compiler import BlockedCompiler
from tests.modelcheck.proof.search.test_previous_invariant import SPEC as STAGES

pytestmark = pytest.mark.slow

ENDLESS = "9 nodes, term <= 9"


@pytest.fixture
def threads():
    with ThreadPoolExecutor(3) as pool:
        yield pool


@needs_compiler
def test_time_limit_and_cancellation_affect_only_their_own_call(threads):
    raft, cancel, all_started = api.load("raft"), Event(), Barrier(3)

    def check(protocol, **options):
        all_started.wait()
        return api.check(protocol, jobs=1, **options)

    cancelled = threads.submit(check, raft, within=ENDLESS, cancel=cancel)
    limited = threads.submit(check, raft, within=ENDLESS, seconds=1.0)
    broken = threads.submit(check, api.load("vote_forgotten"))
    assert limited.result().answer == "unknown"
    assert len(broken.result().counterexample) == 7
    assert not cancelled.done()
    cancel.set()
    assert isinstance(cancelled.exception(), api.CancelledError)


@needs_compiler
def test_simultaneous_checks_give_the_results_of_a_single_one(threads):
    def count_states(_):
        (verdict,) = api.check(api.load("raft"), within="2, 3 nodes, term <= 2").verdicts
        return verdict.answer, [exploration.outcome.states for exploration in verdict.explorations]

    assert list(threads.map(count_states, range(2))) == [count_states(None)] * 2


@pytest.mark.parametrize("ending", ["cancel", "time limit"])
def test_compiler_is_stopped_outside_the_main_thread(ending, threads, tmp_path, monkeypatch):
    protocol, cancel = api.parse(STAGES), Event()
    compiler = BlockedCompiler(tmp_path, monkeypatch)
    if ending == "time limit":
        result = threads.submit(api.check, protocol, within="2 nodes", seconds=0.5).result()
        assert result.answer == "unknown"
        assert not list(compiler.cache.glob("*"))
        return
    call = threads.submit(api.check, protocol, within="2 nodes", cancel=cancel)
    with compiler.started() as pipe:
        cancel.set()
        assert isinstance(call.exception(), api.CancelledError)
        compiler.assert_stopped(pipe)


def test_cancelled_proof_ends_its_workers_while_another_proof_finishes(threads):
    cancel, children = Event(), set(active_children())

    def cancel_during_inference(line):
        if "searching for an inductive invariant" in line:
            cancel.set()

    options = {"use_stored": False, "sizes": [3]}
    cancelled = threads.submit(api.prove, api.load("raft"), cancel=cancel, progress=cancel_during_inference, **options)
    proved = threads.submit(api.prove, api.parse(STAGES), **options)
    assert isinstance(cancelled.exception(), api.CancelledError)
    assert proved.result().answer == "proved"
    assert set(active_children()) <= children


def test_time_limit_installs_no_alarm():
    seen = set()

    def record(_line):
        seen.add((signal.getsignal(signal.SIGALRM), signal.getitimer(signal.ITIMER_REAL)[0] > 5000))

    api.check(api.parse(STAGES), within="2 nodes", seconds=10_000, progress=record)
    assert seen == {(signal.getsignal(signal.SIGALRM), False)}


@pytest.mark.parametrize("function", [api.check, api.prove])
@pytest.mark.parametrize("options", [{"jobs": 0}, {"cancel": True}], ids=["jobs", "cancel"])
def test_invalid_run_options_are_rejected(function, options):
    with pytest.raises(api.InputError) as error:
        function(api.parse(STAGES), **options)
    assert [error.value.argument] == list(options)
