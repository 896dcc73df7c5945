"""The refinement mapping from a spec to its abstract spec (the core)."""

from collections.abc import Iterator, Mapping
from typing import assert_never

from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.constants import find_cluster_wide_construct
from oneleader.spec.analysis.identity import type_form
from oneleader.spec.analysis.input_flow import find_nat_parameters
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.indexed_timers import find_indexed_timer
from oneleader.spec.protocol import Protocol


class RefinementMappingError(Exception):
    """No refinement mapping can be built. `reasons` lists the problems."""

    def __init__(self, reasons: tuple[str, ...]) -> None:
        super().__init__("; ".join(reasons))
        self.reasons = reasons


@immutable
class Pair:
    """A spec, its core and the refinement mapping.

    `mapping` maps each (process type, variable) of the core to an expression over a process of the full spec.
    """

    full: Protocol
    core: Protocol
    mapping: Mapping[tuple[str, str], ir.Expression]

    def sizes(self, size: int) -> tuple[int, ...]:
        """Return the sizes of a model with `size` processes of each type."""
        return (size,) * len(self.full.kinds)

    def declares_message(self, message: str) -> bool:
        """Return whether the core declares a message."""
        return any(declared.name == message for declared in self.core.messages)

    def may_suffer(self, fault: ir.Fault, step: str) -> bool:
        """Return whether a fault of the core can match the step named `step`.

        An unbounded fault can match any step. A bounded one can match only the same fault, and only if the full spec
        allows it at most as often.
        """
        limits = [declared.up_to for declared in self.full.faults if declared.kind is fault.kind]
        counted = step == fault.kind.value and None not in limits
        return fault.up_to is None or (counted and sum(limit or 0 for limit in limits) <= fault.up_to)


def build_refinement_mapping(full: Protocol, core: Protocol) -> Pair:
    """Build the refinement mapping from `full` to `core`.

    Each variable of the core maps to the variable of the same name, unless the spec's `refines` declaration for this
    core maps it explicitly.

    Raises:
        RefinementMappingError: The specs are incompatible, or the mapping is incomplete or ill-typed.
    """
    if timer := find_indexed_timer(full) or find_indexed_timer(core):
        raise RefinementMappingError((f"`refines` does not support indexed timers, such as `{timer.name}`",))
    if reasons := tuple(_find_incompatibilities(full, core)):
        raise RefinementMappingError(reasons)
    seen: dict[tuple[str, str], ir.Expression] = {
        (kind.name, item.name): ir.Read(ir.Self(types.ProcessType(kind.name)), item.name, item.type)
        for kind in full.kinds
        for item in kind.variables
    }
    core_variables = {(kind.name, item.name): item for kind in core.kinds for item in kind.variables}
    explicit = full.refines.seen if full.refines is not None and full.refines.core == core.name else ()
    seen |= {(item.kind, item.variable): item.value for item in explicit}
    problems = [
        f"{core.name} has no `{item.variable}`" for item in explicit if (item.kind, item.variable) not in core_variables
    ]
    for key, variable in core_variables.items():
        if key not in seen:
            problems.append(
                f"{full.name} has no `{variable.name}`; map it with `refines {core.name}, {variable.name} = ...`"
            )
        elif not _is_compatible(seen[key].type, variable.type):
            problems.append(f"`{variable.name}` is `{variable.type}` in {core.name}, but `{seen[key].type}` here")
        elif variable.given is not None:
            value = seen[key]
            own = full.kind(key[0]).variable(value.variable) if isinstance(value, ir.Read) else None
            if own is None or (own.given, type_form(own.type)) != (variable.given, type_form(variable.type)):
                problems.append(f"`{variable.name}` is `given` in {core.name}; declare it the same way in {full.name}")
    if problems:
        raise RefinementMappingError(tuple(problems))
    return Pair(full, core, {key: seen[key] for key in core_variables})


def _find_incompatibilities(full: Protocol, core: Protocol) -> Iterator[str]:
    for item in (full, core):
        if item.timed:
            yield f"{item.name} is `timed`, and refinement does not support timed specs"
        for (_, name), parameter in find_nat_parameters(item).items():
            line = parameter.span.line
            yield f"{item.name} has the `nat` input parameter `{name}` (line {line}), which refinement does not support"
        if (found := find_cluster_wide_construct(item)) is not None:
            yield f"{item.name} has {found[0]} (line {found[1].span.line}), which refinement does not support"
    if not core.network.is_growing_set:
        yield f"the network of {core.name} needs `duplication, reordering`, so that it can match any delivery"
    if core.leader is not None and (full.leader is None or full.leader.kind != core.leader.kind):
        yield f"{core.name} declares a `leader` for {core.leader.kind}; declare one in {full.name} too"
    if {kind.name for kind in full.kinds} != {kind.name for kind in core.kinds}:
        yield "their process types differ; give them the same names"
        return
    for kind in core.kinds:
        yield from _check_timers(kind, full.kind(kind.name), core.name)
    known = {message.name: message for message in core.messages}
    for message in full.messages:
        forms = [
            (item.sender, item.receiver, [type_form(of) for _, of in item.parameters])
            for item in (message, known.get(message.name, message))
        ]
        if forms[0] != forms[1]:
            yield (
                f"`{message.name}` is declared differently in {core.name}; make the declarations match, or rename one"
            )


def _check_timers(kind: ir.ProcessKind, own: ir.ProcessKind, core: str) -> Iterator[str]:
    for timer in kind.timers:
        if all(candidate.name != timer.name for candidate in own.timers):
            yield f"the timer `{timer.name}` exists only in {core}; replace it there with an `action`"


def _is_compatible(actual: types.Type, expected: types.Type) -> bool:
    """Return whether values of type `actual` could have type `expected`. The proof checks that they really do."""
    match expected:
        case types.OptionType(inner):
            return _is_compatible(actual.of if isinstance(actual, types.OptionType) else actual, inner)
        case types.MapType(key, inner):
            return isinstance(actual, types.MapType) and actual.key == key and _is_compatible(actual.value, inner)
        case types.NatType() | types.IntType() | types.NumberType():
            return types.is_number(actual)
        case types.EnumType():
            return isinstance(actual, types.EnumType)
        case types.BoolType() | types.ProcessType() | types.SetType():
            return actual == expected
        case _:
            assert_never(expected)
