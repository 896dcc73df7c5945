"""The steps that a Lean theory speaks of are those of the reference semantics: Lean shows it of sampled ones."""

import random
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from oneleader.addons.export.lean.module import export_lean
from oneleader.addons.export.lean_export import build_unbounded_instance
from oneleader.modelcheck.semantics.model import State, Step, StepKind
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from tests.exported import model_of
from tests.support.lean import run_lean

pytestmark = pytest.mark.slow

DUEL = (Path(__file__).parent / "duel.elect").read_text(encoding="utf-8")
EACH = 3
"""The number of different steps to test for each message, action and fault."""
CHECKING = """
def Same (s t : State (Fin 2)) : Prop :=
  (∀ n, s.term n = t.term n) ∧ (∀ n, s.voted_for n = t.voted_for n) ∧ (∀ n, s.role n = t.role n) ∧
  (∀ a b u, s.sent_request_vote a b u ↔ t.sent_request_vote a b u) ∧
  (∀ a b u, s.sent_vote a b u ↔ t.sent_vote a b u) ∧ (∀ a u, s.led a u ↔ t.led a u)
macro "counted" : tactic => `(tactic| (subst_vars; simp [Same, put, leads, token, remembered, on_request_vote,
  request_vote_arrives, on_vote, vote_arrives, stand, restart, quorum, size, List.finRange_succ, Fin.forall_fin_two]
  <;> grind))
"""


def format_state(state: State) -> str:
    """A state of two nodes."""

    def of_each(index: int, shown: Callable[[object], str]) -> str:
        one, other = (shown(process.values[index]) for process in state.processes[0])
        return f"fun n => if n = 0 then {one} else {other}"

    def sent(name: str) -> str:
        there = sorted((p.sender.number, p.receiver.number, *p.arguments) for p in state.packets if p.message == name)
        return "fun a b u => " + ("".join(f"a = {a} ∧ b = {b} ∧ u = {u} ∨ " for a, b, u in there) + "False")

    led = "".join(f"a = {process} ∧ u = {token} ∨ " for process, token in sorted(state.led))
    return f"""{{
      term := {of_each(0, str)}
      voted_for := {of_each(1, lambda value: "none" if value is None else f"some {value}")}
      role := {of_each(2, "Role.{}".format)}
      sent_request_vote := {sent("request_vote")}
      sent_vote := {sent("vote")}
      led := fun a u => {led}False }}"""


def describe_lean_step(step: Step) -> tuple[str, str]:
    """The name of a kind of step in Lean, and whom and what it is about."""
    assert step.process is not None
    if step.packet is not None:
        told = (step.process.number, step.packet.sender.number, *step.packet.arguments)
        return f"{step.packet.message}_arrives", " ".join(map(str, told))
    return "restart" if step.kind is StepKind.RESTART else step.name, str(step.process.number)


def sample_transitions() -> Iterator[tuple[State, Step, State]]:
    model, chance = model_of(DUEL), random.Random(1)
    for _ in range(60):
        state = take_initial_step(model).state
        for _ in range(8):
            assert state is not None
            taken = chance.choice([one for one in list_successors(model, state) if one.state is not None])
            assert taken.state is not None
            yield state, taken.step, taken.state
            state = taken.state


def example(before: State, step: Step, after: State) -> str:
    name, about = describe_lean_step(step)
    return f"""example (s s' : State (Fin 2)) (before : s = {format_state(before)})
    (after : s' = {format_state(after)}) :
    ∃ t, Step s t ∧ Same t s' :=
  ⟨remembered ({name} s {about}), by apply Step.{name} <;> counted, by counted⟩
"""


@pytest.mark.external("lean")
def test_steps_of_the_reference_semantics_are_steps_in_lean() -> None:
    theory = export_lean(build_unbounded_instance(model_of(DUEL).protocol, None))
    quorums = theory[theory.index("-- The size of a set of processes") : theory.index("-- The main theorem, for any")]
    chosen: dict[str, dict[str, tuple[State, Step, State]]] = {}
    for one in sample_transitions():
        of_kind = chosen.setdefault(describe_lean_step(one[1])[0], {})
        if len(of_kind) < EACH:
            of_kind[example(*one)] = one
    assert chosen.keys() == {"request_vote_arrives", "vote_arrives", "stand", "restart"}
    examples = [text for of_kind in chosen.values() for text in of_kind]
    before, step, _ = next(iter(chosen["stand"].values()))
    wrong = example(before, step, before)  # as if nothing had changed
    head = theory[: theory.index("structure Invariant")] + quorums + CHECKING
    result = run_lean("\n".join([head, *examples, wrong]))
    assert [int(error.partition(":")[0]) > "\n".join([head, *examples]).count("\n") for error in result.errors] == [
        True
    ]
