"""Shrink a large recovery query to an unsatisfiable core before cvc5 gets it.

A query for any number of nodes has thousands of instances of its quantifiers, of which a proof needs a few dozen. Z3
selects them, but is not trusted: the result is a subset of the query's lines, so refuting it refutes the query.
"""

import re
from collections.abc import Collection, Sequence

from oneleader.modelcheck.proof.trusted.solvers import UNSAT, cvc5_answer, z3_answers

MIN_CHARACTERS = 200_000
"""cvc5 decides a shorter query faster than Z3 finds its core."""
SHARE_OF_TIME = 0.25
"""The fraction of the time limit for finding the core, and again for refuting it."""
SUBTERM = re.compile(r"\bt/[0-9]+")
DEFINITION = re.compile(r"\(declare-const (t/[0-9]+) (\S+)\) \(assert \(= \1 (.*)\)\)")
ASSERTION = re.compile(r"\(assert (.*)\)")


def answer_with_core(text: str, seconds: float) -> str:
    """Return cvc5's answer to a query from `write_query`. Raises MissingSolverError."""
    if len(text) >= MIN_CHARACTERS:
        lines, limit = text.split("\n"), SHARE_OF_TIME * seconds
        if (core := _find_core(lines, limit)) and cvc5_answer(_select_lines(lines, core), limit) == UNSAT:
            return UNSAT
    return cvc5_answer(text, seconds)


def _find_core(lines: Sequence[str], seconds: float) -> frozenset[int]:
    """Return the indices of the assertions that Z3 needs for a refutation, or none if it finds no refutation."""

    def convert(index: int, line: str) -> str:
        if definition := DEFINITION.fullmatch(line):
            return f"(define-fun {definition[1]} () {definition[2]} {definition[3]})"
        if assertion := ASSERTION.fullmatch(line):
            return f"(assert (! {assertion[1]} :named line/{index}))"
        return line

    body = "\n".join(convert(index, line) for index, line in enumerate(lines))
    script = f"(set-option :produce-unsat-cores true)\n{body}\n(get-unsat-core)\n"
    cores = (core for answer, core in z3_answers(script, seconds) if answer == UNSAT)
    return frozenset(int(name.removeprefix("line/")) for core in cores for name in core)


def _select_lines(lines: Sequence[str], core: Collection[int]) -> str:
    """Remove the assertions outside the core, and the definitions that only they use."""
    selected: list[str] = []
    used: set[str] = set()
    for index, line in reversed(list(enumerate(lines))):
        definition = DEFINITION.fullmatch(line)
        if definition[1] in used if definition else index in core or not ASSERTION.fullmatch(line):
            selected.append(line)
            used.update(SUBTERM.findall(line))
    return "\n".join(reversed(selected))
