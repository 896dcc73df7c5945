"""The formulas of states and steps agree with the reference semantics on random protocols of fixed sizes.

A step is in the relation exactly if the reference takes it, and both give each property the same value.
"""

from dataclasses import replace

import pytest
from hypothesis import event, given, reject, settings

from oneleader.modelcheck.proof.trusted.encode.claims import (
    list_standard_claims,
    list_well_formedness_claims,
    make_history_claim,
)
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import render_step
from oneleader.modelcheck.proof.trusted.encode.setting import base_view
from oneleader.modelcheck.proof.trusted.encode.smtlib import Printer
from oneleader.modelcheck.proof.trusted.encode.transitions.initial import initial_view
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import make_blank_state
from tests.properties.relation_support import (
    Encoded,
    compare_initial_state,
    compare_state_properties,
    compare_step_properties,
    compared,
    drawn,
    for_any_number,
    protocols,
    states_of,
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
    anyone = for_any_number(found)
    try:
        base = base_view(anyone.meant)
        _ = anyone.units, anyone.cluster, initial_view(anyone.meant)
        _ = [
            claim.holds(base)
            for claim in (*list_well_formedness_claims(anyone.meant), *list_standard_claims(anyone.meant))
        ]
        _ = [render_step(anyone.meant, Printer(anyone.meant), unit) for unit in anyone.units]
    except UnprovableError as problem:
        event(f"not covered: {problem.reason}")
        return None
    return anyone


@pytest.mark.exhaustive_cases("fixed", "quantified")
@in_every_form
@drawn
@given(protocols())
def test_transition_relation_matches_reference(form: str, found: Encoded) -> None:
    taken = formed(found, form)
    if taken is not None:
        for state in states_of(found, 2):
            compared(taken, state)


@pytest.mark.exhaustive_cases("any number", "fixed")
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
    setting, blank = found.setting, make_blank_state(found.model)
    for state in states_of(found, 2):
        assert found.cluster.read_state(blank, found.cluster.interpret(state), setting.symbols) == state
        claims = [*list_well_formedness_claims(setting), make_history_claim(setting)]
        for claim in claims:
            if claim is None or (claim.name == "tokens_are_numbers" and any(token < 0 for _, token in state.led)):
                continue
            assert found.is_true(claim.holds(base_view(setting)), state), claim.name


@in_every_form
@drawn
@given(protocols())
def test_encoded_initial_state_matches_reference(form: str, found: Encoded) -> None:
    taken = formed(found, form)
    if taken is None:
        reject()
    compare_initial_state(taken)


@pytest.mark.exhaustive_cases("any number", "fixed")
@in_every_form
@drawn
@given(protocols())
def test_encoded_state_property_matches_reference(form: str, found: Encoded) -> None:
    taken = formed(found, form)
    if taken is None:
        reject()
    compare_state_properties(taken)


@pytest.mark.exhaustive_cases("any number")
@in_every_form
@drawn
@given(protocols())
def test_encoded_step_property_matches_reference(form: str, found: Encoded) -> None:
    taken = formed(found, form)
    if taken is None:
        reject()
    compare_step_properties(taken)
