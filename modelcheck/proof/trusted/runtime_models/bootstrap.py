"""Model how nodes decide that they may found the cluster instead of rejoining it.

The model of rejoining assumes that a node which loses its disk takes no step before it has rejoined. This model
discharges that assumption, unless all nodes lose their disks. It has no time limit, and its messages stay deliverable
forever. It shows that a node founds the cluster only if all states were empty at an instant after it last lost its own.
Such an instant is the initial state of the model of rejoining, and a node that loses its disk later must rejoin.

An instant is numbered when a node draws a nonce in it, and the nonce is that number. Births are numbered too, while the
runtime only needs nonces and births not to repeat. A restored backup is not a step of this model.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import ClassVar

from oneleader.modelcheck.proof.trusted.runtime_models.formulas import (
    BOOL,
    INT,
    Value,
    all_of,
    any_of,
    choose,
    implies,
    same,
)
from oneleader.modelcheck.proof.trusted.runtime_models.model import Model, Signature, State, Step

NODE = "Node"
CLAIM = "all states were empty at an instant after a founder last lost its own"


class Bootstrap(Model):
    """A double collect of empty states, whose result is passed on."""

    NAME = "bootstrap"
    FIXED: ClassVar[Signature] = {}
    VARIABLES: ClassVar[Signature] = {
        "birth": (NODE, INT),
        "empty": (NODE, BOOL),
        "nonce": (NODE, INT),
        "heard": (NODE, NODE, INT),  # the birth that the peer last reported to the node, or 0
        "confirmed": (NODE, NODE, BOOL),  # the peer has echoed the node's nonce with an empty state
        "reports": (NODE, INT, INT, BOOL),  # messages from empty nodes: sender, echo, its birth
        "foundings": (INT, NODE, INT, BOOL),  # messages: the founding at an instant lists a node with a birth
        # The remaining variables record history for the proof.
        "now": (INT,),
        "was_empty": (NODE, INT, BOOL),
        "birth_at": (NODE, INT, INT),
        "lost_at": (NODE, INT),  # the last instant before the node lost its disk
        "is_founder": (NODE, BOOL),
        "founded_at": (NODE, INT),
    }
    STEPS: ClassVar = {
        "restart": (NODE,),
        "change_birth": (NODE,),
        "store": (NODE,),
        "lose_disk": (NODE,),
        "report": (NODE, INT),
        "hear": (NODE, NODE, INT),
        "confirm": (NODE, NODE, INT),
        "found": (NODE, NODE),
        "join": (NODE, INT, INT),
    }
    FLAWS = ("one member may be absent", "a single collect", "an old echo counts", "any birth may join")

    def axioms(self) -> Mapping[str, Value]:
        return {}

    def initial(self) -> State:
        return self.make_state(birth=1, empty=True, nonce=1, now=1, was_empty=True, birth_at=1)

    # Faults, and steps of the other protocols

    def restart(self, state: State, n: Value) -> Step:
        return True, _draw_nonce(state.at(n, heard=0), n)

    def change_birth(self, state: State, n: Value) -> Step:
        """Begin to rejoin, which gives the same state a new birth."""
        return True, state.at(n, birth=state.birth(n) + 1)

    def store(self, state: State, n: Value) -> Step:
        """Store a promise, for example at the end of rejoining."""
        return True, state.at(n, empty=False)

    def lose_disk(self, state: State, n: Value) -> Step:
        after = state.at(n, birth=state.birth(n) + 1, empty=True, heard=0, lost_at=state.now(), is_founder=False)
        return True, _draw_nonce(after, n)

    # Founding

    def report(self, state: State, n: Value, echo: Value) -> Step:
        """Answer a query with any nonce that has been drawn."""
        return all_of(state.empty(n), echo <= state.now()), state.at(n, echo, state.birth(n), reports=True)

    def hear(self, state: State, n: Value, peer: Value, birth: Value) -> Step:
        """Learn of any birth that a peer has had, and start to collect again."""
        after = state.at(n, peer, heard=birth)
        return birth <= state.birth(peer), after if self.flaw == "a single collect" else _draw_nonce(after, n)

    def confirm(self, state: State, n: Value, peer: Value, echo: Value) -> Step:
        is_current = any_of(same(echo, state.nonce(n)), self.flaw == "an old echo counts")
        guard = all_of(is_current, state.reports(peer, echo, state.heard(n, peer)))
        return guard, state.at(n, peer, confirmed=True)

    def found(self, state: State, n: Value, absent: Value) -> Step:
        """Found the cluster, and list all births. Only a negative control uses `absent`."""

        def has_confirmed(peer: Value) -> Value:
            is_excused = all_of(same(peer, absent), self.flaw == "one member may be absent")
            return any_of(same(peer, n), state.confirmed(n, peer), is_excused)

        def is_listed(instant: Value, node: Value, birth: Value) -> Value:
            listed = choose(same(node, n), state.birth(n), state.heard(n, node))
            return all_of(same(instant, state.nonce(n)), same(birth, listed))

        after = state.where(is_listed, foundings=True).at(n, empty=False, is_founder=True, founded_at=state.nonce(n))
        return all_of(state.empty(n), self.every([NODE], has_confirmed)), after

    def join(self, state: State, n: Value, instant: Value, birth: Value) -> Step:
        """Take part in another node's founding."""
        is_own = any_of(same(birth, state.birth(n)), self.flaw == "any birth may join")
        guard = all_of(state.empty(n), state.foundings(instant, n, birth), is_own)
        return guard, state.at(n, empty=False, is_founder=True, founded_at=instant)

    # The claim and the invariant

    def claims(self, state: State) -> Mapping[str, Value]:
        def is_justified(n: Value, p: Value) -> Value:
            instant = state.founded_at(n)
            is_after_loss = all_of(state.lost_at(n) < instant, instant <= state.now())
            return implies(state.is_founder(n), is_after_loss, state.was_empty(p, instant))

        return {CLAIM: self.every([NODE, NODE], is_justified)}

    def invariant(self, state: State) -> Mapping[str, Value]:
        """Return the clauses. `n` and `p` are nodes, `t` is an instant and `b` a birth."""
        every, birth, birth_at, nonce, now = self.every, state.birth, state.birth_at, state.nonce, state.now()

        def follows_from_history(p: Value, t: Value) -> Value:
            is_same_state = all_of(same(birth_at(p, t), birth(p)), t > 0)
            return implies(
                t <= now,
                birth_at(p, t) <= birth(p),
                implies(is_same_state, state.lost_at(p) < t, implies(state.empty(p), state.was_empty(p, t))),
            )

        def has_drawn(n: Value) -> Value:
            is_ordered = all_of(state.lost_at(n) >= 0, state.lost_at(n) < nonce(n), nonce(n) <= now, birth(n) > 0)
            return all_of(is_ordered, implies(state.empty(n), state.was_empty(n, nonce(n))))

        def has_collected(n: Value, p: Value) -> Value:
            earlier = birth_at(p, nonce(n))
            return all_of(
                state.heard(n, p) <= earlier,
                earlier > 0,
                implies(state.confirmed(n, p), same(state.heard(n, p), earlier), state.was_empty(p, nonce(n))),
            )

        def is_true_report(p: Value, t: Value, b: Value) -> Value:
            was_empty = implies(all_of(same(birth_at(p, t), b), t > 0), state.was_empty(p, t))
            return implies(state.reports(p, t, b), t <= now, birth_at(p, t) <= b, was_empty)

        def is_true_founding(t: Value, n: Value, b: Value, p: Value) -> Value:
            is_after_loss = implies(same(b, birth(n)), state.lost_at(n) < t)
            return implies(state.foundings(t, n, b), t <= now, b <= birth(n), is_after_loss, state.was_empty(p, t))

        return {
            **self.claims(state),
            "a state that is empty has always been": every([NODE, INT], follows_from_history),
            "a nonce is drawn after the last loss": every([NODE], has_drawn),
            "births are heard before the nonce is drawn": every([NODE, NODE], has_collected),
            "a report follows the nonce that it echoes": every([NODE, INT, INT], is_true_report),
            "a founding lists states that were empty together": every([INT, NODE, INT, NODE], is_true_founding),
        }


def _draw_nonce(state: State, n: Value) -> State:
    """Record the states at the present instant, and make its number the nonce of `n`."""
    instant = state.now() + 1
    after = state.where(
        lambda _, t: same(t, instant),
        was_empty=lambda node, _: state.empty(node),
        birth_at=lambda node, _: state.birth(node),
    )
    return after.at(now=instant).at(n, nonce=instant, confirmed=False)
