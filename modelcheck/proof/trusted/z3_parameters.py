"""Restore Z3's global parameters, which belong to the embedding program.

Z3 has no time limit for a single script: `(set-option :timeout ...)` sets that of the whole process.
"""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from oneleader.modelcheck.base.signals import defer_interrupts
from oneleader.modelcheck.proof.trusted.solver_packages import import_solver

CHANGED_PARAMETERS = ("timeout", "ctrl_c")

_lock = threading.Lock()
_borrowers: set[object] = set()
_saved: dict[str, str] = {}
os.register_at_fork(before=_lock.acquire, after_in_parent=_lock.release, after_in_child=_lock.release)


@contextmanager
def borrow_z3_parameters(**values: object) -> Iterator[None]:
    """Set `values`, and restore `CHANGED_PARAMETERS` once no thread is in such a block. Raises MissingSolverError."""
    z3, borrower = import_solver("z3-solver"), object()
    try:
        with defer_interrupts(), _lock:
            for name in () if _borrowers else CHANGED_PARAMETERS:
                with suppress(z3.Z3Exception):  # Older versions lack `ctrl_c`.
                    _saved[name] = z3.get_param(name)
            _borrowers.add(borrower)
            for name in values.keys() & _saved.keys():
                z3.set_param(name, values[name])
        yield
    finally:
        with defer_interrupts(), _lock:
            _borrowers.discard(borrower)
            while _saved and not _borrowers:
                z3.set_param(*_saved.popitem())
