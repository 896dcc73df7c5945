"""Wrap the SAT and SMT solvers. Each is imported on first use, because importing is slow and cvc5 is optional."""

import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import field, replace
from functools import cache, partial
from types import SimpleNamespace
from typing import Any

from oneleader.modelcheck.base.cpu_limit import CpuLimitError, NoResultError, call_in_child, limit_cpu
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.signals import defer_interrupts
from oneleader.modelcheck.base.threads import mark_fork_safe
from oneleader.modelcheck.proof.trusted.earlier_answers import recall_or_solve
from oneleader.modelcheck.proof.trusted.solver_packages import MissingSolverError as MissingSolverError
from oneleader.modelcheck.proof.trusted.solver_packages import import_solver
from oneleader.modelcheck.proof.trusted.z3_parameters import borrow_z3_parameters
from oneleader.spec.immutable import immutable


def require_solvers() -> None:
    """Raise MissingSolverError unless the solvers for inference, proofs and certificates are installed."""
    z3_version()
    create_sat_solver(())


GLUCOSE = "glucose4"
CONFLICTS_PER_CALL = 3000


def create_sat_solver(clauses: Sequence[Sequence[int]], name: str = GLUCOSE, *, with_proof: bool = False) -> Any:
    """Create a SAT solver that is loaded with `clauses`. Raises MissingSolverError."""
    solvers = import_solver("python-sat")
    with defer_interrupts():  # The finalizer of a half-built solver would print a traceback.
        return _make_interruptible_class(solvers)(
            name=name,
            bootstrap_with=[list(clause) for clause in clauses],
            incr=name == GLUCOSE and not with_proof,
            with_proof=with_proof,
        )


@cache
def _make_interruptible_class(pysat: Any) -> Any:
    """Return a subclass of PySAT's solver in which Ctrl-C takes effect only between native calls."""
    thread_test, never_main = pysat.MainThread, SimpleNamespace(check=lambda: False)

    class Solver(pysat.Solver):  # type: ignore[misc]
        def solve_limited(self, assumptions: list[int]) -> Any:
            # In the main thread, PySAT installs a signal handler that jumps out of the solver, even out of `malloc`,
            # which hangs the process. It has no option to prevent that for CaDiCaL.
            if not thread_test.check():
                return super().solve_limited(assumptions)
            try:
                pysat.MainThread = never_main
                return super().solve_limited(assumptions)
            finally:
                pysat.MainThread = thread_test

        def delete(self) -> None:
            if self.solver:
                with defer_interrupts():  # After an interrupted deletion, PySAT would free the solver a second time.
                    super().delete()

    return Solver


def is_satisfiable(solver: Any, assumptions: Sequence[int] = (), run: RunContext = DEFAULT_RUN) -> bool:
    """Return whether the SAT solver finds a model under `assumptions`. Raises like `run.check`."""
    while True:
        run.check()
        # One long call would overrun every time limit.
        if (result := solve_with_budget(solver, assumptions, CONFLICTS_PER_CALL)) is not None:
            return result


def solve_with_budget(solver: Any, assumptions: Sequence[int], conflicts: int) -> bool | None:
    """Return whether the SAT solver finds a model, or None if it needs more than `conflicts` conflicts."""
    solver.conf_budget(conflicts)
    result: bool | None = solver.solve_limited(list(assumptions))
    return result


def z3_version() -> str:
    """Return Z3's name and version. Raises MissingSolverError."""
    z3 = import_solver("z3-solver")
    return f"z3 {z3.get_version_string()}"


UNSAT = "unsat"
UNDECIDED = ("unknown", "timeout")
ANSWERS = (UNSAT, "sat", *UNDECIDED)
BEGIN, END = "(push 1)", "(pop 1)"
"""The commands that enclose each query in a script with several queries."""

QUANTIFIER_FREE_TACTIC = "(then solve-eqs (using-params smt :auto_config false :relevancy 0))"
"""Inlines the named subterms and turns off relevancy propagation, which halves the time of large recovery queries."""

Z3_NO_TIMEOUT = 2**32 - 1
FULL_CORE_SHARE = 0.8
"""The share of its time that a script must have spent on a core for a timeout to be final."""
MAX_SLOWDOWN = 10.0
"""The largest factor by which a time limit is extended on a busy machine."""

SolverResponse = tuple[str, tuple[str, ...]]
"""The answer to one query (`unsat`, `sat`, `unknown` or an error message), and its unsat core if one was requested."""


class _Z3Thread(threading.local):
    """The state of the current thread.

    Attributes:
        running: The Z3 contexts in which a query is running. All threads of a pool share this list.
        stopped: Set before the pool interrupts its queries. None outside a pool.
        idle: The context that the next script may reuse.
    """

    def __init__(self) -> None:
        self.running: list[Any] = []
        self.stopped: threading.Event | None = None
        self.idle: Any = None


_thread = _Z3Thread()


@immutable
class Z3Pool:
    """The threads in which a run calls Z3, which releases the GIL.

    `timeouts` holds the longest time limit with which each script has stayed undecided, and the answers that it got.
    """

    executor: Executor
    run: RunContext
    timeouts: dict[str, tuple[float, list[SolverResponse]]] = field(default_factory=dict)

    def submit[T](self, function: Callable[..., T], *arguments: object) -> Future[T]:
        """Schedule a call of a function that uses Z3."""
        with defer_interrupts():
            return self.executor.submit(function, *arguments)

    def call[T](self, function: Callable[..., T], *arguments: object) -> T:
        """Call a function that uses Z3, and return its result. Raises like `run.wait`."""
        return self.run.wait(self.submit(function, *arguments))


@contextmanager
def open_z3_pool(run: RunContext = DEFAULT_RUN) -> Iterator[Z3Pool]:
    """Open a pool of up to `run.jobs` threads. An exception, such as Ctrl-C, interrupts the queries of this pool."""
    z3_version()
    from z3 import Z3Exception, z3core

    _retain_freed_memory()
    running: list[Any] = []
    threads: list[threading.Thread] = []
    stopped = threading.Event()

    def register() -> None:
        _thread.running, _thread.stopped = running, stopped
        threads.append(mark_fork_safe(threading.current_thread()))

    executor = ThreadPoolExecutor(run.jobs, initializer=register)
    with borrow_z3_parameters(ctrl_c=False):  # Z3's own handler would abandon only the current query.
        try:
            yield Z3Pool(executor, run)
        except BaseException:
            stopped.set()
            executor.shutdown(wait=False, cancel_futures=True)
            while any(thread.is_alive() for thread in threads):  # Each query of a script must be interrupted.
                for context in tuple(running):
                    with suppress(Z3Exception):  # The call also raises the error of the context's latest script.
                        z3core.Z3_interrupt(context.ref())
                time.sleep(0.01)
            raise
        finally:
            executor.shutdown()


def set_z3_timeout(solver: Any, seconds: float | None) -> None:
    """Set or remove the time limit of a `z3.Solver`.

    Every solver needs this call, because the default is the limit of the embedding program or of a running script.
    """
    solver.set("timeout", Z3_NO_TIMEOUT if seconds is None else max(int(min(seconds * 1000, Z3_NO_TIMEOUT)), 1))


def check_interruptibly(solver: Any, run: RunContext, *assumptions: object) -> Any:
    """Return the answer of a `z3.Solver` that has its own context. Raises on Ctrl-C, and like `run.check`."""

    def check() -> Any:
        _thread.running.append(solver.ctx)
        return solver.check(*assumptions)

    with open_z3_pool(replace(run, jobs=1)) as pool:
        return pool.call(check)


@cache
def _retain_freed_memory() -> None:
    """Make glibc reuse the memory of a finished Z3 context, which saves most of the time of a small query.

    Each context fills tables of 16 MiB, and glibc would return them to the kernel every time. It raises its threshold
    for that to twice the size of the largest block that has been freed, if that block is smaller than 32 MiB."""
    bytes(31 * 2**20)


def _run_z3(text: str, seconds: float, reuses_context: bool = False) -> str:
    """Return Z3's output for an SMT-LIB script, with a time limit for each query. Raises MissingSolverError."""
    z3 = import_solver("z3-solver")
    idle = None
    if reuses_context:
        idle, _thread.idle = _thread.idle, None
    context = idle or z3.Context()
    _thread.running.append(context)
    limited = f"(set-option :timeout {max(int(seconds * 1000), 1)})\n{text}"
    try:
        with borrow_z3_parameters():
            output = str(z3.Z3_eval_smtlib2_string(context.ref(), limited if idle is None else f"(reset)\n{limited}"))
        # Discard the context after an error or an interruption.
        if reuses_context and output and set(output.split()) <= {UNSAT, "sat"}:
            _thread.idle = context
        return output
    except z3.Z3Exception as problem:  # also raised if the script asks for a core or a model that does not exist
        return problem.value.decode() if isinstance(problem.value, bytes) else str(problem.value)
    finally:
        _thread.running.remove(context)


def _run_z3_with_cpu_limit(text: str, seconds: float, reuses_context: bool = False) -> str:
    """Run a script. If a query timed out because it had only a part of a core, run the script again for longer.

    Z3's own limit counts wall time. Its resource limit counts steps whose cost varies too much between queries.
    """
    started, cpu_started = time.monotonic(), time.thread_time()
    output = _run_z3(text, seconds, reuses_context)
    elapsed, used = time.monotonic() - started, time.thread_time() - cpu_started
    if elapsed < seconds or used > FULL_CORE_SHARE * elapsed or set(UNDECIDED).isdisjoint(output.splitlines()):
        return output
    return _run_z3(text, seconds * min(elapsed / max(used, 1e-3), MAX_SLOWDOWN))


def _solve(text: str, seconds: float, reuses_context: bool = False) -> str:
    """Return the output that an earlier command got for a script, or else run it.

    A query that is interrupted or times out at the wrong moment can print `sat` although it has no model. Outside a
    pool, Z3 handles Ctrl-C itself, so an interruption cannot be ruled out there.
    """

    def solve() -> tuple[str, bool]:
        started = time.monotonic()
        output = _run_z3_with_cpu_limit(text, seconds, reuses_context)
        if _thread.stopped is not None and _thread.stopped.is_set():
            return "unknown\n", False
        return output, _thread.stopped is not None and time.monotonic() - started < seconds

    return recall_or_solve(z3_version(), text, solve)


def z3_values(text: str, seconds: float, run: RunContext = DEFAULT_RUN) -> tuple[str, list[str]]:
    """Return Z3's answer to a single quantifier-free query, and the results of the `eval` commands after it.

    The limit is in CPU seconds, so that a busy machine does not change the answer.

    Raises MissingSolverError, or like `run.check`.
    """
    text = text.replace("\n(check-sat)\n", f"\n(check-sat-using {QUANTIFIER_FREE_TACTIC})\n")
    with open_z3_pool(replace(run, jobs=1)) as pool:
        answer, *values = pool.call(_solve, text, seconds).splitlines() or ["no answer"]
    return answer, values


def z3_answers(text: str, seconds: float, reuses_context: bool = False) -> list[SolverResponse]:
    """Return Z3's answer to each query of an SMT-LIB script, with a limit in CPU seconds per query.

    Creating a context takes as long as solving a small script. With `reuses_context`, the scripts of one thread share
    a context, which is reset in between. Earlier scripts still influence Z3's heuristics, so use this only for queries
    that Z3 decides reliably, and not for unsat cores.

    Raises:
        MissingSolverError: Z3 is not installed.
    """
    output = _solve(text, seconds, reuses_context)
    results: list[SolverResponse] = []
    for line in output.splitlines():
        if line.startswith("(error"):
            if "unsat core" not in line:  # Any other error means that the script is malformed.
                return [(line, ())]
        elif line.startswith("("):
            answer, _ = results.pop()
            results.append((answer, tuple(line.strip("()").split())))
        elif line in ANSWERS:
            results.append((line, ()))
        elif line:
            return [(line, ())]
    return results


def z3_answer(text: str, seconds: float) -> str:
    """Return Z3's answer to the only query of a script. Raises MissingSolverError."""
    ((answer, _),) = z3_answers(text, seconds)
    return answer


def cvc5_version() -> str:
    """Return cvc5's name and version. Raises MissingSolverError."""
    cvc5 = import_solver("cvc5")
    return f"cvc5 {cvc5.__version__}"


CVC5_OPTIONS: tuple[dict[str, str], ...] = (
    {"prenex-quant": "none"},
    {"enum-inst": "true", "e-matching": "false"},  # It decides most of what the first leaves open, and quickly.
    {},
    {"finite-model-find": "true"},
    {"mbqi": "true"},
)
CVC5_STRATEGIES: tuple[tuple[float, dict[str, str]], ...] = (
    *((0.005, options) for options in CVC5_OPTIONS),
    (0.01, {"pre-skolem-quant": "on"}),  # This gives a pattern to a clause that says that a message exists.
    (0.16, {"cond-var-split-quant": "off"}),  # Splitting a clause at `x == y` can leave it without a pattern to match.
    (0.195, {**CVC5_OPTIONS[0], "enum-inst": "true"}),  # Enumeration supplies the witnesses that no pattern matches.
    *((0.195, options) for options in CVC5_OPTIONS[1:]),
)
"""The (fraction of the time limit, options) pairs that cvc5 tries in turn on each query, until one gives an answer."""
CVC5_BRIEF_SECONDS = 0.1
"""The limit of a first attempt with the two best options."""
CVC5_SHORT_SECONDS = 1.5
"""The longest limit that cvc5 enforces itself. Most queries end in such an attempt, and a fork would slow them down."""


class _Cvc5Load(threading.local):
    """The ratio of wall time to CPU time in the current thread's latest call of cvc5."""

    slowdown = 1.0


_cvc5_load = _Cvc5Load()


def cvc5_answers(text: str, seconds: float) -> list[str]:
    """Return cvc5's answer to each query of an SMT-LIB script, with a time limit per query.

    Raises MissingSolverError.
    """
    head, *questions = text.split(BEGIN)
    answers = ["unknown"] * max(len(questions), 1)
    attempts = [(seconds * share, options) for share, options in CVC5_STRATEGIES]
    if attempts[0][0] > CVC5_BRIEF_SECONDS and "(forall " in text:  # Instantiation ends quickly or never.
        attempts[:0] = [(CVC5_BRIEF_SECONDS, options) for options in CVC5_OPTIONS[:2]]
    for limit, options in attempts:
        undecided = [index for index, answer in enumerate(answers) if answer.startswith("unknown")]
        if not undecided:
            break
        script = head + "".join(BEGIN + questions[index] for index in undecided) if questions else text
        # cvc5 counts wall time. If load made the short attempts fail, the long ones would waste much more.
        extended = min(limit * _cvc5_load.slowdown, CVC5_SHORT_SECONDS, seconds * CVC5_STRATEGIES[-1][0])
        started, cpu_started = time.monotonic(), time.thread_time()
        output, _ = _run_cvc5(script, {"incremental": "true", **options}, max(limit, extended))
        elapsed, used = time.monotonic() - started, time.thread_time() - cpu_started
        if limit <= CVC5_SHORT_SECONDS:
            _cvc5_load.slowdown = min(elapsed / max(used, 1e-3), MAX_SLOWDOWN)
        if len(output) != len(undecided):
            return [next((line for line in output if line.startswith("error")), "error: no answer")] * len(answers)
        for index, answer in zip(undecided, output, strict=True):
            answers[index] = answer
    return answers


def cvc5_answer(text: str, seconds: float) -> str:
    """Return cvc5's answer to a single quantifier-free query. Raises MissingSolverError."""
    answers, _ = _run_cvc5(text, {}, seconds)
    return answers[0] if len(answers) == 1 else "error: no answer"


def cvc5_proofs(text: str, seconds: float) -> list[tuple[str, bytes]]:
    """Return cvc5's answer to each query, with its proof in the CPC format if the answer is `unsat`.

    Each query runs in a new solver, because cvc5 keeps only the last proof. Raises MissingSolverError.
    """
    head, *questions = text.split(BEGIN)
    results = []
    for question in questions or [""]:
        answer, proof = "unknown", b""
        for share, options in CVC5_STRATEGIES:
            script = head + question.replace(END, "")
            output, proof = _run_cvc5(script, {"produce-proofs": "true", **options}, seconds * share)
            answer = output[0] if output else "error: no answer"
            if not answer.startswith("unknown"):
                break
        results.append((answer, proof))
    return results


def strip_push_pop(text: str) -> str:
    """Remove `push` and `pop` from a script with one query."""
    return text.replace(BEGIN, "").replace(END, "")


def extract_query(text: str, index: int) -> str:
    """Extract one query as a standalone script, because solvers are weaker in incremental mode."""
    head, *questions = text.split(BEGIN)
    return strip_push_pop(head + questions[index])


def _run_cvc5(text: str, options: dict[str, str], seconds: float) -> tuple[list[str], bytes]:
    """Return cvc5's answers, and a proof of the last one if it is `unsat` and proofs are enabled.

    cvc5's own limit counts wall time, and its E-matching can overrun that limit by many minutes. In a long attempt,
    each query therefore gets a process with a limit on its CPU time.
    """
    if seconds <= CVC5_SHORT_SECONDS:
        return _execute_cvc5(text, options, seconds)
    import_solver("cvc5")  # Otherwise, each process would import it again.
    head, *questions = text.split(BEGIN)
    answers, proof = [], b""
    for script in [head + BEGIN + question for question in questions] or [text]:
        try:
            output, proof = call_in_child(partial(_execute_cvc5, script, options, seconds, is_child=True))
        except CpuLimitError:
            output, proof = ["unknown (TIMEOUT)"], b""
        except NoResultError:
            output, proof = _execute_cvc5(script, options, seconds)
        if len(output) != 1 or output[0].startswith("error"):
            return [line for line in output if line.startswith("error")][:1], b""
        answers += output
    return answers, proof


def _execute_cvc5(
    text: str, options: dict[str, str], seconds: float, *, is_child: bool = False
) -> tuple[list[str], bytes]:
    cvc5 = import_solver("cvc5")
    solver = cvc5.Solver(cvc5.TermManager())
    for name, value in options.items():
        solver.setOption(name, value)
    if not is_child:
        solver.setOption("tlimit-per", str(max(int(seconds * 1000), 1)))
    parser = cvc5.InputParser(solver)
    parser.setStringInput(cvc5.InputLanguage.SMT_LIB_2_6, text, "obligation")
    symbols = parser.getSymbolManager()
    answers: list[str] = []
    try:
        while not (command := parser.nextCommand()).isNull():
            with limit_cpu(seconds) if is_child and command.getCommandName() == "check-sat" else nullcontext():
                answers += str(command.invoke(solver, symbols)).split("\n")
    except RuntimeError as problem:
        answers.append(f"error: {problem}")
    answers = [answer for answer in answers if answer]
    if "produce-proofs" not in options or answers[-1:] != [UNSAT]:
        return answers, b""
    try:
        return answers, solver.proofToString(solver.getProof()[0], cvc5.ProofFormat.CPC)
    except RuntimeError as problem:
        return [f"error: {problem}"], b""
