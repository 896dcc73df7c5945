"""Model how nodes decide that they may found the cluster instead of rejoining it.

The model of rejoining assumes that a node which loses its disk takes no step before it has rejoined. This model
discharges that assumption, unless all nodes lose their disks. It has no time limit, and its messages stay deliverable
forever. It shows that a node founds the cluster only if all states were empty at an instant after it last lost its own.
Such an instant is the initial state of the model of rejoining, and a node that loses its disk later must rejoin.

An instant is numbered when a node draws a nonce in it, and the nonce is that number. Births are numbered too, while the
runtime only needs nonces and births not to repeat. A restored backup is not a step of this model.

The model also shows that one wrong clock does not decide the *floor* above which the cluster's tokens start. A correct
clock shows the number of the present instant, and a wrong one shows anything at each reading. The floor is a time that
a correct clock has reached, so a later cluster starts above it. It is also no more than the tolerance before the
instant at which all states were empty. A cluster of one has nothing to compare with, and needs a correct clock.
"""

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
    negate,
    same,
)
from oneleader.modelcheck.proof.trusted.runtime_models.model import Model, Signature, State, Step

NODE = "Node"
CLAIM = "all states were empty at an instant after a founder last lost its own"
FLOOR_CLAIM = "the floor lies between that instant, less the tolerance, and the present"


class Bootstrap(Model):
    """A double collect of empty states, whose result is passed on."""

    NAME = "bootstrap"
    FIXED: ClassVar[Signature] = {"is_wrong": (NODE, BOOL), "tolerance": (INT,)}
    VARIABLES: ClassVar[Signature] = {
        "birth": (NODE, INT),
        "empty": (NODE, BOOL),
        "nonce": (NODE, INT),
        "heard": (NODE, NODE, INT),  # the birth that the peer last reported to the node, or 0
        "confirmed": (NODE, NODE, BOOL),  # the peer has echoed the node's nonce with an empty state
        "reports": (NODE, INT, INT, BOOL),  # messages from empty nodes: sender, echo, its birth
        "foundings": (INT, NODE, INT, BOOL),  # messages: the founding at an instant lists a node with a birth
        "readings": (NODE, INT, INT, BOOL),  # the other half of a report: sender, echo, its time
        "floors": (INT, INT, BOOL),  # the other half of a founding: its instant and its floor
        "time": (NODE, NODE, INT),  # the time in the echo that the node has last had from the peer
        "floor": (NODE, INT),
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
        "report": (NODE, INT, INT),
        "hear": (NODE, NODE, INT),
        "confirm": (NODE, NODE, INT, INT),
        "found": (NODE, NODE, INT, INT, NODE, NODE),
        "join": (NODE, INT, INT, INT),
    }
    FLAWS = (
        "one member may be absent",
        "a single collect",
        "an old echo counts",
        "any birth may join",
        "one clock suffices",
        "clocks may disagree",
        "the time of the file counts",
    )

    def axioms(self) -> Mapping[str, Value]:
        is_wrong = self.fixed.is_wrong
        return {
            "at most one clock is wrong": self.every(
                [NODE, NODE], lambda n, p: implies(all_of(is_wrong(n), is_wrong(p)), same(n, p))
            )
        }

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

    def _shows(self, state: State, n: Value, time: Value) -> Value:
        is_earlier = all_of(time <= state.now(), self.flaw == "the time of the file counts")
        return any_of(self.fixed.is_wrong(n), same(time, state.now()), is_earlier)

    def report(self, state: State, n: Value, echo: Value, time: Value) -> Step:
        """Answer a query with any nonce that has been drawn."""
        guard = all_of(state.empty(n), echo <= state.now(), self._shows(state, n, time))
        return guard, state.at(n, echo, state.birth(n), reports=True).at(n, echo, time, readings=True)

    def hear(self, state: State, n: Value, peer: Value, birth: Value) -> Step:
        """Learn of any birth that a peer has had, and start to collect again."""
        after = state.at(n, peer, heard=birth)
        return birth <= state.birth(peer), after if self.flaw == "a single collect" else _draw_nonce(after, n)

    def confirm(self, state: State, n: Value, peer: Value, echo: Value, time: Value) -> Step:
        is_current = any_of(same(echo, state.nonce(n)), self.flaw == "an old echo counts")
        guard = all_of(is_current, state.reports(peer, echo, state.heard(n, peer)), state.readings(peer, echo, time))
        return guard, state.at(n, peer, confirmed=True, time=time)

    def found(self, state: State, n: Value, absent: Value, own: Value, floor: Value, p: Value, q: Value) -> Step:
        """Found the cluster at the time `own`, with a `floor` that the clocks of `p` and `q` have reached.

        The founding lists all births. Only a negative control uses `absent`.
        """

        def read(node: Value) -> Value:
            return choose(same(node, n), own, state.time(n, node))

        def agrees(node: Value) -> Value:
            return any_of(read(node) <= floor + self.fixed.tolerance(), self.flaw == "clocks may disagree")

        def has_confirmed(peer: Value) -> Value:
            is_excused = all_of(same(peer, absent), self.flaw == "one member may be absent")
            return any_of(same(peer, n), state.confirmed(n, peer), is_excused)

        def is_listed(instant: Value, node: Value, birth: Value) -> Value:
            listed = choose(same(node, n), state.birth(n), state.heard(n, node))
            return all_of(same(instant, state.nonce(n)), same(birth, listed))

        after = state.where(is_listed, foundings=True).at(n, empty=False, is_founder=True, founded_at=state.nonce(n))
        is_alone = all_of(self.every([NODE], lambda node: same(node, n)), negate(self.fixed.is_wrong(n)))
        has_two_clocks = any_of(negate(same(p, q)), is_alone, self.flaw == "one clock suffices")
        is_reached = all_of(has_two_clocks, floor <= read(p), floor <= read(q), self._shows(state, n, own))
        guard = all_of(state.empty(n), self.every([NODE], has_confirmed), is_reached, self.every([NODE], agrees))
        return guard, after.at(n, floor=floor).at(state.nonce(n), floor, floors=True)

    def join(self, state: State, n: Value, instant: Value, birth: Value, floor: Value) -> Step:
        """Take part in another node's founding."""
        is_own = any_of(same(birth, state.birth(n)), self.flaw == "any birth may join")
        guard = all_of(state.empty(n), state.foundings(instant, n, birth), is_own, state.floors(instant, floor))
        return guard, state.at(n, empty=False, is_founder=True, founded_at=instant, floor=floor)

    # The claim and the invariant

    def claims(self, state: State) -> Mapping[str, Value]:
        def is_justified(n: Value, p: Value) -> Value:
            instant = state.founded_at(n)
            is_after_loss = all_of(state.lost_at(n) < instant, instant <= state.now())
            return implies(state.is_founder(n), is_after_loss, state.was_empty(p, instant))

        def has_true_floor(n: Value) -> Value:
            return implies(state.is_founder(n), self._is_timely(state, state.founded_at(n), state.floor(n)))

        return {CLAIM: self.every([NODE, NODE], is_justified), FLOOR_CLAIM: self.every([NODE], has_true_floor)}

    def _is_timely(self, state: State, instant: Value, floor: Value) -> Value:
        return all_of(instant <= floor + self.fixed.tolerance(), floor <= state.now())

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

        def is_true_time(p: Value, t: Value, time: Value) -> Value:
            return any_of(self.fixed.is_wrong(p), all_of(t <= time, time <= now))

        return {
            **self.claims(state),
            "a state that is empty has always been": every([NODE, INT], follows_from_history),
            "a nonce is drawn after the last loss": every([NODE], has_drawn),
            "births are heard before the nonce is drawn": every([NODE, NODE], has_collected),
            "a report follows the nonce that it echoes": every([NODE, INT, INT], is_true_report),
            "a founding lists states that were empty together": every([INT, NODE, INT, NODE], is_true_founding),
            "a correct clock is read after the nonce": every(
                [NODE, INT, INT], lambda p, t, time: implies(state.readings(p, t, time), is_true_time(p, t, time))
            ),
            "a collected time is such a reading": every(
                [NODE, NODE], lambda n, p: implies(state.confirmed(n, p), is_true_time(p, nonce(n), state.time(n, p)))
            ),
            "a founding has a true floor": every(
                [INT, INT], lambda t, floor: implies(state.floors(t, floor), self._is_timely(state, t, floor))
            ),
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
