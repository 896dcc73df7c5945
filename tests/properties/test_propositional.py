"""A formula of a random protocol that Z3 can satisfy stays satisfiable in conjunctive normal form."""

import random
from collections.abc import Iterator
from itertools import count

import z3
from hypothesis import assume, event, given, settings
from pysat import solvers

from oneleader.modelcheck.proof.trusted.encode.claims import (
    StatePredicate,
    list_declared_claims,
    list_standard_claims,
    list_well_formedness_claims,
    make_history_claim,
)
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.instantiation import (
    collect_ground_numbers,
    instantiate_numbers,
)
from oneleader.modelcheck.proof.trusted.encode.grounding.propositional import CnfBuilder, define_exact_quorums
from oneleader.modelcheck.proof.trusted.encode.logic import NUMERIC, Term, apply, negation, subterms, unfold_definitions
from oneleader.modelcheck.proof.trusted.encode.obligations import render_function_declaration
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.smtlib import Printer, render_preamble
from oneleader.spec.protocol import PropertyKind
from tests.properties.relation_support import Encoded, drawn, protocols
from tests.support.profiles import examples

MANY = 16
"""With more numbers than that, all differences of any two are many clauses."""


def formulas(found: Encoded, dice: random.Random) -> Iterator[list[Term]]:
    """Hypotheses, a step and something that is not so after it."""
    setting = found.setting
    base = base_view(setting)
    about_states = (PropertyKind.SAFETY, PropertyKind.INVARIANT)
    history = make_history_claim(setting)
    claims: list[StatePredicate] = [
        *list_declared_claims(setting, about_states),
        *list_standard_claims(setting),
        *list_well_formedness_claims(setting),
    ]
    if history is not None:
        claims.append(history)
    for _ in range(4):
        chosen = dice.sample(claims, min(len(claims), dice.randint(1, 4)))
        parts = [claim.holds(base) if dice.random() < 0.7 else negation(claim.holds(base)) for claim in chosen]
        if found.units and dice.random() < 0.8:
            unit = dice.choice(found.units)
            parts.append(unit.enabled)
            if dice.random() < 0.2:
                parts.append(unit.fails)
            parts.append(negation(dice.choice(claims).holds(unit.after(base))))
        yield parts


def asked_of_z3(setting: Setting, parts: list[Term]) -> str:
    known = set(setting.symbols) | {f"quorum/{kind}" for kind in setting.processes}
    others = {p.name: p for term in parts for p in subterms(term) if p.operator == "apply" and p.name not in known}
    lines = [render_preamble(setting)]
    lines += [
        render_function_declaration(setting, p.name, tuple(a.sort for a in p.arguments), p.sort)
        for p in others.values()
    ]
    printer = Printer(setting)
    solver = z3.Solver()
    solver.set("timeout", 500)
    solver.from_string("\n".join([*lines, *(printer.render_assertion(part) for part in parts)]))
    return str(solver.check())


def clauses_satisfiable(setting: Setting, parts: list[Term], dice: random.Random) -> tuple[bool, list[Term]] | None:
    """Whether the clauses are; and the formulas without quantifiers that they stand for. None where there are many."""
    unfolded = [unfold_definitions(part, define_exact_quorums(setting)) for part in parts]
    serial = count()

    def skolem(sort: str, _: int) -> Term:
        return apply(f"some.{next(serial)}", sort)

    # Fewer instances are as sound, and quicker.
    numbers = {
        sort: tuple(dice.sample(found, min(3, len(found)))) for sort, found in collect_ground_numbers(unfolded).items()
    }
    ground = [instantiate_numbers(part, numbers, skolem, True) for part in unfolded]
    if len({part for term in ground for part in subterms(term) if part.sort in NUMERIC}) > MANY:
        return None
    clauses = CnfBuilder(setting)
    for part in ground:
        clauses.require(part)
    clauses.close()
    with solvers.Solver(name="cadical153", bootstrap_with=clauses.clauses) as solver:
        return bool(solver.solve()), ground


def test_satisfiable_formula_has_satisfiable_cnf() -> None:
    answers: set[str] = set()
    compare_with_z3(answers)
    assert {"sat", "unsat"} <= answers


@settings(drawn, max_examples=examples(12))
@given(protocols())
def compare_with_z3(answers: set[str], found: Encoded) -> None:
    setting = found.setting
    dice = random.Random(found.seed)
    try:
        for parts in formulas(found, dice):
            asked = clauses_satisfiable(setting, parts, dice)
            if asked is None:
                event("too many numbers")
                continue
            satisfiable, ground = asked
            by_z3 = asked_of_z3(setting, parts)
            event(f"clauses {satisfiable}, z3 {by_z3}")
            assert satisfiable or by_z3 != "sat"
            without_quantifiers = asked_of_z3(setting, ground)
            event(f"without quantifiers: clauses {satisfiable}, z3 {without_quantifiers}")
            assert satisfiable or without_quantifiers != "sat"
            answers.update((by_z3, without_quantifiers))
    except UnprovableError as unprovable:
        event(unprovable.reason)
        assume(False)
