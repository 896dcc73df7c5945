"""Every founding that the runtime's rules allow is a step of the proved model, on a network that replays anything."""

from random import Random

import msgspec
import pytest

from oneleader.runtime.cluster.rejoin import bootstrap
from oneleader.runtime.cluster.rejoin.bootstrap import Census
from oneleader.runtime.cluster.token_clock import EARLIEST_TIME, SECOND, TOLERANCE, TermScale
from oneleader.runtime.protocol.notes import Report
from oneleader.runtime.protocol.process import Name
from tests.modelcheck.proof.trusted.runtime_models.runs_support import BootstrapRun, DisabledStepError

NAMES = [Name("node", number) for number in range(3)]
SCALE = TermScale(EARLIEST_TIME, SECOND, 0)
"""One instant of the model takes a second."""
CLOCK_ERRORS = (0, 0, 3, 40, -40)
START = 50


class Replay:
    """Three nodes that follow the runtime's rules, with the births and nonces of the model."""

    def __init__(self, random):
        self.random, self.run = random, BootstrapRun(nodes=NAMES, tolerance=TOLERANCE // SECOND)
        self.run.state = self.run.state.at(now=START)  # A clock that is behind must not look unset.
        self.instants = {}
        self.censuses = {name: Census(1) for name in NAMES}
        self.foundings = {}
        self.reports = []
        self.founded, self.joined = 0, 0

    def read_clock(self, name):
        return self.run.state.now() + (self.random.choice(CLOCK_ERRORS) if name == NAMES[-1] else 0)

    def disturb(self, step, me):
        self.run.take(step, me)
        if step in ("restart", "lose_disk"):
            self.censuses[me] = Census(self.run.state.nonce(me))
        if step == "lose_disk":
            self.foundings.pop(me, None)

    def answer(self, peer, me):
        state, echo = self.run.state, self.censuses[me].nonce
        time = self.read_clock(peer)
        if state.empty(peer):
            self.run.take("report", peer, echo, time)
        founding = self.foundings.get(peer)
        report = Report(echo, state.birth(peer), state.empty(peer), founding, time=EARLIEST_TIME + time * SECOND)
        self.reports.append((peer, me, report))

    def deliver(self, peer, me, report):
        state = self.run.state
        if not state.empty(me):
            return
        if founding := bootstrap.find_own_founding(report, me, state.birth(me)):
            self.run.take("join", me, self.instants[founding], state.birth(me), founding.floor)
            self.foundings[me] = founding
            self.joined += 1
            return
        before = self.censuses[me]
        census = self.censuses[me] = bootstrap.receive(before, peer, report, state.now() + 1)
        if census.births != before.births:
            self.run.take("hear", me, peer, report.birth)
        if peer in census.empty and census != before:
            self.run.take("confirm", me, peer, report.echo, SCALE.convert(report.time))
        peers = [name for name in NAMES if name != me]
        own = self.read_clock(me)
        if founding := bootstrap.conclude(census, peers, me, state.birth(me), EARLIEST_TIME + own * SECOND, SCALE):
            self.instants[founding] = self.run.state.nonce(me)
            latest = sorted(NAMES, key=lambda name: own if name == me else self.run.state.time(me, name))[1:]
            self.run.take("found", me, me, own, founding.floor, *latest)
            self.foundings[me] = founding
            self.founded += 1


def play(seed):
    replay = Replay(random := Random(seed))
    for _ in range(70):
        me, peer = random.sample(NAMES, 2)
        if random.random() < 0.08:
            replay.disturb(random.choice(("restart", "change_birth", "store", "lose_disk", "lose_disk")), me)
            continue
        replay.answer(peer, me)
        replay.deliver(*(replay.reports[-1] if random.random() < 0.7 else random.choice(replay.reports)))
        assert replay.run.list_false_claims() == []
    return replay


def test_rules_refine_the_model():
    replays = [play(seed) for seed in range(15)]
    assert any(replay.founded for replay in replays)
    assert any(replay.joined for replay in replays)


RECEIVE, CONCLUDE = bootstrap.receive, bootstrap.conclude
MUTANTS = {
    "receive": lambda census, peer, report, fresh: RECEIVE(
        census, peer, msgspec.structs.replace(report, echo=census.nonce), fresh
    ),
    "conclude": lambda census, peers, *rest: CONCLUDE(census, peers[:1], *rest),
    "find_own_founding": lambda report, *_: report.founding,
    "choose_time": max,
}


@pytest.mark.parametrize("function", MUTANTS)
def test_mutated_rule_leaves_the_model(function, monkeypatch):
    monkeypatch.setattr(bootstrap, function, MUTANTS[function])
    with pytest.raises(DisabledStepError):
        list(map(play, range(15)))
