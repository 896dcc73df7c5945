"""Arithmetic in clauses: a formula is true in them just where it is."""

from itertools import product

import pytest

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.propositional import CnfBuilder
from oneleader.modelcheck.proof.trusted.encode.logic import (
    BOOL,
    NUMBER,
    Term,
    apply,
    arithmetic,
    at_most,
    choice,
    equal,
    number,
)
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solvers import create_sat_solver, is_satisfiable
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

EMPTY = "protocol empty\n\nprocess node:\n    x: bool = false\n\naction a: x := true\n"


def clauses() -> CnfBuilder:
    return CnfBuilder(make_untimed_setting(check(Source("empty.elect", EMPTY))[0], 1))


@pytest.mark.parametrize("factor", [0, 1, 2, 3])
def test_product_of_counts_is_encoded_correctly(factor: int) -> None:
    """As in a majority of some: more than half of those that are in."""
    made = clauses()
    inside = [apply(name, BOOL) for name in "abcd"]
    ones = [choice(one, number(1), number(0)) for one in inside]
    left, right = (arithmetic("+", *pair) for pair in (ones[:2], ones[2:]))
    formula = made.literal(at_most(arithmetic("*", number(factor), left), arithmetic("*", right, right)))
    literals = [made.literal(one) for one in inside]
    made.close()
    solver = create_sat_solver(made.clauses)
    for values in product((False, True), repeat=4):
        a, b, c, d = values
        given = [literal if value else -literal for literal, value in zip(literals, values, strict=True)]
        is_true = factor * (a + b) <= (c + d) ** 2
        assert is_satisfiable(solver, [*given, formula]) is is_true
        assert is_satisfiable(solver, [*given, -formula]) is not is_true


def test_product_with_unknown_or_negative_factor_is_rejected() -> None:
    term = apply("term", NUMBER)
    for factor in (term, number(-2)):
        with pytest.raises(UnprovableError, match=r"product|by a negative number"):
            clauses().literal(at_most(arithmetic("*", term, factor), number(3)))


@pytest.mark.parametrize(("one", "other"), list(product(range(4), repeat=2)))
def test_scaled_ballots_are_ordered_lexicographically(one: int, other: int) -> None:
    """Ballots of three nodes: by their rounds, then by what is added; 3 is no place of a node, and belongs to the next
    round."""
    made = clauses()
    rounds = apply("round", NUMBER), apply("another", NUMBER)
    left, right = (
        arithmetic("+", arithmetic("*", of, number(3)), number(place))
        for of, place in zip(rounds, (one, other), strict=True)
    )
    whole, place = zip(divmod(one, 3), divmod(other, 3), strict=True)
    ahead = at_most(arithmetic("+", rounds[0], number(whole[0] + (place[0] > place[1]))), shifted(rounds[1], whole[1]))
    same = made.literal(equal(at_most(left, right), ahead))
    made.close()
    assert not is_satisfiable(create_sat_solver(made.clauses), [-same])


def shifted(term: Term, by: int) -> Term:
    return arithmetic("+", term, number(by))


def test_scaled_number_compares_with_other_numbers() -> None:
    made = clauses()
    x, y = apply("x", NUMBER), apply("y", NUMBER)
    between = [at_most(arithmetic("*", x, number(3)), y), at_most(y, shifted(arithmetic("*", x, number(3)), 2))]
    given = [made.literal(one) for one in (*between, at_most(arithmetic("*", x, number(3)), number(12)))]
    high, low = made.literal(at_most(y, number(14))), made.literal(at_most(number(15), arithmetic("*", x, number(3))))
    made.close()
    solver = create_sat_solver(made.clauses)
    assert is_satisfiable(solver, given)
    assert not is_satisfiable(solver, [*given, -high])
    assert not is_satisfiable(solver, [*given, low])
