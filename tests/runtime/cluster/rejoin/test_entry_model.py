"""Search all runs in which nodes of a register lose their disks during a write, and rejoin by the runtime's own rules.

Node 0 leads, and has sent one entry. Any node may store it at any time, even after the leader's loss. The leader may
count any acknowledgement that was ever sent, even one of a lost state. A question and its answer are one step, because
a late answer equals an early one after which the asker is slow. `tests/spec/test_register.py` adds the elections.
"""

from typing import NamedTuple

import pytest
from msgspec.structs import replace

from oneleader.runtime.cluster.rejoin import machine
from oneleader.runtime.cluster.rejoin.machine import Peer, Progress

pytestmark = pytest.mark.slow

OLD, NEW = (1, 0, b""), (1, 1, b"")


class Member(NamedTuple):
    may_lose_disk: bool
    entry: tuple = OLD
    has_acknowledged: bool = False
    progress: Progress | None = None


def hear(members, asker, peer, rule):
    """Return the asker after the peer's answer, or None if the peer does not answer."""

    def build_state(number):
        peers = {other: Peer(1, 1, 1) for other in range(len(members)) if other != number}
        return machine.State(1, peers, members[number].progress)

    state = build_state(asker)
    if (question := machine.ask(state, peer)) is None:
        return None
    reply = machine.answer(build_state(peer), asker, question, 1, 0.0, 1)[1]
    if reply is None:
        return None
    reply = replace(reply, entry=rule(state.progress, members[peer].entry, peer))
    state, result = machine.finish(machine.receive(state, peer, reply, 1))
    return members[asker]._replace(progress=state.progress, entry=OLD if result is None else result.entry or OLD)


def list_successors(members, is_committed, may_commit, rule):
    if may_commit and 2 * sum(member.has_acknowledged for member in members) > len(members):
        yield members, True, may_commit
    for number, member in enumerate(members):
        if member.progress is None:
            changes = [member._replace(entry=NEW, has_acknowledged=True)]
        else:
            changes = [hear(members, number, peer, rule) for peer in range(len(members)) if peer != number]
        for changed in filter(None, changes):
            yield (*members[:number], changed, *members[number + 1 :]), is_committed, may_commit
        if member.may_lose_disk:
            lost = member._replace(may_lose_disk=False, entry=OLD, progress=Progress())
            yield (*members[:number], lost, *members[number + 1 :]), is_committed, may_commit and number != 0


def can_lose_commit(size, losers, rule=lambda progress, entry, peer: entry):
    """Return whether a quorum of voters can lack a committed entry, so that it could elect a leader without it."""
    members = [Member(number in losers) for number in range(size)]
    members[0] = members[0]._replace(entry=NEW, has_acknowledged=True)
    pending = [(tuple(members), False, True)]
    seen, has_restored_all = set(pending), False
    while pending:
        members, is_committed, _ = state = pending.pop()
        voters = [member for member in members if member.progress is None]
        if is_committed and 2 * sum(voter.entry == OLD for voter in voters) > size:
            return True
        has_restored_all |= is_committed and len(voters) == size and not any(voter.may_lose_disk for voter in voters)
        successors = set(list_successors(*state, rule)) - seen
        seen |= successors
        pending += successors
    assert has_restored_all
    return False


@pytest.mark.parametrize(
    ("size", "losers"),
    [
        (2, {0, 1}),
        (3, {0, 1, 2}),
        (4, {0, 1}),
        (5, {0, 1}),
        pytest.param(5, {1, 2}, marks=pytest.mark.exhaustive),
    ],
    ids=str,
)
def test_newest_entry_of_both_rounds_keeps_every_commit(size, losers):
    assert not can_lose_commit(size, losers)


@pytest.mark.parametrize(
    ("size", "losers", "rule"),
    [
        (5, {0, 1}, lambda progress, entry, peer: entry if progress.round == 1 else None),
        (5, {1}, lambda progress, entry, peer: entry if progress.round == 2 else None),
        (3, {1}, lambda progress, entry, peer: entry if peer != 0 else None),
    ],
    ids=["only round 1", "only round 2", "an answer without an entry counts"],
)
def test_wrong_rule_loses_a_commit(size, losers, rule):
    assert can_lose_commit(size, losers, rule)
