"""Structurally equal terms are the same object, even if two threads build them at once."""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

from oneleader.modelcheck.proof.trusted.encode import logic


def test_constant_that_two_threads_build_at_once_equals_itself(monkeypatch):
    both_have_missed = Barrier(2, timeout=60)
    build_term = logic.Term

    def build_together(*fields):
        both_have_missed.wait()
        return build_term(*fields)

    monkeypatch.setattr(logic, "Term", build_together)
    with ThreadPoolExecutor(2) as pool:
        first, second = pool.map(logic.constant, ["contested"] * 2, ["sort"] * 2)
    assert logic.equal(first, second) is logic.TRUE
