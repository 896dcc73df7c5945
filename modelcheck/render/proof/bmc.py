"""Format the results of bounded model checking as text and as JSON."""

from collections.abc import Iterator
from typing import Annotated, Any, Literal, assert_never

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.bmc.facts import Instance
from oneleader.modelcheck.proof.bmc.search import BmcStatus
from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_network, time_to_json
from oneleader.modelcheck.render.json_parts import (
    Count,
    FaultPart,
    NetworkPart,
    NotDecided,
    Part,
    Seconds,
    Sizes,
    SpecPart,
    TimeInWords,
    TraceFile,
    Unbounded,
    fault_part,
    network_part,
    one_of,
    sizes_of,
    spec_part,
    to_builtins,
    with_description,
)
from oneleader.modelcheck.render.labels import list_property_names
from oneleader.modelcheck.render.report import describe_model_faults
from oneleader.modelcheck.replay.trace_writer import trace_to_json
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import (
    QUORUMS_INTERSECT,
    STANDARD_TEXTS,
    list_checked_properties,
    property_names,
    quorum_definitions,
)
from oneleader.spec.analysis.founders import founders_among
from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.protocol import Protocol

NOT_ASKED = "not asked"


def format_step_count(count: int) -> str:
    return f"{count} step{'' if count == 1 else 's'}"


def describe_verdict(instance: Instance) -> str:
    """Describe the verdict in a few words."""
    outcome = instance.outcome
    if outcome is None:
        return f"violated: {instance.reason}" if instance.violated else f"unknown: {instance.reason}"
    clean = (
        f"no violation within {format_step_count(outcome.steps)}" if outcome.steps >= 0 else "no depth was completed"
    )
    match outcome.ended:
        case BmcStatus.VIOLATED:
            assert outcome.trace is not None and outcome.trace.violation is not None
            return f"violated: {outcome.trace.violation.property}, after {format_step_count(len(outcome.trace))}"
        case BmcStatus.PROVED:
            return f"holds: proved by k-induction, k = {outcome.k}"
        case BmcStatus.CLEAN if instance.induction:
            return f"unknown: {clean}, and no proof by k-induction up to k = {outcome.tried}"
        case BmcStatus.CLEAN:
            return clean
        case BmcStatus.TIME:
            return f"unknown: the time limit was reached; {clean}"
        case BmcStatus.INTERRUPTED:
            return f"unknown: interrupted; {clean}"
        case BmcStatus.UNKNOWN:
            return f"unknown: the solver gave up ({outcome.reason}); {clean}"
        case _:
            assert_never(outcome.ended)


def list_searched_properties(model: Model) -> list[tuple[str, str]]:
    """Return (kind, name) for each property that is checked."""
    properties = [
        (item.declared.kind.value if item.declared is not None else "standard", item.name)
        for item in list_checked_properties(model)
        if item.is_violation
    ]
    is_selected = model.only is None or QUORUMS_INTERSECT in model.only
    if is_selected and any(True for _ in quorum_definitions(model)):
        properties.append(("standard", QUORUMS_INTERSECT))
    return properties


def list_undecided(protocol: Protocol, finished: list[Instance], pending: list[Model]) -> tuple[str, ...]:
    """Return the properties that the last finished instance leaves open.

    A property that this instance does not look for counts as covered if an earlier instance decided it, or if a
    `pending` model will be searched for it."""
    *earlier, last = finished
    elsewhere = {name for instance in earlier for name in _list_decided(instance)}
    elsewhere |= {name for model in pending for _, name in list_searched_properties(model)}
    covered = _list_decided(last) | (elsewhere - {name for _, name in list_searched_properties(last.model)})
    return tuple(name for name in property_names(protocol) if name not in covered)


def _list_decided(instance: Instance) -> set[str]:
    outcome = instance.outcome
    if instance.violated:
        return {instance.violated}
    if outcome is not None and outcome.trace is not None and outcome.trace.violation is not None:
        return {outcome.trace.violation.property}
    return (
        {name for _, name in list_searched_properties(instance.model)}
        if instance.table.answer is Answer.HOLDS
        else set()
    )


def format_bmc_report(instances: list[Instance]) -> str:
    return "\n".join(line for instance in instances for line in _describe_instance(instance)) + "\n"


def _describe_instance(instance: Instance) -> Iterator[str]:
    model, outcome = instance.model, instance.outcome
    protocol = model.protocol
    yield f"{protocol.title}: {describe_verdict(instance)} (spec {protocol.source.sha256[:12]})"
    yield f"  {describe_sizes(model)}; no bound on terms or other numbers"
    yield f"  network: {describe_network(model.network)}; faults: {describe_model_faults(model)}"
    if protocol.clocks is not None:
        yield from (f"  {line}" for line in describe_timing(protocol.clocks, drifts=model.drifts))
    if not model.network.is_growing_set:
        yield "  links have unlimited capacity"
    if outcome is not None:
        queries = "1 query" if outcome.queries == 1 else f"{outcome.queries} queries"
        yield f"  {outcome.solver}: {queries}, {outcome.seconds:.2f} s"
        if outcome.ended is BmcStatus.CLEAN:
            yield f"  runs longer than {format_step_count(outcome.steps)} are not covered"
    names = [name for _, name in list_searched_properties(model)]
    if outcome is not None or instance.violated:
        yield f"  looked for violations of: {list_property_names(names)}"
    if instance.not_decided:
        yield f"  not decided: {list_property_names(instance.not_decided)}"


# JSON ----------------------------------------------------------------------------------------------------------------


class LookedFor(Part):
    name: str
    kind: Annotated[str, one_of("safety", "invariant", "step", "standard")]
    text: Annotated[str, with_description("The description of a standard property; empty for the spec's own.")]


class BoundedFile(Part):
    """The output of `oneleader bmc --json` for one size. Several sizes give an array, up to the first violation."""

    format: Literal["oneleader-bmc"]
    version: Literal[1]
    protocol: Annotated[str, with_description("The protocol's name.")]
    spec: SpecPart
    answer: Annotated[
        str,
        one_of(*(ended.value for ended in BmcStatus), NOT_ASKED),
        with_description(
            "`no violation`: within `clean_steps` steps. `proved`: by k-induction. `unknown`: the solver "
            "gave up. `not asked`: the solver was not run, and `reason` explains why."
        ),
    ]
    reason: Annotated[str, with_description("The answer, as text.")]
    exit_status: Annotated[
        int,
        one_of(0, 1, 3),
        with_description(
            "0 if proved, or if no violation was found and no proof was requested; 1 if violated; 3 otherwise."
        ),
    ]
    sizes: Sizes
    founders: Annotated[list[str], with_description("The initial members; empty if the spec has no `founders`.")]
    network: NetworkPart
    faults: list[FaultPart]
    time: TimeInWords
    numbers: Unbounded
    clean_steps: Annotated[
        Count | None,
        with_description("No run of up to this many steps violates a property; null if no depth was completed."),
    ]
    induction: Annotated[
        Count | None, with_description("The k of the k-induction that proves it; null without a proof.")
    ]
    solver: Annotated[str | None, with_description("null if the solver was not run.")]
    queries: Count | None
    seconds: Seconds | None
    properties: Annotated[list[LookedFor], with_description("The properties that were checked.")]
    not_decided: NotDecided
    counterexample: Annotated[TraceFile | None, with_description("A shortest run that violates a property.")]


def to_json(instance: Instance) -> dict[str, Any]:
    """Convert a result to JSON-serializable values."""
    model, outcome = instance.model, instance.outcome
    protocol = model.protocol
    trace = outcome.trace if outcome is not None else None
    return to_builtins(
        BoundedFile(
            format="oneleader-bmc",
            version=1,
            protocol=protocol.name,
            spec=spec_part(protocol),
            answer=NOT_ASKED if outcome is None else outcome.ended.value,
            reason=describe_verdict(instance),
            exit_status=instance.table.exit_status,
            sizes=sizes_of(model),
            founders=[
                f"{kind}{number + 1}" for kind in model.kinds for number in sorted(founders_among(protocol, kind) or ())
            ],
            network=network_part(model.network),
            faults=[fault_part(fault) for fault in model.faults],
            time=time_to_json(protocol.clocks, model.faults),
            numbers="unbounded",
            clean_steps=None if outcome is None or outcome.steps < 0 else outcome.steps,
            induction=None if outcome is None else outcome.k,
            solver=None if outcome is None else outcome.solver,
            queries=None if outcome is None else outcome.queries,
            seconds=None if outcome is None else round(outcome.seconds, 3),
            properties=[
                LookedFor(name, kind, STANDARD_TEXTS.get(name, "")) for kind, name in list_searched_properties(model)
            ],
            not_decided=list(instance.not_decided),
            counterexample=None if trace is None else trace_to_json(trace),
        )
    )
