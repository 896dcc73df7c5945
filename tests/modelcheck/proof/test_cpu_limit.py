"""The time limit of a query counts CPU time."""

from types import SimpleNamespace

import pytest

from oneleader.modelcheck.proof import solvers


@pytest.mark.parametrize(
    ("core_share", "expected"), [(1.0, ("unknown", [5])), (0.25, ("unsat", [5, 20])), (0.001, ("unknown", [5, 50]))]
)
@pytest.mark.parametrize("solve", [solvers.z3_answer, lambda text, seconds: solvers.z3_values(text, seconds)[0]])
def test_query_is_repeated_only_if_it_had_part_of_a_core(core_share, expected, solve, monkeypatch):
    limits = []

    def run_z3(_text, seconds, _reuses_context=False):
        """Simulate a query that needs 4 CPU seconds on a busy machine, and never ends on an idle one."""
        limits.append(seconds)
        return "unsat" if core_share < 1 and seconds * core_share >= 4 else "unknown"

    clocks = SimpleNamespace(monotonic=lambda: sum(limits), thread_time=lambda: core_share * sum(limits))
    monkeypatch.setattr(solvers, "time", clocks)
    monkeypatch.setattr(solvers, "_run_z3", run_z3)
    assert (solve("", 5), limits) == expected
