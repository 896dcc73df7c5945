"""Model the lease layer over an election whose members change, one node at a time.

`lease.LeaseTiming` shows that an acting session holds the promises of a quorum of its current members. This model has
no clocks: a node may move its promise at any time, but never to a lower token. It shows that only one session can hold
a quorum's promises, although different sessions count different members.

The election is that of `members.elect`. A *configuration* is a set of members with a version, which a leader publishes
under its token. Nodes vote only for candidates whose (token, version) stamp is at least their own. A leader changes the
members only while it holds a quorum's promises, so changes happen one after another, and only the last two
configurations, `previous` and `latest`, can be used. They differ by one node, so their quorums intersect. The leader
that *retires* a configuration has the acknowledgements of a quorum, which stop higher tokens from winning with it, and
the promises of a quorum, which stop lower tokens from acting with it.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import ClassVar

from oneleader.modelcheck.proof.trusted.runtime_models.formulas import (
    BOOL,
    INT,
    Function,
    Value,
    all_of,
    any_of,
    choose,
    implies,
    larger,
    negate,
    precedes,
    same,
)
from oneleader.modelcheck.proof.trusted.runtime_models.model import Hint, Model, Signature, State, Step

NODE, QUORUM, SESSION, CONFIGURATION = "Node", "Quorum", "Session", "Configuration"
INTERSECTION = "quorums of near configurations intersect"
UNIQUE = "a token has one winner"
CROSSING = "each token was crossed with the base"
OUTDATED = "a retired configuration has only older stamps"
ORDERED = "configurations that are far apart never coexist"
type Stamp = tuple[Value, Value]
"""The token under which a configuration was published, and its version."""


class Reconfiguration(Model):
    """Membership changes under leases. A session begins as a candidacy, with the configuration `base`."""

    NAME = "reconfiguration"
    FIXED: ClassVar[Signature] = {
        "member": (NODE, QUORUM, BOOL),
        "quorum_of": (QUORUM, CONFIGURATION),
        "near": (CONFIGURATION, CONFIGURATION, BOOL),  # the members differ by at most one node
        "common": (QUORUM, QUORUM, NODE),
        "version": (CONFIGURATION, INT),
        "token": (SESSION, INT),
        "base": (SESSION, CONFIGURATION),
        "source": (SESSION, SESSION),  # the session that published `base`
        "genesis": (SESSION,),  # stands for the founding of the cluster, and publishes its first configuration
        "any_quorum": (QUORUM,),
    }
    VARIABLES: ClassVar[Signature] = {
        "term": (NODE, INT),
        "held": (NODE, CONFIGURATION),
        "held_from": (NODE, SESSION),
        "holder": (NODE, SESSION),  # the session to which the node last granted
        "voted": (NODE, SESSION, BOOL),
        "acknowledged": (NODE, SESSION, CONFIGURATION, BOOL),
        "published": (SESSION, CONFIGURATION, BOOL),
        "standing": (SESSION, BOOL),
        "won": (SESSION, BOOL),
        "current": (SESSION, CONFIGURATION),
        # The remaining variables record history for the proof.
        "electors": (SESSION, QUORUM),
        "crossing": (SESSION, SESSION, SESSION),  # the ancestor of a session that carried `base` past another's token
        "created": (CONFIGURATION, BOOL),
        "born": (CONFIGURATION, INT),  # the token of the session that created it
        "previous": (CONFIGURATION,),
        "latest": (CONFIGURATION,),
        "retired": (CONFIGURATION, BOOL),
        "retirer": (CONFIGURATION, SESSION),
        "heir": (CONFIGURATION, CONFIGURATION),  # the configuration of the retirer before its change
        "witnesses": (CONFIGURATION, QUORUM),  # they acknowledged the heir
        "guards": (CONFIGURATION, QUORUM),  # they had granted to the retirer
        "top": (INT,),  # the highest token that has acted
        "top_quorum": (QUORUM,),
    }
    STEPS: ClassVar = {
        "raise_term": (NODE, INT),
        "stand": (NODE, SESSION),
        "vote": (NODE, SESSION),
        "win": (SESSION, QUORUM),
        "adopt": (NODE, SESSION, CONFIGURATION),
        "acknowledge": (NODE,),
        "grant": (NODE, SESSION),
        "act": (SESSION, QUORUM),
        "change": (SESSION, CONFIGURATION, QUORUM, QUORUM),
    }
    HINTED = (INTERSECTION, CROSSING, ORDERED)
    FLAWS = (
        "change without a lease",
        "change without acknowledgements",
        "change of several nodes",
        "vote for an older configuration",
    )

    def axioms(self) -> Mapping[str, Value]:
        fixed = self.fixed

        def intersect(p: Value, q: Value) -> Value:
            are_near = self._are_near(fixed.quorum_of(p), fixed.quorum_of(q))
            return implies(are_near, fixed.member(fixed.common(p, q), p), fixed.member(fixed.common(p, q), q))

        genesis = fixed.genesis()
        return {
            INTERSECTION: self.every([QUORUM, QUORUM], intersect),
            "the founding precedes every election": same(fixed.token(genesis), 0),
            "the founders have a quorum": same(fixed.quorum_of(fixed.any_quorum()), fixed.base(genesis)),
        }

    def hints(self, state: State, step: str, arguments: Sequence[Value], goal: str, *some: Value) -> Iterable[Hint]:
        def explain_backing(s: Value, q: Value) -> Iterable[Hint]:
            """Show that a session with a quorum's promises has a usable configuration and the top token."""
            yield INTERSECTION, q, state.guards(state.current(s))
            yield INTERSECTION, q, state.top_quorum()

        if goal == CROSSING and step:
            yield CROSSING, *some
            yield CROSSING, self.fixed.source(some[0]), some[1]
        if goal == ORDERED and step:
            yield ORDERED, *some
        if step == "win":
            s, q = arguments
            yield INTERSECTION, q, state.witnesses(self.fixed.base(s))
            for rival in some if goal == UNIQUE else [state.retirer(self.fixed.base(s))] * (goal == OUTDATED):
                yield INTERSECTION, q, state.electors(rival)
                yield ORDERED, self.fixed.base(s), self.fixed.base(rival)
        elif step == "act":
            yield from explain_backing(*arguments)
        elif step == "change":
            s, _, witnesses, guards = arguments
            yield from explain_backing(s, guards)
            if goal == OUTDATED:
                yield CROSSING, some[0], s
                yield INTERSECTION, witnesses, state.electors(state.crossing(some[0], s))
        elif not step:
            yield from explain_backing(*some[:2])
            yield from explain_backing(*some[-2:])
            yield INTERSECTION, some[1], some[-1]

    def initial(self) -> State:
        genesis = self.fixed.genesis()
        quorum = self.fixed.any_quorum()
        first = self.fixed.base(genesis)
        return self.make_state(
            **dict.fromkeys(("held_from", "holder", "crossing", "retirer"), genesis),
            **dict.fromkeys(("held", "current", "previous", "latest", "heir"), first),
            **dict.fromkeys(("electors", "witnesses", "guards", "top_quorum"), quorum),
            published=lambda s, c: all_of(same(s, genesis), same(c, first)),
            created=lambda c: same(c, first),
        )

    # The election

    def raise_term(self, state: State, n: Value, term: Value) -> Step:
        return term > state.term(n), state.at(n, term=term)

    def stand(self, state: State, n: Value, s: Value) -> Step:
        """Start a candidacy with the node's configuration. Its vote for itself is a separate step."""
        fixed = self.fixed
        is_own = all_of(same(fixed.base(s), state.held(n)), same(fixed.source(s), state.held_from(n)))
        return all_of(is_own, fixed.token(s) > state.term(n)), state.at(s, standing=True)

    def vote(self, state: State, n: Value, s: Value) -> Step:
        token = self.fixed.token
        is_first = self.every(
            [SESSION], lambda t: implies(all_of(state.voted(n, t), same(token(t), token(s))), same(t, s))
        )
        is_current = any_of(
            _is_at_most(self._held_stamp(state, n), self._base_stamp(s)), self.flaw == "vote for an older configuration"
        )
        guard = all_of(state.standing(s), token(s) >= state.term(n), is_first, is_current)
        return guard, state.at(n, term=token(s)).at(n, s, voted=True)

    def win(self, state: State, s: Value, q: Value) -> Step:
        fixed = self.fixed
        base = fixed.base(s)
        source = fixed.source(s)

        def find_crossing(_: Value, t: Value) -> Value:
            return choose(fixed.token(source) <= fixed.token(t), s, state.crossing(source, t))

        is_elected = self._is_quorum(q, base, lambda n: state.voted(n, s))
        after = state.at(s, won=True, current=base, electors=q, crossing=find_crossing).at(s, base, published=True)
        return all_of(state.standing(s), negate(state.won(s)), is_elected), after

    def adopt(self, state: State, n: Value, s: Value, c: Value) -> Step:
        """Take a configuration that a leader has published. The leader does so too."""
        token = self.fixed.token(s)
        is_newer = _is_at_most(self._held_stamp(state, n), self._stamp(s, c))
        return all_of(state.published(s, c), token >= state.term(n), is_newer), state.at(
            n, term=token, held=c, held_from=s
        )

    def acknowledge(self, state: State, n: Value) -> Step:
        s = state.held_from(n)
        return same(state.term(n), self.fixed.token(s)), state.at(n, s, state.held(n), acknowledged=True)

    # The lease layer

    def grant(self, state: State, n: Value, s: Value) -> Step:
        return all_of(state.won(s), self._rank(state, n) <= self.fixed.token(s)), state.at(n, holder=s)

    def act(self, state: State, s: Value, q: Value) -> Step:
        return self.is_backed(state, s, q), state.at(top=larger(state.top(), self.fixed.token(s)), top_quorum=q)

    def change(self, state: State, s: Value, new: Value, witnesses: Value, guards: Value) -> Step:
        """Change the members of a session to those of `new`."""
        fixed = self.fixed
        old = state.current(s)
        is_acknowledged = self._is_quorum(witnesses, old, lambda n: state.acknowledged(n, s, old))
        guard = all_of(
            state.won(s),
            negate(state.created(new)),
            fixed.version(new) > fixed.version(old),
            any_of(self._are_near(old, new), self.flaw == "change of several nodes"),
            any_of(is_acknowledged, self.flaw == "change without acknowledgements"),
            any_of(self.is_backed(state, s, guards), self.flaw == "change without a lease"),
        )
        after = state.at(s, current=new).at(s, new, published=True).at(new, created=True, born=fixed.token(s))
        after = after.where(
            lambda c: all_of(self._is_usable(state, c), negate(same(c, old))),
            retired=True,
            retirer=s,
            heir=old,
            witnesses=witnesses,
            guards=guards,
        )
        return guard, after.at(previous=old, latest=new, top=larger(state.top(), fixed.token(s)), top_quorum=guards)

    # The claims and the invariant

    def is_backed(self, state: State, s: Value, q: Value) -> Value:
        """Return whether `q` is a quorum of the session's members whose promises are all to the session."""
        return all_of(state.won(s), self._is_quorum(q, state.current(s), lambda n: same(state.holder(n), s)))

    def claims(self, state: State) -> Mapping[str, Value]:
        def is_alone(s: Value, p: Value, t: Value, q: Value) -> Value:
            return implies(all_of(self.is_backed(state, s, p), self.is_backed(state, t, q)), same(s, t))

        def has_top_token(s: Value, q: Value) -> Value:
            return implies(self.is_backed(state, s, q), self.fixed.token(s) >= state.top())

        return {
            "at most one session acts": self.every([SESSION, QUORUM, SESSION, QUORUM], is_alone),
            "tokens never fall": self.every([SESSION, QUORUM], has_top_token),
        }

    def invariant(self, state: State) -> Mapping[str, Value]:
        return {**self._describe_election(state), **self._describe_configurations(state)}

    def _describe_election(self, state: State) -> Mapping[str, Value]:
        every, fixed, token = self.every, self.fixed, self.fixed.token

        def holds_published(n: Value) -> Value:
            return all_of(
                state.published(state.held_from(n), state.held(n)), token(state.held_from(n)) <= state.term(n)
            )

        def has_published_base(s: Value) -> Value:
            return implies(
                state.standing(s), state.published(fixed.source(s), fixed.base(s)), token(fixed.source(s)) < token(s)
            )

        def votes_once(n: Value, s: Value, t: Value) -> Value:
            return implies(all_of(state.voted(n, s), state.voted(n, t), same(token(s), token(t))), same(s, t))

        def is_remembered(n: Value, s: Value, c: Value) -> Value:
            return implies(state.acknowledged(n, s, c), _is_at_most(self._stamp(s, c), self._held_stamp(state, n)))

        def binds_votes(n: Value, s: Value, c: Value, t: Value) -> Value:
            is_later_vote = all_of(state.acknowledged(n, s, c), state.voted(n, t), token(s) < token(t))
            return implies(is_later_vote, _is_at_most(self._stamp(s, c), self._base_stamp(t)))

        def is_elected(s: Value) -> Value:
            has_votes = self._is_quorum(state.electors(s), fixed.base(s), lambda n: state.voted(n, s))
            is_published = all_of(state.published(s, fixed.base(s)), state.published(s, state.current(s)))
            return implies(state.won(s), state.standing(s), has_votes, is_published)

        def is_unique(s: Value, t: Value) -> Value:
            return implies(all_of(state.won(s), state.won(t), same(token(s), token(t))), same(s, t))

        return {
            "nodes hold published configurations": every([NODE], holds_published),
            "candidates stand with published configurations": every([SESSION], has_published_base),
            "voters reached the term": every(
                [NODE, SESSION], lambda n, s: implies(state.voted(n, s), token(s) <= state.term(n))
            ),
            "a node votes once per term": every([NODE, SESSION, SESSION], votes_once),
            "acknowledgements are remembered": every([NODE, SESSION, CONFIGURATION], is_remembered),
            "acknowledgements bind later votes": every([NODE, SESSION, CONFIGURATION, SESSION], binds_votes),
            "winners were elected": every([SESSION], is_elected),
            UNIQUE: every([SESSION, SESSION], is_unique),
        }

    def _describe_configurations(self, state: State) -> Mapping[str, Value]:
        every, fixed, token = self.every, self.fixed, self.fixed.token

        def has_author(s: Value, c: Value) -> Value:
            is_founding = all_of(same(s, fixed.genesis()), same(state.born(c), 0))
            is_own = all_of(state.won(s), any_of(same(c, fixed.base(s)), same(state.born(c), token(s))))
            is_not_newer = any_of(same(c, state.current(s)), fixed.version(c) < fixed.version(state.current(s)))
            facts = state.created(c), token(s) >= 0, state.born(c) <= token(s), is_not_newer
            return implies(state.published(s, c), any_of(is_founding, is_own), *facts)

        def has_crossing(s: Value, t: Value) -> Value:
            crossing = state.crossing(s, t)
            return implies(
                all_of(state.won(s), state.born(fixed.base(s)) <= token(t), token(t) < token(s)),
                state.won(crossing),
                same(fixed.base(crossing), fixed.base(s)),
                token(fixed.source(crossing)) <= token(t),
                token(t) < token(crossing),
            )

        def is_accounted_for(c: Value) -> Value:
            is_current = self._is_usable(state, c)
            return all_of(
                same(state.created(c), any_of(is_current, state.retired(c))),
                negate(all_of(is_current, state.retired(c))),
                implies(state.created(c), state.born(c) <= state.top()),
            )

        def is_blocked(c: Value) -> Value:
            s = state.retirer(c)
            heir = state.heir(c)
            return implies(
                state.retired(c),
                state.won(s),
                token(s) <= state.top(),
                state.published(s, heir),
                self._are_near(c, heir),
                self._is_quorum(state.witnesses(c), heir, lambda n: state.acknowledged(n, s, heir)),
                self._is_quorum(state.guards(c), heir, lambda n: self._rank(state, n) >= token(s)),
            )

        def is_outdated(s: Value, c: Value) -> Value:
            is_older = negate(_is_at_most(self._stamp(state.retirer(c), state.heir(c)), self._stamp(s, c)))
            return implies(all_of(state.retired(c), state.published(s, c)), is_older)

        def is_over_before(c: Value, d: Value) -> Value:
            return all_of(state.retired(c), token(state.retirer(c)) <= state.born(d))

        def are_ordered(c: Value, d: Value) -> Value:
            is_apart = all_of(state.created(c), state.created(d), negate(self._are_near(c, d)))
            return implies(is_apart, any_of(is_over_before(c, d), is_over_before(d, c)))

        def knows_top(c: Value) -> Value:
            return self._is_quorum(state.top_quorum(), c, lambda n: self._rank(state, n) >= state.top())

        return {
            "configurations have authors": every([SESSION, CONFIGURATION], has_author),
            CROSSING: every([SESSION, SESSION], has_crossing),
            "only the last two configurations are not retired": every([CONFIGURATION], is_accounted_for),
            "the last two configurations are near": self._are_near(state.previous(), state.latest()),
            "two quorums block a retired configuration": every([CONFIGURATION], is_blocked),
            OUTDATED: every([SESSION, CONFIGURATION], is_outdated),
            ORDERED: every([CONFIGURATION, CONFIGURATION], are_ordered),
            "a quorum knows the top token": any_of(knows_top(state.previous()), knows_top(state.latest())),
        }

    def _is_quorum(self, q: Value, c: Value, holds: Function) -> Value:
        """Return whether `q` is a quorum of the configuration `c`, and `holds` is true of all its members."""
        return all_of(
            same(self.fixed.quorum_of(q), c), self.every([NODE], lambda n: implies(self.fixed.member(n, q), holds(n)))
        )

    def _are_near(self, c: Value, d: Value) -> Value:
        return any_of(same(c, d), self.fixed.near(c, d), self.fixed.near(d, c))

    def _is_usable(self, state: State, c: Value) -> Value:
        return any_of(same(c, state.previous()), same(c, state.latest()))

    def _rank(self, state: State, n: Value) -> Value:
        return self.fixed.token(state.holder(n))

    def _stamp(self, s: Value, c: Value) -> Stamp:
        return self.fixed.token(s), self.fixed.version(c)

    def _base_stamp(self, s: Value) -> Stamp:
        return self._stamp(self.fixed.source(s), self.fixed.base(s))

    def _held_stamp(self, state: State, n: Value) -> Stamp:
        return self._stamp(state.held_from(n), state.held(n))


def _is_at_most(left: Stamp, right: Stamp) -> Value:
    return negate(precedes(right, left))
