"""Convert the comparison of two protocols to JSON. `docs/schemas/diff.schema.json` describes the format."""

from collections.abc import Sequence
from typing import Annotated, Any, Literal

from oneleader.addons.diff.as_text import SizeComparison
from oneleader.addons.diff.describe import explain_divergence
from oneleader.addons.diff.result import DivergentRun, SearchResult
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.render.json_parts import (
    Count,
    FaultPart,
    NetworkPart,
    Part,
    Seconds,
    Sizes,
    SpecPart,
    TraceFile,
    fault_part,
    network_part,
    one_of,
    sizes_of,
    spec_part,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.replay.trace_writer import trace_to_json
from oneleader.spec.protocol import Protocol


class RunPart(Part):
    """A shortest run that only one of the two specs has."""

    length: Annotated[Count, with_description("The number of steps. The specs diverge at the last one.")]
    trace: Annotated[
        TraceFile | None, with_description("null if the run could not be reconstructed within the limits.")
    ]
    instead: Annotated[list[str], with_description("What the other spec does at the last step.")]


class SearchedPart(Part):
    """Whether one spec has runs that the other lacks."""

    run: Annotated[RunPart | None, with_description("A shortest such run; null if none was found.")]
    complete: Annotated[
        bool,
        with_description(
            "Whether all runs within the bounds were explored. If so, a null `run` means that there is none."
        ),
    ]
    stopped: Annotated[
        Literal["memory", "time", "cancelled"] | None, with_description("The limit that ended the search early.")
    ]
    out_of_sight: Annotated[
        bool,
        with_description(
            "Whether the other spec exceeded the bounds where this one did not, so that its behaviour there is unknown."
        ),
    ]
    reached: Annotated[
        list[str], with_description("The bounds that blocked steps. Runs that exceed them are not covered.")
    ]
    states: Annotated[Count, with_description("The number of pairs of states explored.")]
    symmetric: Annotated[bool, with_description("Whether they are counted up to symmetry.")]
    depth: Count
    engine: Literal["native", "python"]
    seconds: Seconds


class ComparedPart(Part):
    """The result of the comparison at one size."""

    sizes: Sizes
    bounds: dict[str, int]
    channel: Count
    network: NetworkPart
    faults: list[FaultPart]
    only_old: SearchedPart
    only_new: SearchedPart


class DifferenceFile(Part):
    """The behavioural differences between two specs."""

    old: SpecPart
    new: SpecPart
    exit_status: Annotated[int, one_of(0, 1, 3)]
    seen: Annotated[
        list[str], with_description("The variables that are compared, in addition to messages and leadership.")
    ]
    leads: Annotated[
        bool, with_description("Whether leadership is compared. This requires a `leader` declaration in both specs.")
    ]
    compared: list[ComparedPart]


def differences_to_json(old: Protocol, new: Protocol, results: Sequence[SizeComparison], status: int) -> dict[str, Any]:
    """Convert the results for all sizes to values that `json.dumps` accepts."""
    problem = results[-1].new.problem
    seen = [f"{kind}.{name}" for kind, name in problem.seen]
    compared = [_convert_comparison(comparison) for comparison in results]
    return to_builtins(DifferenceFile(spec_part(old), spec_part(new), status, seen, problem.leads, compared))


def _convert_comparison(result: SizeComparison) -> ComparedPart:
    model = result.model
    return ComparedPart(
        sizes_of(model),
        {f"{kind}.{name}": limit for (kind, name), limit in model.caps.stated.items()},
        model.channel,
        network_part(model.network),
        [fault_part(fault) for fault in model.faults],
        _convert_search(result.old),
        _convert_search(result.new),
    )


def _convert_search(result: SearchResult) -> SearchedPart:
    stopped: dict[Status, Literal["memory", "time", "cancelled"]] = {
        Status.MEMORY: "memory",
        Status.TIME: "time",
        Status.CANCELLED: "cancelled",
    }
    return SearchedPart(
        _convert_run(result.run),
        result.is_complete,
        stopped.get(result.status),
        result.is_other_cut_off,
        sorted(result.reached),
        result.states,
        result.symmetric,
        result.depth,
        result.engine,
        result.seconds,
    )


def _convert_run(run: DivergentRun | None) -> RunPart | None:
    if run is None:
        return None
    trace = explain_divergence(run, "this", "the other")
    if trace is None or trace.shows is None:
        return RunPart(run.length, None, [])
    return RunPart(run.length, trace_to_json(trace), list(trace.shows.clauses))
