"""The context of one command or API call: its deadline, cancellation, workers, checkpoint store and progress.

A context is an immutable value that is passed explicitly, so calls in different threads share nothing. Stopping is
cooperative: loops call `check`, and blocking work goes through `wait` or `call_native`.
"""

import math
import os
import threading
import time
from collections.abc import Callable, Collection, Hashable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.budgets import Budgets
from oneleader.modelcheck.base.cores import count_default_jobs
from oneleader.modelcheck.base.cpu_budget import CpuAllowance, CpuBudget
from oneleader.modelcheck.base.signals import defer_interrupts, intercept_interrupts
from oneleader.modelcheck.base.store.result_cache import NO_CACHE, ResultCache
from oneleader.modelcheck.base.threads import mark_fork_safe
from oneleader.spec.immutable import immutable

if TYPE_CHECKING:
    from concurrent.futures import Future


POLL_INTERVAL_SECONDS = 0.02
"""How often blocking work checks whether its run has stopped."""


ORIGIN_VARIABLE = "ONELEADER_ORIGIN"
"""The environment variable with which the language server tells `check` the file of an editor's text."""


class OutOfTimeError(Exception):
    """The deadline of a run has passed, or one of its CPU budgets is spent."""


class RunCancelledError(KeyboardInterrupt):
    """The caller has cancelled a run. That is the same request as Ctrl-C, so the same handlers serve both."""


STOP_ERRORS = (OutOfTimeError, KeyboardInterrupt)
"""The exceptions after which work may still return a partial result."""


def _discard(_line: str) -> None:
    pass


@dataclass(eq=False)
class Lookahead:
    """The compilations and analyses that a run has started before it needs them. `cleanup` stops the compilers."""

    cleanup: ExitStack
    builds: dict[Hashable, Any] = field(default_factory=dict)
    results: list[tuple[object, Any]] = field(default_factory=list)  # a list, because models are not hashable


@dataclass(eq=False)
class PendingChecks:
    """The checks of a translation that a process has started or put off. See `source_check.pending`.

    Attributes:
        cleanup: Stops the child processes.
        checks: The checks by their keys. Each raises an error if it fails.
        children: The processes that run some of them.
        followers: What to do once all have passed.
    """

    cleanup: ExitStack
    process_id: int = field(default_factory=os.getpid)
    checks: dict[str, Callable[[], None]] = field(default_factory=dict)
    children: dict[str, Any] = field(default_factory=dict)
    followers: list[Callable[[], None]] = field(default_factory=list)


@immutable
class StageRun:
    """One attempt of a stage or a strategy. `subject` names the model and the property, unless it is about all."""

    name: str
    subject: str
    result: str
    cpu_seconds: float


@immutable
class Origin:
    """The file of which a spec with this text is a version, although the spec has another name."""

    file: Path
    text: str


@immutable
class RunContext:
    """The resources of a run. By default it has all cores and no deadline, and it neither reports nor saves anything.

    Attributes:
        deadline: The value of `time.monotonic()` at which the run stops.
        cancellation: An event that another thread sets to stop the run.
        jobs: The number of worker processes or solver threads that may run at once.
        is_on_cluster: Whether distributable work goes to the connected Ray cluster.
        cache: The checkpoint store of `--resume`.
        report: Receives one line of progress at a time.
        max_optimization: The highest optimization level of the C compiler.
        lookahead: The work that has been started early, or None if that is not allowed.
        on_poll: Called whenever the work checks whether it has to stop, also in other threads and forked processes. Its
            argument tells whether it may take long, which it must not while a native call runs.
        pending: The checks that a verdict still has to wait for, or None if each check runs at once.
        cpu_limits: The amounts of CPU time after which the run stops.
        own_budgets: The effort of the methods, if it is not the default.
        is_superseded: Returns whether other work has found the answer, which stops the run as its deadline would.
        on_stage: Receives each stage when it ends, or when the result of its worker is taken.
        keep: Receives a topic and the latest result about it, which a command prints if it is interrupted.
        reports_methods: Whether `report` also receives the steps by which a goal is pursued.
        report_goal: Receives the goals while `report` is silenced for those steps.
        origin: The file whose known runs apply, if the command works on a copy or under a shorter name.
    """

    deadline: float = math.inf
    cancellation: threading.Event | None = None
    jobs: int = count_default_jobs()
    is_on_cluster: bool = False
    cache: ResultCache = NO_CACHE
    report: Callable[[str], None] = _discard
    max_optimization: str = "-O3"
    lookahead: Lookahead | None = None
    on_poll: Callable[[bool], None] | None = None
    pending: PendingChecks | None = None
    cpu_limits: tuple[CpuBudget, ...] = ()
    own_budgets: Budgets | None = None
    is_superseded: Callable[[], bool] | None = None
    on_stage: Callable[[StageRun], None] | None = None
    keep: Callable[[str, str], None] = lambda _topic, _result: None
    reports_methods: bool = True
    report_goal: Callable[[str], None] | None = None
    origin: Origin | None = None

    def __reduce__(self) -> tuple[Callable[[float, str, Budgets], RunContext], tuple[float, str, Budgets]]:
        """Send only the limits to another process. The deadline becomes a duration, because clocks differ."""
        return _restore_limits, (self.seconds_left, self.max_optimization, self.budgets)

    @property
    def budgets(self) -> Budgets:
        return self.own_budgets or budgets.DEFAULT

    # Derived contexts ------------------------------------------------------------------------------------------------

    def until(self, deadline: float) -> RunContext:
        """Return a context for a part of this run that also stops at `deadline`."""
        return replace(self, deadline=min(self.deadline, deadline))

    def within(self, seconds: float | None) -> RunContext:
        """Return a context for a part of this run that also stops after `seconds`, unless that is None."""
        return self if seconds is None else self.until(time.monotonic() + seconds)

    def within_cpu(self, seconds: float) -> RunContext:
        """Return a context for a part of this run that also stops after `seconds` of CPU time."""
        return self if seconds == math.inf else replace(self, cpu_limits=(*self.cpu_limits, CpuBudget(seconds)))

    def unless(self, is_answered: Callable[[], bool]) -> RunContext:
        """Return a context for a part of this run that also stops once other work has found its answer."""
        outer = self.is_superseded
        return replace(self, is_superseded=lambda: is_answered() or (outer is not None and outer()))

    @contextmanager
    def draw_on(self, allowance: CpuAllowance, share: float = 1.0) -> Iterator[RunContext]:
        """Provide a context for a part of this run that also stops once it has spent a share of an allowance."""
        with allowance.spend(share) as budget:
            yield replace(self, cpu_limits=(*self.cpu_limits, budget))

    def take_share(self, share: float) -> RunContext:
        """Return a context for a part of this run that gets a fraction of the remaining wall time and CPU time."""
        return self.within(share * self.seconds_left).within_cpu(share * self.cpu_seconds_left)

    def without_deadline(self) -> RunContext:
        """Return a context for reporting a result that was found in time. It can still be cancelled."""
        return replace(self, deadline=math.inf, cpu_limits=(), is_superseded=None)

    def labelled(self, label: str) -> RunContext:
        """Return a context whose lines of progress start with `label`."""
        return replace(self, report=lambda line: self.report(f"{label}: {line}"))

    def pursue(self, goal: str) -> RunContext:
        """Report a goal, and return a context for the methods that work on it."""
        report = self.report_goal or self.report
        report(goal)
        return self if self.reports_methods else replace(self, report=_discard, report_goal=report)

    def quiet(self) -> RunContext:
        """Return a context that reports no progress."""
        return replace(self, report=_discard, report_goal=None)

    def limit_optimization(self, level: str) -> RunContext:
        """Return a context that optimizes no harder than `level`, for one small search or hundreds of them."""
        return replace(self, max_optimization=min(level, self.max_optimization))

    # Stopping --------------------------------------------------------------------------------------------------------

    @property
    def seconds_left(self) -> float:
        return self.deadline - time.monotonic()

    @property
    def cpu_seconds_left(self) -> float:
        return min((budget.seconds_left for budget in self.cpu_limits), default=math.inf)

    @property
    def is_expired(self) -> bool:
        if self.is_superseded is not None and self.is_superseded():
            return True
        return time.monotonic() > self.deadline or (bool(self.cpu_limits) and self.cpu_seconds_left <= 0)

    @property
    def is_cancelled(self) -> bool:
        return self.cancellation is not None and self.cancellation.is_set()

    def check(self) -> None:
        """Raise RunCancelledError or OutOfTimeError if the run has to stop."""
        if self.on_poll is not None:
            self.on_poll(True)
        if self.is_cancelled:
            raise RunCancelledError
        if self.is_expired:
            raise OutOfTimeError

    def wait[T](self, future: Future[T]) -> T:
        """Return the result of a future, or raise like `check`. The owner of its worker must then end the work."""
        self.check()
        while not wait_briefly([future]):
            self.check()
        with defer_interrupts():  # The future's callbacks may still need its lock.
            return future.result()

    def call_native[T](self, call: Callable[[], T], cancel: Callable[[], None], poll: Callable[[], None]) -> T:
        """Run a long native call in another thread, and call `cancel` on Ctrl-C or when this run has to stop.

        The call has always returned when this does, so its memory can then be freed. Meanwhile, `poll` is called
        periodically.
        """
        results: list[T] = []
        errors: list[Exception] = []
        ended = threading.Event()

        def work() -> None:
            try:
                results.append(call())
            except Exception as error:
                errors.append(error)
            finally:
                ended.set()

        with intercept_interrupts(cancel):
            thread = mark_fork_safe(threading.Thread(target=work, daemon=True))
            thread.start()
            try:
                while not ended.wait(POLL_INTERVAL_SECONDS):
                    if self.is_cancelled or self.is_expired:
                        cancel()
                    poll()
                    if self.on_poll is not None:
                        self.on_poll(False)
            finally:
                if not ended.is_set():
                    cancel()
                thread.join()
        if errors:
            raise errors[0]
        return results[0]


DEFAULT_RUN = RunContext()


def make_plain_run(jobs: int | None) -> RunContext:
    """Return a context for work that shares only the number of jobs with its caller. None stands for all cores."""
    return DEFAULT_RUN if jobs is None else RunContext(jobs=jobs)


def _restore_limits(seconds_left: float, max_optimization: str, own_budgets: Budgets) -> RunContext:
    return RunContext(max_optimization=max_optimization, own_budgets=own_budgets).within(seconds_left)


def call_once_after(seconds: float, call: Callable[[], None], run: RunContext) -> RunContext:
    """Return a context whose work calls a quick function in this thread, once it has lasted `seconds`."""
    due, owner = time.monotonic() + seconds, (os.getpid(), threading.get_ident())

    def poll(may_block: bool) -> None:
        nonlocal due
        if run.on_poll is not None:
            run.on_poll(may_block)
        if time.monotonic() >= due and owner == (os.getpid(), threading.get_ident()):
            due = math.inf
            call()

    return replace(run, on_poll=poll)


def wait_briefly[T](futures: Collection[Future[T]], seconds: float = POLL_INTERVAL_SECONDS) -> set[Future[T]]:
    """Wait until a future is done or `seconds` have passed, and return the futures that are done."""
    from concurrent.futures import FIRST_COMPLETED, wait  # It is slow to import, and most checks start no worker.

    with defer_interrupts():
        return wait(futures, seconds, FIRST_COMPLETED).done


def is_only_thread() -> bool:
    """Return whether this is the only active thread. A running solver or pool has threads of its own.

    The searches and the status line use daemon threads, which do not count.
    """
    return all(thread.daemon or thread is threading.current_thread() for thread in threading.enumerate())
