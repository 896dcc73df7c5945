"""A node is known by the state that it had, and one that has forgotten it stays out."""

import asyncio
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import replace
from itertools import permutations
from random import Random

import msgspec
import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cluster.rejoin.peer_registry import (
    PEER_WAIT_SECONDS,
    ROW,
    STATES,
    PeerRegistry,
    StateReplacedError,
    create_initial_fields,
)
from oneleader.runtime.persistence.storage import MemoryStorage, StorageError
from oneleader.runtime.protocol.notes import States, decode_note
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.cluster import Cluster, TwoLeadersError, cluster_of
from oneleader.runtime.transport import MalformedPayloadError
from oneleader.runtime.transport.handshake import Handshake, Refusal, Terms, advance_handshake, opening
from oneleader.runtime.transport.stats import Reason

ONE, TWO, THREE = (Name("node", number) for number in range(3))
ALL = frozenset({ONE, TWO, THREE})


class Node:
    """What one node remembers, and what came of it."""

    def __init__(
        self,
        me: Name = ONE,
        fields: dict[str, bytes] | None = None,
        *,
        loses_disks: bool = False,
        tell: Callable[[bytes], None] | None = None,
    ) -> None:
        self.store = MemoryStorage(create_initial_fields() if fields is None else fields)
        self.notes: list[bytes] = []
        self.problems: list[Exception] = []
        self.got: list[tuple[Name, bytes]] = []
        process = replace(PROCESS, loses_disks=loses_disks)
        self.registry = PeerRegistry(
            self.store, me, ALL - {me}, process, "state", tell or self.notes.append, self.problems.append
        )
        self.take = self.registry.screen(lambda sender, payload: self.got.append((sender, payload)))
        self.terms = Terms("orders", "raft", ("5e",), me, ALL - {me}, self.registry.birth, self.registry.known)

    def begun(self) -> Node:
        self.registry.begin()
        return self


def note(birth: int | None, *met: tuple[Name, int]) -> bytes:
    return msgspec.msgpack.encode(States(birth, tuple((*name, when) for name, when in met)))


def refused(dialling: Node, accepting: Node) -> Reason | None:
    """Why the one that is dialled refuses the other."""
    said = opening(Handshake(dialling.terms, accepting.terms.me, None))
    assert said is not None
    turn = advance_handshake(Handshake(accepting.terms, None, None), said)
    return turn.then.reason if isinstance(turn.then, Refusal) else None


def test_message_sender_is_persisted_and_announced() -> None:
    node = Node().begun()
    node.registry.handle_note(TWO, decode_note(note(22)))
    assert not node.registry.known
    node.take(TWO, b"vote")
    assert node.got == [(TWO, b"vote")]
    assert node.registry.known == {TWO: 22}
    assert STATES.decode(node.notes[-1]).met == (("node", 1, 22),)
    assert Node(fields=node.store.load()).registry.known == {TWO: 22}
    assert node.registry.promises.load() == {}


def test_peer_with_durable_state_is_registered_from_greeting() -> None:
    node, other = Node().begun(), Node(TWO)
    node.registry.handle_note(TWO, decode_note(other.registry.greeting()))
    assert node.registry.known == {}
    other.registry.promises.store({"term": b"\x01"})
    node.registry.handle_note(TWO, decode_note(other.registry.greeting()))
    assert node.registry.known == {TWO: other.registry.birth}


def test_message_is_dropped_if_sender_cannot_be_persisted() -> None:
    class Full(MemoryStorage):
        def store(self, changed: object) -> None:
            raise StorageError("full")

    node = Node()
    node.registry._store = Full()
    node.begun().take(TWO, b"vote")
    assert node.got == []
    assert isinstance(node.problems[0], StorageError)


def test_peer_with_different_state_id_is_rejected() -> None:
    old, emptied, other = Node(TWO), Node(TWO), Node().begun()
    assert refused(old, other) is None
    other.registry.handle_note(TWO, decode_note(old.registry.greeting()))
    other.take(TWO, b"vote")
    assert refused(old, other) is None
    assert refused(emptied, other) is Reason.STATE
    other.registry.handle_note(TWO, decode_note(emptied.registry.greeting()))  # where the connection was there before
    other.take(TWO, b"another vote")
    assert other.got == [(TWO, b"vote")]


def test_rejection_includes_known_state_id() -> None:
    known, other = Node(TWO, {**create_initial_fields(), "term": b"\x01"}), Node().begun()
    other.registry.known[TWO] = 22
    said = opening(Handshake(other.terms, TWO, None))
    state: Handshake | Name | Refusal = Handshake(known.terms, None, None)
    while said is not None and isinstance(state, Handshake):
        turn = advance_handshake(state, said)
        state = turn.then
        said = None if turn.say is None else advance_handshake(Handshake(other.terms, TWO, None), turn.say).say
    assert isinstance(state, Refusal)
    assert (state.reason, state.by_peer, state.met) == (Reason.STATE, True, 22)
    known.registry.handle_known_birth(ONE, state.met)
    assert isinstance(known.problems[0], StateReplacedError)


def test_first_release_node_is_accepted_without_state_id() -> None:
    node = Node().begun()
    node.take(TWO, b"vote")
    assert node.registry.known == {TWO: 0}
    node.take(TWO, b"vote")
    assert len(node.got) == len("ab")
    first = Node(TWO, {"term": b"\x01"})  # its file, opened by this version
    assert refused(first, node) is None
    assert refused(Node(TWO), node) is Reason.STATE  # not if that has gone meanwhile


def test_spec_with_disk_loss_accepts_wiped_node() -> None:
    node = Node().begun()
    node.registry.known[TWO] = 22
    emptied = Node(TWO, loses_disks=True)
    assert refused(emptied, node) is None
    node.registry.handle_note(TWO, decode_note(emptied.registry.greeting()))
    node.take(TWO, b"vote")
    assert node.got == [(TWO, b"vote")]


def test_node_with_durable_state_ignores_later_impostor() -> None:
    blank, known = Node(), Node(fields={**create_initial_fields(), "term": b"\x01"})
    for node in (blank, known):
        node.registry.handle_known_birth(TWO, None)
    assert isinstance(blank.problems[0], StateReplacedError)
    assert not known.problems
    assert known.registry.birth is not None
    known.registry.handle_note(TWO, decode_note(note(22, (ONE, known.registry.birth + 1))))
    assert not known.problems
    known.registry.handle_note(TWO, decode_note(note(22, (ONE, known.registry.birth - 1))))
    assert "node2 knows node1 by a different state file" in str(known.problems[0])


def test_lowest_reported_state_id_is_kept() -> None:
    node = Node()
    for birth in (33, 22, 44):
        node.registry.handle_note(TWO, decode_note(note(1, (THREE, birth), (Name("node", 9), 1))))
    assert node.registry.known == {THREE: 22}


def test_blank_node_waits_for_peers_before_starting() -> None:
    class Asked:
        done: frozenset[Name] = frozenset()

        def has_asked(self, peer: Name) -> bool:
            return peer in self.done

    async def main() -> None:
        loop, asked, node = asyncio.get_running_loop(), Asked(), Node()
        waiting = asyncio.ensure_future(node.registry.wait_for_recognition(asked))
        await asyncio.sleep(0)
        node.take(TWO, b"vote")
        assert not waiting.done()
        assert node.got == []
        asked.done = frozenset({TWO, THREE})
        await waiting
        node.registry.begin()
        assert node.got == [(TWO, b"vote")]
        began = loop.time()
        await Node().registry.wait_for_recognition(Asked())  # nobody answers or turns it away
        assert loop.time() - began >= PEER_WAIT_SECONDS * 0.99
        await Node(fields={ROW: create_initial_fields()[ROW], "term": b"\x01"}).registry.wait_for_recognition(Asked())

    asyncio.run(main())


def test_malformed_message_buffered_before_start_is_dropped() -> None:
    node = Node()

    def received(sender: Name, payload: bytes) -> None:
        raise MalformedPayloadError

    node.registry.screen(received)(TWO, b"nonsense")
    node.registry.begin()


class Simulated:
    """A cluster whose nodes connect as real ones do: with a handshake, and a note before anything else. One that is not
    `guarded` takes whoever comes."""

    def __init__(self, *, guarded: bool, seed: int = 1) -> None:
        self.cluster: Cluster = cluster_of({"node": PROCESS}, {"node": 3}, seed, started=False)
        self.guarded = guarded
        self.nodes: dict[Name, Node] = {}
        for name in sorted(ALL):
            self.start(name, create_initial_fields())

    def start(self, name: Name, kept: dict[str, bytes]) -> None:
        self.cluster.start(name)
        if not self.guarded:
            return
        fields = {**kept, **self.cluster.members[name].disk.fields}
        node = self.nodes[name] = Node(name, fields, tell=lambda note: self.tell(name, note))
        receivers = self.cluster.network.receivers
        receivers[name] = node.registry.screen(receivers[name])
        self.connect()
        node.begun()

    def running(self) -> dict[Name, Node]:
        return {name: node for name, node in self.nodes.items() if self.cluster.members[name].replica is not None}

    def connect(self) -> None:
        running = self.running()
        for name, node in running.items():
            node.registry.promises.is_stored = bool(self.cluster.members[name].disk.fields)
        for one, other in permutations(running, 2):
            if (one, other) in self.cluster.network.cut:
                continue
            if refused(running[one], running[other]) is not None:
                running[one].registry.handle_known_birth(other, running[other].registry.known[one])
            elif refused(running[other], running[one]) is None:
                running[other].registry.handle_note(one, decode_note(running[one].registry.greeting()))
        for name, node in running.items():
            if node.problems:  # it takes no part
                self.cluster.kill(name)

    def tell(self, sender: Name, note: bytes) -> None:
        for name, node in self.running().items():
            if name != sender and (sender, name) not in self.cluster.network.cut:
                node.registry.handle_note(sender, decode_note(note))

    def empty(self, name: Name) -> None:
        self.cluster.kill(name)
        self.cluster.members[name].disk.fields = {}
        self.start(name, create_initial_fields())

    def again(self, name: Name) -> None:
        self.cluster.kill(name)
        self.start(name, self.nodes[name].store.load() if self.guarded else {})

    def leader(self, above: int = 0) -> Name:
        """Who leads, when all who are connected have heard of it."""
        cluster = self.cluster
        assert cluster.run(20.0, lambda: any(token > above for token in cluster.confirmed_leaders().values()))
        cluster.run(0.2)
        (name,) = (name for name, token in cluster.confirmed_leaders().items() if token > above)
        return name


@pytest.mark.parametrize("guarded", [False, True])
def test_wiped_disk_guard_prevents_two_leaders_with_same_token(guarded: bool) -> None:
    world = Simulated(guarded=guarded)
    cluster = world.cluster
    first = world.leader()
    token = cluster.confirmed_leaders()[first]
    _, away = sorted(ALL - {first})
    cluster.members[away].loop.pause()
    cluster.network.separate(frozenset({away}), ALL - {away})
    world.again(first)
    second = world.leader(above=token)  # by the vote of the one that is emptied now
    assert cluster.led.keys() == {token, token + 1}
    (voter,) = ALL - {second, away}
    cluster.network.heal()
    cluster.network.separate(frozenset({second}), ALL - {second})
    world.empty(voter)
    cluster.members[away].loop.resume()
    with nullcontext() if guarded else pytest.raises(TwoLeadersError):
        cluster.run(5.0)
    assert (cluster.members[voter].replica is None) is guarded


@pytest.mark.parametrize("seed", [39, 86, 102, 181, 5532, 5764])
def test_one_wiped_disk_is_safe_under_random_faults(seed: int) -> None:
    """Where nobody is guarded, each of these ends with two leaders; the last two do where nodes are known by their
    messages alone."""
    for guarded in (False, True):
        with nullcontext() if guarded else pytest.raises(TwoLeadersError):
            emptied, out = troubled(Simulated(guarded=guarded, seed=seed), Random(seed))
            assert out <= {emptied}


def troubled(world: Simulated, random: Random) -> tuple[Name | None, set[Name]]:
    """Inject partitions, restarts and one lost disk. Return the node that lost it, and the nodes that stay out."""
    emptied: Name | None = None
    network = world.cluster.network
    for _ in range(14):
        world.cluster.run(random.choice([0.05, 0.3, 0.6]))
        what, name = random.choice(["cut", "heal", "restart", "empty", "cut"]), random.choice(sorted(ALL))
        if what in ("cut", "heal"):
            network.heal()
            if what == "cut":
                network.separate(frozenset({name}), ALL - {name})
            world.connect()
        elif what == "restart" and (not world.guarded or name in world.running()):
            world.again(name)
        elif what == "empty" and emptied is None:
            emptied = name
            world.empty(name)
    return emptied, set(world.nodes) - set(world.running())


def test_new_cluster_admits_node_that_starts_late() -> None:
    world = Simulated(guarded=True)
    world.cluster.kill(THREE)
    world.cluster.members[THREE].disk.fields = {}
    del world.nodes[THREE]
    first = world.leader()
    world.start(THREE, create_initial_fields())
    world.cluster.run(1.0)
    (other,) = ALL - {first, THREE}
    world.cluster.kill(other)
    world.again(first)
    world.leader(above=max(world.cluster.led))  # with the vote of the third


def test_dynamic_membership_records_state_ids_of_non_members() -> None:
    later = Name("node", 7)
    for founders, known in ((None, {}), ("members", {later: 77})):
        process = replace(PROCESS, founders=founders)
        met = PeerRegistry(
            MemoryStorage(create_initial_fields()), ONE, ALL - {ONE}, process, "state", lambda _: None, pytest.fail
        )
        met.handle_note(TWO, decode_note(note(22, (later, 77))))
        assert met.known == known
