"""Run SMT-LIB scripts with Z3 in a thread pool or on a cluster, and cache the definite answers."""

import socket
import time
from collections.abc import Iterable
from concurrent.futures import Future

from oneleader.modelcheck.base.ray_cluster import ClusterError
from oneleader.modelcheck.base.ray_executor import submit_to_cluster
from oneleader.modelcheck.base.signals import defer_interrupts
from oneleader.modelcheck.base.store.result_cache import CacheEntry
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, SolverResponse, Z3Pool, z3_answers, z3_version
from oneleader.spec.immutable import immutable

Solution = tuple[list[SolverResponse], float]
"""The answers to the queries of a script, and the seconds that they took."""


@immutable
class SolverQueue:
    """Submits queries to Z3 in a thread pool or on the cluster, with a time limit.

    Definite answers are cached. A script that has timed out is solved again only with a longer limit.
    """

    pool: Z3Pool
    seconds: float

    def submit(self, text: str, seconds: float | None = None, *, reuses_context: bool = False) -> Future[Solution]:
        self.pool.run.check()
        entry = CacheEntry[Solution](self.pool.run.cache, (z3_version(), text))
        if entry.found:
            return _make_finished(entry.found[0])
        limit = min(self.seconds, seconds or self.seconds)
        if (timeout := self.pool.timeouts.get(text)) is not None and limit <= timeout[0]:
            return _make_finished((timeout[1], 0.0))

        def cache_result(finished: Future[Solution]) -> None:
            if finished.cancelled() or finished.exception() is not None:
                return
            if _is_decided(text, finished.result()[0]):
                entry.save(finished.result())
            else:
                self.pool.timeouts[text] = limit, finished.result()[0]

        if self.pool.run.is_on_cluster:
            future = submit_to_cluster(_solve_remotely, z3_version(), text, limit)
        else:
            future = self.pool.submit(_solve_timed, text, limit, reuses_context)
        with defer_interrupts():
            future.add_done_callback(cache_result)
        return future

    def wait(self, future: Future[Solution]) -> Solution:
        """Return the solution of a submitted script. Raises like `RunContext.wait`."""
        return self.pool.run.wait(future)


def _make_finished(solution: Solution) -> Future[Solution]:
    future: Future[Solution] = Future()
    future.set_result(solution)
    return future


def _is_decided(text: str, responses: list[SolverResponse]) -> bool:
    """Return whether every query has a definite answer. An interrupted solver answers only some of them."""
    return len(responses) == text.count("(check-sat") and all(answer in (UNSAT, "sat") for answer, _ in responses)


def _solve_remotely(version: str, text: str, seconds: float) -> Solution:
    """Solve on a cluster worker. Raises ClusterError if its Z3 version differs, because a proof names one solver."""
    if z3_version() != version:
        raise ClusterError(
            f"the machine {socket.gethostname()} has {z3_version()}, but this one has {version}; "
            "install the same version"
        )
    return _solve_timed(text, seconds)


def _solve_timed(text: str, seconds: float, reuses_context: bool = False) -> Solution:
    began = time.monotonic()
    answers = z3_answers(text, seconds, reuses_context)
    return answers, time.monotonic() - began


def pad_answers(responses: list[SolverResponse], count: int) -> Iterable[SolverResponse]:
    """Return exactly `count` answers. If the solver stopped early, its reason is repeated for the remaining queries."""
    problem = next((answer for answer, _ in responses if answer not in (UNSAT, "sat")), "no answer")
    return responses[:count] + [(problem, ())] * (count - len(responses))
