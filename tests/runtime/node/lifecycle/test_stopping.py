"""Closing, resigning, signals and lost leadership in a random order. Every call has to return."""

import contextlib
import signal
import threading
import time
from functools import partial
from itertools import product
from random import Random

import pytest

from oneleader import Election, Node, NodeFailedError, NotParticipatingError
from oneleader.runtime.base.daemon_thread import start_in_thread
from oneleader.runtime.hosting.supervision.process_tree import replace_handlers
from tests.runtime.hosting.supervision.test_command import running, said
from tests.runtime.hosting.threads_support import others as others
from tests.support.ports import free_ports
from tests.support.waiting import TIMEOUT_SECONDS, eventually

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:the leadership block returned immediately")]


def lead(election, random):
    with contextlib.suppress(TimeoutError), election.leadership(random.choice([None, None, 0.001])) as leading:
        leading.wait(random.choice([0.01, 1000]))
        if random.random() < 0.1:
            election.close()


def call(election, random):
    election.wait_for()
    with contextlib.suppress(NotParticipatingError):
        election.inputs.transfer(str(election.settings.me))
    election.call(Node.status)
    time.sleep(random.uniform(0, 0.01))


def repeat(work, election, random):
    with contextlib.suppress(NodeFailedError):
        while True:
            work(election, random)


def resign(election):
    with contextlib.suppress(NodeFailedError):
        election.call(Node.resign)


def lose_leadership(election):
    with contextlib.suppress(NodeFailedError):
        election.call(lambda node: node.replica.restart())


def close_on_signal(election):
    with replace_handlers([signal.SIGUSR1], lambda *_: election.close()):
        signal.raise_signal(signal.SIGUSR1)


@pytest.mark.parametrize("seed", range(8))
def test_every_call_returns(seed, tmp_path):
    random, threads = Random(seed), set(threading.enumerate())
    members = {f"node{number}": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1)}
    config = {"cluster": "test", "state": f"{tmp_path}/{{node}}", "members": members}
    with contextlib.ExitStack() as stack:
        elections = [stack.enter_context(Election(config, node=name)) for name in members]
        elections[0].wait_for(lambda now: now.leader, TIMEOUT_SECONDS)
        calls = [
            start_in_thread(partial(repeat, work, election, Random(random.random())), "worker")
            for election in elections
            for work in (lead, lead, lead, call)
        ]
        events = list(product((resign, resign, lose_leadership, Election.close, close_on_signal), elections))
        for event, election in random.sample(events, len(events)):
            time.sleep(random.choice([0, 0, 0.002, 0.05]))
            if event is close_on_signal:
                event(election)
            else:
                calls.append(start_in_thread(partial(event, election), "event"))
        for result in calls:
            result.result(TIMEOUT_SECONDS)
    eventually(lambda: set(threading.enumerate()) <= threads, "the end of all threads")


@pytest.mark.parametrize("seed", range(3))
def test_run_ends_after_a_stopping_signal(seed, tmp_path, ports, others):
    random = Random(seed)
    script = "trap : HUP; trap 'trap \"\" TERM; sleep 1; exit' TERM; echo runs; while :; do sleep 0.02; done"
    with running(tmp_path, ports, "sh", "-c", script, grace=random.choice(["0 s", "2 s"])) as process:
        assert said(process) == "runs\n"
        for event in random.sample([process.terminate, others.close, partial(process.send_signal, signal.SIGHUP)], 3):
            event()
            time.sleep(random.uniform(0, 0.3))
        assert process.wait(TIMEOUT_SECONDS) != 1
