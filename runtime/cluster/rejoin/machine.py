"""The rules of rejoining, as pure functions.

A node that has lost its state takes a new *incarnation*, which is identified by its birth, and handles no election
message. In round 1, it asks every other member for its term. A member that answers ignores the node's earlier
incarnations from then on. That covers the old votes that are in flight, or that a candidate has counted. In round 2, it
asks again, and waits for a node of every quorum, among the members that are not rejoining themselves. That covers the
terms that were won, even if the winner has lost its state too. The node then abstains in the highest term that it has
heard of.

Births come from the time of day, so they do not say which incarnation is the later one. A node therefore accepts an
incarnation only if that has echoed a nonce which is newer than the last acceptance.
"""

from collections.abc import Callable, Mapping

import msgspec
from msgspec.structs import replace

from oneleader.runtime.protocol.notes import Answer, Question
from oneleader.runtime.protocol.register.entries import EncodedEntry

type CompletesQuorum = Callable[[frozenset[int]], bool]
"""Tests whether some peers and the rejoining node together are a quorum."""


class Peer(msgspec.Struct, frozen=True):
    """What a node knows of a peer since it started."""

    nonce: int
    echo: int = 0
    birth: int | None = None
    """The incarnation that was last accepted."""


class Progress(msgspec.Struct, frozen=True):
    """How far a node has come in rejoining."""

    round: int = 1
    term: int = 0
    promise: float = 0.0
    """The longest promise that the node may have made before it lost its state."""
    answered: frozenset[int] = frozenset()
    entry: EncodedEntry | None = None
    """The newest entry in the answers of both rounds."""


class State(msgspec.Struct, frozen=True):
    """One node's state. `progress` is None unless the node is rejoining."""

    birth: int
    peers: Mapping[int, Peer]
    progress: Progress | None = None


def begin(state: State, birth: int, term: int) -> State:
    """Start rejoining as a new incarnation, from the `term` that the node still knows."""
    return replace(state, birth=birth, progress=Progress(term=term))


def ask(state: State, peer: int) -> Question | None:
    """Return the question for `peer`, or None if no answer from it is needed."""
    if state.progress is None or peer in state.progress.answered:
        return None
    return Question(state.birth, state.peers[peer].nonce, state.peers[peer].echo, state.progress.round)


def answer(
    state: State, peer: int, question: Question, term: int, promise: float, fresh_nonce: int
) -> tuple[State, Answer | None]:
    """Handle a question to a node whose spec is in `term`.

    A newly accepted incarnation must be on disk before the answer is sent.
    """
    state = _accept(state, peer, question, fresh_nonce)
    known = state.peers[peer]
    challenge = Answer(state.birth, known.nonce, question.nonce, question.birth, question.round)
    if known.birth != question.birth:
        return state, challenge
    if state.progress is None:
        return state, replace(challenge, term=term, promise=promise)
    if question.round == 1:
        return state, replace(challenge, term=state.progress.term, promise=promise)
    return state, None


def receive(state: State, peer: int, reply: Answer, fresh_nonce: int) -> State:
    """Handle an answer, and start round 2 when round 1 is complete."""
    progress = state.progress
    if progress is None or (reply.asker_birth, reply.round) != (state.birth, progress.round):
        return state
    state = _accept(state, peer, reply, fresh_nonce)
    if reply.term is None or state.peers[peer].birth != reply.birth:
        return state
    term, promise = max(progress.term, reply.term), max(progress.promise, reply.promise)
    entry = max(filter(None, (progress.entry, reply.entry)), default=None)
    progress = Progress(progress.round, term, promise, progress.answered | {peer}, entry)
    if progress.round == 1 and _has_heard_everyone(state, progress):
        progress = Progress(2, term, promise, entry=entry)
    return replace(state, progress=progress)


def finish(state: State, completes_quorum: CompletesQuorum | None = None) -> tuple[State, Progress | None]:
    """End rejoining if round 2 is complete, and return its result. The node must abstain in the resulting term.

    The answers include a node of every quorum exactly if the other nodes are not a quorum, because a superset of a
    quorum is one too. By default, quorums are majorities.
    """
    progress = state.progress
    if progress is None or progress.round != 2:
        return state, None
    silent = frozenset(state.peers) - progress.answered
    is_missing = 2 * (len(silent) + 1) > len(state.peers) + 1 if completes_quorum is None else completes_quorum(silent)
    return (state, None) if is_missing else (replace(state, progress=None), progress)


def _has_heard_everyone(state: State, progress: Progress) -> bool:
    return progress.answered == state.peers.keys()


def _accept(state: State, peer: int, note: Question | Answer, fresh_nonce: int) -> State:
    """Remember the sender's nonce, and accept its incarnation if that has echoed ours."""
    known = replace(state.peers[peer], echo=note.nonce)
    if note.birth != known.birth and note.echo == known.nonce:
        known = Peer(fresh_nonce, note.nonce, note.birth)
    return replace(state, peers={**state.peers, peer: known})
