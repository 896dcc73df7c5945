"""The formulas of states and steps agree with the reference semantics on random protocols of fixed sizes.

A step is in the relation exactly if the reference takes it, and both give each property the same value.
"""

from __future__ import annotations

from dataclasses import fields, replace
from itertools import product

import pytest
from hypothesis import event, given, reject, settings

from oneleader.modelcheck.proof.encode.claims import (
    claim_from_expression,
    encode_unchanged,
    list_declared_step_claims,
    list_standard_claims,
    list_well_formedness_claims,
    make_history_claim,
)
from oneleader.modelcheck.proof.encode.initial import initial_view
from oneleader.modelcheck.proof.encode.logic import disjunction
from oneleader.modelcheck.proof.encode.obligations import render_step
from oneleader.modelcheck.proof.encode.setting import UnprovableError, base_view
from oneleader.modelcheck.proof.encode.smtlib import Printer
from oneleader.modelcheck.semantics.properties import (
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import (
    take_initial_step,
)
from oneleader.spec.protocol import PropertyKind
from tests.modelcheck.proof.encode.concrete_view import (
    Evaluation,
    InFormOfAnyNumber,
    state_of,
    state_of_tables,
    tables_of,
    view_of,
)
from tests.properties.relation_support import (
    Encoded,
    compared,
    drawn,
    protocols,
    reference_holds,
    states_of,
    tables_for,
)
from tests.support.profiles import examples

FIXED, QUANTIFIED, ANY = "fixed", "quantified", "any number"
in_every_form = pytest.mark.parametrize("form", [FIXED, QUANTIFIED, ANY])
"""Return the formulas for a fixed size, with quantifiers over processes, and for any size instantiated at that one."""


def formed(found: Encoded, form: str) -> Encoded | None:
    """The protocol with its formulas in some form; None where they do not cover it."""
    setting = found.setting
    if form == FIXED:
        return found
    if form == QUANTIFIED:
        return replace(found, meant=replace(setting, quantified=True))
    same = InFormOfAnyNumber(**{part.name: getattr(setting, part.name) for part in fields(setting)})
    anyone = replace(found, setting=same, meant=replace(setting, sizes=(None,) * len(setting.sizes)))
    try:
        base = base_view(anyone.meant)
        _ = anyone.units, anyone.quorums, initial_view(anyone.meant)
        _ = [
            claim.holds(base)
            for claim in (*list_well_formedness_claims(anyone.meant), *list_standard_claims(anyone.meant))
        ]
        _ = [render_step(anyone.meant, Printer(anyone.meant), unit) for unit in anyone.units]
    except UnprovableError as problem:
        event(f"not covered: {problem.reason}")
        return None
    return anyone


@in_every_form
@drawn
@given(protocols())
def test_transition_relation_matches_reference(form: str, found: Encoded) -> None:
    taken = formed(found, form)
    if taken is not None:
        for state in states_of(found, 2):
            compared(taken, state)


@pytest.mark.slow
@in_every_form
@settings(drawn, max_examples=examples(500))
@given(protocols())
def test_transition_relation_matches_reference_on_many_specs(form: str, found: Encoded) -> None:
    taken = formed(found, form)
    if taken is not None:
        for state in states_of(found, 3):
            compared(taken, state)


@drawn
@given(protocols())
def test_state_round_trips_through_symbolic_view(found: Encoded) -> None:
    setting = found.setting
    for state in states_of(found, 2):
        view = view_of(setting, state)
        assert state_of(setting, view) == state
        tables = tables_for(found, state)
        assert state_of_tables(setting, tables) == state
        evaluation = Evaluation(setting, {**found.quorums, **tables})
        claims = [*list_well_formedness_claims(setting), make_history_claim(setting)]
        for claim in claims:
            if claim is None or (claim.name == "tokens_are_numbers" and any(token < 0 for _, token in state.led)):
                continue
            assert evaluation.is_true(claim.holds(base_view(setting))), claim.name


@in_every_form
@drawn
@given(protocols())
def test_encoded_initial_state_matches_reference(form: str, found: Encoded) -> None:
    taken = formed(found, form)
    if taken is None:
        reject()
    view, fails = initial_view(taken.meant)
    start = take_initial_step(found.model).state
    evaluation = taken.evaluation(taken.quorums)
    assert evaluation.is_true(fails) == (start is None)
    event(f"fails: {start is None}")
    if start is not None:
        setting = taken.setting
        assert state_of_tables(setting, {s: evaluation.table(view, s) for s in setting.symbols}) == start


@in_every_form
@drawn
@given(protocols())
def test_encoded_state_property_matches_reference(form: str, found: Encoded) -> None:
    taken = formed(found, form)
    if taken is None:
        reject()
    setting, meant, model = taken.setting, taken.meant, taken.model
    base = base_view(meant)
    about_states = (PropertyKind.SAFETY, PropertyKind.INVARIANT)
    declared = [p for p in model.protocol.properties if p.kind in about_states]
    claims = []
    for one in declared:
        try:
            claims.append((one, claim_from_expression(meant, one.name, one.expression, one.about).holds(base)))
        except UnprovableError:
            continue
    general = {claim.name: claim.holds(base) for claim in list_standard_claims(meant)}
    for state in states_of(found, 4):
        evaluation = taken.evaluation({**taken.quorums, **tables_for(taken, state)})
        folded = taken.evaluation(taken.quorums, (tables_of(setting, state),))
        for declared_, formula in claims:
            expected = reference_holds(model, declared_, state)
            assert evaluation.is_true(formula) == expected, (declared_.name, state)
            there = claim_from_expression(meant, "", declared_.expression, declared_.about).holds(
                view_of(setting, state)
            )
            assert folded.is_true(there) == expected, (declared_.name, state)
        for item in list_checked_properties(model):
            if item.declared is None and item.name in general:
                expected = not is_hit_in_state(model, item, state)
                assert evaluation.is_true(general[item.name]) == expected, (item.name, state)


@in_every_form
@drawn
@given(protocols())
def test_encoded_step_property_matches_reference(form: str, found: Encoded) -> None:
    taken = formed(found, form)
    if taken is None:
        reject()
    setting, model = taken.setting, taken.model
    items = {item.name: item for item in list_checked_properties(model) if item.in_step and item.declared is not None}
    states = states_of(found, 3) if items else []
    for claim in list_declared_step_claims(taken.meant) if items else ():
        for before, after in product(states, repeat=2):
            old, new = tables_for(taken, before), tables_for(taken, after)
            evaluation = taken.evaluation(taken.quorums, (old, new))
            views = [view_of(setting, before), view_of(setting, after)]
            try:
                formula = disjunction((claim.holds(*views), encode_unchanged(taken.meant, claim.reads, *views)))
            except UnprovableError:
                continue
            violated = is_hit_in_step(model, items[claim.name], before, after)
            assert evaluation.is_true(formula) != violated, (claim.name, before, after)
