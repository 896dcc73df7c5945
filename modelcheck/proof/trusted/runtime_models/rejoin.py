"""Model how a node rejoins after it has lost its disk.

The node takes a new incarnation and asks for its peers' terms in two rounds. Every peer must answer the first round,
which covers old votes that are in flight or counted. Enough members to meet every quorum must answer the second, which
covers the terms that were won. The node then abstains for the rest of the highest term.

The election is abstract: a node may raise its term, campaign or vote for anyone at any time. A message stays
deliverable once it is sent. Incarnations are numbered here, while the runtime orders them with challenges.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import ClassVar

from oneleader.modelcheck.proof.trusted.runtime_models.formulas import (
    BOOL,
    INT,
    Value,
    all_of,
    any_of,
    implies,
    larger,
    negate,
    same,
)
from oneleader.modelcheck.proof.trusted.runtime_models.model import Hint, Model, Signature, State, Step

NODE, QUORUM, HALF = "Node", "Quorum", "Half"
MEMBER, ROUND_1, ROUND_2 = 0, 1, 2
INTERSECTION, MEETING = "quorums intersect", "half of the nodes meet every quorum"
CAUGHT_UP, ELECTOR_SPENT = "a rejoined node has reached every term that was won before", "an electing vote is spent"


class Rejoin(Model):
    """Rejoining under an abstract election.

    A `Half` is any set of nodes that meets every quorum. If quorums are majorities, half of the nodes do.
    """

    NAME = "rejoin"
    FIXED: ClassVar[Signature] = {
        "member": (NODE, QUORUM, BOOL),
        "in_half": (NODE, HALF, BOOL),
        "common": (QUORUM, QUORUM, NODE),
        "meeting": (QUORUM, HALF, NODE),
        "any_quorum": (QUORUM,),
    }
    VARIABLES: ClassVar[Signature] = {
        "incarnation": (NODE, INT),
        "phase": (NODE, INT),
        "term": (NODE, INT),
        "has_voted": (NODE, BOOL),  # in the current term; abstaining counts
        "candidate": (NODE, BOOL),
        "counts": (NODE, NODE, BOOL),  # the candidate has counted the voter
        "known": (NODE, NODE, INT),  # the oldest incarnation of the peer that the node accepts
        "replied": (NODE, NODE, BOOL),  # the peer has answered the node's current round
        "votes": (NODE, INT, NODE, INT, BOOL),  # messages: voter, its incarnation, candidate, term
        "reports": (NODE, NODE, INT, INT, INT, BOOL),  # messages: sender, asker, its incarnation, round, term
        # The remaining variables record history for the proof.
        "won": (INT, BOOL),
        "elected": (INT, NODE, BOOL),  # the winner of the term had counted the voter
        "electors": (INT, QUORUM),
        "won_before": (NODE, INT, BOOL),  # the term was won before the node last lost its disk
        "won_twice": (BOOL,),
    }
    STEPS: ClassVar = {
        "campaign": (NODE, INT),
        "adopt": (NODE, INT),
        "vote": (NODE, NODE),
        "count": (NODE, NODE, INT),
        "win": (NODE, QUORUM),
        "restart": (NODE,),
        "lose_disk": (NODE, INT),
        "recognize": (NODE, NODE, INT),
        "report": (NODE, NODE),
        "receive_report": (NODE, NODE, INT),
        "start_round_2": (NODE, QUORUM),
        "finish": (NODE, HALF),
    }
    HINTED = (INTERSECTION, MEETING)
    FLAWS = (
        "no abstention",
        "earlier incarnations are accepted",
        "round 1 stops at a majority",
        "no second round",
        "rejoining nodes answer round 2",
    )

    def axioms(self) -> Mapping[str, Value]:
        member, in_half, common, meeting = self.fixed.member, self.fixed.in_half, self.fixed.common, self.fixed.meeting
        return {
            INTERSECTION: self.every(
                [QUORUM, QUORUM], lambda p, q: all_of(member(common(p, q), p), member(common(p, q), q))
            ),
            MEETING: self.every(
                [QUORUM, HALF], lambda q, h: all_of(member(meeting(q, h), q), in_half(meeting(q, h), h))
            ),
        }

    def hints(self, state: State, step: str, arguments: Sequence[Value], goal: str, *some: Value) -> Iterable[Hint]:
        if step == "win":
            yield INTERSECTION, arguments[1], state.electors(state.term(arguments[0]))
        if step == "finish" and goal in (CAUGHT_UP, ELECTOR_SPENT):
            yield MEETING, state.electors(some[1]), arguments[1]

    def initial(self) -> State:
        return self.make_state(electors=self.fixed.any_quorum())

    # The election

    def campaign(self, state: State, n: Value, term: Value) -> Step:
        after = state.at(n, term=term, has_voted=True, candidate=True, counts=lambda _, voter: same(voter, n))
        return all_of(_is_member(state, n), term > state.term(n)), after

    def adopt(self, state: State, n: Value, term: Value) -> Step:
        after = state.at(n, term=term, has_voted=False, candidate=False, counts=False)
        return all_of(_is_member(state, n), term > state.term(n)), after

    def vote(self, state: State, n: Value, candidate: Value) -> Step:
        """Vote for another node. A vote for the node itself is an abstention."""
        after = state.at(n, state.incarnation(n), candidate, state.term(n), votes=negate(same(n, candidate)))
        return all_of(_is_member(state, n), negate(state.has_voted(n))), after.at(n, has_voted=True)

    def count(self, state: State, n: Value, voter: Value, incarnation: Value) -> Step:
        is_accepted = any_of(incarnation >= state.known(n, voter), self.flaw == "earlier incarnations are accepted")
        guard = all_of(state.candidate(n), state.votes(voter, incarnation, n, state.term(n)), is_accepted)
        return guard, state.at(n, voter, counts=True)

    def win(self, state: State, n: Value, q: Value) -> Step:
        term = state.term(n)
        has_quorum = self.every([NODE], lambda voter: implies(self.fixed.member(voter, q), state.counts(n, voter)))
        after = state.at(n, candidate=False, counts=False).at(term, won=True, electors=q)
        after = after.at(term, elected=lambda _, voter: state.counts(n, voter))
        return all_of(state.candidate(n), has_quorum), after.at(won_twice=any_of(state.won_twice(), state.won(term)))

    def restart(self, state: State, n: Value) -> Step:
        """Restart with the disk, or give up a candidacy."""
        return True, state.at(n, candidate=False, counts=False)

    # Rejoining

    def lose_disk(self, state: State, n: Value, term: Value) -> Step:
        """Start again with any term, such as that of a backup.

        `known` moves to the present, because the node handles no vote until every peer has answered this incarnation.
        """
        after = state.at(n, incarnation=state.incarnation(n) + 1, phase=ROUND_1, term=term, has_voted=False)
        after = after.at(n, candidate=False, counts=False, replied=False, known=lambda _, peer: state.incarnation(peer))
        return True, after.at(n, won_before=lambda _, earlier: state.won(earlier))

    def recognize(self, state: State, n: Value, peer: Value, incarnation: Value) -> Step:
        """Learn of a later incarnation of a peer."""
        is_later = all_of(state.known(n, peer) <= incarnation, incarnation <= state.incarnation(peer))
        return is_later, state.at(n, peer, known=incarnation)

    def report(self, state: State, n: Value, asker: Value) -> Step:
        """Answer the current round of the asker's current incarnation. The asker ignores any other answer."""
        phase = state.phase(asker)
        incarnation = state.incarnation(asker)
        may_answer = any_of(same(phase, ROUND_1), _is_member(state, n), self.flaw == "rejoining nodes answer round 2")
        after = state.at(n, asker, known=incarnation).at(n, asker, incarnation, phase, state.term(n), reports=True)
        return all_of(negate(same(n, asker)), negate(_is_member(state, asker)), may_answer), after

    def receive_report(self, state: State, n: Value, peer: Value, term: Value) -> Step:
        guard = all_of(negate(_is_member(state, n)), state.reports(peer, n, state.incarnation(n), state.phase(n), term))
        return guard, state.at(n, peer, replied=True).at(n, term=larger(state.term(n), term))

    def start_round_2(self, state: State, n: Value, q: Value) -> Step:
        """End round 1. Only a negative control uses `q`."""

        def is_awaited(peer: Value) -> Value:
            return self.fixed.member(peer, q) if self.flaw == "round 1 stops at a majority" else negate(same(peer, n))

        has_replies = self.every([NODE], lambda peer: implies(is_awaited(peer), state.replied(n, peer)))
        return all_of(same(state.phase(n), ROUND_1), has_replies), state.at(n, phase=ROUND_2, replied=False)

    def finish(self, state: State, n: Value, half: Value) -> Step:
        has_replies = self.every([NODE], lambda peer: implies(self.fixed.in_half(peer, half), state.replied(n, peer)))
        guard = all_of(same(state.phase(n), ROUND_2), any_of(has_replies, self.flaw == "no second round"))
        return guard, state.at(n, phase=MEMBER, has_voted=self.flaw != "no abstention")

    # The claims and the invariant

    def claims(self, state: State) -> Mapping[str, Value]:
        def is_caught_up(n: Value, term: Value) -> Value:
            return implies(all_of(_is_member(state, n), state.won_before(n, term)), state.term(n) >= term)

        return {
            "no term is won twice": negate(state.won_twice()),
            CAUGHT_UP: self.every([NODE, INT], is_caught_up),
        }

    def invariant(self, state: State) -> Mapping[str, Value]:
        return {**self.claims(state), **self._describe_votes(state), **self._describe_rounds(state)}

    def _describe_votes(self, state: State) -> Mapping[str, Value]:
        """Return the clauses about votes. `v` is a voter, `c` and `d` are candidates, `i` and `j` incarnations."""
        every, term, counts = self.every, state.term, state.counts

        def is_spent(v: Value, t: Value) -> Value:
            return implies(_is_member(state, v), any_of(term(v) > t, all_of(same(term(v), t), state.has_voted(v))))

        def is_pending(v: Value, i: Value, c: Value, t: Value) -> Value:
            return all_of(state.votes(v, i, c, t), i >= state.known(c, v))

        def is_from_the_past(v: Value, i: Value, c: Value, t: Value) -> Value:
            is_earlier = any_of(i < state.incarnation(v), all_of(same(i, state.incarnation(v)), _is_member(state, v)))
            return implies(state.votes(v, i, c, t), negate(same(v, c)), is_earlier)

        def goes_to_the_winner(v: Value, i: Value, c: Value, t: Value) -> Value:
            is_done = all_of(state.elected(t, c), negate(all_of(state.candidate(c), same(term(c), t))))
            return implies(all_of(state.elected(t, v), is_pending(v, i, c, t)), is_done)

        vote = [NODE, INT, NODE, INT]
        return {
            "candidates are members": every(
                [NODE, NODE],
                lambda c, v: all_of(
                    implies(counts(c, v), state.candidate(c)),
                    implies(state.candidate(c), _is_member(state, c), counts(c, c)),
                ),
            ),
            "votes were sent by members": every(vote, is_from_the_past),
            "a pending vote is spent": every(vote, lambda v, i, c, t: implies(is_pending(v, i, c, t), is_spent(v, t))),
            "a counted vote is spent": every([NODE, NODE], lambda c, v: implies(counts(c, v), is_spent(v, term(c)))),
            ELECTOR_SPENT: every([NODE, INT], lambda v, t: implies(state.elected(t, v), is_spent(v, t))),
            "pending votes agree": every(
                [*vote, INT, NODE],
                lambda v, i, c, t, j, d: implies(all_of(is_pending(v, i, c, t), is_pending(v, j, d, t)), same(c, d)),
            ),
            "pending and counted votes agree": every(
                [NODE, INT, NODE, NODE],
                lambda v, i, c, d: implies(all_of(is_pending(v, i, c, term(d)), counts(d, v)), same(c, d)),
            ),
            "counted votes agree": every(
                [NODE, NODE, NODE],
                lambda v, c, d: implies(all_of(counts(c, v), counts(d, v), same(term(c), term(d))), same(c, d)),
            ),
            "a quorum elected each winner": every(
                [INT, NODE],
                lambda t, v: all_of(
                    implies(state.elected(t, v), state.won(t)),
                    implies(all_of(state.won(t), self.fixed.member(v, state.electors(t))), state.elected(t, v)),
                ),
            ),
            "an electing vote is not counted again": every(
                [NODE, NODE], lambda c, v: negate(all_of(state.elected(term(c), v), counts(c, v)))
            ),
            "an electing vote goes only to the winner": every(vote, goes_to_the_winner),
        }

    def _describe_rounds(self, state: State) -> Mapping[str, Value]:
        """Return the clauses about the rounds of a node `v`. `c` is a peer, `i` an incarnation and `r` a round."""
        every, term, phase, incarnation = self.every, state.term, state.phase, state.incarnation

        def is_well_formed(c: Value, v: Value, i: Value, r: Value, t: Value) -> Value:
            is_started = implies(all_of(same(i, incarnation(v)), same(r, ROUND_2)), negate(same(phase(v), ROUND_1)))
            return implies(state.reports(c, v, i, r, t), negate(same(c, v)), i <= state.known(c, v), is_started)

        def covers_count(c: Value, v: Value, r: Value, t: Value) -> Value:
            is_current = all_of(negate(_is_member(state, v)), state.reports(c, v, incarnation(v), r, t))
            return implies(all_of(is_current, state.counts(c, v)), t >= term(c))

        def has_answered(c: Value, v: Value) -> Value:
            is_answered = any_of(same(phase(v), ROUND_2), state.replied(v, c))
            return implies(
                all_of(negate(_is_member(state, v)), negate(same(c, v)), is_answered),
                same(state.known(c, v), incarnation(v)),
                implies(state.counts(c, v), term(v) >= term(c)),
            )

        def must_learn(v: Value, t: Value, c: Value) -> Value:
            """Return whether `v` has yet to reach the term `t`, which `c` helped to elect."""
            is_needed = any_of(state.elected(t, v), state.won_before(v, t))
            return all_of(same(phase(v), ROUND_2), is_needed, term(v) < t, state.elected(t, c))

        return {
            "phases": every(
                [NODE, NODE], lambda c, v: all_of(phase(v) >= 0, phase(v) <= 2, state.known(c, v) <= incarnation(v))
            ),
            "earlier terms were won": every([NODE, INT], lambda v, t: implies(state.won_before(v, t), state.won(t))),
            "reports answer a round": every([NODE, NODE, INT, INT, INT], is_well_formed),
            "a report covers a counted vote": every([NODE, NODE, INT, INT], covers_count),
            "a reply covers a counted vote": every([NODE, NODE], has_answered),
            "a second report covers an election": every(
                [NODE, INT, NODE, INT],
                lambda v, t, c, u: implies(
                    all_of(must_learn(v, t, c), state.reports(c, v, incarnation(v), ROUND_2, u)), u >= t
                ),
            ),
            "a second reply covers an election": every(
                [NODE, INT, NODE], lambda v, t, c: negate(all_of(must_learn(v, t, c), state.replied(v, c)))
            ),
        }


def _is_member(state: State, n: Value) -> Value:
    return same(state.phase(n), MEMBER)
