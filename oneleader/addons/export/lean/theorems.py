"""Generate the theorems that the invariant holds initially, is preserved by each step, and implies the properties.

The clauses that each proof starts from are only hints, and may come from a solver. Lean finds the proofs itself, and
rejects the file if it cannot.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import field

from oneleader.addons.export.lean.claims import RECORDED, LeanProperty
from oneleader.addons.export.lean.constants import name_given_classes
from oneleader.addons.export.lean.handlers import HandlerOutput, StepConstructor
from oneleader.addons.export.lean.names import LeanNames
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import GivenConstraint
from oneleader.spec.types import MapType, NatType, SetType, count_of


@immutable
class ProofHints:
    """Untrusted hints for the proofs.

    `clauses` names the properties that form the invariant, or is None for all of them. `uses` maps each property to the
    clauses that suffice to prove it.
    """

    clauses: Collection[str] | None = None
    uses: Mapping[str, Collection[str]] = field(default_factory=dict)


def emit_theorems(
    output: HandlerOutput, of_states: list[LeanProperty], of_steps: list[LeanProperty], advice: ProofHints
) -> Iterator[str]:
    """Yield the definition of the invariant and the theorems about it."""
    lean_names = output.lean_names
    clauses = [claim for claim in of_states if claim.is_clause or advice.clauses is None or claim.key in advice.clauses]
    yield f"structure Invariant (s : {lean_names.state}) : Prop where"
    yield from (f"  {clause.name} : {clause.name} s" for clause in clauses)
    yield ""
    for kind, name in output.field_theorems.items():
        parts = [f"seen ({item})" for item in _list_process_terms(lean_names, kind)]
        process_type = lean_names.kinds[kind]
        yield f"theorem {name} {{s : {lean_names.state}}} (_ : Invariant s) (p : {process_type}) (_ : seen p) :"
        proofs = ", ".join("rfl" for _ in parts)
        yield f"    {' ∧ '.join(parts)} := {proofs if len(parts) == 1 else f'⟨{proofs}⟩'}"
    yield ""
    yield 'macro "everybody_is_seen" : tactic => `(tactic|'
    yield "  repeat (first | refine one_after_another fun _ _ => ?_ | intro _))"
    yield ""
    yield (
        "-- One tactic per clause: reuse the clause if the step left it unchanged, or derive it from those it needs."
    )
    for item in clauses:
        given = _select_hypotheses(lean_names, item, clauses, advice)
        yield f'macro "keep_{item.name}" held:ident : tactic => `(tactic| first'
        yield f"  | (have same := Invariant.{item.name} $held; exact same)"
        yield f"  | ({_introduce_hypotheses(output, given, '$held')}; {_build_proof(output, item, given)}))"
    paths = ", ".join(name for name in output.names if name not in output.queries)
    yield 'macro "keep_each_clause" held:ident : tactic => `(tactic| ('
    yield f"  (try simp only [{paths}])"
    each = ",\n    ".join(f"by keep_{clause.name} $held" for clause in clauses)
    yield f"  (repeat' split) <;> exact ⟨\n    {each}⟩))"
    yield ""
    initial_proofs = ",\n   ".join(f"by {_build_proof(output, clause, (), paths)}" for clause in clauses)
    yield f"theorem the_beginning_has_it : Invariant (beginning : {lean_names.state}) :="
    yield f"  ⟨{initial_proofs}⟩"
    yield ""
    for step in output.steps:
        given_to = "".join(f" ({parameter.name} : {parameter.type})" for parameter in step.parameters)
        when = "".join(f" (h{format_subscript(i)} : {item.text})" for i, item in enumerate(step.conditions, 1))
        yield f"theorem {step.name}_keeps_it (s : {lean_names.state}) (held : Invariant s){given_to}{when} :"
        yield f"    Invariant {emit_next_state(lean_names, step)} := by"
        yield "  keep_each_clause held"
        yield ""
    yield f"theorem it_always_holds (s : {lean_names.state}) (reached : Reachable s) : Invariant s := by"
    yield "  induction reached with"
    yield "  | beginning => exact the_beginning_has_it"
    yield "  | step s s' _ step held =>"
    yield "    cases step with"
    for step in output.steps:
        names = " ".join(
            (
                *(parameter.name for parameter in step.parameters),
                *(f"h{format_subscript(i)}" for i, _ in enumerate(step.conditions, 1)),
            )
        )
        yield f"    | {step.name} {names} => exact {step.name}_keeps_it s held {names}"
    yield ""
    for item in of_states:
        yield f"theorem always_{item.name} (s : {lean_names.state}) (reached : Reachable s) : {item.name} s := by"
        yield "  have held := it_always_holds s reached"
        if item in clauses:
            yield f"  exact held.{item.name}"
        else:
            given = _select_hypotheses(lean_names, item, clauses, advice)
            yield f"  {_introduce_hypotheses(output, given, 'held')}"
            yield f"  {_build_proof(output, item, given)}"
        yield ""
    for item in of_steps:
        given = _select_hypotheses(lean_names, item, clauses, advice)
        yield from item.comments
        yield f"theorem {item.name} (s s' : {lean_names.state}) (reached : Reachable s) (step : Step s s') :"
        yield f"    {item.formula.text} := by"
        yield "  have held := it_always_holds s reached"
        yield f"  {_introduce_hypotheses(output, given, 'held')}"
        yield f"  cases step <;> (try simp only [{paths}]) <;> (repeat' split) <;>"
        yield f"    (try {_build_proof(output, item, given)})"
        yield ""


def format_subscript(number: int) -> str:
    """Format a number in subscript digits, which cannot occur in a spec's names."""
    return str(number).translate(str.maketrans("0123456789", "₀₁₂₃₄₅₆₇₈₉"))


def emit_next_state(lean_names: LeanNames, step: StepConstructor) -> str:
    """Return the state after a step, including the update of the leader history."""
    return f"(remembered ({step.state}))" if lean_names.protocol.leader is not None else f"({step.state})"


def emit_main_theorem(
    lean_names: LeanNames, of_states: list[LeanProperty], of_steps: list[LeanProperty]
) -> Iterator[str]:
    """Yield the main theorem, for any number of processes and the spec's own quorums, with no other assumptions."""
    numbers = lean_names.names.open_scope()
    many = {kind: numbers.allocate(f"number_of_{kind}s") for kind in lean_names.of_any_number}
    state = f"State {' '.join(f'(Fin {number})' for number in many.values())}"
    given = "".join(
        f" [{name} {f'(Fin {many[kind]})' if kind in many else lean_names.kinds[kind]}]"
        for kind, name in name_given_classes(lean_names).items()
    )
    whatever = ", and any values of the constants" if given else ""
    supposed = "".join(f" [NeZero {number}]" for kind, number in many.items() if kind in lean_names.quorums) + given
    yield f"-- The main theorem, for any number of processes{whatever}. It has no other hypotheses."
    yield from _warn_if_vacuous(lean_names)
    yield f"theorem for_any_number ({' '.join(many.values())} : Nat){supposed} (s : {state}) (reached : Reachable s) :"
    names = [claim.name for claim in of_states if not claim.is_type]
    proofs = ", ".join(f"always_{name} s reached" for name in names)
    yield f"    {' ∧ '.join(f'{name} s' for name in names) or 'True'} :="
    yield f"  {proofs}" if len(names) == 1 else f"  ⟨{proofs}⟩"
    yield ""
    yield "-- This should list only Lean's standard axioms: propext, Classical.choice and Quot.sound."
    yield from (f"#print axioms {name}" for name in ("for_any_number", *(claim.name for claim in of_steps)))
    yield ""


def _warn_if_vacuous(lean_names: LeanNames) -> Iterator[str]:
    """Yield a comment for each `distinct` constant that makes the theorem vacuous for large clusters."""
    for kind, name in lean_names.given:
        variable = lean_names.protocol.kind(kind).variable(name)
        if (
            kind in lean_names.of_any_number
            and variable.given is GivenConstraint.DISTINCT
            and not isinstance(variable.type, NatType)
        ):
            most = count_of(variable.type, lambda _: 1)
            yield (
                f"-- The theorem is vacuous for more than {most} {kind}s, because `{name}` has only {most} "
                "distinct values."
            )


def _select_hypotheses(
    lean_names: LeanNames, claim: LeanProperty, clauses: list[LeanProperty], advice: ProofHints
) -> tuple[LeanProperty, ...]:
    """Return the clauses that the proof of a claim may assume."""
    uses = advice.uses.get(claim.key)
    if uses is None:
        return tuple(clauses)
    # This model records every current leader after each step, whether or not it led before. A claim that reads the
    # leader history therefore needs the clause that current leaders are recorded.
    reads_history = ("led",) in lean_names.fields and f"s.{lean_names.fields['led',]} " in claim.formula.text
    return tuple(
        clause
        for clause in clauses
        if clause.key in uses or clause.is_type or (reads_history and clause.key == RECORDED)
    )


def _list_process_terms(lean_names: LeanNames, kind: str) -> list[str]:
    """Return the terms for all scalar attributes of a process `p`."""
    terms = ["rank p"] if kind in lean_names.ordered else []
    terms += [f"{name} p" for (of, _), name in lean_names.given.items() if of == kind]
    for what, name in lean_names.fields.items():
        match what:
            case ("variable", of, variable) if of == kind:
                if not isinstance(lean_names.protocol.kind(kind).variable(variable).type, SetType | MapType):
                    terms.append(f"s.{name} p")
            case ("timer" | "up" | "cut", of, *_) if of == kind:
                terms.append(f"s.{name} p")
    return terms


def _introduce_hypotheses(output: HandlerOutput, given: tuple[LeanProperty, ...], held: str) -> str:
    """Return the tactics that name the hypotheses. The last ones apply only to processes that are marked `seen`."""
    taken = [
        f"have h{format_subscript(number)} := Invariant.{claim.name} {held}" for number, claim in enumerate(given, 1)
    ]
    looks = [
        f"have look{format_subscript(number)} := {name} {held}"
        for number, name in enumerate(output.field_theorems.values(), 1)
    ]
    return "; ".join((*taken, *looks, f"clear {held}"))


def _build_proof(output: HandlerOutput, claim: LeanProperty, given: tuple[LeanProperty, ...], more: str = "") -> str:
    """Return the tactic that unfolds the relevant definitions and proves a claim."""
    lean_names = output.lean_names
    written = ["put", *output.queries, *dict.fromkeys(item.name for item in (claim, *given))]
    projections = [f"apply_ite State.{name}" for name in lean_names.fields.values()]
    lone = ["all_are_the_one", "some_is_the_one"] if lean_names.single else []
    apart = [f"{name}_{suffix}" for name in lean_names.quorums.values() for suffix in ("if", "of_nobody")]
    used = ", ".join((*written, *([more] if more else []), *projections, "if_at", *apart, *lone))
    facts = _select_quorum_lemmas(lean_names, claim, given)
    # The second attempt also splits on the premises of implications. The third also splits on the values of variables,
    # for every process. Each is slower than the previous one and is needed less often.
    attempts = [f"grind{_format_lemmas(facts)}", f"grind (splitImp := true){_format_lemmas(facts)}"]
    attempts += [
        f"(everybody_is_seen; grind (splitImp := true) (splits := 20){_format_lemmas([*output.values, *facts])})"
    ]
    return f"simp only [{used}] at * <;> first | {' | '.join(attempts)}"


def _format_lemmas(facts: list[str]) -> str:
    """Format the list of lemmas for `grind`."""
    return f" [{', '.join(facts)}]" if facts else ""


def _select_quorum_lemmas(lean_names: LeanNames, claim: LeanProperty, given: tuple[LeanProperty, ...]) -> list[str]:
    """Return the quorum lemmas that are relevant to a claim and its hypotheses."""
    facts = []
    for name in lean_names.quorums.values():
        if name in claim.formula.text:
            facts += [f"→ {name}_meets", f"{name}_grows"]
        elif any(name in item.formula.text for item in given):
            facts.append(f"→ {name}_meets")
    return facts
