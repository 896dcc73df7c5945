"""Prepare and compile models before they are needed, so that compilers run in parallel with each other and Python.

This is only an optimization. In a run without a `lookahead`, every model is prepared and compiled when it is needed.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from pathlib import Path

from oneleader.modelcheck.analysis.reductions import Reductions, compute_reductions
from oneleader.modelcheck.base.run import Lookahead, RunContext
from oneleader.modelcheck.native.compilation.build import Build, Target, make_engine_target
from oneleader.modelcheck.native.compilation.program import emit_engine_unit
from oneleader.modelcheck.semantics.model import Model


@contextmanager
def allow_precompilation(run: RunContext) -> Iterator[RunContext]:
    """Yield a context that allows `start_build`, and stop the compilers that are still running at the end.

    If `run` already allows it, its own block stops them."""
    with ExitStack() as cleanup:
        yield replace(run, lookahead=run.lookahead or Lookahead(cleanup))


def start_build(target: Target, run: RunContext) -> None:
    """Start compiling in the background. `finish_build` reports any error."""
    if run.lookahead is not None and target not in run.lookahead.builds:
        build = run.lookahead.builds[target] = run.lookahead.cleanup.enter_context(Build(target))
        build.poll()


def start_engine_build(run: RunContext) -> None:
    """Start compiling the engine unless it is cached. It does not depend on the spec, which can be read meanwhile."""
    start_build(make_engine_target(emit_engine_unit()), run)


def finish_build(target: Target, run: RunContext) -> Path:
    """Return the library of a target, whether or not its build was started.

    Raises BuildError.
    """
    started = None if run.lookahead is None else run.lookahead.builds.pop(target, None)
    with started or Build(target) as build:
        return build.wait(run)


def prepare[T](key: object, compute: Callable[[], T], run: RunContext) -> T:
    """Return `compute()`, and save the result for the next `take_prepared` with an equal key."""
    result = take_prepared(key, compute, run)
    if run.lookahead is not None:
        run.lookahead.results.append((key, result))
    return result


def take_prepared[T](key: object, compute: Callable[[], T], run: RunContext) -> T:
    """Return the result that `prepare` saved for `key`, or else `compute()`."""
    results = [] if run.lookahead is None else run.lookahead.results
    for index, (saved_key, _) in enumerate(results):
        if saved_key == key:
            result: T = results.pop(index)[1]
            return result
    return compute()


def find_reductions(
    model: Model,
    names: frozenset[str],
    seconds: float,
    run: RunContext,
    *,
    covers: bool = True,
    prefers_guards: bool = False,
) -> Reductions:
    """Call `compute_reductions`. Raises like `run.check`.

    The analyses cover all values of the constants, so the models of all assignments share one result.
    """
    is_kept, model = bool(model.given), replace(model, given=())

    def compute() -> Reductions:
        reductions = compute_reductions(
            model, names, seconds, covers=covers, deadline=run.deadline, prefers_guards=prefers_guards
        )
        run.check()  # An analysis that gave up at the deadline must not lead to a search with fewer reductions.
        return reductions

    run.check()
    return (prepare if is_kept else take_prepared)((model, names, seconds, covers, prefers_guards), compute, run)
