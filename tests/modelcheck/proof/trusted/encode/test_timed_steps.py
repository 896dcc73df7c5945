"""The formulas for time, tested against the reference semantics on small protocols that use every timing construct."""

import random
from dataclasses import replace
from functools import cache

import pytest

from oneleader.modelcheck.proof.trusted.encode.claims import claim_from_expression, list_well_formedness_claims
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import base_view
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import walk
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import State, StepKind
from oneleader.modelcheck.semantics.reference import attempt_all_steps
from oneleader.modelcheck.source_check.result import SourceMismatchError
from tests.modelcheck.proof.timed_specs import SPECS
from tests.modelcheck.proof.trusted.encode.steps_support import encoded
from tests.properties.relation_support import Encoded, compare_initial_state, compared, states_of

pytestmark = pytest.mark.slow

TIME = {StepKind.TICK, StepKind.PAUSE, StepKind.RESUME}
FORMS = ("fixed", "quantified", "any number")
every_spec = pytest.mark.parametrize("name", SPECS)
in_every_form = pytest.mark.parametrize("form", FORMS)


@cache
def formed(name: str, form: str) -> Encoded:
    found = encoded(SPECS[name])
    sizes = (None,) * len(found.setting.sizes)
    meant = {
        "fixed": found.setting,
        "quantified": replace(found.setting, quantified=True),
        "any number": replace(found.setting, sizes=sizes),
    }
    return replace(found, meant=meant[form])


def passed_through(found: Encoded) -> set[State]:
    return {state for seed in range(6) for state in walk(found.model, random.Random(seed), 12)}


def any_states(found: Encoded) -> set[State]:
    """Those of some walks, and others that need not be reachable."""
    return passed_through(found) | {state for seed in range(8) for state in states_of(replace(found, seed=seed), 4)}


@pytest.mark.exhaustive_cases(
    "any number-delay_duplication",
    "any number-delay_reordering",
    "any number-pauses",
    "fixed-delay_duplication",
    "fixed-delay_reordering",
    "quantified-delay_duplication",
    "quantified-delay_reordering",
)
@every_spec
@in_every_form
def test_timed_transition_relation_matches_reference(name: str, form: str) -> None:
    found = formed(name, form)
    seen: set[StepKind] = set()
    expected: set[StepKind] = set()
    for state in sorted(any_states(found), key=repr):
        seen |= {kind for kind, *_ in compared(found, state)}
        expected |= {successor.step.kind for successor in attempt_all_steps(found.model, state)}
    assert StepKind.TICK in seen
    assert seen & TIME == expected & TIME


def test_comparison_detects_wrong_clock_encoding() -> None:
    """The comparison is able to fail: with a tick that nothing holds up, or a timer that fires too soon."""
    found = formed("ranges", "fixed")
    clocks = found.setting.protocol.clocks
    assert clocks is not None
    for wrong in (
        tuple(replace(clock, longest=clock.longest + 1) for clock in clocks.timers),
        tuple(replace(clock, shortest=0) for clock in clocks.timers),
        tuple(replace(clock, top=clock.top - 1) for clock in clocks.timers),
    ):
        protocol = replace(found.setting.protocol, clocks=replace(clocks, timers=wrong))
        other = replace(found, meant=replace(found.setting, protocol=protocol))
        with pytest.raises(SourceMismatchError):
            agree(other, any_states(found))


def agree(found: Encoded, states: set[State]) -> None:
    for state in states:
        compared(found, state)


@pytest.mark.exhaustive_cases(
    "any number-delay",
    "any number-delay_duplication",
    "any number-delay_loss",
    "any number-delay_reordering",
    "fixed-delay_duplication",
    "fixed-delay_loss",
    "fixed-delay_reordering",
)
@every_spec
@in_every_form
def test_initial_state_and_assumptions_match_reference(name: str, form: str) -> None:
    found = formed(name, form)
    setting = found.setting
    compare_initial_state(found)
    claims = list_well_formedness_claims(found.meant)
    clocks = setting.protocol.clocks
    assert clocks is not None
    names = {claim.name for claim in claims}
    assert {f"clock_of_{clock.kind}_{clock.timer}" for clock in clocks.timers} <= names
    for state in passed_through(found):
        for claim in claims:
            assert found.is_true(claim.holds(base_view(found.meant)), state), (claim.name, state)


@every_spec
@in_every_form
def test_encoded_property_matches_reference(name: str, form: str) -> None:
    found = formed(name, form)
    answers = set()
    for state in any_states(found):
        for claim in found.setting.protocol.properties:
            formula = claim_from_expression(found.meant, claim.name, claim.expression, claim.about).holds(
                base_view(found.meant)
            )
            expected = bool(evaluate(claim.expression, build_property_scope(found.model, state, None)))
            assert found.is_true(formula, state) == expected, (claim.name, state)
            answers.add(expected)
    assert True in answers


NEGATIVE = """
protocol negative
process node:
    low: int -3..3 = -2
    high: int 0..9 = 0
    again: int -1..4? = none
message tell(n: {carried})
on start: again := low + 4
action raise at node if low < 3 and low + high < 9:
    low := low + 1
    high := high + 1
action copy at node if again != none: again := if low >= 0 then low else -1
on tell(n) from s: high := n
safety fine: forall a in node: {claim}
network: reliable
"""


def test_signed_numbers_are_encoded_as_integers_for_any_size() -> None:
    text = NEGATIVE.format(carried="int 0..9", claim="a.low - 1 < 5 and min(a.low, 2) * 2 >= -6 and a.again != 9")
    text = text.replace(" and low + high < 9", "")
    found = encoded(text)
    found = replace(found, meant=replace(found.setting, sizes=(None,)))
    for state in any_states(found):
        compared(found, state)
        (claim,) = found.setting.protocol.properties
        formula = claim_from_expression(found.meant, claim.name, claim.expression, None).holds(base_view(found.meant))
        assert found.is_true(formula, state) == bool(
            evaluate(claim.expression, build_property_scope(found.model, state, None))
        )


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (NEGATIVE.format(carried="int 0..9", claim="true"), "mixing a signed number"),
        (
            NEGATIVE.format(carried="int -1..9", claim="true").replace(" and low + high < 9", ""),
            "in messages or inputs",
        ),
    ],
)
def test_mixing_signed_with_other_numbers_is_rejected(text: str, reason: str) -> None:
    found = encoded(text)
    with pytest.raises(UnprovableError, match=reason):
        _ = replace(found, meant=replace(found.setting, sizes=(None,))).units
