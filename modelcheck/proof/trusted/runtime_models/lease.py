"""Model the lease layer, which lets at most one leader act at a time.

The election is not modelled: any node may become leader, or stop being one, at any time. A *session* is one period of
leadership. It *asks* for grants with its heartbeats, and a node that *grants* promises to grant to no other session for
a stated duration. A message stays deliverable once it is sent, which covers delay, loss, duplication and reordering.
Clocks are real numbers, and one may run up to `ratio` times as fast as another.

The central invariant is this. If a session can rely on a grant for a further time `d` on its own clock, including the
time that its block has to stop, then the grantor's promise is to that session and has at least `ratio * d` left.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import ClassVar

from oneleader.modelcheck.proof.trusted.runtime_models.formulas import (
    BOOL,
    INT,
    REAL,
    Function,
    Value,
    all_of,
    any_of,
    choose,
    implies,
    larger,
    negate,
    same,
)
from oneleader.modelcheck.proof.trusted.runtime_models.model import Hint, Model, Signature, State, Step

NODE, QUORUM, SESSION, ASK, GRANT = "Node", "Quorum", "Session", "Ask", "Grant"
INTERSECTION = "quorums intersect"


class LeaseTiming(Model):
    """The timing argument alone, which holds for any quorums: an acting session holds the promises of its quorum."""

    NAME = "lease-timing"
    FIXED: ClassVar[Signature] = {
        "ratio": (REAL,),  # (1 + drift) / (1 - drift)
        "member": (NODE, QUORUM, BOOL),
        "common": (QUORUM, QUORUM, NODE),
        "owner": (SESSION, NODE),
        "token": (SESSION, INT),
        "stop": (SESSION, REAL),  # the time that its block has to end after the lease, on the owner's clock
        "asker": (ASK, SESSION),
        "sent_at": (ASK, REAL),
        "answers": (GRANT, ASK),
        "grantor": (GRANT, NODE),
        "duration": (GRANT, REAL),
        "first_longest": (NODE, REAL),
        "any_session": (SESSION,),  # These three fill the variables that have no meaning yet.
        "any_quorum": (QUORUM,),
        "any_grant": (GRANT,),
    }
    VARIABLES: ClassVar[Signature] = {
        "clock": (NODE, REAL),
        "until": (NODE, REAL),  # the end of the node's promise
        "holder": (NODE, SESSION),  # the session to which it was made
        "forgot": (NODE, BOOL),  # the node has restarted since, and cannot read `holder`
        "longest": (NODE, REAL),  # durable: the longest promise that may be outstanding
        "used": (SESSION, BOOL),
        "open": (SESSION, BOOL),  # the spec regards the owner as leader
        "busy": (SESSION, BOOL),  # the leadership block is running
        "counted": (SESSION, NODE, BOOL),
        "upto": (SESSION, NODE, REAL),  # how long the node's grant counts
        "leased": (SESSION, BOOL),
        "lease": (SESSION, REAL),
        "asked": (ASK, BOOL),
        "granted": (GRANT, BOOL),
        "released": (SESSION, BOOL),
        # The remaining variables record history for the proof.
        "source": (SESSION, NODE, GRANT),  # the grant behind `upto`
        "backing": (SESSION, QUORUM),  # the quorum behind `lease`
        "rank": (NODE, INT),  # the last token that the node granted to
        "top": (INT,),  # the highest token that has had a lease
        "top_quorum": (QUORUM,),
    }
    STEPS: ClassVar = {
        "begin": (SESSION,),
        "close": (SESSION,),
        "ask": (ASK,),
        "grant": (GRANT,),
        "extend": (NODE, REAL),
        "count": (GRANT, REAL),
        "confirm": (SESSION, QUORUM, REAL),
        "enter": (SESSION,),
        "leave": (SESSION,),
        "release": (SESSION,),
        "on_release": (NODE, SESSION),
        "restart": (NODE,),
        "restart_cleanly": (NODE, REAL),
        "lose_disk": (NODE, REAL),
        "configure": (NODE, REAL),
        "tick": ((NODE, REAL),),
    }
    FLAWS = (
        "lease counted from the acknowledgement",
        "restart forgets the promise",
        "transfer without revocation",
        "drift above the bound",
        "release before the block ends",
        "no promise",
        "leader counts itself for free",
        "leader uses its own timers",
        "restart with shorter timers",
        "release names only the node",
        "acknowledges a lower token",
        "lost disk forgets the promise",
    )

    def axioms(self) -> Mapping[str, Value]:
        fixed = self.fixed
        return {
            "the ratio is at least one": fixed.ratio() >= 1,
            "sessions have no negative settings": self.every(
                [SESSION], lambda s: all_of(fixed.token(s) >= 0, fixed.stop(s) >= 0)
            ),
            "nodes have no negative settings": self.every([NODE], lambda n: fixed.first_longest(n) >= 0),
        }

    def initial(self) -> State:
        fixed = self.fixed
        return self.make_state(
            longest=fixed.first_longest,
            holder=fixed.any_session(),
            source=fixed.any_grant(),
            backing=fixed.any_quorum(),
            top_quorum=fixed.any_quorum(),
        )

    # The leader's steps

    def begin(self, state: State, s: Value) -> Step:
        """Let the spec make a node the leader."""
        return negate(state.used(s)), state.at(s, used=True, open=True)

    def close(self, state: State, s: Value) -> Step:
        """Let the spec depose the leader, or start a transfer."""
        return True, state.at(s, open=False)

    def ask(self, state: State, a: Value) -> Step:
        s = self.fixed.asker(a)
        return all_of(state.open(s), same(self.fixed.sent_at(a), self._now(state, s))), state.at(a, asked=True)

    def count(self, state: State, g: Value, end: Value) -> Step:
        """Count a grant until the time `end`, which leaves room for the drift and for the block to stop."""
        fixed = self.fixed
        n = fixed.grantor(g)
        s = self._grantee(g)
        start = fixed.sent_at(fixed.answers(g))
        duration = fixed.duration(g)
        if self.flaw == "lease counted from the acknowledgement":
            start = self._now(state, s)
        if self.flaw == "leader uses its own timers":
            duration = state.longest(fixed.owner(s))
        fits = fixed.ratio() * (end - start + fixed.stop(s)) <= duration
        is_later = any_of(negate(state.counted(s, n)), end > state.upto(s, n))
        upto, source = choose(is_later, end, state.upto(s, n)), choose(is_later, g, state.source(s, n))
        return all_of(state.granted(g), state.open(s), fits), state.at(s, n, counted=True, upto=upto, source=source)

    def confirm(self, state: State, s: Value, q: Value, end: Value) -> Step:
        """Take a lease until `end` from the grants of a quorum. It may end earlier than the previous one."""
        token = self.fixed.token(s)
        guard = all_of(state.open(s), self._is_backed(state, s, q, end), self._now(state, s) < end)
        top_quorum = choose(token >= state.top(), q, state.top_quorum())
        after = state.at(s, leased=True, lease=end, backing=q)
        return guard, after.at(top=larger(state.top(), token), top_quorum=top_quorum)

    def enter(self, state: State, s: Value) -> Step:
        return all_of(state.open(s), state.leased(s), self._now(state, s) < state.lease(s)), state.at(s, busy=True)

    def leave(self, state: State, s: Value) -> Step:
        return True, state.at(s, busy=False)

    def release(self, state: State, s: Value) -> Step:
        is_closed = any_of(negate(state.open(s)), self.flaw == "transfer without revocation")
        is_idle = any_of(negate(state.busy(s)), self.flaw == "release before the block ends")
        return all_of(state.used(s), is_closed, is_idle), state.at(s, released=True)

    # The grantor's steps

    def grant(self, state: State, g: Value) -> Step:
        """Make a promise. The leader obtains its own grant by this rule too."""
        fixed = self.fixed
        n = fixed.grantor(g)
        s = self._grantee(g)
        duration = fixed.duration(g)
        is_free = any_of(
            state.clock(n) >= state.until(n),
            all_of(same(state.holder(n), s), negate(state.forgot(n))),
            self.flaw == "no promise",
            all_of(self.flaw == "leader counts itself for free", same(n, fixed.owner(s))),
        )
        # The spec guarantees this order. See `spec_obligations`.
        is_in_order = any_of(state.rank(n) <= fixed.token(s), self.flaw == "acknowledges a lower token")
        guard = all_of(state.asked(fixed.answers(g)), is_free, is_in_order, duration <= state.longest(n))
        until = larger(state.until(n), state.clock(n) + duration)
        return guard, state.at(g, granted=True).at(n, holder=s, forgot=False, rank=fixed.token(s), until=until)

    def extend(self, state: State, n: Value, duration: Value) -> Step:
        """Lengthen the promise, for a block that is still running."""
        return duration <= state.longest(n), state.at(n, until=larger(state.until(n), state.clock(n) + duration))

    def on_release(self, state: State, n: Value, s: Value) -> Step:
        is_holder = same(state.holder(n), s)
        if self.flaw == "release names only the node":
            is_holder = same(self.fixed.owner(state.holder(n)), self.fixed.owner(s))
        return all_of(state.released(s), is_holder, negate(state.forgot(n))), state.at(n, until=state.clock(n))

    def configure(self, state: State, n: Value, longest: Value) -> Step:
        """Change the stored duration. It may shrink only once longer promises have ended."""
        is_covered = any_of(state.until(n) <= state.clock(n) + longest, self.flaw == "restart with shorter timers")
        return all_of(longest >= 0, is_covered), state.at(n, longest=longest)

    # The environment's steps

    def restart(self, state: State, n: Value) -> Step:
        """Crash and restart. The node grants nothing for its longest promise."""
        wait = 0 if self.flaw == "restart forgets the promise" else state.longest(n)
        return True, self._end_sessions(state, n).at(n, forgot=True, until=state.clock(n) + wait)

    def restart_cleanly(self, state: State, n: Value, wait: Value) -> Step:
        """Restart with a promise that was stored at the shutdown."""
        until = state.clock(n) + wait
        return all_of(state.until(n) <= until, wait <= state.longest(n)), self._end_sessions(state, n).at(
            n, until=until
        )

    def lose_disk(self, state: State, n: Value, wait: Value) -> Step:
        """Restart without `longest`, and wait for the longest duration that the sessions of the peers ask for.

        `rank` remains, because the node rejoins with a term that is at least every term that was won.
        """

        def is_covered(g: Value) -> Value:
            is_relied_on = all_of(
                state.granted(g), same(self.fixed.grantor(g), n), self._is_live(state, self._grantee(g))
            )
            return implies(is_relied_on, self.fixed.duration(g) <= wait)

        guard = all_of(wait >= 0, any_of(self.every([GRANT], is_covered), self.flaw == "lost disk forgets the promise"))
        return guard, self._end_sessions(state, n).at(n, forgot=True, until=state.clock(n) + wait, longest=wait)

    def tick(self, state: State, elapsed: Function) -> Step:
        """Advance the clock of each node `n` by `elapsed(n)`."""
        ratio = self.fixed.ratio() + 1 if self.flaw == "drift above the bound" else self.fixed.ratio()
        guard = self.every([NODE, NODE], lambda m, n: all_of(elapsed(m) >= 0, elapsed(m) <= ratio * elapsed(n)))
        return guard, state.at(clock=lambda n: state.clock(n) + elapsed(n))

    def _end_sessions(self, state: State, n: Value) -> State:
        return state.where(lambda s: same(self.fixed.owner(s), n), open=False, busy=False)

    # The claims and the invariant

    def is_acting(self, state: State, s: Value) -> Value:
        """Return whether a session has its token, or runs a block that has not overrun the time to stop."""
        is_in_time = self._now(state, s) < state.lease(s) + self.fixed.stop(s)
        return all_of(self._is_live(state, s), state.leased(s), is_in_time)

    def claims(self, state: State) -> Mapping[str, Value]:
        def holds_promise(s: Value, n: Value) -> Value:
            is_backer = all_of(self.is_acting(state, s), self.fixed.member(n, state.backing(s)))
            return implies(is_backer, same(state.holder(n), s))

        return {"an acting session holds the promises of its quorum": self.every([SESSION, NODE], holds_promise)}

    def invariant(self, state: State) -> Mapping[str, Value]:
        fixed = self.fixed
        ratio = self.fixed.ratio()

        def is_consistent(s: Value) -> Value:
            is_live = self._is_live(state, s)
            return all_of(
                implies(any_of(is_live, state.released(s)), state.used(s)), implies(state.released(s), negate(is_live))
            )

        def is_past(a: Value) -> Value:
            s = fixed.asker(a)
            return implies(state.asked(a), state.used(s), fixed.sent_at(a) <= self._now(state, s))

        def is_covered(g: Value) -> Value:
            n = fixed.grantor(g)
            s = self._grantee(g)
            a = fixed.answers(g)
            left = fixed.duration(g) - ratio * (self._now(state, s) - fixed.sent_at(a))
            is_promised = all_of(
                same(state.holder(n), s), same(state.rank(n), fixed.token(s)), state.until(n) - state.clock(n) >= left
            )
            return implies(
                state.granted(g), state.asked(a), implies(all_of(self._is_live(state, s), left > 0), is_promised)
            )

        def has_source(s: Value, n: Value) -> Value:
            g = state.source(s, n)
            fits = ratio * (state.upto(s, n) - fixed.sent_at(fixed.answers(g)) + fixed.stop(s)) <= fixed.duration(g)
            return implies(
                state.counted(s, n), state.granted(g), same(fixed.grantor(g), n), same(self._grantee(g), s), fits
            )

        def waits_enough(n: Value) -> Value:
            return all_of(state.longest(n) >= 0, state.until(n) <= state.clock(n) + state.longest(n))

        def is_backed(s: Value) -> Value:
            return implies(state.leased(s), self._is_backed(state, s, state.backing(s), state.lease(s)))

        return {
            "a released session has ended": self.every([SESSION], is_consistent),
            "asks were sent in the past": self.every([ASK], is_past),
            "a restart waits long enough": self.every([NODE], waits_enough),
            "a promise covers each grant": self.every([GRANT], is_covered),
            "each count has a grant": self.every([SESSION, NODE], has_source),
            "a quorum backs each lease": self.every([SESSION], is_backed),
        }

    def _is_backed(self, state: State, s: Value, q: Value, end: Value) -> Value:
        return self.every(
            [NODE], lambda n: implies(self.fixed.member(n, q), state.counted(s, n), state.upto(s, n) >= end)
        )

    def _is_live(self, state: State, s: Value) -> Value:
        return any_of(state.open(s), state.busy(s))

    def _now(self, state: State, s: Value) -> Value:
        return state.clock(self.fixed.owner(s))

    def _grantee(self, g: Value) -> Value:
        return self.fixed.asker(self.fixed.answers(g))


class Lease(LeaseTiming):
    """The lease layer for fixed members, where any two quorums intersect."""

    NAME = "lease"
    HINTED = (INTERSECTION,)

    def axioms(self) -> Mapping[str, Value]:
        def intersect(p: Value, q: Value) -> Value:
            return all_of(self.fixed.member(self.fixed.common(p, q), p), self.fixed.member(self.fixed.common(p, q), q))

        return {**super().axioms(), INTERSECTION: self.every([QUORUM, QUORUM], intersect)}

    def hints(self, state: State, step: str, arguments: Sequence[Value], goal: str, *some: Value) -> Iterable[Hint]:
        if not step:
            yield INTERSECTION, state.backing(some[0]), state.backing(some[1]) if some[1:] else state.top_quorum()

    def claims(self, state: State) -> Mapping[str, Value]:
        def is_alone(s: Value, t: Value) -> Value:
            return implies(all_of(self.is_acting(state, s), self.is_acting(state, t)), same(s, t))

        def has_top_token(s: Value) -> Value:
            return implies(self.is_acting(state, s), self.fixed.token(s) >= state.top())

        return {
            "at most one session acts": self.every([SESSION, SESSION], is_alone),
            "tokens never fall": self.every([SESSION], has_top_token),
        }

    def invariant(self, state: State) -> Mapping[str, Value]:
        def knows_top(n: Value) -> Value:
            return implies(self.fixed.member(n, state.top_quorum()), state.rank(n) >= state.top())

        return {**super().invariant(state), "a quorum knows the top token": self.every([NODE], knows_top)}
