"""The check for linearizability, and short runs of it on real nodes."""

import math
from itertools import combinations, permutations

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from bench.nodes import register
from bench.nodes.linearizability import Operation, find_violation
from bench.nodes.register_faults import parse_history, record_history
from bench.support.tables import read_block

pytestmark = pytest.mark.slow


@st.composite
def operations(draw):
    is_write, start = draw(st.booleans()), draw(st.integers(0, 4))
    duration = draw(st.sampled_from([0, 1, 3, math.inf] if is_write else [0, 1, 3]))
    return Operation(is_write, draw(st.integers(int(is_write), 2)), draw(st.integers(0, 1)), start, start + duration)


def is_linearization(order):
    version = value = 0
    for operation in order:
        if operation.is_write:
            version, value = version + 1, operation.value
        if (operation.version, operation.value) != (version, value):
            return False
    return all(earlier.start <= later.end for earlier, later in combinations(order, 2))


@given(st.lists(operations(), max_size=5))
@example([Operation(True, 1, 1, 0, 1), Operation(False, 0, 0, 2, 3)])
@example([Operation(True, 1, 1, 0), Operation(False, 1, 1, 1, 2), Operation(False, 0, 0, 3, 4)])
@example([Operation(True, 1, 1, 0), Operation(False, 0, 0, 1, 2), Operation(True, 2, 0, 3, 4)])
def test_check_agrees_with_trying_every_order(history):
    def count_completed(some):
        return sum(operation.end < math.inf for operation in some)

    orders = (order for length in range(len(history) + 1) for order in permutations(history, length))
    expected = any(count_completed(order) == count_completed(history) and is_linearization(order) for order in orders)
    assert (find_violation(history) is None) == expected


def test_interrupted_write_may_be_read_but_a_refused_one_may_not():
    lines = ["invoked 1 7 0 0", "read 1 7 2 3"]
    assert find_violation(parse_history(lines)) is None
    assert find_violation(parse_history([*lines, "refused 1 7 0 1"])) is not None


def test_real_nodes_are_linearizable(tmp_path):
    history = record_history(tmp_path, ["pause", "hand over", "kill", "kill all", "lose disk", "lose follower's disk"])
    assert {operation.is_write for operation in history} == {False, True}
    assert find_violation(history) is None


def test_broken_variant_is_not_linearizable(tmp_path):
    assert find_violation(record_history(tmp_path, ["kill all"], is_broken=True)) is not None


def test_guide_matches_saved_results():
    saved = register.results_from(register.PAGE.with_suffix(".json").read_text())
    assert read_block(register.GUIDE.read_text(), register.COMMAND) == register.format_quorum_costs(saved)
