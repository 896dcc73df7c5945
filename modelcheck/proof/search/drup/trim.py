"""Remove unneeded steps from a DRUP proof. This module is untrusted, as its output is checked like any proof."""

from collections.abc import Iterable

from oneleader.modelcheck.proof.trusted.certificate.drup import (
    Clause,
    ClauseDatabase,
    ProofError,
    ProofStep,
    WatchedClause,
)


def trim(clauses: Iterable[Clause], steps: Iterable[ProofStep]) -> tuple[ProofStep, ...]:
    """Keep the additions that the empty clause depends on, and delete each after its last use.

    The result refutes the same clauses, with or without its deletions. Raises ProofError if the steps up to the empty
    clause are not a refutation.
    """
    database = ClauseDatabase(clauses)
    additions: list[Clause] = []
    numbers: dict[int, int] = {}  # the index of each addition, by the identity of its watched clause
    causes: list[tuple[set[int], set[int]]] = []  # the earlier additions and top-level literals that each one uses
    top_level = set(database.trail)
    for number, step in enumerate(steps, 1):
        used: list[WatchedClause] = []
        added = database.apply_step(number, step, used)
        if added is None:
            continue
        facts = top_level & {-literal for clause in used for literal in clause}
        causes.append(({numbers[id(clause)] for clause in used if id(clause) in numbers}, facts))
        numbers[id(added)] = len(additions)
        additions.append(step.clause)
        if not step.clause:
            break
        top_level.update(database.trail[len(top_level) :])
    else:
        raise ProofError("the proof ends without the empty clause")

    last = len(additions) - 1
    needed = {last}
    explained: set[int] = set()
    kept: list[ProofStep] = []  # in reverse order
    for number in range(last, -1, -1):
        if number not in needed:
            continue
        earlier, facts = causes[number]
        earlier = earlier | _find_fact_reasons(facts, database, numbers, explained)
        if number < last:
            kept += [ProofStep(additions[unused], deletes=True) for unused in sorted(earlier - needed)]
        kept.append(ProofStep(additions[number]))
        needed |= earlier
    return tuple(reversed(kept))


def _find_fact_reasons(
    facts: set[int], present: ClauseDatabase, numbers: dict[int, int], explained: set[int]
) -> set[int]:
    """Return the additions that made `facts` true at the top level, skipping the facts in `explained`."""
    reasons = set()
    pending = list(facts - explained)
    explained |= facts
    for fact in pending:  # The list grows during the loop.
        cause = present.why[fact] or []
        if id(cause) in numbers:
            reasons.add(numbers[id(cause)])
        before = {-literal for literal in cause if literal != fact} - explained
        explained |= before
        pending += before
    return reasons
