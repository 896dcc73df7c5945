"""Search a variant of a violated model within a small budget, to explain the violation better."""

from dataclasses import replace

from oneleader.modelcheck.base.run import OutOfTimeError
from oneleader.modelcheck.base.store.result_cache import NO_CACHE
from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.native.compilation.build import UNOPTIMISED
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.safety.exploration import search_safety
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.pending import defer_checks


def limit_effort(options: Options, cpu_seconds: float) -> Options:
    """Return the options of exact searches that share a budget, and leave the user's checkpoints alone."""
    run = replace(options.run, cache=NO_CACHE).within_cpu(cpu_seconds).limit_optimization(UNOPTIMISED).quiet()
    return replace(
        options.with_run(run), choice=replace(options.choice, over_approximates=False), checkpoint_directory=None
    )


def search_briefly(model: Model, options: Options) -> Exploration | None:
    """Return None if the search cannot start. It waits for no compilation check. Raises KeyboardInterrupt."""
    if options.sampling is not None or options.distribution is not None:
        return None  # The model is too large for a brief search.
    try:
        options.run.check()
        with defer_checks(options.run) as unchecked:
            result = search_safety(model, options.with_run(unchecked), lambda _: None)
    except OutOfTimeError, EngineUnavailableError:
        return None
    raise_if_interrupted(result)
    return result
