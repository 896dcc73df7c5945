"""For any number of nodes, a constant may be subtracted from a number, although the result can be negative."""

import pytest

from oneleader import api
from tests.modelcheck.proof.controls_support import assert_refuted, assert_refuted_for_any_size, prove_as_written

TEXT = """protocol differences
process node:
    x: nat = 0
    y: nat = 0
message note(value: nat)
network: loss, duplication, reordering
action grow: x := x + 1
action follow: y := x
on note(value) from peer: pass
"""


def parse(declarations):
    return api.parse(TEXT + declarations)


@pytest.mark.parametrize(
    "condition",
    ["x - 1 < x", "x - 2 + 2 == x", "x == 0 implies x - 1 < y", "max(x - 1, 0) <= x", "(x - 1 == y) == (x == y + 1)"],
)
def test_true_comparison_of_a_difference_is_proved(condition):
    assert prove_as_written(parse(f"safety claim: {condition}\n"), None).proved


@pytest.mark.exhaustive_cases("x - 1 >= 0", "y - 1 < x - 1")
@pytest.mark.parametrize("condition", ["x - 1 >= 0", "y - 1 < x - 1", "min(x - 1, y) >= 0"])
def test_false_comparison_of_a_difference_is_not_proved(condition):
    twin = parse(f"safety claim: x > y implies {condition}\n")
    assert_refuted_for_any_size(parse(f"safety claim: {condition}\n"), twin, "claim")


@pytest.mark.exhaustive_cases("x >= 0-False")
@pytest.mark.parametrize(("guard", "is_safe"), [("x > 0", True), ("x >= 0", False)])
def test_negative_message_field_is_a_runtime_error(guard, is_safe):
    text = "action tell if {}: broadcast note(x - 1)\nsafety claim: x >= 0\n"
    if is_safe:
        assert prove_as_written(parse(text.format(guard)), None).proved
    else:
        assert_refuted_for_any_size(parse(text.format(guard)), parse(text.format("x > 0")), "failure")


@pytest.mark.exhaustive_cases(
    "if x > 0: x := x - 2-next(x) + 2 >= x-False", "if x > 1: x := x - 2-next(x) + 1 >= x-False"
)
@pytest.mark.parametrize(
    ("action", "claim", "is_safe"),
    [
        ("if x > 1: x := x - 2", "next(x) >= x or next(x) + 2 == x", True),
        (": x := max(x - 2, 0) + 1", "next(x) + 1 >= x", True),
        ("if x > 1: x := x - 2", "next(x) + 1 >= x", False),
        ("if x > 0: x := x - 2", "next(x) + 2 >= x", False),
    ],
)
def test_assigned_difference_has_its_value_or_is_a_runtime_error(action, claim, is_safe):
    protocol = parse(f"action shrink {action}\nstep claim: {claim}\n")
    if is_safe:
        assert prove_as_written(protocol, None).proved
    else:
        assert_refuted_for_any_size(
            protocol, parse("action shrink if x > 1: x := x - 2\nstep claim: next(x) + 2 >= x\n")
        )


UNDERFLOWS = """protocol underflows
process node ordered:
    x: nat = 0
    small: int 0..2 = 0
    unused: nat = 0
procedure note(value: nat): pass
"""


@pytest.mark.parametrize(
    ("action", "is_safe"),
    [
        (": unused := small - 1", False),
        (" if small > 0: note(small - 1)", True),
        (": note(small - 1)", False),
        (":\n    x := x + -1\n    x := x + 2", False),
        (": unused := min(x, -1)", False),
        (": unused := if x > 0 then x else -1", False),
        (": unused := (x - 1) * size(node)", False),
        (": unused := (x + 1) * size(node)", True),
    ],
)
def test_negative_value_is_a_runtime_error_even_if_nothing_reads_it(action, is_safe):
    protocol = api.parse(f"{UNDERFLOWS}action compute{action}\n")
    if is_safe:
        assert prove_as_written(protocol, None).proved
    elif "size(node)" in action:
        assert_refuted(prove_as_written(protocol, 2), "failure")
        assert_refuted(prove_as_written(protocol, None), refusal="not covered")
    else:
        guarded = f"{UNDERFLOWS}action compute if small > 0 and x > 0{action.replace('min', 'max')}\n"
        assert_refuted_for_any_size(protocol, api.parse(guarded), "failure")
