"""Answer fault tolerance scenarios from recovery proofs, and use a bounded search for the others.

If a quorum can elect a leader, so can every group that contains it, because the other members may stay idle. A survivor
that is down restarts first, which leads to another reachable state.
"""

from collections.abc import Sequence
from dataclasses import replace

from oneleader.modelcheck.fault_tolerance.reference import ReferenceEngine
from oneleader.modelcheck.fault_tolerance.scenarios import Answer, Scenario, ScenarioResult, Survives
from oneleader.modelcheck.proof.trusted.recovery.schedule import (
    CAN_ELECT,
    ELECTION_GOALS,
    RecoveryProof,
    name_goal,
)
from oneleader.modelcheck.semantics.properties import is_quorum
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

REASONS = {
    Answer.SURVIVES: "proved: a quorum can elect a new leader from every reachable state",
    Answer.KEEPS: "proved: in every reachable state, a quorum can elect a leader, unless one of its nodes leads",
}


@immutable
class ProvedTolerance:
    """A `Survives` engine. `reference` shows that minorities never elect, and `search` is the fallback."""

    proofs: Sequence[RecoveryProof]
    reference: ReferenceEngine
    search: Survives

    def __call__(self, protocol: Protocol, sizes: tuple[int, ...], scenario: Scenario) -> ScenarioResult:
        if proved := self._answer(protocol, sizes, scenario):
            return proved
        # A proof that calls inputs shows that they suffice. Only the search can show that they are needed.
        searched = self.search(protocol, sizes, scenario)
        if not searched.needs or any(len(need.aids) > 1 for need in searched.needs):
            return searched
        aided = self._answer(protocol, sizes, scenario, [need.inputs[0] for need in searched.needs])
        return replace(aided, needs=searched.needs) if aided and aided.answer is searched.answer else searched

    def _answer(
        self, protocol: Protocol, sizes: tuple[int, ...], scenario: Scenario, inputs: Sequence[str] = ()
    ) -> ScenarioResult | None:
        names = {proof.goal for proof in self.proofs if (proof.size,) == sizes}
        if not (goals := [goal for goal in ELECTION_GOALS if name_goal(goal, inputs) in names]):
            return None
        model = self.reference.build_model(sizes)
        start = take_initial_step(model).state
        # A leader in office counts only on a side that can elect from the initial state. The weaker goal shows that,
        # provided that nobody leads at the start.
        if not model.network.reordering or start is None or (CAN_ELECT not in goals and start.led):
            return None
        kind = protocol.kinds[0].name
        sides = scenario.sides
        winners = [i for i, side in enumerate(sides) if is_quorum(model, kind, frozenset(name.number for name in side))]
        minorities = tuple(side for index, side in enumerate(sides) if index not in winners)
        if not winners or not self.reference.never_elects(sizes, Scenario(scenario.down, minorities)):
            return None
        answer = Answer.SURVIVES if CAN_ELECT in goals else Answer.KEEPS
        return ScenarioResult(
            scenario, answer, tuple(winners), states=0, seconds=0.0, reason=REASONS[answer], is_proved=True
        )
