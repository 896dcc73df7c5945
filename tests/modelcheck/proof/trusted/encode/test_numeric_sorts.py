"""For any number of nodes, signed numbers are integers, and the others form a total order without arithmetic."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode import logic
from tests.modelcheck.proof.controls_support import assert_refuted_for_any_size, prove_as_written

TEXT = """protocol numbers
process node:
    signed: int -1..3 = 3
    x: nat = 0
"""


def prove_any_size(declarations):
    (size,) = prove(api.parse(TEXT + declarations), ProofOptions((None,), search=False, seconds=60.0)).sizes
    return size


def test_literals_of_different_sorts_are_compared_by_value():
    assert logic.equal(logic.number(2, logic.INTEGER), logic.number(2)) is logic.TRUE
    assert logic.equal(logic.number(2, logic.INTEGER), logic.number(3)) is logic.FALSE


@pytest.mark.parametrize(
    ("condition", "is_safe"), [("value * 2 < 2", False), ("value - 1 < 2", False), ("value * 2 < 7", True)]
)
def test_parameter_has_the_value_of_its_signed_argument(condition, is_safe):
    declarations = f"procedure test(value: int 0..3): assert {condition}\naction call if signed >= 0: test(signed)\n"
    if is_safe:
        assert prove_as_written(api.parse(TEXT + declarations), None).proved
    else:
        assert_refuted_for_any_size(
            api.parse(TEXT + declarations), api.parse(TEXT + declarations.replace("< 2", "< 7"))
        )


def test_difference_is_compared_with_a_literal_that_the_spec_does_not_contain():
    assert prove_any_size("action grow if x < 1: x := x + 1\nsafety claim: x - 2 <= 3\n").proved


@pytest.mark.parametrize(
    ("declarations", "reason"),
    [
        ("action grow: x := x + 2000\nstep claim: next(x) >= x\n", "more than 300"),
        ("action shrink if x >= 2000: x := x - 2000\nstep claim: next(x) <= x\n", "more than 300"),
        ("define same(n: nat): n\naction grow: x := 1\nleader if x > 0 with token same(signed)\n", "signed number"),
    ],
)
def test_number_that_the_order_cannot_express_is_refused(declarations, reason):
    assert reason in prove_any_size(declarations).refused


@pytest.mark.parametrize("kind", ["ballot", "first", "owner"])
def test_process_type_may_be_named_like_a_symbol_of_ballots(kind):
    text = f"""protocol names
process {kind}:
    has_started: bool = false
    timer retry: 1 s
faults: crash, partition
on start:
    has_started := true
    reset retry
on timeout retry: pass
safety claim: armed(retry) implies has_started and up(self)
"""
    assert prove(api.parse(text), ProofOptions((2, None), search=False)).proved


@pytest.mark.parametrize("limit", [21, 70_000, 2**30, 2**63 - 2])
def test_large_literal_is_encoded_by_its_order(limit):
    text = TEXT + f"input store(n: nat) if n < {limit}: x := n + 1\nsafety claim: x <= {limit}\n"
    assert_refuted_for_any_size(api.parse(text.replace("n <", "n <=")), api.parse(text))


@pytest.mark.parametrize("gap", [2, 3, 4, 1_000])
def test_numbers_between_large_literals_exist(gap):
    text = TEXT + "input store(n: nat) if n > 70000 and n < {}: x := 1\nsafety claim: x == 0\n"
    assert_refuted_for_any_size(api.parse(text.format(70_000 + gap)), api.parse(text.format(70_001)))
