"""Generate a Lean file with a spec's transition relation, its invariant, and theorems for Lean's kernel to check.

The file is generated from the `Protocol` alone, and this package shares no code with the encoder of `prove`.
"""

from collections.abc import Iterator

from oneleader.addons.export.instance import (
    InexpressibleError,
    describe_assumptions,
    refuse_assumptions,
    refuse_founders,
    refuse_what_no_export_has,
)
from oneleader.addons.export.lean.claims import (
    LeanProperty,
    iter_leader_definitions,
    iter_state_claims,
    iter_step_claims,
)
from oneleader.addons.export.lean.constants import emit_constants
from oneleader.addons.export.lean.counting import emit_classes, emit_instances, format_instance_binders
from oneleader.addons.export.lean.expressions import Context, reads_state, translate_expression
from oneleader.addons.export.lean.handlers import (
    HandlerOutput,
    bind_parameters,
    emit_step_constructors,
    quote_source,
    write_beginning,
    write_events,
    write_procedures,
)
from oneleader.addons.export.lean.names import LeanNames, allocate_names
from oneleader.addons.export.lean.statements import may_fail
from oneleader.addons.export.lean.text import Bound, comment, value_name
from oneleader.addons.export.lean.theorems import ProofHints, emit_main_theorem, emit_theorems
from oneleader.spec.analysis.latest import calls_latest
from oneleader.spec.instance import Instance
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import sort_callees_first, walk_nodes
from oneleader.spec.types import EnumType, IntType


def export_lean(instance: Instance, advice: ProofHints | None = None) -> str:
    """Return the Lean theory of a spec.

    A process type of size 1 is a singleton unless it is ordered or has quorums. The others have any number of
    processes.

    Args:
        instance: The protocol, with its network and faults.
        advice: Hints about the clauses of the invariant and their dependencies.

    Raises:
        InexpressibleError: A construct cannot be expressed in Lean.
    """
    protocol = instance.protocol
    refuse_what_no_export_has(protocol)
    refuse_founders(protocol)
    refuse_assumptions(protocol)
    _refuse_time_and_order(instance)
    _refuse_negative_numbers(protocol)
    _refuse_sorted_runs(protocol)
    output = HandlerOutput(allocate_names(instance, may_fail(protocol)))
    _define_case_splits(output)
    _translate_definitions(output)
    write_procedures(output)
    write_events(output)
    write_beginning(output)
    of_states, of_steps = list(iter_state_claims(output.lean_names)), list(iter_step_claims(output.lean_names))
    parts = [
        *_render_header(output.lean_names),
        "\n".join(_render_state(output.lean_names)),
        *output.definitions,
        "\n".join(_render_step_relation(output)),
        *(_render_claim(claim, output.lean_names) for claim in of_states),
        "\n".join(emit_theorems(output, of_states, of_steps, advice or ProofHints())),
        *emit_instances(output.lean_names),
        "\n".join(emit_main_theorem(output.lean_names, of_states, of_steps)),
        f"end {_format_namespace(output.lean_names)}\n",
    ]
    return "\n".join(parts)


def _refuse_sorted_runs(protocol: Protocol) -> None:
    for claim in protocol.properties:
        if calls_latest(protocol, claim):
            reason = "the Lean export has no induction over runs that are sorted by term; use `oneleader recheck`"
            raise InexpressibleError(protocol.source, "`latest`", reason, claim.span)


def _refuse_time_and_order(instance: Instance) -> None:
    protocol = instance.protocol
    if protocol.timing is not None:
        reason = "the Lean export does not model time"
        raise InexpressibleError(protocol.source, "`timed`", reason, protocol.timing.span)
    if not instance.network.is_growing_set:
        features = [word for word in ("loss", "duplication", "reordering") if getattr(instance.network, word)]
        construct = f"`network: {', '.join(features) or 'reliable'}`"
        reason = (
            "the Lean export needs a network with duplication and reordering; run `prove --network "
            "'duplication, reordering' --out DIR`, then export DIR/proof.elect"
        )
        raise InexpressibleError(protocol.source, construct, reason, NOWHERE)


def _refuse_negative_numbers(protocol: Protocol) -> None:
    """Reject integer types with negative values. Numbers are exported as `Nat`, which would omit those values."""
    span = NOWHERE
    for part in walk_nodes(protocol):
        span = getattr(part, "span", span)
        if isinstance(part, IntType) and part.low < 0:
            raise InexpressibleError(
                protocol.source, f"`{part}`", "the Lean export supports only natural numbers", span
            )


def _format_namespace(lean_names: LeanNames) -> str:
    return f"«{lean_names.protocol.name}»"


def _render_header(lean_names: LeanNames) -> list[str]:
    protocol = lean_names.protocol
    lines = [
        *comment(
            f"{protocol.name}: {protocol.description}".rstrip(": "),
            "",
            "Check this file with Lean 4: lean FILE. It needs no libraries, and prints only the axioms that it uses.",
            "Review the definitions and the final theorem. You do not need to trust the proofs, because Lean's kernel",
            "checks them.",
            "",
            "A sent message may be delivered any number of times, in any order, or never. Numbers are unbounded.",
            *describe_assumptions(lean_names.instance),
            *(f"not assumed, because the theorem is about any size: {item.name}" for item in protocol.assumptions),
        ),
        "",
    ]
    lines += [
        "set_option linter.all false",
        "",
        "noncomputable section",
        f"namespace {_format_namespace(lean_names)}",
        "open Classical",
        "",
    ]
    lines += [
        *comment("Function update: `f` with the value at `x` replaced."),
        "def put {a b : Type} (f : a → b) (x : a) (value : b) : a → b := fun y => if y = x then value else f y",
        "",
        "theorem if_at {a b : Type} (c : Prop) [Decidable c] (f g : a → b) (x : a) :",
        "    (if c then f else g) x = if c then f x else g x := by",
        "  split <;> rfl",
        "",
        *comment("A trigger for quantifier instantiation: mentioning `seen x` instantiates the known facts for `x`."),
        "def seen {a : Type} (x : a) : Prop := x = x",
        "theorem one_after_another {a : Type} {p : a → Prop} (shown : ∀ x, seen x → p x) : ∀ x, p x :=",
        "  fun x => shown x rfl",
        "",
    ]
    return ["\n".join(lines), *emit_classes(lean_names)]


def _render_state(lean_names: LeanNames) -> Iterator[str]:
    protocol = lean_names.protocol
    if lean_names.single:
        yield "theorem all_are_the_one (p : Unit → Prop) : (∀ one, p one) ↔ p () := ⟨fun all => all (), fun it _ => it⟩"
        yield "theorem some_is_the_one (p : Unit → Prop) : (∃ one, p one) ↔ p () :="
        yield "  ⟨fun ⟨_, it⟩ => it, fun it => ⟨(), it⟩⟩\n"
    for kind in sorted(lean_names.single):
        yield f"-- There is exactly one {kind}."
        yield f"abbrev {lean_names.kinds[kind]} := Unit\n"
    for of_values, name in lean_names.enumerations.items():
        yield f"inductive {name} | {' | '.join(map(value_name, of_values))}\n"
    yield f"structure State ({lean_names.types} : Type) where"
    for what, field in lean_names.fields.items():
        match what:
            case ("variable", kind, variable):
                type_ = (
                    f"{lean_names.kinds[kind]} → "
                    f"{lean_names.translate_type(protocol.kind(kind).variable(variable).type)}"
                )
            case ("timer" | "up" | "cut", kind, *_):
                type_ = f"{lean_names.kinds[kind]} → Prop"
            case ("message", name):
                message = protocol.message(name)
                carried = [lean_names.translate_argument_type(item) for _, item in message.parameters]
                type_ = " → ".join(
                    (lean_names.kinds[message.sender], lean_names.kinds[message.receiver], *carried, "Prop")
                )
            case ("led",):
                assert protocol.leader is not None
                type_ = f"{lean_names.kinds[protocol.leader.kind]} → Nat → Prop"
            case ("spent", _):
                type_ = "Nat"
            case ("failed",):
                type_ = "Prop"
            case _:
                raise TypeError(f"{what} is no part of the state")
        yield f"  {field} : {type_}"
    yield ""
    yield from emit_constants(lean_names)
    yield f"variable {{{lean_names.types} : Type}}{format_instance_binders(lean_names)}\n"


def _define_case_splits(output: HandlerOutput) -> None:
    """Add a case-split theorem for each enumeration variable, because Lean does not split on them unprompted."""
    lean_names = output.lean_names
    output.field_theorems.update(
        {kind: lean_names.names.allocate(f"all_of_a_{kind}") for kind in lean_names.of_any_number}
    )
    for kind in lean_names.protocol.kinds:
        for variable in kind.variables:
            if isinstance(variable.type, EnumType) and variable.given is None:
                field = lean_names.fields["variable", kind.name, variable.name]
                type_ = lean_names.translate_type(variable.type)
                name = lean_names.names.allocate(f"{field}_is_one_of_its_values")
                access = f"s.{field} n"
                values = " ∨ ".join(f"{access} = {type_}.{value_name(value)}" for value in variable.type.values)
                output.values.append(name)
                output.definitions.append(
                    f"theorem {name} (s : {lean_names.state}) (n : {lean_names.kinds[kind.name]}) :\n"
                    f"    {values} := by cases {access} <;> simp\n"
                )


def _translate_definitions(output: HandlerOutput) -> None:
    lean_names, protocol = output.lean_names, output.lean_names.protocol
    for definition in sort_callees_first(protocol.definitions):
        if definition.name in lean_names.definitions:
            context, names = Context(lean_names, lean_names.names.open_scope()).bind_locals(*definition.parameters)
            given = bind_parameters(lean_names, definition.parameters, names)
            if definition.kind is not None:
                given = (Bound("s", lean_names.state), Bound("self", lean_names.kinds[definition.kind]), *given)
            elif reads_state(definition, protocol):
                given = (Bound("s", lean_names.state), *given)
            lines = [translate_expression(definition.body, context).text]
            output.queries.append(lean_names.definitions[definition.name])
            output.define(
                lean_names.definitions[definition.name],
                given,
                lean_names.translate_type(definition.body.type),
                lines,
                quote_source(lean_names, definition.span),
                "abbrev",
            )
    if protocol.leader is not None:
        leader = protocol.leader
        given = (Bound("s", lean_names.state), Bound("self", lean_names.kinds[leader.kind]))
        lines = quote_source(lean_names, leader.span)
        for name, result_type, meaning in iter_leader_definitions(lean_names, leader):
            output.queries.append(name)
            output.define(name, given, result_type, [meaning.text], lines)
            lines = []
        led = lean_names.fields["led",]
        remembered = f"{{ s with {led} := fun n t => s.{led} n t ∨ (leads s n ∧ t = token s n) }}"
        output.queries.append("remembered")
        output.define(
            "remembered",
            (Bound("s", lean_names.state),),
            lean_names.state,
            [remembered],
            comment("Add the current leaders and their tokens to the leader history."),
        )


def _render_step_relation(output: HandlerOutput) -> list[str]:
    lean_names = output.lean_names
    return [
        f"inductive Step (s : {lean_names.state}) : {lean_names.state} → Prop",
        *emit_step_constructors(output),
        "",
        f"inductive Reachable : {lean_names.state} → Prop",
        "  | beginning : Reachable beginning",
        "  | step (s t) : Reachable s → Step s t → Reachable t",
        "",
    ]


def _render_claim(claim: LeanProperty, lean_names: LeanNames) -> str:
    return "\n".join(
        [*claim.comments, f"def {claim.name} (s : {lean_names.state}) : Prop :=", f"  {claim.formula.text}", ""]
    )
