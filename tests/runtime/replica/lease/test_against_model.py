"""Every step of the lease layer is a step of the model that `prove` proves, and leaves the same state."""

from collections import Counter, namedtuple
from itertools import combinations, count, product
from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from oneleader.modelcheck.proof.trusted.runtime_models.formulas import FiniteUniverse
from oneleader.modelcheck.proof.trusted.runtime_models.lease import Lease
from oneleader.runtime.configuration.lease_terms import LeaseTerms
from oneleader.runtime.persistence.storage import MemoryStorage
from oneleader.runtime.protocol import notes
from oneleader.runtime.protocol.notes import Release, decode_note
from oneleader.runtime.replica.lease import machine
from oneleader.runtime.replica.lease.layer import LeaseLayer, LeaseOwner, LeaseWorld
from oneleader.runtime.simulation.loop import VirtualLoop

pytestmark = pytest.mark.slow

DRIFT, RATIO = 0.6, 4
"""With this drift and whole durations, floating-point arithmetic is exact."""
STEP_COUNT = 150

Ask = namedtuple("Ask", "session sent_at")
Grant = namedtuple("Grant", "ask grantor duration")


class MismatchError(Exception):
    pass


def require(condition, description):
    if not condition:
        raise MismatchError(description)


class Clock(VirtualLoop):
    """A clock that calls back only at whole ticks, and forgets its callbacks in a crash."""

    def advance(self, seconds):
        self._now += seconds

    def run_due(self):
        while due := [entry for entry in self._due if entry[0] <= self._now]:
            self._due.remove(min(due))
            min(due)[2].run()


class Run:
    """Nodes that run `LeaseLayer` under an arbitrary election, beside the model."""

    def __init__(self, seed, patch):
        self.random = Random(seed)
        self.nodes = range(self.random.choice((2, 3, 3, 4)))
        self.quorums = list(combinations(self.nodes, len(self.nodes) // 2 + 1))
        self.sessions, self.asks, self.grants = {}, [], []
        self.model = self._create_model()
        self.state = self.model.initial()
        self.clocks = [Clock() for _ in self.nodes]
        self.disks = [MemoryStorage() for _ in self.nodes]
        self.terms = [0 for _ in self.nodes]
        """The durable term of each node's spec, below which it acknowledges nothing."""
        self.births, self.letters = [0 for _ in self.nodes], count(1)
        self.layers, self.blocks, self.packets = {}, [], []
        self.taken = Counter()
        self.node = 0
        """The node whose code is running."""
        for name in ("ask", "grant", "count", "release", "extend", "configure"):
            patch.setattr(machine, name, self._observe(name, getattr(machine, name)))
        for node in self.nodes:
            self.node = node
            self._boot()
            self.layers[self.node].start()

    def _create_model(self):
        fixed = {
            "ratio": lambda: RATIO,
            "member": lambda node, quorum: node in quorum,
            "owner": lambda session: session.owner,
            "token": lambda session: self.sessions[session].token,
            "stop": lambda session: self.sessions[session].terms.cleanup,
            "asker": lambda ask: ask.session,
            "sent_at": lambda ask: ask.sent_at,
            "answers": lambda grant: grant.ask,
            "grantor": lambda grant: grant.grantor,
            "duration": lambda grant: grant.duration,
            "first_longest": lambda _: 0,
            "any_session": lambda: None,
            "any_quorum": lambda: self.quorums[0],
            "any_grant": lambda: None,
        }
        sorts = {"Node": self.nodes, "Quorum": self.quorums, "Session": self.sessions}
        self.sorts = sorts | {"Ask": self.asks, "Grant": self.grants}
        return Lease(FiniteUniverse(self.sorts), fixed)

    def take(self, step, *arguments):
        is_enabled, self.state = getattr(self.model, step)(self.state, *arguments)
        require(is_enabled, f"the model does not allow {step}{arguments}")
        self.taken[step] += 1

    # What the code does

    def _observe(self, name, function):
        def observed(*arguments):
            result = function(*arguments)
            getattr(self, f"_on_{name}")(result, *arguments)
            return result

        return observed

    def _on_ask(self, ask, session, _):
        self.asks.append(Ask(session.id, ask.sent_at))
        self.take("ask", self.asks[-1])

    def _on_grant(self, result, before, _):
        after, grant = result
        if grant is not None:
            if after.longest != before.longest:
                self.take("configure", self.node, after.longest)
            self.grants.append(Grant(Ask(grant.session, grant.sent_at), self.node, grant.duration))
            self.take("grant", self.grants[-1])

    def _on_count(self, after, before, grantor, grant):
        if after != before:
            self.take(
                "count", Grant(Ask(grant.session, grant.sent_at), grantor, grant.duration), after.counted[grantor]
            )

    def _on_release(self, after, before, session, _):
        if session.owner == self.node:
            self.take("release", session)
        if after.until != before.until:
            self.take("on_release", self.node, session)

    def _on_extend(self, after, before, _, now):
        if after.until != before.until:
            self.take("extend", self.node, after.until - now)

    def _on_configure(self, after, before, *_):
        if after.longest != before.longest:
            self.take("configure", self.node, after.longest)

    def _send(self, to, text, payload):
        if isinstance(note := decode_note(text), Release):
            self.take("release", note.session)
        self.packets.append((self.node, to, text, note))

    def _on_renewal(self):
        layer, now = self.layers[self.node], self.clocks[self.node].time()
        if now < layer.until:
            session = layer._session.id
            backed = [q for q in self.quorums if self.model.confirm(self.state, session, q, layer.until)[0]]
            self.take("confirm", session, (backed or self.quorums)[0], layer.until)

    def _boot(self):
        node = self.node
        self.clocks[node]._due.clear()
        self.blocks = [block for block in self.blocks if block[0].owner != node]
        terms = LeaseTerms(self.random.choice((4, 8, 16)), self.random.choice((0, 2)), DRIFT)
        owner = LeaseOwner(
            me=node,
            loop=self.clocks[node],
            random=self.random,
            read_clock=self.clocks[node].time,
            list_nodes=lambda: self.nodes,
            is_quorum=lambda some: 2 * len(some) > len(self.nodes),
            renewed=self._on_renewal,
            stop=pytest.fail,
        )
        world = LeaseWorld(terms, self.disks[node], self._send, lambda: self.births[node])
        self.layers[node] = LeaseLayer(world, owner)

    # What the spec, the application and the environment do

    def elect(self, layer):
        self.depose(layer)
        self.terms[self.node] = self.random.randint(self.terms[self.node], max(self.terms)) + 1
        layer.begin_session(self.terms[self.node])
        self.sessions[layer._session.id] = layer._session
        self.take("begin", layer._session.id)
        self.send_heartbeat(layer)

    def depose(self, layer):
        if layer._session is not None:
            self.take("close", layer._session.id)
            layer.end_session()

    def send_heartbeat(self, layer):
        for peer in self.nodes:
            if peer != self.node:
                layer.send_with_ask(peer, next(self.letters), b"heartbeat")
        layer.ask_self()

    def deliver(self, _):
        if not self.packets:
            return
        index = -1 - min(int(self.random.expovariate(0.4)), len(self.packets) - 1)
        sender, self.node, text, note = self.packets[index] if self.random.random() < 0.2 else self.packets.pop(index)
        layer = self.layers[self.node]
        layer.handle_note(sender, decode_note(text))
        if isinstance(note, notes.Ask) and note.token >= self.terms[self.node]:
            self.terms[self.node] = note.token
            self.depose(layer)
            layer.send_with_grant(sender, note.letter, b"acknowledgement")

    def enter(self, layer):
        if self.clocks[self.node].time() < layer.until and all(block[0] != layer._session.id for block in self.blocks):
            self.take("enter", layer._session.id)
            self.blocks.append((layer._session.id, layer.begin_block()))

    def leave(self, _):
        if self.blocks:
            session, end_block = self.blocks.pop(0)
            self.node = session.owner
            self.take("leave", session)
            end_block()

    def crash(self, _):
        self.take("restart", self.node)
        self._boot()
        self.layers[self.node].start()

    def restart_cleanly(self, layer):
        layer.close(saves_promise=True)
        self._boot()
        self.take("restart_cleanly", self.node, self.layers[self.node]._grantor.until - self.clocks[self.node].time())
        self.layers[self.node].start()

    def lose_disk(self, _):
        self.take("restart", self.node)
        self.disks[self.node] = MemoryStorage()
        self.births[self.node] += 1
        self._boot()
        layer, now = self.layers[self.node], self.clocks[self.node].time()
        layer.forget_promise(max(other.terms.promise for other in self.layers.values()), now)
        self.take("lose_disk", self.node, layer._grantor.until - now)

    def tick(self, _):
        unit = self.random.choice((0.25, 1, 1, 8, 64))
        elapsed = [unit * self.random.choice((1, RATIO)) for _ in self.nodes]
        self.take("tick", elapsed.__getitem__)
        for clock, seconds in zip(self.clocks, elapsed, strict=True):
            clock.advance(seconds)
        for node in self.nodes:
            self.node = node
            self.clocks[self.node].run_due()

    def play(self):
        weights = {self.elect: 4, self.depose: 2, self.send_heartbeat: 12, self.deliver: 45, self.enter: 20}
        weights |= {self.leave: 2, self.crash: 1, self.restart_cleanly: 1, self.lose_disk: 0.5, self.tick: 10}
        for number, event in enumerate(self.random.choices(list(weights), list(weights.values()), k=STEP_COUNT)):
            self.node = self.random.choice(self.nodes)
            event(self.layers[self.node])
            self._compare()
            if number % 30 == 29:
                self._tabulate_state()
        return self.taken

    def _compare(self):
        for node, layer in self.layers.items():
            grantor, state = layer._grantor, self.state
            require((grantor.until, grantor.longest) == (state.until(node), state.longest(node)), "the promises differ")
            require(grantor.holder == (None if state.forgot(node) else state.holder(node)), "the holders differ")
        require(all(self.model.claims(self.state).values()), "a claim is false")

    def _tabulate_state(self):
        """Replace the state's chains of closures, which would overflow the stack."""
        initial = self.model.initial()

        def tabulate(name, sorts):
            table = {key: self.state.functions[name](*key) for key in product(*map(self.sorts.get, sorts))}
            return lambda *key: table[key] if key in table else initial.functions[name](*key)

        variables = self.model.VARIABLES.items()
        self.state = self.model.make_state(**{name: tabulate(name, sorts[:-1]) for name, sorts in variables})


def play(seed):
    with pytest.MonkeyPatch.context() as patch:
        return Run(seed, patch).play()


@given(st.integers(0, 2**32))
def test_code_follows_the_model(seed):
    assert play(seed).total() > 0


def test_runs_take_every_step_of_the_model():
    assert set(sum(map(play, range(12)), Counter())) == set(Lease.STEPS)


def plant_late_lease(patch, original=machine.count):
    def count_from_later(session, grantor, grant):
        return original(session, grantor, replace(grant, sent_at=grant.sent_at + 1))

    patch.setattr(machine, "count", count_from_later)


def plant_free_own_grant(patch, original=machine.find_lease_end):
    def find_lease_end(session, is_quorum):
        return original(session, lambda some: is_quorum(some | {session.id.owner}))

    patch.setattr(machine, "find_lease_end", find_lease_end)


def plant_own_timers(patch, original=machine.grant):
    def grant(grantor, now):
        after, answer = original(grantor, now)
        return (after if answer is None else replace(after, until=now + grantor.longest)), answer

    patch.setattr(machine, "grant", grant)


def plant_release_by_node(patch, original=machine.release):
    def release(grantor, session, now):
        is_same_node = grantor.holder is not None and grantor.holder.owner == session.owner
        return original(grantor, grantor.holder if is_same_node else session, now)

    patch.setattr(machine, "release", release)


def plant_grant_without_acknowledgement(patch, original=LeaseLayer.handle_note):
    def handle(layer, sender, note):
        original(layer, sender, note)
        if isinstance(note, notes.Ask):
            layer._grantor = replace(layer._grantor, waiting=note)
            layer._grant_waiting()

    patch.setattr(LeaseLayer, "handle_note", handle)


def plant(target, name, replacement):
    return lambda patch: patch.setattr(target, name, replacement)


def grant_at_once(grantor, now, original=machine.grant):
    return original(grantor if grantor.waiting is None else replace(grantor, holder=grantor.waiting.session), now)


FLAWS = {
    "lease counted from the acknowledgement": plant_late_lease,
    "restart forgets the promise": plant(machine, "restart", lambda longest, now: machine.Grantor(longest, None, now)),
    "transfer without revocation": plant(machine, "may_release", lambda session, _, blocks: not blocks.get(session)),
    "drift above the bound": plant(LeaseTerms, "rate_ratio", RATIO / 2),
    "release before the block ends": plant(
        machine, "may_release", lambda session, current, _: current is None or current.id != session
    ),
    "no promise": plant(machine, "grant", grant_at_once),
    "leader counts itself for free": plant_free_own_grant,
    "leader uses its own timers": plant_own_timers,
    "restart with shorter timers": plant(machine, "configure", lambda old, longest, _: replace(old, longest=longest)),
    "release names only the node": plant_release_by_node,
    "acknowledges a lower token": plant_grant_without_acknowledgement,
    "lost disk forgets the promise": plant(LeaseLayer, "forget_promise", lambda *_: None),
}


@pytest.mark.parametrize("flaw", Lease.FLAWS)
def test_negative_control_is_caught_in_the_code(flaw, monkeypatch):
    FLAWS[flaw](monkeypatch)
    with pytest.raises(MismatchError):  # noqa: PT012
        for seed in range(200):
            play(seed)
