"""Generalized clauses separate a counterexample to induction from the known states."""

import numpy as np
import pytest

from oneleader.modelcheck.proof.inference.relational.fact import build_tables
from oneleader.modelcheck.proof.inference.relational.frames import build_frames
from oneleader.modelcheck.proof.inference.relational.generalization import (
    MAX_LITERALS,
    Generalizer,
    _find_smallest_cover,
)
from oneleader.modelcheck.semantics.evaluate import evaluate
from tests.modelcheck.proof.inference.relational.kept_value import PROTOCOL, samples


def test_clauses_hold_in_the_known_states_until_the_excluded_state_becomes_known():
    ordered = sorted(samples(60), key=lambda sample: sum(map(len, sample.sent.values())))
    known, excluded = ordered[:8], ordered[-1]
    states, tables = [build_tables(PROTOCOL, known)], build_tables(PROTOCOL, [excluded])
    generalizers = {frame: Generalizer(frame, states) for frame in build_frames(PROTOCOL)}
    clauses = [clause for item in generalizers.values() for clause in item.find_excluding_clauses(tables)]
    assert clauses
    for clause in clauses:
        assert generalizers[clause.frame].holds(clause)
        assert all(evaluate(clause.expression, sample.scope) for sample in known)
        assert not evaluate(clause.expression, excluded.scope)
    states.append(tables)
    assert not any(generalizers[clause.frame].holds(clause) for clause in clauses)


@pytest.mark.parametrize(
    ("matrix", "expected"),
    [
        ([[1, 0, 1], [0, 1, 1]], (2,)),
        ([[1, 0], [0, 0]], None),
        (np.eye(MAX_LITERALS), tuple(range(MAX_LITERALS))),
        (np.eye(MAX_LITERALS + 1), None),
    ],
    ids=["one column suffices", "a row has no entry", "at the limit", "over the limit"],
)
def test_cover_is_smallest_and_within_the_limit(matrix, expected):
    assert _find_smallest_cover(np.array(matrix, dtype=bool)) == expected
