"""Render the test suite of a generated package from templates. The tests do not depend on Oneleader."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from oneleader.codegen.python.canonical import format_module
from oneleader.codegen.python.module import Module
from oneleader.codegen.python.names import allocate_name, attribute_name, module_name
from oneleader.codegen.python.quoting import QUOTE_COLUMNS, escape_docstring, fill_docstring, source_name
from oneleader.codegen.templates import create_environment
from oneleader.codegen.testing.faults import find_allowed_faults
from oneleader.codegen.testing.strategies import format_strategy
from oneleader.codegen.testing.template_values import (
    ListedSteps,
    PackageUnderTest,
    RandomRunSettings,
    Strategies,
    ValueStrategy,
)
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.protocol import OnAction, OnInput, ProcessKind, Protocol
from oneleader.spec.shell import quote_path
from oneleader.spec.types import kind_of

EXAMPLES, RUNS, FEWEST, FAULTS = 100, 100, 8, 30
"""The numbers of examples and of runs per test, and the minimum and maximum number of faults per run."""
LONG_TIMER_FACTOR = 50
"""A run does not wait for timers that are longer than this multiple of the shortest timer."""
OWN = frozenset(
    """PROCESSES SIZES DRAWN NATURALS NUMBERS DURABLE HAPPENINGS SHORTEST LONGEST FILE FIRST REST HEADER LINES EVERYONES
    SPEC_SHA256""".split()  # noqa: SIM905
)
"""Upper-case names that the tests define, which the constants for process types must avoid."""
VERSION = 1


@dataclass(frozen=True)
class PackageLocation:
    """The location of a package relative to its tests.

    Attributes:
        package: The name of the package.
        parent: The directory that contains the package, relative to the tests.
        runtime: The package of its runtime.
        folder: The test directory, as it is shown to the user.
    """

    package: str
    parent: str
    runtime: str
    folder: str


@dataclass(frozen=True)
class Steps:
    """The reference steps that a package is tested against.

    Attributes:
        lines: The steps as JSON objects. Each has an index into `sizes`.
        sizes: The cluster sizes that were sampled.
        states: The number of states that were sampled.
        is_complete: Whether those are all the reachable states.
        missing: The handlers and branches that no step covers.
    """

    lines: Sequence[Mapping[str, Any]]
    sizes: Sequence[Mapping[str, int]]
    states: int
    is_complete: bool
    missing: tuple[str, ...]


def file_names(package: str) -> tuple[str, ...]:
    """Return the names of the files in a package's test suite."""
    return ("conftest.py", "steps.ndjson", *(f"test_{package}_{topic}.py" for topic in ("steps", "values", "runs")))


def render_suite(protocol: Protocol, place: PackageLocation, steps: Steps) -> tuple[Module, ...]:
    """Render all files of the test suite."""
    context = {
        "tested": _describe_package(protocol, place),
        "steps": _describe_steps(protocol, steps),
        "values": _build_value_strategies(protocol),
        "runs": _build_run_strategies(protocol),
    }
    conftest, listed, *tests = file_names(place.package)
    templates = {conftest: "conftest.py.j2", **{name: f"{name.split('_')[-1]}.j2" for name in tests}}
    texts = {name: TEMPLATES.get_template(template).render(context) for name, template in templates.items()}
    first_party = [place.package, place.runtime.split(".")[0]]
    modules = [Module(name, format_module(text, first_party)) for name, text in texts.items()]
    return Module(listed, _serialize_steps(protocol, steps)), *modules


def _describe_package(protocol: Protocol, place: PackageLocation) -> PackageUnderTest:
    processes = _name_processes(protocol)
    modules = {kind: f"{place.package}.{module_name(kind)}" for kind in processes}
    return PackageUnderTest(
        package=place.package,
        parent=place.parent,
        runtime=place.runtime,
        folder=escape_docstring(quote_path(place.folder)),
        protocol=protocol.name,
        spec=source_name(protocol),
        sha256=protocol.source.sha256,
        processes=processes,
        imports="\n".join(f"from {modules[kind]} import PROCESS as {name}" for kind, name in processes.items()),
        founders=next((kind_of(variable.type) for variable in find_founder_variables(protocol)), ""),
    )


def _name_processes(protocol: Protocol) -> dict[str, str]:
    names: dict[str, str] = {}
    for kind in protocol.kinds:
        names[kind.name] = allocate_name(kind.name.upper(), {*OWN, *names.values()})
    return names


def _describe_steps(protocol: Protocol, steps: Steps) -> ListedSteps:
    points = sum(not point.unreachable for point in protocol.points)
    return ListedSteps(
        count=len(steps.lines),
        sizes=describe_sizes(steps.sizes),
        states=f"all {steps.states} states"
        if steps.is_complete
        else f"the first {steps.states} states that a search finds",
        points=points - len(steps.missing),
        all_points=points,
        missing=tuple(map(escape_docstring, steps.missing)),
    )


def _build_value_strategies(protocol: Protocol) -> Strategies:
    processes = _name_processes(protocol)
    sizes = _list_sizes(protocol)
    durable = {
        kind.name: [attribute_name(variable.name) for variable in kind.variables if variable.durable]
        for kind in protocol.kinds
    }
    return Strategies(
        examples=EXAMPLES,
        sizes=tuple(map(json.dumps, sizes)),
        sizes_said=describe_sizes(sizes),
        durable={
            kind: f"{{{', '.join(map(json.dumps, names))}}}" if names else "set()" for kind, names in durable.items()
        },
        states=tuple(
            ValueStrategy(kind.name, f"{processes[kind.name]}.state_type", _fields(kind)) for kind in protocol.kinds
        ),
        messages=tuple(
            ValueStrategy(
                message.name,
                f'{processes[message.receiver]}.message_types["{message.name}"]',
                {attribute_name(name): format_strategy(type_) for name, type_ in message.parameters},
            )
            for message in protocol.messages
        ),
        inputs=tuple(
            f'("{triggers.kind}", "{triggers.name}"): {triggers.arguments}'
            for triggers in _list_triggers(protocol)
            if triggers.is_input
        ),
    )


def _fields(kind: ProcessKind) -> dict[str, str]:
    """Return the source of a Hypothesis strategy for each field of a process's state."""
    timers = ", ".join(f'"{timer.name}"' for timer in kind.timers if timer.index is None)
    armed = f"st.frozensets(st.sampled_from([{timers}]))" if timers else "st.just(frozenset())"
    return {
        **{attribute_name(variable.name): format_strategy(variable.type) for variable in kind.variables},
        "armed": armed,
    }


def _build_run_strategies(protocol: Protocol) -> RandomRunSettings:
    faults = find_allowed_faults(protocol)
    triggers = _list_triggers(protocol)
    timers = [timer for kind in protocol.kinds for timer in kind.timers]
    shortest = max(min((timer.low for timer in timers), default=100), 2)
    longest = min(max((timer.high for timer in timers), default=100), LONG_TIMER_FACTOR * shortest)
    return RandomRunSettings(
        count=RUNS,
        fewest=FEWEST,
        most=FAULTS,
        told=(
            *faults.told,
            *(
                f"the application triggers the input `{trigger.name}` of a {trigger.kind}"
                for trigger in triggers
                if trigger.is_input
            ),
            *(f"a {trigger.kind} performs the action `{trigger.name}`" for trigger in triggers if not trigger.is_input),
        ),
        words=faults.words,
        limits=faults.limits,
        asks=tuple(f'("{trigger.kind}", "{trigger.name}", {trigger.arguments})' for trigger in triggers),
        asks_name_processes=any("processes" in trigger.arguments for trigger in triggers),
        may_pause=faults.paused,
        may_drift=faults.drift,
        may_lose=protocol.network.loss,
        may_duplicate=protocol.network.duplication,
        keeps_order=not protocol.network.reordering,
        shortest=shortest / 1000,
        longest=max(longest, shortest) / 1000,
    )


@dataclass(frozen=True)
class _Trigger:
    """An input or action of a process type, with a strategy for its arguments."""

    kind: str
    name: str
    arguments: str
    is_input: bool


def _list_triggers(protocol: Protocol) -> list[_Trigger]:
    triggers = {}
    for handler in protocol.handlers:
        event = handler.event
        if isinstance(event, OnInput | OnAction):
            parameters = event.parameters if isinstance(event, OnInput) else ()
            arguments = f"st.tuples({', '.join(format_strategy(parameter.type) for parameter in parameters)})"
            triggers[handler.kind, event.name] = _Trigger(
                handler.kind, event.name, arguments, isinstance(event, OnInput)
            )
    return list(triggers.values())


def _list_sizes(protocol: Protocol) -> list[dict[str, int]]:
    """Return the cluster sizes that occur in the spec's checks."""
    sizes = sorted({size for check in protocol.checks for row in check.rows for size in row.sizes})
    return [{kind.name: count for kind, count in zip(protocol.kinds, size, strict=True)} for size in sizes]


def describe_sizes(sizes: Sequence[Mapping[str, int]]) -> str:
    """Format cluster sizes, as in `3, 4 or 5 nodes` or `2 clients and 1 service, or 3 clients and 1 service`."""
    last = " and ".join(f"{count} {kind}{'' if count == 1 else 's'}" for kind, count in sizes[-1].items())
    if len(sizes) == 1:
        return last
    if len(sizes[-1]) == 1:
        return ", ".join(str(count) for size in sizes[:-1] for count in size.values()) + f" or {last}"
    return ", ".join(describe_sizes([size]) for size in sizes[:-1]) + f", or {last}"


def _wrap_text(text: str) -> str:
    """Wrap paragraphs and list items to one width. Indented paragraphs are left unchanged."""
    paragraphs = (part.strip("\n").split("\n") for part in text.split("\n\n") if part.strip())
    return "\n\n".join("\n".join(_wrap_paragraph(paragraph)) for paragraph in paragraphs)


def _wrap_paragraph(paragraph: list[str]) -> Iterator[str]:
    if paragraph[0].startswith(" "):
        yield from paragraph
    elif paragraph[0].startswith("- "):
        yield from (fill_docstring(line, QUOTE_COLUMNS, indent="  ") for line in paragraph)
    else:
        yield fill_docstring(" ".join(paragraph), QUOTE_COLUMNS)


def _serialize_steps(protocol: Protocol, steps: Steps) -> str:
    """Serialize the steps as JSON lines, after a header that identifies the spec."""
    header = {
        "oneleader-steps": VERSION,
        "emitted": f"from {source_name(protocol)} by Oneleader",
        "protocol": protocol.name,
        "spec_sha256": protocol.source.sha256,
        "sizes": steps.sizes,
        "steps": len(steps.lines),
        "states": steps.states,
        "not_taken": steps.missing,
    }
    return "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in (header, *steps.lines))


TEMPLATES = create_environment("oneleader.codegen.testing")
TEMPLATES.filters["filled"] = _wrap_text
