"""Check DRUP refutations of CNF formulas. Trusting a refutation requires trusting only this module.

A *clause* is a tuple of literals, of which at least one must be true. A literal is a variable's number or its negative.
A *proof* adds clauses one by one until it adds the empty clause. A clause may be added if it follows by *reverse unit
propagation* (RUP): assuming that all its literals are false, unit propagation reaches a conflict. Every model of the
current clauses then satisfies the new one, so the empty clause can be added only to an unsatisfiable formula.

A proof may delete clauses to speed up later checks. A deleted clause takes no further part in propagation, but
top-level literals (those propagated without assumptions) stay true permanently. They follow from the formula, as does
every clause that is ever used, so a deletion can make a valid proof fail but never an invalid proof pass. Solvers rely
on this: they delete clauses that a top-level literal satisfies, including the reason for that literal.

The empty clause must be explicit. It may be the first step if propagation alone refutes the formula, but a proof
without it is rejected as truncated. Steps after the empty clause are checked like all others.

The parsers for DIMACS and DRUP are strict: each clause is one line that ends with `0`, tokens are separated by a single
space, and lines that start with `c` are comments.
"""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

type Clause = tuple[int, ...]

MAX_VARIABLE = 999_999_999
"""The largest variable number that the text formats allow."""


class ProofError(Exception):
    """A formula or a proof is invalid. The message names the line or step."""


class ProofStep(NamedTuple):
    """The addition or deletion of a clause."""

    clause: Clause
    deletes: bool = False


# Checking -------------------------------------------------------------------------------------------------------------


def check_refutation(clauses: Iterable[Clause], steps: Iterable[ProofStep]) -> None:
    """Raise ProofError unless every step is valid and some step adds the empty clause."""
    database = ClauseDatabase(clauses)
    refuted = False
    for number, step in enumerate(steps, 1):
        database.apply_step(number, step)
        refuted = refuted or not (step.clause or step.deletes)
    if not refuted:
        raise ProofError("the proof ends without the empty clause")


type WatchedClause = list[int]
"""The literals of a clause, with its two watched literals first."""


class ClauseDatabase:
    """The current clauses and the literals that they imply, with two-watched-literal propagation.

    A clause with at least two literals that are not false at the top level watches two of them, its first two. It
    cannot propagate until one of those becomes false, so only the watchers of that literal are visited then. A clause
    with fewer such literals has already had its permanent effect, and watches none.
    """

    def __init__(self, clauses: Iterable[Clause]) -> None:
        self.why: dict[int, WatchedClause | None] = {}  # each true literal, with its reason clause
        self.false: set[int] = set()  # the negations of the true literals
        self.trail: list[int] = []  # the true literals in assignment order
        self.watchers: dict[int, list[WatchedClause]] = {}
        self.copies: dict[frozenset[int], list[WatchedClause]] = {}  # the current clauses, by their literals
        self.conflict: WatchedClause | None = None  # a clause that is false at the top level
        for clause in clauses:
            self._add(clause)

    def apply_step(self, number: int, step: ProofStep, used: list[WatchedClause] | None = None) -> WatchedClause | None:
        """Apply a step, and return the added clause, or None for a deletion.

        The clauses from which an addition follows, given the top-level literals, are appended to `used`. Raises
        ProofError if the step is invalid.
        """
        if step.deletes:
            if not self._delete(step.clause):
                raise ProofError(f"step {number} deletes ({_abbreviate_clause(step.clause)}), which is not present")
            return None
        if not self._implies(step.clause, used):
            raise ProofError(
                f"step {number} adds ({_abbreviate_clause(step.clause)}), which does not follow by unit propagation"
            )
        return self._add(step.clause)

    def _add(self, clause: Clause) -> WatchedClause:
        """Add a clause, and propagate it at the top level."""
        if 0 in clause:
            raise ProofError(f"({_abbreviate_clause(clause)}) contains the invalid literal 0")
        literals = sorted(dict.fromkeys(clause), key=self.false.__contains__)  # those that are not false come first
        self.copies.setdefault(frozenset(clause), []).append(literals)
        open_literals = sum(literal not in self.false for literal in literals)
        if open_literals >= 2:
            for literal in literals[:2]:
                self.watchers.setdefault(literal, []).append(literals)
        elif self.conflict is None:
            if open_literals == 0:
                self.conflict = literals
            elif literals[0] not in self.why:
                self._make_true(literals[0], literals)
                self.conflict = self._propagate(len(self.trail) - 1)
        return literals

    def _delete(self, clause: Clause) -> bool:
        """Delete one copy of `clause`, and return whether there was one."""
        copies = self.copies.get(frozenset(clause))
        if not copies:
            return False
        deleted = copies.pop()
        for literal in deleted[:2]:
            if literal in self.watchers:
                self.watchers[literal] = [other for other in self.watchers[literal] if other is not deleted]
        return True

    def _implies(self, clause: Clause, used: list[WatchedClause] | None) -> bool:
        """Return whether `clause` follows by reverse unit propagation."""
        known = len(self.trail)
        follows = self.conflict is not None
        conflict = self.conflict
        for literal in () if follows else clause:
            if literal in self.why:  # Assuming that it is false is already a conflict.
                follows, conflict = True, self.why[literal]
                break
            if literal not in self.false:
                self._make_true(-literal, None)
        if not follows:
            conflict = self._propagate(known)
            follows = conflict is not None
        assumed = self.trail[known:]
        if used is not None and conflict is not None:
            self._explain(conflict, set(assumed), used)
        for literal in assumed:
            del self.why[literal]
            self.false.remove(-literal)
        del self.trail[known:]
        return follows

    def _explain(self, conflict: WatchedClause, assumed: set[int], used: list[WatchedClause]) -> None:
        """Append the conflict and, transitively, its reason clauses to `used`. Soundness does not depend on this."""
        used.append(conflict)
        seen = {id(conflict)}
        for clause in used:  # The list grows during the loop.
            for literal in clause:
                cause = self.why[-literal] if -literal in assumed else None
                if cause is not None and id(cause) not in seen:
                    seen.add(id(cause))
                    used.append(cause)

    def _make_true(self, literal: int, because: WatchedClause | None) -> None:
        self.why[literal] = because
        self.false.add(-literal)
        self.trail.append(literal)

    def _propagate(self, start: int) -> WatchedClause | None:
        """Run unit propagation from position `start` of the trail. Return a conflicting clause, or None."""
        why, false, trail, watchers = self.why, self.false, self.trail, self.watchers
        while start < len(trail):
            falsified = -trail[start]
            start += 1
            watching = watchers.get(falsified, [])
            kept: list[WatchedClause] = []
            for position, clause in enumerate(watching):
                other = clause[0]
                if other == falsified:
                    other = clause[0] = clause[1]
                    clause[1] = falsified
                if other in why:
                    kept.append(clause)
                    continue
                for index in range(2, len(clause)):
                    literal = clause[index]
                    if literal not in false:  # Watch this literal instead.
                        clause[1] = literal
                        clause[index] = falsified
                        watchers.setdefault(literal, []).append(clause)
                        break
                else:
                    kept.append(clause)
                    if other in false:
                        watchers[falsified] = kept + watching[position + 1 :]
                        return clause
                    why[other] = clause
                    false.add(-other)
                    trail.append(other)
            watchers[falsified] = kept
        return None


# Reading and writing --------------------------------------------------------------------------------------------------


def read_dimacs(text: str) -> tuple[Clause, ...]:
    """Parse DIMACS text, which starts with `p cnf <variables> <clauses>`. Raises ProofError."""
    lines = _iter_content_lines(text)
    number, header = next(lines, (1, ""))
    match = re.fullmatch(r"p cnf (0|[1-9][0-9]{0,8}) (0|[1-9][0-9]{0,8})", header)
    if match is None:
        raise ProofError(f"line {number}: expected `p cnf <variables> <clauses>`, found {_quote_prefix(header)}")
    variables, count = int(match[1]), int(match[2])
    clauses: list[Clause] = []
    for number, line in lines:
        if len(clauses) == count:
            raise ProofError(f"line {number}: expected the end after {count} clauses, found {_quote_prefix(line)}")
        clauses.append(_parse_clause(number, line.split(" "), variables))
    if len(clauses) < count:
        raise ProofError(f"line {number + 1}: expected {count} clauses, found {len(clauses)}")
    return tuple(clauses)


def write_dimacs(clauses: Iterable[Clause], comments: Iterable[str] = ()) -> str:
    """Format clauses as DIMACS, with the comments first."""
    notes = [f"c {line}".rstrip() for comment in comments for line in comment.splitlines() or [""]]
    clause_list = list(clauses)
    variables = max((abs(literal) for clause in clause_list for literal in clause), default=0)
    return "\n".join((*notes, f"p cnf {variables} {len(clause_list)}", *map(_format_clause, clause_list), ""))


def read_drup(text: str) -> tuple[ProofStep, ...]:
    """Parse a DRUP proof. Each line is a clause to add, or `d` and a clause to delete. Raises ProofError."""
    steps = []
    for number, line in _iter_content_lines(text):
        words = line.split(" ")
        deletes = words[0] == "d"
        steps.append(ProofStep(_parse_clause(number, words[1:] if deletes else words, MAX_VARIABLE), deletes))
    return tuple(steps)


def write_drup(steps: Iterable[ProofStep]) -> str:
    """Format proof steps as DRUP."""
    return "".join(f"{'d ' if step.deletes else ''}{_format_clause(step.clause)}\n" for step in steps)


def _iter_content_lines(text: str) -> Iterator[tuple[int, str]]:
    """Yield the numbered lines that are not comments. The final newline is optional."""
    for number, line in enumerate(text.removesuffix("\n").split("\n") if text else (), 1):
        if line != "c" and not line.startswith("c "):
            yield number, line


def _parse_clause(line: int, words: list[str], variables: int) -> Clause:
    for word in words[:-1]:
        if re.fullmatch(r"-?[1-9][0-9]{0,8}", word) is None:
            raise ProofError(f"line {line}: expected a literal, found {_quote_prefix(word)}")
        if abs(int(word)) > variables:
            raise ProofError(
                f"line {line}: expected a literal of one of {variables} variables, found {_quote_prefix(word)}"
            )
    if words[-1:] != ["0"]:
        raise ProofError(f"line {line}: expected `0` at the end, found {_quote_prefix(' '.join(words[-1:]))}")
    return tuple(int(word) for word in words[:-1])


def _format_clause(clause: Clause) -> str:
    for literal in clause:
        if not 0 < abs(literal) <= MAX_VARIABLE:
            raise ProofError(f"invalid literal {literal} in ({_abbreviate_clause(clause)})")
    return " ".join(map(str, (*clause, 0)))


def _abbreviate_clause(clause: Clause) -> str:
    return " ".join(map(str, clause)) if len(clause) <= 12 else " ".join(map(str, clause[:12])) + " ..."


def _quote_prefix(text: str) -> str:
    """Quote the start of arbitrary text on one line."""
    return repr(text if len(text) <= 40 else text[:40] + "...") if text else "nothing"
