"""Model an election whose members change one node at a time, and prove that each token has at most one winner.

The election is logless reconfiguration (Schultz and others, OPODIS 2021) with votes and acknowledgements that may
arrive late. A leader *publishes* a configuration under a *stamp*, which is its token and a version. Nodes adopt only
later stamps, and vote only for candidates whose stamp is at least their own. A leader changes the members only after a
quorum has acknowledged its current publication, which is then the *origin* of the new configuration.

Unlike `reconfiguration`, this model has no leases, so a deposed leader may still change the members. Its invariant only
records the history of a run. The claims are the steps of an induction over that history, which is finite. In the order
of tokens, and in this order within one token, they show that:

1. A winner's base is at least as recent as every origin from a lower token. This is Raft's leader completeness.
2. The token has one winner, because the bases of any two differ by at most one member.
3. A publication has the latest configuration from before its stamp, or the one from which that was derived.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import ClassVar, NamedTuple

from oneleader.modelcheck.proof.trusted.runtime_models.formulas import (
    BOOL,
    INT,
    Function,
    Value,
    all_of,
    any_of,
    implies,
    larger,
    negate,
    precedes,
    same,
)
from oneleader.modelcheck.proof.trusted.runtime_models.model import Hint, Model, Signature, State, Step

NODE, QUORUM, SESSION, CONFIGURATION, PUBLICATION = "Node", "Quorum", "Session", "Configuration", "Publication"
INTERSECTION = "quorums of near configurations intersect"
COMPLETE = "a winner knows every earlier change"
UNIQUE = "a token has one winner"
LATEST = "a publication has the latest configuration or its parent"
type Stamp = tuple[Value, Value]
"""The token under which a configuration was published, and its version."""


class Statement(NamedTuple):
    """An instance of a claim, and its position in the lexicographic order of the induction."""

    position: tuple[Value, Value, Value, Value]
    holds: Value


def build_induction_step(goal: Statement, *premises: Statement) -> Value:
    """Return that `goal` follows from those of the `premises` that come before it."""
    earlier = (implies(precedes(premise.position, goal.position), premise.holds) for premise in premises)
    return implies(all_of(*earlier), goal.holds)


class MembershipChange(Model):
    """Membership changes without leases. A session begins as a candidacy, with the publication `base`."""

    NAME = "membership"
    FIXED: ClassVar[Signature] = {
        "member": (NODE, QUORUM, BOOL),
        "quorum_of": (QUORUM, CONFIGURATION),
        "near": (CONFIGURATION, CONFIGURATION, BOOL),  # the members differ by at most one node
        "common": (QUORUM, QUORUM, NODE),
        "token": (SESSION, INT),
        "base": (SESSION, PUBLICATION),
        "author": (PUBLICATION, SESSION),
        "version": (PUBLICATION, INT),
        "configuration": (PUBLICATION, CONFIGURATION),
        "origin": (CONFIGURATION, PUBLICATION),
        "first": (PUBLICATION,),  # the founders, whose author stands for the founding of the cluster
        "any_quorum": (QUORUM,),
    }
    VARIABLES: ClassVar[Signature] = {
        "term": (NODE, INT),
        "held": (NODE, PUBLICATION),
        "voted": (NODE, SESSION, BOOL),
        "acknowledged": (NODE, INT, INT, BOOL),
        "standing": (SESSION, BOOL),
        "won": (SESSION, BOOL),
        "current": (SESSION, PUBLICATION),
        "published": (PUBLICATION, BOOL),
        "created": (CONFIGURATION, BOOL),  # it has an origin, unlike the configuration of the founders
        "electors": (SESSION, QUORUM),
        "witnesses": (CONFIGURATION, QUORUM),  # they acknowledged its origin
    }
    STEPS: ClassVar = {
        "raise_term": (NODE, INT),
        "stand": (NODE, SESSION),
        "vote": (NODE, SESSION),
        "win": (SESSION, QUORUM),
        "restamp": (SESSION, PUBLICATION),
        "adopt": (NODE, PUBLICATION),
        "acknowledge": (NODE, INT),
        "change": (SESSION, PUBLICATION, QUORUM),
    }
    HINTED = (INTERSECTION,)
    FLAWS = (
        "change without acknowledgements",
        "change before restamping",
        "change of several nodes",
        "vote for an older configuration",
        "acknowledgement from a later term",
    )

    def axioms(self) -> Mapping[str, Value]:
        fixed = self.fixed

        def intersect(p: Value, q: Value) -> Value:
            are_near = self._are_near(fixed.quorum_of(p), fixed.quorum_of(q))
            return implies(are_near, fixed.member(fixed.common(p, q), p), fixed.member(fixed.common(p, q), q))

        return {INTERSECTION: self.every([QUORUM, QUORUM], intersect)}

    def hints(self, state: State, step: str, arguments: Sequence[Value], goal: str, *some: Value) -> Iterable[Hint]:
        if goal == COMPLETE:
            yield INTERSECTION, state.electors(some[0]), state.witnesses(some[1])
        elif goal == UNIQUE:
            yield INTERSECTION, *map(state.electors, some)

    def initial(self) -> State:
        first, quorum = self.fixed.first(), self.fixed.any_quorum()
        return self.make_state(
            term=self._stamp(first)[0],
            held=first,
            current=first,
            published=lambda p: same(p, first),
            electors=quorum,
            witnesses=quorum,
        )

    # The steps

    def raise_term(self, state: State, n: Value, term: Value) -> Step:
        return term > state.term(n), state.at(n, term=term)

    def stand(self, state: State, n: Value, s: Value) -> Step:
        """Start a candidacy with the node's configuration. Its vote for itself is a separate step."""
        guard = all_of(same(self.fixed.base(s), state.held(n)), self.fixed.token(s) > state.term(n))
        return guard, state.at(s, standing=True)

    def vote(self, state: State, n: Value, s: Value) -> Step:
        token = self.fixed.token
        is_first = self.every(
            [SESSION], lambda t: implies(all_of(state.voted(n, t), same(token(t), token(s))), same(t, s))
        )
        is_older = self._is_older(self.fixed.base(s), state.held(n))
        is_current = any_of(negate(is_older), self.flaw == "vote for an older configuration")
        guard = all_of(state.standing(s), token(s) >= state.term(n), is_first, is_current)
        return guard, state.at(n, term=token(s)).at(n, s, voted=True)

    def win(self, state: State, s: Value, q: Value) -> Step:
        base = self.fixed.base(s)
        is_elected = self._is_quorum(q, base, lambda n: state.voted(n, s))
        guard = all_of(state.standing(s), negate(state.won(s)), is_elected)
        return guard, state.at(s, won=True, current=base, electors=q)

    def restamp(self, state: State, s: Value, p: Value) -> Step:
        """Publish the session's base under its own token, with any version."""
        fixed = self.fixed
        keeps_members = same(fixed.configuration(p), fixed.configuration(fixed.base(s)))
        guard = all_of(state.won(s), same(state.current(s), fixed.base(s)), same(fixed.author(p), s), keeps_members)
        return guard, state.at(s, current=p).at(p, published=True)

    def adopt(self, state: State, n: Value, p: Value) -> Step:
        """Take a configuration that a leader has published. The leader does so too."""
        guard = all_of(state.published(p), negate(self._is_older(p, state.held(n))))
        return guard, state.at(n, held=p, term=larger(state.term(n), self._stamp(p)[0]))

    def acknowledge(self, state: State, n: Value, version: Value) -> Step:
        """Acknowledge a version of the current term, which may be older than the one that the node holds."""
        token, latest = self._stamp(state.held(n))
        is_current = any_of(same(state.term(n), token), self.flaw == "acknowledgement from a later term")
        return all_of(is_current, version <= latest), state.at(n, token, version, acknowledged=True)

    def change(self, state: State, s: Value, p: Value, q: Value) -> Step:
        """Publish a new configuration."""
        fixed = self.fixed
        old, new = state.current(s), fixed.configuration(p)
        is_acknowledged = self._is_quorum(q, old, lambda n: state.acknowledged(n, *self._stamp(old)))
        guard = all_of(
            state.won(s),
            same(fixed.author(p), s),
            fixed.version(p) > fixed.version(old),
            negate(self._exists(state, new)),
            same(fixed.origin(new), old),
            any_of(same(fixed.author(old), s), self.flaw == "change before restamping"),
            any_of(self._are_near(new, fixed.configuration(old)), self.flaw == "change of several nodes"),
            any_of(is_acknowledged, self.flaw == "change without acknowledgements"),
        )
        return guard, state.at(s, current=p).at(p, published=True).at(new, created=True, witnesses=q)

    # The induction

    def state_uniqueness(self, state: State, s: Value, t: Value) -> Statement:
        token = self.fixed.token
        holds = implies(all_of(state.won(s), state.won(t), same(token(s), token(t))), same(s, t))
        return Statement((token(s), 2, 0, 0), holds)

    def _state_completeness(self, state: State, s: Value, c: Value) -> Statement:
        token, origin = self.fixed.token(s), self.fixed.origin(c)
        is_earlier = all_of(state.won(s), state.created(c), self._stamp(origin)[0] < token)
        holds = implies(is_earlier, negate(self._is_older(self.fixed.base(s), origin)))
        return Statement((token, 1, *self._stamp(origin)), holds)

    def _state_recency(self, state: State, p: Value, c: Value) -> Statement:
        own, origin = self.fixed.configuration(p), self.fixed.origin(c)
        is_as_recent = all_of(state.created(own), negate(self._is_older(self.fixed.origin(own), origin)))
        is_earlier = all_of(state.published(p), state.created(c), self._is_older(origin, p))
        holds = implies(is_earlier, any_of(is_as_recent, same(self.fixed.configuration(origin), own)))
        return Statement((self._stamp(p)[0], 3, 0, 0), holds)

    def claims(self, state: State) -> Mapping[str, Value]:
        fixed = self.fixed

        def compare(p: Value, q: Value) -> list[Statement]:
            """Return the premises under which two publications with no change between them are near."""
            c, d = fixed.configuration(p), fixed.configuration(q)
            rivals = (fixed.origin(c), fixed.origin(d)), (fixed.origin(c), q), (fixed.origin(d), p)
            return [
                self._state_recency(state, p, d),
                self._state_recency(state, q, c),
                *(self.state_uniqueness(state, *map(fixed.author, pair)) for pair in rivals),
            ]

        def prove_completeness(s: Value, c: Value) -> Value:
            parent = self._state_completeness(state, s, fixed.configuration(fixed.origin(c)))
            goal = self._state_completeness(state, s, c)
            return build_induction_step(goal, parent, *compare(fixed.base(s), fixed.origin(c)))

        def prove_uniqueness(s: Value, t: Value) -> Value:
            return build_induction_step(
                self.state_uniqueness(state, s, t),
                self._state_completeness(state, s, fixed.configuration(fixed.base(t))),
                self._state_completeness(state, t, fixed.configuration(fixed.base(s))),
                *compare(fixed.base(s), fixed.base(t)),
            )

        def prove_recency(p: Value, c: Value) -> Value:
            s, changer = fixed.author(p), fixed.author(fixed.origin(c))
            return build_induction_step(
                self._state_recency(state, p, c),
                self._state_recency(state, fixed.base(s), c),
                self._state_completeness(state, s, c),
                self.state_uniqueness(state, changer, s),
                self.state_uniqueness(state, changer, fixed.author(fixed.base(s))),
            )

        return {
            COMPLETE: self.every([SESSION, CONFIGURATION], prove_completeness),
            UNIQUE: self.every([SESSION, SESSION], prove_uniqueness),
            LATEST: self.every([PUBLICATION, CONFIGURATION], prove_recency),
        }

    # The history

    def invariant(self, state: State) -> Mapping[str, Value]:
        return {**self._describe_election(state), **self._describe_publications(state)}

    def _describe_election(self, state: State) -> Mapping[str, Value]:
        every, fixed, token = self.every, self.fixed, self.fixed.token

        def holds_published(n: Value) -> Value:
            return all_of(state.published(state.held(n)), self._stamp(state.held(n))[0] <= state.term(n))

        def has_published_base(s: Value) -> Value:
            return implies(state.standing(s), state.published(fixed.base(s)), self._stamp(fixed.base(s))[0] < token(s))

        def votes_once(n: Value, s: Value, t: Value) -> Value:
            return implies(all_of(state.voted(n, s), state.voted(n, t), same(token(s), token(t))), same(s, t))

        def is_remembered(n: Value, *stamp: Value) -> Value:
            return implies(state.acknowledged(n, *stamp), negate(precedes(self._stamp(state.held(n)), stamp)))

        def binds_votes(n: Value, s: Value, *stamp: Value) -> Value:
            is_later_vote = all_of(state.acknowledged(n, *stamp), state.voted(n, s), stamp[0] < token(s))
            return implies(is_later_vote, negate(precedes(self._stamp(fixed.base(s)), stamp)))

        def is_elected(s: Value) -> Value:
            current = state.current(s)
            has_votes = self._is_quorum(state.electors(s), fixed.base(s), lambda n: state.voted(n, s))
            is_own = any_of(same(current, fixed.base(s)), same(fixed.author(current), s))
            return implies(state.won(s), state.standing(s), has_votes, state.published(current), is_own)

        return {
            "nodes hold published configurations": every([NODE], holds_published),
            "candidates stand with published configurations": every([SESSION], has_published_base),
            "voters reached the term": every(
                [NODE, SESSION], lambda n, s: implies(state.voted(n, s), token(s) <= state.term(n))
            ),
            "a node votes once per term": every([NODE, SESSION, SESSION], votes_once),
            "acknowledgements are remembered": every([NODE, INT, INT], is_remembered),
            "acknowledgements bind later votes": every([NODE, SESSION, INT, INT], binds_votes),
            "winners were elected": every([SESSION], is_elected),
        }

    def _describe_publications(self, state: State) -> Mapping[str, Value]:
        every, fixed, author, version = self.every, self.fixed, self.fixed.author, self.fixed.version
        first = fixed.first()

        def is_by_winner(p: Value) -> Value:
            return all_of(state.published(p), negate(same(p, first)))

        def has_author(p: Value) -> Value:
            current, own = state.current(author(p)), fixed.configuration(p)
            is_authors_change = all_of(state.created(own), same(author(fixed.origin(own)), author(p)))
            return implies(
                is_by_winner(p),
                state.won(author(p)),
                self._stamp(first)[0] < self._stamp(p)[0],
                same(author(current), author(p)),
                version(p) <= version(current),
                self._exists(state, own),
                implies(state.created(own), self._is_older(fixed.origin(own), p)),
                any_of(same(own, fixed.configuration(fixed.base(author(p)))), is_authors_change),
            )

        def has_origin(c: Value) -> Value:
            origin = fixed.origin(c)
            return implies(
                state.created(c),
                negate(same(c, fixed.configuration(first))),
                is_by_winner(origin),
                version(origin) < version(state.current(author(origin))),
                self._are_near(c, fixed.configuration(origin)),
                self._is_quorum(state.witnesses(c), origin, lambda n: state.acknowledged(n, *self._stamp(origin))),
            )

        def has_one_version(p: Value, q: Value) -> Value:
            is_alike = all_of(same(author(p), author(q)), same(version(p), version(q)))
            return implies(all_of(is_by_winner(p), is_by_winner(q), is_alike), same(p, q))

        def has_one_child(c: Value, d: Value) -> Value:
            are_siblings = all_of(state.created(c), state.created(d), same(fixed.origin(c), fixed.origin(d)))
            return implies(are_siblings, same(c, d))

        def keeps_changes(p: Value, c: Value) -> Value:
            own, origin = fixed.configuration(p), fixed.origin(c)
            is_earlier = all_of(state.created(c), same(author(origin), author(p)), version(origin) < version(p))
            is_as_recent = negate(self._is_older(fixed.origin(own), origin))
            return implies(all_of(is_by_winner(p), is_earlier), state.created(own), is_as_recent)

        return {
            "publications have authors": every([PUBLICATION], has_author),
            "configurations have origins": every([CONFIGURATION], has_origin),
            "an author uses each version once": every([PUBLICATION, PUBLICATION], has_one_version),
            "a publication is changed once": every([CONFIGURATION, CONFIGURATION], has_one_child),
            "an author keeps its changes": every([PUBLICATION, CONFIGURATION], keeps_changes),
        }

    def _exists(self, state: State, c: Value) -> Value:
        return any_of(state.created(c), same(c, self.fixed.configuration(self.fixed.first())))

    def _is_quorum(self, q: Value, p: Value, holds: Function) -> Value:
        """Return whether `q` is a quorum of the members that `p` names, and `holds` is true of all its nodes."""
        fixed = self.fixed
        are_included = self.every([NODE], lambda n: implies(fixed.member(n, q), holds(n)))
        return all_of(same(fixed.quorum_of(q), fixed.configuration(p)), are_included)

    def _are_near(self, c: Value, d: Value) -> Value:
        return any_of(same(c, d), self.fixed.near(c, d), self.fixed.near(d, c))

    def _stamp(self, p: Value) -> Stamp:
        return self.fixed.token(self.fixed.author(p)), self.fixed.version(p)

    def _is_older(self, p: Value, q: Value) -> Value:
        return precedes(self._stamp(p), self._stamp(q))
