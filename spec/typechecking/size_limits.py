"""Limit the size that a spec would have if all definitions and procedures were inlined.

Inlining can be exponential: forty short definitions that each use the previous one twice are too large to check.
"""

from collections.abc import Iterator, Mapping
from graphlib import TopologicalSorter
from math import prod
from typing import get_args

from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Caps
from oneleader.spec.parsing.early_limits import (
    MAX_INLINED_DEPTH,
    MAX_NODES,
    WITH_CALLEES,
    report_too_deep_when_inlined,
    report_too_large,
)
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Span
from oneleader.spec.traversal import field_names, find_nodes
from oneleader.spec.typechecking.settings import MAX_SIZE
from oneleader.spec.types import SetType, count_of, is_nat

MAX_LOOP_DEPTH = 12
MAX_ITERATIONS = 10**9
"""The maximum number of iterations of nested loops over all processes. This many take about a second per state."""
LOOPS = (ir.Quantification, ir.Comprehension, ir.MessageQuantification, ir.LeaderQuantification, ir.For)
MAX_INPUT_COMBINATIONS = 10_000
"""The maximum number of argument combinations of one input, all of which the checker and simulator try."""


@immutable
class Extent:
    """The node count, nesting depth and loop nesting depth of a construct after inlining."""

    parts: int
    levels: int
    loops: int


_NOTHING = Extent(0, 0, 0)
_COUNTED_TYPES = frozenset(get_args(ir.Expression | ir.Statement))

type ExtentTable = Mapping[tuple[type, str], Extent]
"""The extents of definitions, keyed by `(Apply, name)`, and of procedures, keyed by `(Call, name)`."""


def measure_extent(whole: object, known: ExtentTable) -> Extent:
    """Measure a part of a protocol, including the definitions and procedures that it calls."""
    parts = levels = loops = 0
    stack = [(whole, 0, 0)]  # a part, and the numbers of levels and of loops around it
    while stack:
        part, level, loop = stack.pop()
        if type(part) in _COUNTED_TYPES:
            parts, level, loop = parts + 1, level + 1, loop + isinstance(part, LOOPS)
            callee = _NOTHING
            if isinstance(part, ir.Apply):
                callee = known[ir.Apply, part.definition]
            elif isinstance(part, ir.Call):
                callee = known[ir.Call, part.procedure]
            parts += callee.parts
            levels, loops = max(levels, level + callee.levels), max(loops, loop + callee.loops)
        children = part if isinstance(part, tuple) else [getattr(part, name) for name in field_names(type(part)) or ()]
        stack += [(child, level, loop) for child in children if isinstance(child, tuple) or field_names(type(child))]
    return Extent(parts, levels, loops)


def check_size_limits(protocol: Protocol) -> Iterator[Diagnostic]:
    """Yield an error for each size limit that the protocol exceeds. The protocol must be free of recursion."""
    for size, span in _iter_extents(protocol):
        yield from _check_extent(size, span)
    for handler in protocol.handlers:
        if isinstance(handler.event, ir.OnInput):
            yield from _check_input_domain(handler.event, handler.span)


def check_loop_cost(protocol: Protocol, processes: int) -> Iterator[Diagnostic]:
    """Yield an error for each loop nest that is too expensive to evaluate with this many processes of a kind."""
    if processes**MAX_LOOP_DEPTH <= MAX_ITERATIONS:
        return
    for size, span in _iter_extents(protocol):
        if processes**size.loops > MAX_ITERATIONS:
            message = f"{size.loops} nested quantifiers or loops are too many for {processes} processes"
            yield Diagnostic(
                "E0109",
                message,
                span,
                "too expensive to evaluate in every state",
                "use fewer processes, or less nesting",
            )


def _iter_extents(protocol: Protocol) -> Iterator[tuple[Extent, Span]]:
    """Yield the extent and location of each handler, property and assumption, and of the leader declaration."""
    known: dict[tuple[type, str], Extent] = {}
    for definition in protocol.definitions:  # Each definition is listed after those that it uses.
        known[ir.Apply, definition.name] = measure_extent(definition.body, known)
    calls = {
        procedure.name: {part.procedure for part in find_nodes(procedure.body, ir.Call)}
        for procedure in protocol.procedures
    }
    for name in TopologicalSorter(calls).static_order():
        known[ir.Call, name] = measure_extent(protocol.procedure(name).body, known)
    for handler in protocol.handlers:
        yield measure_extent((handler.guard, handler.body), known), handler.span
    for claim in protocol.properties:
        yield measure_extent((claim.expression, claim.then), known), claim.span
    for assumption in protocol.assumptions:
        yield measure_extent(assumption.expression, known), assumption.span
    if protocol.leader is not None:
        yield measure_extent(protocol.leader, known), protocol.leader.span


def _check_input_domain(event: ir.OnInput, span: Span) -> Iterator[Diagnostic]:
    # The number of sets and of `nat` values depends on the check, so they are counted when its models are built.
    counted = (item.type for item in event.parameters if not is_nat(item.type) and not isinstance(item.type, SetType))
    combinations = prod(count_of(type_, lambda _: MAX_SIZE) for type_ in counted)
    if combinations > MAX_INPUT_COMBINATIONS:
        message = f"`{event.name}` has {combinations:,} possible combinations of arguments"
        help = "the checker tries every combination, so use smaller ranges, or a `nat`, which each check bounds"
        yield Diagnostic("E0109", message, span, f"expected at most {MAX_INPUT_COMBINATIONS:,}", help)


def check_argument_counts(protocol: Protocol, sizes: tuple[int, ...], caps: Caps) -> Iterator[Diagnostic]:
    """Yield an error for each input that has too many combinations of arguments with these sizes and bounds."""
    counts = {kind.name: size for kind, size in zip(protocol.kinds, sizes, strict=True)}
    for handler in protocol.handlers:
        if not isinstance(event := handler.event, ir.OnInput):
            continue
        if (combinations := caps.count_calls(handler.kind, event, counts.__getitem__)) > MAX_INPUT_COMBINATIONS:
            message = f"`{event.name}` has {combinations:,} possible combinations of arguments in this check"
            bounds = ", ".join(f"{event.qualify(item)} <= 2" for item in event.parameters if is_nat(item.type))
            fix = f"store only the result of comparing a `nat` with a constant, or add `{bounds}` to the check"
            fix = fix if bounds else "check fewer processes"
            help = f"the checker tries every combination, so {fix}; `oneleader prove` covers all values"
            yield Diagnostic("E0109", message, handler.span, f"expected at most {MAX_INPUT_COMBINATIONS:,}", help)


def _check_extent(size: Extent, span: Span) -> Iterator[Diagnostic]:
    if size.parts > MAX_NODES:
        yield report_too_large(span)
    elif size.levels > MAX_INLINED_DEPTH:
        yield report_too_deep_when_inlined(span)
    elif size.loops > MAX_LOOP_DEPTH:
        message = f"more than {MAX_LOOP_DEPTH} nested quantifiers or loops, {WITH_CALLEES}"
        yield Diagnostic("E0109", message, span, "too expensive to evaluate in every state")
