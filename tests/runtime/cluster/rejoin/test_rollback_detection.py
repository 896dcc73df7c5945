"""An older copy of a state is noticed by whoever has heard of a newer one, and nothing else is taken for one."""

from itertools import count

import msgspec
import pytest

from oneleader.runtime.cluster.rejoin.peer_registry import StateReplacedError
from oneleader.runtime.cluster.rejoin.rollback_detection import MAX_HISTORY_RUNS, ROW, Ages
from oneleader.runtime.persistence.storage import MemoryStorage
from oneleader.runtime.protocol.notes import decode_note
from oneleader.runtime.protocol.process import Name

ONE, TWO = Name("node", 0), Name("node", 1)
RUNS = count()


class Node:
    """A run of a node, with a copy of a disk."""

    def __init__(self, me: Name, disk: MemoryStorage | None = None, birth: int | None = 1) -> None:
        self.me, self.disk = me, MemoryStorage(disk and disk.load())
        self.others: list[Node] = []
        self.problems: list[Exception] = []
        self.ages = Ages(self.disk, me, "state", next(RUNS), lambda: birth, self.tell, self.problems.append)
        self.ages.begin()

    def tell(self, note: bytes) -> None:
        for other in self.others:
            other.ages.handle_note(self.me, decode_note(note))

    def meets(self, other: Node) -> Node:
        self.others, other.others = [other], [self]
        for one in (self, other):
            for note in one.ages.greetings():
                one.tell(note)
        return self

    def votes(self) -> Node:
        self.ages.store({"term": b"\x01"})
        return self


def test_restored_backup_is_rejected_and_latest_state_accepted() -> None:
    other = Node(TWO)
    node = Node(ONE).meets(other).votes()
    backup = MemoryStorage(node.disk.load())
    node.votes()
    restored = Node(ONE, backup).votes().votes().meets(other)  # what it stores alone does not make it newer
    assert other.ages.is_older(ONE)
    assert [type(one) for one in restored.problems] == [StateReplacedError]
    assert "node2 has seen a newer state of node1" in str(Node(ONE, restored.disk).problems[0])
    assert Node(ONE, node.disk).meets(other).problems == []
    assert not other.ages.is_older(ONE)


def test_peer_write_count_is_persisted_on_next_write_or_shutdown() -> None:
    for keep in (Node.votes, lambda node: node.ages.remember()):
        other = Node(TWO)
        Node(ONE).meets(other).votes()
        assert Node(ONE).meets(Node(TWO, other.disk)).problems == []
        keep(other)
        assert Node(ONE).meets(Node(TWO, other.disk)).problems


def test_restarts_and_reconnects_are_not_rollbacks() -> None:
    other, node = Node(TWO), Node(ONE)
    for _ in range(3):
        node = Node(ONE, node.disk).meets(other).votes().meets(other).votes()
        assert (node.problems, other.ages.is_older(ONE)) == ([], False)


def test_impostor_does_not_mark_real_node_as_rolled_back() -> None:
    other = Node(TWO)
    node = Node(ONE).meets(other).votes()
    Node(ONE, birth=2).votes().votes().meets(other)
    assert Node(ONE, node.disk).meets(other).problems == []


def test_rollback_detection_is_off_if_spec_allows_disk_loss() -> None:
    node = Node(ONE, birth=None).votes()
    assert (node.disk.load(), node.ages.greetings()) == ({"term": b"\x01"}, ())


@pytest.mark.parametrize("restarts_before_backup", [False, True])
@pytest.mark.parametrize("ends_with_idle_run", [False, True])
@pytest.mark.parametrize("runs_alone", [1, MAX_HISTORY_RUNS])
def test_backup_that_has_outgrown_the_original_is_rejected(restarts_before_backup, ends_with_idle_run, runs_alone):
    other = Node(TWO)
    node = Node(ONE).meets(other).votes()
    restored = Node(ONE, node.disk)
    node = (Node(ONE, node.disk).meets(other) if restarts_before_backup else node).votes()
    if ends_with_idle_run:
        Node(ONE, node.disk).meets(other)
    for _ in range(runs_alone):
        restored = Node(ONE, restored.votes().votes().disk)
    other = Node(TWO, other.votes().disk)
    assert restored.meets(other).problems and other.ages.is_older(ONE)
    assert not Node(ONE, node.disk).meets(other).problems and not other.ages.is_older(ONE)


@pytest.mark.parametrize("runs_alone", [1, MAX_HISTORY_RUNS + 1])
@pytest.mark.parametrize("drops_history", [False, True], ids=["current", "without a history"])
def test_state_that_was_written_without_peers_is_accepted(runs_alone, drops_history):
    other = Node(TWO)
    node = Node(ONE).meets(other).votes()
    if drops_history:
        node.disk.store({ROW: msgspec.msgpack.encode(msgspec.msgpack.decode(node.disk.load()[ROW])[:3])})
    for _ in range(runs_alone):
        node = Node(ONE, node.disk).votes()
    assert not node.meets(other).problems and not other.ages.is_older(ONE)
