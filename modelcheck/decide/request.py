"""Define what a command asks about a spec, and who receives the results before the answer."""

import math
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

from oneleader.modelcheck.evidence.facts import Proved
from oneleader.modelcheck.search.options import Options
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, Protocol

if TYPE_CHECKING:  # Each plan imports only the engines that it uses.
    from oneleader.modelcheck.base.run import RunContext
    from oneleader.modelcheck.liveness.results import TimelyResult
    from oneleader.modelcheck.proof.task import ProofTask
    from oneleader.modelcheck.proof.trusted.result import Proof
    from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
    from oneleader.modelcheck.search.random_runs.walks import WalkViolation
    from oneleader.modelcheck.search.schedule.evidence import Evidence
    from oneleader.modelcheck.search.verdict import Exploration, Verdict


def _ignore(_: object) -> None:
    pass


@immutable
class Listener:
    """The receivers of results before the answer.

    Attributes:
        on_remark: Receives notes about the engine, such as a missing C compiler.
        on_size: Receives the searches of one size and its bounds, once they hold or only await liveness checks.
        on_beyond: Receives a violation beyond the bounds at once, unless the request is strict.
        on_stall: Receives each run after which a property fails with realistic timing.
        on_timely: Receives all results of the timely runs so far, after each of their passes.
        on_verdict: Receives the verdict of each check as soon as it is known.
        on_proof: Receives a finished proof and the context of the checks that follow it, and returns a context that
            shows the proof if they take long.
    """

    on_remark: Callable[[str], None] = _ignore
    on_size: Callable[[Sequence[Exploration]], None] = _ignore
    on_beyond: Callable[[WalkViolation], None] = _ignore
    on_stall: Callable[[WalkViolation], None] = _ignore
    on_timely: Callable[[Sequence[TimelyResult]], None] = _ignore
    on_verdict: Callable[[Verdict], None] = _ignore
    on_proof: Callable[[Proof, RunContext], RunContext] = lambda _, run: run


@immutable
class Request:
    """A question about a spec. Its plan decides which methods are tried, and in what order.

    Attributes:
        checks: The sizes and bounds to search.
        options: The settings of the searches, with any assumptions that replace the spec's.
        walks: How far the random walks may go, or None if there are none.
        timely: The same for the timely runs.
        is_strict: Whether a stall or a violation beyond the bounds decides the answer.
        asks_liveness: Whether the liveness properties are among the questions.
        model_seconds: The CPU budget of each model.
        beyond_seconds: The time for larger bounds, once the checks hold.
        reuses_searches: Whether searches that hold are stored in the cache directory, and taken from there.
        proofs: The proofs that may take the place of safety searches.
        evidence: Further results that the model checker need not establish again.
        task: What to prove, for a plan that has steps of the prover.
    """

    protocol: Protocol
    checks: Sequence[Check] = ()
    options: Options = Options()
    walks: WalkScope | None = None
    timely: WalkScope | None = None
    is_strict: bool = True
    asks_liveness: bool = True
    model_seconds: float = math.inf
    beyond_seconds: float = 0.0
    reuses_searches: bool = True
    proofs: Sequence[Proved] = ()
    evidence: Sequence[Evidence] = ()
    task: ProofTask | None = None
    listener: Listener = Listener()
