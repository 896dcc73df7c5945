"""Render the deployment files for a wheel from templates. Users are expected to edit them."""

import json
import re
import textwrap
from collections.abc import Mapping, Sequence
from itertools import chain, count

from oneleader.codegen.python.module import Module
from oneleader.codegen.python.names import attribute_name
from oneleader.codegen.python.wheel import Wheel
from oneleader.codegen.templates import create_environment
from oneleader.spec.analysis.constants import list_size_assumptions
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import GivenConstraint, OnAction, Protocol, Variable
from oneleader.spec.types import BoolType, EnumType, IntType, Value, kind_of

DEFAULT_REPLICAS = 3
"""The number of processes to deploy of a type that is not a singleton."""
PORT, HTTP_PORT = 7000, 8000
FILES = {
    "node.example.toml": "node.example.toml.j2",
    "compose.node.toml": "compose.node.toml.j2",
    "Dockerfile": "Dockerfile.j2",
    "compose.yaml": "compose.yaml.j2",
    "kubernetes.yaml": "kubernetes.yaml.j2",
    "{app}.service": "systemd.service.j2",
    "prometheus-alerts.yaml": "prometheus-alerts.yaml.j2",
    "grafana-dashboard.json": "grafana-dashboard.json.j2",
}

NOT_TEXT_IN_YAML = re.compile(r"y|n|yes|no|on|off|true|false|null|[0-9].*")
"""The host names that a reader of YAML may take for a boolean, nothing, a number or a date."""

TEMPLATES = create_environment("oneleader.codegen.deployment")
TEMPLATES.filters["scalar"] = lambda name: json.dumps(name) if NOT_TEXT_IN_YAML.fullmatch(name) else name
TEMPLATES.filters["comment"] = lambda text: textwrap.fill(text, 116, initial_indent="# ", subsequent_indent="# ")

type Examples = Mapping[tuple[str, str], Sequence[Value]]
"""A value for each process, by the process type and the name of a `given` constant."""


@immutable
class Group:
    """The processes of one type: their number, the name of their StatefulSet, and the prefix of their host names."""

    kind: str
    count: int
    set: str
    host: str


@immutable
class Timer:
    """A timer of a process type, with its duration in the spec."""

    name: str
    lasts: str
    kind: str


@immutable
class NodeRules:
    """What the runtime will require of the nodes of a spec."""

    bootstrap: str | None
    """The default of the setting `bootstrap`, or None if the nodes have no state whose loss they must notice."""
    overlap: str
    """Why the nodes cannot guarantee one leader at a time, or an empty string if they can."""


@immutable
class Deployment:
    """The variables of the deployment templates."""

    app: str
    command: str
    package: str
    groups: tuple[Group, ...]
    me: str
    """The name of one node, for use in examples."""
    timers: tuple[Timer, ...]
    founders: str
    """The list of initial members as text, or an empty string if membership is fixed."""
    given: tuple[str, ...]
    """A line of TOML with example values for each `given` constant. Only the local trial uses it as it is."""
    actions: str
    """The list of the spec's actions as text, or an empty string if it has none."""
    bootstrap: str | None
    overlap: str
    port: int = PORT
    http_port: int = HTTP_PORT


def render_deployment(
    protocol: Protocol, wheel: Wheel, rules: NodeRules, examples: Examples | None = None
) -> tuple[Module, ...]:
    """Render all deployment files. `examples` replaces the default values of the `given` constants."""
    app = to_host_name(wheel.name)
    groups = list_groups(protocol, app)
    timers = (
        Timer(declared.name, _format_duration(declared.low, declared.high), kind.name)
        for kind in protocol.kinds
        for declared in kind.timers
    )
    names = [
        f"{group.kind}{number}"
        for declared in find_founder_variables(protocol)[:1]
        for group in groups
        for number in range(1, group.count + 1)
        if group.kind == kind_of(declared.type)
    ]
    founders = json.dumps(names) if names else ""
    me = f"{groups[0].kind}1"
    given = _format_given(protocol, groups, examples or {})
    events = (handler.event for handler in protocol.handlers)
    spontaneous = list(dict.fromkeys(event.name for event in events if isinstance(event, OnAction)))
    actions = json.dumps(spontaneous) if spontaneous else ""
    context = vars(
        Deployment(app, wheel.name, wheel.package, groups, me, tuple(timers), founders, given, actions, **vars(rules))
    )
    return tuple(
        Module(name.format(app=app), TEMPLATES.get_template(template).render(context))
        for name, template in FILES.items()
    )


def _format_given(protocol: Protocol, groups: tuple[Group, ...], examples: Examples) -> tuple[str, ...]:
    entries: dict[str, list[str]] = {}
    for kind, group in zip(protocol.kinds, groups, strict=True):
        for constant in (variable for variable in kind.variables if variable.given):
            defaults = [_choose_example(constant, index) for index in range(group.count)]
            entries.setdefault(attribute_name(constant.name), []).extend(
                f"{kind.name}{number} = {json.dumps(value)}"
                for number, value in enumerate(examples.get((kind.name, constant.name), defaults), 1)
            )
    return tuple(f"given.{name} = {{ {', '.join(values)} }}" for name, values in entries.items())


def _choose_example(constant: Variable, index: int) -> bool | int | str:
    """Return a value of a `given` constant for the process `index`. Values differ only if they must."""
    offset = index if constant.given is GivenConstraint.DISTINCT else 0
    if isinstance(constant.type, BoolType):
        return bool(offset)
    if isinstance(constant.type, EnumType):
        return constant.type.values[offset % len(constant.type.values)]
    return constant.type.low + offset if isinstance(constant.type, IntType) else offset


def _format_duration(low: int, high: int) -> str:
    return f"{low} ms" if low == high else f"{low} ms .. {high} ms"


def list_groups(protocol: Protocol, app: str) -> tuple[Group, ...]:
    """Return a group for each process type.

    It has one process if every check has one, and otherwise `DEFAULT_REPLICAS`. If an assumption excludes some sizes,
    the numbers come from a check.
    """
    counts = _count_processes(protocol)
    several = len(counts) > 1
    hosts = choose_host_names(protocol)
    return tuple(
        Group(kind, count, f"{app}-{hosts[kind]}" if several else app, hosts[kind]) for kind, count in counts.items()
    )


def _count_processes(protocol: Protocol) -> Mapping[str, int]:
    rows = [size for check in protocol.checks for row in check.rows for size in row.sizes]
    if rows and list_size_assumptions(protocol):
        closest = min(rows, key=lambda sizes: abs(max(sizes) - DEFAULT_REPLICAS))
        return {kind.name: number for kind, number in zip(protocol.kinds, closest, strict=True)}
    return {
        kind.name: 1 if rows and all(size[number] == 1 for size in rows) else DEFAULT_REPLICAS
        for number, kind in enumerate(protocol.kinds)
    }


def choose_host_names(protocol: Protocol) -> dict[str, str]:
    """Return a distinct, valid host name for each process type. Not every type name is valid as a host name."""
    names: dict[str, str] = {}
    for kind in protocol.kinds:
        wanted = to_host_name(kind.name) or "process"
        candidates = chain((wanted,), (f"{wanted}-{number}" for number in count(2)))
        names[kind.name] = next(name for name in candidates if name not in names.values())
    return names


def to_host_name(name: str) -> str:
    """Convert a name to a valid host name."""
    return re.sub(r"[^a-z0-9]+", "-", name.lower()).strip("-")
