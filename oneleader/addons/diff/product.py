"""Build the product of two protocols, in which each process has the variables and timers of both.

The product is not meant to be run as an ordinary protocol, because both sides must handle every event;
`oneleader.addons.diff.c_model` arranges that. Its purpose is to let the existing code for state layout, packing and
symmetry work on pairs of states.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any

from oneleader.addons.diff.trace_inclusion import InclusionProblem, StatePair
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.semantics.model import Model, ProcessState, State
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import transform_tree, walk_nodes


@immutable
class ProductProtocol:
    """The product of two protocols.

    `model` contains both, and `other` is the second protocol with `prefix` added to its names. Its variables follow
    those of `subject`, except for the `shared` ones, which the environment controls.
    """

    problem: InclusionProblem
    model: Model
    other: Protocol
    prefix: str
    shared: frozenset[tuple[str, str]]

    @property
    def subject(self) -> Protocol:
        return self.problem.subject.protocol

    @cached_property
    def reductions(self) -> Reductions:
        """The state-space reductions for the product. A message is dead only if it is dead in both protocols."""
        kinds = zip(self.model.protocol.kinds, self.model.sizes, strict=True)
        symmetry = any(not kind.ordered and size > 1 for kind, size in kinds)
        if self.problem.idle is None:
            return Reductions(symmetry=symmetry)
        subject, other = self.problem.idle
        variables = (
            *subject.variables,
            *(
                replace(
                    item,
                    variable=self._rename_variable(item.kind, item.variable),
                    control=self._rename_variable(item.kind, item.control),
                )
                for item in other.variables
            ),
        )
        armed = subject.armed | {(kind, self.prefix + timer) for kind, timer in other.armed}
        other_tables = {
            table.kind: replace(
                table, variables=tuple(self._rename_variable(table.kind, item) for item in table.variables)
            )
            for table in other.messages
        }
        messages = tuple(
            item
            for table in subject.messages
            if table.kind in other_tables
            for item in (table, other_tables[table.kind])
        )
        return Reductions(symmetry, variables, armed, messages)

    def _rename_variable(self, kind: str, variable: str) -> str:
        """Return the product's name for a variable of the other protocol."""
        return variable if (kind, variable) in self.shared else self.prefix + variable

    def combine_states(self, both: StatePair) -> State:
        """Combine a pair of states into one state of the product."""
        processes = []
        for kind, others, ours in zip(
            self.problem.other.protocol.kinds, both.other.processes, both.subject.processes, strict=True
        ):
            own = [(kind.name, variable.name) not in self.shared for variable in kind.variables]
            processes.append(
                tuple(
                    ProcessState(
                        (*subject.values, *(value for value, is_own in zip(other.values, own, strict=True) if is_own)),
                        (*subject.armed, *other.armed),
                        subject.up,
                    )
                    for other, subject in zip(others, ours, strict=True)
                )
            )
        return both.subject._replace(processes=tuple(processes))

    def strip_bound_prefix(self, name: str) -> str:
        """Return a bound's name as the specs spell it, without the prefix."""
        return name.removeprefix(self.prefix)


def build_product(problem: InclusionProblem) -> ProductProtocol:
    other, subject = problem.other.protocol, problem.subject.protocol
    prefix = _choose_prefix(other, subject)
    shared = frozenset(
        (pause.kind, variable)
        for pause in (subject.clocks.pauses if subject.clocks is not None else ())
        for variable in (pause.variable, pause.lasted)
        if variable is not None
    )
    renamed = _prefix_names(other, prefix, shared, len(subject.points), 1 + _find_max_local_id(subject))
    kinds = tuple(
        replace(
            after,
            variables=(*after.variables, *(item for item in before.variables if (after.name, item.name) not in shared)),
            timers=(*after.timers, *before.timers),
        )
        for before, after in zip(renamed.kinds, subject.kinds, strict=True)
    )
    known = {message.name for message in subject.messages}
    protocol = replace(
        subject,
        kinds=kinds,
        messages=(*subject.messages, *(item for item in other.messages if item.name not in known)),
        definitions=(*subject.definitions, *renamed.definitions),
        procedures=(*subject.procedures, *renamed.procedures),
        handlers=(*subject.handlers, *renamed.handlers),
        points=(*subject.points, *other.points),
        leader=None,
        clocks=_merge_clocks(subject.clocks, renamed.clocks),
        written=None,
    )
    model = replace(problem.subject, protocol=protocol, caps=_merge_caps(problem, prefix, shared))
    return ProductProtocol(problem, model, renamed, prefix, shared)


def _choose_prefix(other: Protocol, subject: Protocol) -> str:
    """Return a prefix that keeps the other protocol's names from colliding with those of `subject`."""
    names = {
        name
        for kind in subject.kinds
        for part in (kind.variables, kind.timers)
        for name in (member.name for member in part)
    }
    names |= {definition.name for definition in subject.definitions} | {
        procedure.name for procedure in subject.procedures
    }
    prefix = "other_"
    while any(name.startswith(prefix) for name in names):
        prefix += "_"
    return prefix


def _find_max_local_id(protocol: Protocol) -> int:
    """Return the largest identity of a local variable in the protocol."""
    whole = (protocol.handlers, protocol.procedures, protocol.definitions, protocol.leader or ())
    return max((part.identity for part in walk_nodes(whole) if isinstance(part, ir.Local)), default=0)


def _prefix_names(
    protocol: Protocol, prefix: str, shared: frozenset[tuple[str, str]], points: int, locals_: int
) -> Protocol:
    """Prefix a protocol's names, except for messages, actions, inputs and variables that the environment controls."""

    def other(part: Any) -> Any:
        match part:
            case ir.Local(identity):
                return replace(part, identity=identity + locals_)
            case ir.Read(process, variable) if (getattr(process.type, "kind", ""), variable) not in shared:
                return replace(part, variable=prefix + variable)
            case ir.Assign(variable):
                return replace(part, variable=prefix + variable)
            case ir.Reset(timer, since=since):
                return replace(part, timer=prefix + timer, since=since and prefix + since)
            case ir.Stop(timer) | ir.IsArmed(_, timer) | ir.OnTimeout(timer):
                return replace(part, timer=prefix + timer)
            case ir.Apply(definition):
                return replace(part, definition=prefix + definition)
            case ir.Call(procedure):
                return replace(part, procedure=prefix + procedure)
            case ir.Definition(name) | ir.Procedure(name):
                return replace(part, name=prefix + name)
            case ir.Handler(point=point) | ir.Arm(point=point):
                return replace(part, point=point + points)
            case _:
                return part

    parts = transform_tree((protocol.handlers, protocol.procedures, protocol.definitions, protocol.leader), other)
    handlers, procedures, definitions, leader = parts
    return replace(
        protocol,
        kinds=tuple(_rename_kind(kind, prefix, shared) for kind in protocol.kinds),
        handlers=handlers,
        procedures=procedures,
        definitions=definitions,
        leader=leader,
        clocks=protocol.clocks and _prefix_clocks(protocol.clocks, prefix),
    )


def _rename_kind(kind: ir.ProcessKind, prefix: str, shared: frozenset[tuple[str, str]]) -> ir.ProcessKind:
    variables = (
        member if (kind.name, member.name) in shared else replace(member, name=prefix + member.name)
        for member in kind.variables
    )
    timers = (replace(member, name=prefix + member.name) for member in kind.timers)
    return replace(kind, variables=tuple(variables), timers=tuple(timers))


def _prefix_clocks(clocks: ir.Clocks, prefix: str) -> ir.Clocks:
    timers = (replace(clock, timer=prefix + clock.timer, variable=prefix + clock.variable) for clock in clocks.timers)
    return replace(clocks, timers=tuple(timers))


def _merge_clocks(subject: ir.Clocks | None, other: ir.Clocks | None) -> ir.Clocks | None:
    return None if subject is None or other is None else replace(subject, timers=(*subject.timers, *other.timers))


def _merge_caps(problem: InclusionProblem, prefix: str, shared: frozenset[tuple[str, str]]) -> Caps:
    """Merge the value limits of both models. A message argument is stored once, so it gets the larger limit."""
    other, subject = problem.other.caps, problem.subject.caps
    variables = {**subject.variables}
    for (kind, name), cap in other.variables.items():
        variables[kind, name if (kind, name) in shared else prefix + name] = cap
    arguments = dict(_merge_by_max(other.arguments, subject.arguments))
    values = {**other.representatives, **subject.representatives}
    return Caps(variables, arguments, 0, inputs={**other.inputs, **subject.inputs}, representatives=values)


def _merge_by_max(
    first: dict[tuple[str, int], int], second: dict[tuple[str, int], int]
) -> Iterator[tuple[tuple[str, int], int]]:
    for key in dict.fromkeys((*first, *second)):
        yield key, max(first.get(key, 0), second.get(key, 0))
