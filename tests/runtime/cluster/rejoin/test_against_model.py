"""Every step of the rejoin machine is a step of the model that `prove` proves, and leaves the same state."""

from collections import Counter
from itertools import combinations
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from oneleader.modelcheck.proof.trusted.runtime_models.formulas import FiniteUniverse
from oneleader.modelcheck.proof.trusted.runtime_models.rejoin import MEMBER, Rejoin
from oneleader.runtime.cluster.rejoin import machine
from oneleader.runtime.protocol.notes import Question

STEP_COUNT = 400


class MismatchError(Exception):
    pass


def require(condition, description):
    if not condition:
        raise MismatchError(description)


class Run:
    """Nodes that run the machine beside the model, over a network that loses, duplicates and reorders."""

    def __init__(self, seed):
        self.random = Random(seed)
        self.nodes = range(self.random.choice((2, 3, 3, 4, 5)))
        self.quorums = list(combinations(self.nodes, len(self.nodes) // 2 + 1))
        self.half = (len(self.nodes) + 1) // 2
        fixed = dict.fromkeys(("member", "in_half"), lambda node, nodes: node in nodes)
        self.model = Rejoin(FiniteUniverse({"Node": self.nodes}), fixed | {"any_quorum": lambda: self.quorums[0]})
        self.state = self.model.initial()
        self.incarnations = {}
        """The model's number for each birth. Births are random, so that they have no useful order."""
        self.machines = [self._boot(node, self._draw_birth(node)) for node in self.nodes]
        self.packets, self.taken = [], Counter()

    def _draw_birth(self, node):
        self.incarnations[birth := self.random.getrandbits(62)] = self.state.incarnation(node)
        return birth

    def _boot(self, node, birth):
        peers = {peer: machine.Peer(self.random.getrandbits(62)) for peer in self.nodes if peer != node}
        return machine.State(birth, peers)

    def take(self, step, *arguments):
        is_enabled, self.state = getattr(self.model, step)(self.state, *arguments)
        require(is_enabled, f"the model does not allow {step}{arguments}")
        self.taken[step] += 1

    def raise_term(self, node):
        if self.machines[node].progress is None:
            self.take("adopt", node, self.state.term(node) + 1)

    def restart(self, node):
        if self.machines[node].progress is not None:
            self.lose_disk(node)
        else:
            self.take("restart", node)
            self.machines[node] = self._boot(node, self.machines[node].birth)

    def lose_disk(self, node):
        term = self.random.randint(0, self.state.term(node))
        self.take("lose_disk", node, term)
        self.machines[node] = machine.begin(self._boot(node, 0), self._draw_birth(node), term)

    def ask(self, node):
        for peer in self.machines[node].peers:
            if (question := machine.ask(self.machines[node], peer)) is not None:
                self.packets.append((node, peer, question))

    def deliver(self, _):
        if not self.packets:
            return
        mean_age = self.random.choice((2, 2, 2, 40))
        index = -1 - min(int(self.random.expovariate(1 / mean_age)), len(self.packets) - 1)
        sender, node, note = self.packets[index] if self.random.random() < 0.3 else self.packets.pop(index)
        (self._answer if isinstance(note, Question) else self._receive)(node, sender, note)

    def _update(self, node, peer, after):
        if (birth := after.peers[peer].birth) != self.machines[node].peers[peer].birth:
            self.take("recognize", node, peer, self.incarnations[birth])
        self.machines[node] = after

    def _answer(self, node, asker, question):
        term, nonce = self.state.term(node), self.random.getrandbits(62)
        after, reply = machine.answer(self.machines[node], asker, question, term, 0.0, nonce)
        self._update(node, asker, after)
        if reply is not None:
            self.packets.append((node, asker, reply))
            is_current = (question.birth, question.round) == (self.machines[asker].birth, self.state.phase(asker))
            if reply.term is not None and is_current:
                require(after.peers[asker].birth == question.birth, "an answer did not shut out earlier incarnations")
                self.take("report", node, asker)

    def _receive(self, node, peer, reply):
        before = self.machines[node].progress
        self._update(node, peer, machine.receive(self.machines[node], peer, reply, self.random.getrandbits(62)))
        if (progress := self.machines[node].progress) != before:
            require(self.machines[node].peers[peer].birth == reply.birth, "an unknown incarnation has answered")
            self.take("receive_report", node, peer, reply.term)
            if progress.round != before.round:
                self.take("start_round_2", node, self.quorums[0])
        self.machines[node], result = machine.finish(self.machines[node])
        if result is not None:
            others = [other for other in self.nodes if other not in result.answered]
            self.take("finish", node, (*result.answered, *others)[: self.half])
            require(result.term == self.state.term(node), "the node rejoins in another term")

    def play(self):
        weights = {self.raise_term: 3, self.restart: 0.5, self.lose_disk: 1.5, self.ask: 25, self.deliver: 70}
        for event in self.random.choices(list(weights), list(weights.values()), k=STEP_COUNT):
            event(self.random.choice(self.nodes))
            self._compare()
        return self.taken

    def _compare(self):
        for node, state in enumerate(self.machines):
            progress = state.progress
            require(self.state.phase(node) == (MEMBER if progress is None else progress.round), "the rounds differ")
            replied = {peer for peer in self.nodes if self.state.replied(node, peer)}
            if progress is not None:
                require((progress.term, progress.answered) == (self.state.term(node), replied), "the answers differ")


@given(st.integers(0, 2**32))
def test_code_follows_the_model(seed):
    assert Run(seed).play().total() > 0


def test_runs_take_every_step_of_rejoining():
    taken = sum((Run(seed).play() for seed in range(10)), Counter())
    assert set(taken) == set(Rejoin.STEPS) - {"campaign", "vote", "count", "win"}


def accept_without_nonce(state, peer, note, fresh_nonce):
    return replace(state, peers={**state.peers, peer: machine.Peer(fresh_nonce, note.nonce, note.birth)})


def finish_after_round_1(state):
    is_done = state.progress is not None and state.progress.round == 2
    return (replace(state, progress=None), state.progress) if is_done else (state, None)


def answer_as_member(state, *arguments, original=machine.answer):
    after, reply = original(replace(state, progress=None), *arguments)
    return replace(after, progress=state.progress), reply


FLAWS = {
    "earlier incarnations are accepted": ("_accept", accept_without_nonce),
    "round 1 stops at a majority": (
        "_has_heard_everyone",
        lambda state, at: 2 * len(at.answered) > len(state.peers) + 1,
    ),
    "no second round": ("finish", finish_after_round_1),
    "rejoining nodes answer round 2": ("answer", answer_as_member),
}
"""The machine does not vote, so `test_nodes.py` checks the abstention."""


@pytest.mark.parametrize("flaw", FLAWS)
def test_negative_control_is_caught_in_the_code(flaw, monkeypatch):
    assert {*FLAWS, "no abstention"} == set(Rejoin.FLAWS)
    monkeypatch.setattr(machine, *FLAWS[flaw])
    with pytest.raises(MismatchError):  # noqa: PT012
        for seed in range(200):
            Run(seed).play()
