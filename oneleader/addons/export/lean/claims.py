"""Translate the state and step properties to Lean, both the spec's own and the standard ones."""

from collections.abc import Iterator
from dataclasses import replace
from typing import NamedTuple

from oneleader.addons.export.instance import select_properties
from oneleader.addons.export.lean.expressions import Context, is_up, translate_expression, translate_membership
from oneleader.addons.export.lean.handlers import emit_range_conditions, quote_source
from oneleader.addons.export.lean.names import LeanNames
from oneleader.addons.export.lean.text import (
    AND,
    BINDER,
    NOT,
    Bound,
    Text,
    application,
    comment,
    conjunction,
    disjunction,
    function,
    implication,
    quantify,
    set_of,
)
from oneleader.spec import types
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import IN_EVERY_STATE, Leader, Property, PropertyKind

RECORDED = "leaders_are_recorded"


@immutable
class LeanProperty:
    """A property, with its name in the spec (`key`) and in Lean (`name`).

    `is_clause` is true if it is always part of the invariant, and `is_type` is true if it is a type invariant.
    """

    key: str
    name: str
    formula: Text
    comments: list[str]
    is_clause: bool = False
    is_type: bool = False


def iter_state_claims(lean_names: LeanNames) -> Iterator[LeanProperty]:
    """Yield all state properties: the type invariants, the spec's own properties and the standard ones."""
    yield from _build_type_claims(lean_names)
    if ("failed",) in lean_names.fields:
        description = "No value is out of range, no assertion fails, and no unreachable code is reached."
        yield LeanProperty(
            "failure",
            lean_names.names.allocate("failure"),
            Text(f"¬s.{lean_names.fields['failed',]}", NOT),
            comment(description),
            True,
        )
    for prop in select_properties(lean_names.protocol, *IN_EVERY_STATE):
        formula = translate_property(lean_names, prop, Context(lean_names, lean_names.names.open_scope()))
        yield LeanProperty(
            prop.name, lean_names.names.allocate(prop.name), formula, quote_source(lean_names, prop.span)
        )
    if lean_names.protocol.leader is not None:
        yield from _build_standard_claims(lean_names, lean_names.protocol.leader)


def translate_property(lean_names: LeanNames, prop: Property, context: Context) -> Text:
    """Translate a property, universally quantified over its process type if it has one."""
    body = translate_expression(prop.expression, context)
    return body if prop.about is None else quantify("∀", (Bound("self", lean_names.kinds[prop.about]),), body)


def _build_type_claims(lean_names: LeanNames) -> Iterator[LeanProperty]:
    """Yield the range invariants of variables and message parameters that have bounded integer types."""
    for kind in lean_names.protocol.kinds:
        type_ = lean_names.kinds[kind.name]
        for variable in kind.variables:
            if variable.given is not None:
                continue
            value = Text(f"s.{lean_names.fields['variable', kind.name, variable.name]} n", 9)
            bound: tuple[Bound, ...] = (Bound("n", type_),)
            inner: types.Type = variable.type
            if isinstance(inner, types.MapType):
                bound = (*bound, Bound("k", lean_names.kinds[inner.key.kind]))
                value = Text(f"{value.text} k", 9)
                inner = inner.value
            for number, limit in enumerate(emit_range_conditions(value, inner), 1):
                name = lean_names.names.allocate(f"type_of_{variable.name}{'' if number == 1 else '_too'}")
                description = comment(f"{variable.name}: {variable.type}")
                yield LeanProperty(name, name, quantify("∀", bound, limit), description, True, True)
    for message in lean_names.protocol.messages:
        names = [f"x{i + 1}" for i in range(len(message.parameters))]
        of_names = [
            Bound(n, lean_names.translate_type(type_)) for n, (_, type_) in zip(names, message.parameters, strict=True)
        ]
        ends = (Bound("a", lean_names.kinds[message.sender]), Bound("b", lean_names.kinds[message.receiver]))
        sent = application(f"s.{lean_names.fields['message', message.name]}", *map(Text, ("a", "b", *names)))
        for name, (parameter, kind_of) in zip(names, message.parameters, strict=True):
            for limit in emit_range_conditions(Text(name), kind_of):
                formula = quantify("∀", (*ends, *of_names), implication(sent, limit))
                claim_name = lean_names.names.allocate(f"type_in_{message.name}_{parameter}")
                description = comment(f"{message.name}'s {parameter}: {kind_of}")
                yield LeanProperty(claim_name, claim_name, formula, description, is_clause=True, is_type=True)


def _build_standard_claims(lean_names: LeanNames, leader: Leader) -> Iterator[LeanProperty]:
    type_, led = lean_names.kinds[leader.kind], f"s.{lean_names.fields['led',]}"

    def claim(
        name: str, description: str, names: str, formula: str, more: str = "", clause: bool = False
    ) -> LeanProperty:
        quantified = f"∀ ({names} : {type_}){more}, {formula}"
        return LeanProperty(
            name, lean_names.names.allocate(name), Text(quantified, BINDER), comment(description), clause
        )

    yield claim(
        RECORDED,
        "Every current leader is in the leader history.",
        "n",
        f"leads s n → {led} n (token s n)",
        clause=True,
    )
    yield claim(
        "one_leader_per_token",
        "No two processes have ever been leaders with the same token.",
        "a b",
        f"{led} a t → {led} b t → a = b",
        " (t : Nat)",
    )
    yield claim(
        "token_never_goes_backwards",
        "A leader's token is never lower than one that it has used before.",
        "n",
        f"leads s n → {led} n t → t ≤ token s n",
        " (t : Nat)",
    )
    if leader.elected_by is None:
        return
    assert isinstance(leader.elected_by.type, types.SetType)
    voter_kind = leader.elected_by.type.of.kind
    quorum = lean_names.quorums.get(voter_kind)
    if quorum is None:
        raise lean_names.refuse("`elected by`", f"no quorum is defined for {voter_kind} processes", leader.span)
    inner, who = Context(lean_names, lean_names.names.open_scope()).bind_fresh_name("n")
    inner, voter = replace(inner, me=who).bind_fresh_name("b")
    inside = translate_membership(leader.elected_by, Text(voter), inner)
    voters = set_of(lean_names.kinds[voter_kind], function((voter,), inside))
    yield claim(
        "leader_holds_quorum",
        "Every leader has a quorum of durable votes.",
        who,
        f"leads s {who} → {quorum} ({voters.text})",
    )
    yield claim(
        "minority_cannot_elect",
        "For any set that contains no quorum, every leader has a voter outside that set.",
        who,
        f"leads s {who} → ¬{quorum} some_of_them → ∃ {voter}, {inside.parenthesize_below(AND)} ∧ ¬some_of_them {voter}",
        f" (some_of_them : {lean_names.kinds[voter_kind]} → Prop)",
    )


class Definition(NamedTuple):
    """A Lean definition."""

    name: str
    type: str
    body: Text


def iter_leader_definitions(lean_names: LeanNames, leader: Leader) -> Iterator[Definition]:
    """Yield the name, type and body of the definitions `leads` and `token`."""
    context = Context(lean_names, lean_names.names.open_scope())
    up = is_up(leader.kind, Text("self"), context)
    yield Definition("leads", "Prop", conjunction(up, translate_expression(leader.condition, context)))
    yield Definition("token", "Nat", translate_expression(leader.token, context))


# Steps ---------------------------------------------------------------------------------------------------------------


def iter_step_claims(lean_names: LeanNames) -> Iterator[LeanProperty]:
    """Yield the step properties. Each must hold of every step that changes something that it reads."""
    for prop in select_properties(lean_names.protocol, PropertyKind.STEP):
        context = Context(lean_names, lean_names.names.open_scope(), after="s'")
        same = [
            _state_unchanged(lean_names, kind, where)
            for kind, where in sorted(reads_of_step(lean_names.protocol, prop))
        ]
        unchanged = conjunction(*(equality for equality in same if equality is not None))
        formula = disjunction(unchanged, translate_property(lean_names, prop, context))
        yield LeanProperty(
            prop.name, lean_names.names.allocate(prop.name), formula, quote_source(lean_names, prop.span)
        )


def _state_unchanged(lean_names: LeanNames, kind: str, where: str) -> Text | None:
    if (kind, where) in lean_names.given:
        return None
    field = next(
        (
            lean_names.fields[key, kind, where]
            for key in ("variable", "timer")
            if (key, kind, where) in lean_names.fields
        ),
        None,
    )
    if field is None:
        field = lean_names.fields.get(("up", kind))
    return None if field is None else Text(f"(∀ n, s'.{field} n = s.{field} n)")
