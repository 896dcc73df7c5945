"""Format the comparison of two protocols as text."""

from collections.abc import Iterator, Sequence

from oneleader.addons.diff.describe import explain_divergence
from oneleader.addons.diff.result import SearchResult
from oneleader.addons.diff.trace_inclusion import InclusionProblem
from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_network
from oneleader.modelcheck.render.report import describe_model_faults
from oneleader.modelcheck.search.models import describe_bounds, describe_sizes
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable


@immutable
class SizeComparison:
    """The results at one size: the searches for runs that only the old protocol has, and that only the new one has."""

    old: SearchResult
    new: SearchResult

    @property
    def model(self) -> Model:
        return self.new.problem.subject


def report(results: Sequence[SizeComparison], old: str, new: str) -> Iterator[str | Trace]:
    """Yield a summary of each size, followed by the distinguishing runs as traces to render, shortest first."""
    last = results[-1]
    for compared in results:
        yield f"{_format_sizes(compared.model)}: {_format_answer(compared, old, new)}"
        yield from (f"  {line}" for line in _format_statistics(compared))
    yield f"  compared: {_format_observables(last.new.problem)}"
    runs = [(last.new.run, new, old), (last.old.run, old, new)]
    for run, subject, other in sorted(runs, key=lambda entry: entry[0].length if entry[0] is not None else 0):
        if run is not None:
            yield ""
            trace = explain_divergence(run, subject, other)
            yield (
                trace
                or f"only {subject} has a run of {run.length} steps, which could not be reconstructed within the limits"
            )


def _format_answer(compared: SizeComparison, old: str, new: str) -> str:
    if compared.old.run is not None and compared.new.run is not None:
        return "each spec has a run that the other lacks"
    complete = compared.old.is_complete, compared.new.is_complete
    if compared.old.run is None and compared.new.run is None:
        return "no difference within the bounds" if all(complete) else "no difference found so far"
    superset, subset, is_included = (new, old, complete[0]) if compared.new.run is not None else (old, new, complete[1])
    rest = (
        f"every run of {subset} is also a run of {superset}"
        if is_included
        else f"no run unique to {subset} was found so far"
    )
    return f"{superset} has a run that {subset} lacks; {rest}"


def _format_sizes(model: Model) -> str:
    return f"{describe_sizes(model)}, {describe_bounds(model)}"


def _format_statistics(compared: SizeComparison) -> Iterator[str]:
    yield f"network: {describe_network(compared.model.network)}; faults: {describe_model_faults(compared.model)}"
    both = (compared.new, compared.old)
    states = sum(search.states for search in both)
    orbits = " up to symmetry" if compared.new.symmetric else ""
    engines = " and ".join(dict.fromkeys(search.engine for search in both))
    yield f"{states:,} pairs of states{orbits}; engine: {engines}; {sum(search.seconds for search in both):.2f} s"
    for bound in sorted(compared.new.reached | compared.old.reached):
        yield f"the bound {bound} was reached; runs that exceed it are not covered"
    yield from dict.fromkeys(search.why_not for search in both if search.why_not)


def _format_observables(problem: InclusionProblem) -> str:
    """List the observables that are compared."""
    several = len(problem.subject.protocol.kinds) > 1
    variables = [f"{kind}.{name}" if several else name for kind, name in problem.seen]
    leads = ["leaders and their tokens"] if problem.leads else []
    return ", ".join(["steps", "messages", *leads, *variables])
