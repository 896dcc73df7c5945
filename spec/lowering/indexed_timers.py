"""Translate each indexed timer, which has one element for each process of a type, into constructs that exist already.

`timer session: map from client to 6 s` becomes:
    - The volatile variable `armed_session: map from client to bool`. `reset session[c]` and `stop session[c]` assign an
      entry, and `armed(session[c])` reads one.
    - The plain timer `session`, which is armed whenever its process is up.
    - One handler for that timer. It chooses an armed element, disarms it, and runs the first written handler whose
      guard holds. While no element is armed, there is nothing to choose, so the timeout is no step.

An engine that ignores durations therefore needs no code for indexed timers. `spec.lowering.clocks` gives each element a
clock, and `modelcheck.semantics.timers` lists the elements for code that shows timers or keeps their durations.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

from oneleader.spec import protocol as ir
from oneleader.spec.lowering.clock_limits import name_clock_variable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Span
from oneleader.spec.syntax import Word
from oneleader.spec.traversal import transform_tree, walk_with_callees
from oneleader.spec.types import BOOL, MapType, ProcessType, SetType, Type, kind_of

type CreateLocal = Callable[[Word, Type], ir.Local]


def name_armed_variable(timer: str) -> str:
    """Return the name of the map that records which elements of an indexed timer are armed."""
    return f"armed_{timer}"


def find_indexed_timer(protocol: Protocol) -> ir.Timer | None:
    """Return the first indexed timer, for a command that refuses them."""
    return next((timer for kind in protocol.kinds for timer in kind.timers if timer.index is not None), None)


def set_element(timer: str, key: ir.Expression, span: Span, *, is_armed: bool) -> ir.Assign:
    """Return the translation of `reset timer[key]` or `stop timer[key]`."""
    return ir.Assign(name_armed_variable(timer), key, ir.Constant(is_armed, BOOL, span), span)


def find_reset_timers(protocol: Protocol, kind: str, code: object) -> set[str]:
    """Return the timers that some code of a process type resets, or of which it resets an element."""
    declared = protocol.kind(kind)
    indexed = {variable.name: variable.arms for variable in declared.variables if variable.arms is not None}
    timers = set()
    for node in walk_with_callees(protocol, code):
        match node:
            case ir.Reset(timer) if timer not in indexed.values():
                timers.add(timer)
            case ir.Assign(variable, _, ir.Constant(True)) if variable in indexed:
                timers.add(indexed[variable])
            case _:
                pass
    return timers


def get_index(protocol: Protocol, handler: ir.Handler) -> ir.Local | None:
    """Return the local that holds the index, if this is the translated handler of an indexed timer."""
    if isinstance(handler.event, ir.OnTimeout) and protocol.kind(handler.kind).timer(handler.event.timer).index:
        return handler.choices[0].local
    return None


def list_written_handlers(protocol: Protocol) -> list[tuple[str, ir.Handler | ir.Arm]]:
    """Return the handlers that stand in the text, each after its process type. Some have become branches."""
    added = {timer.span for kind in protocol.kinds for timer in kind.timers if timer.index is not None}
    written: list[tuple[str, ir.Handler | ir.Arm]] = []
    for handler in (handler for handler in protocol.handlers if handler.span not in added):
        last = handler.body[-1] if get_index(protocol, handler) is not None else None
        parts = last.arms if isinstance(last, ir.If) and last.span == handler.span else (handler,)
        written += [(handler.kind, part) for part in parts]
    return written


def lower_indexed_timers(protocol: Protocol, create_local: CreateLocal) -> Protocol:
    """Translate the declarations, handlers and queries. The type checker has already used `set_element`."""
    if find_indexed_timer(protocol) is None:
        return protocol
    handlers, points = list(protocol.handlers), list(protocol.points)

    def add_point(label: str, span: Span) -> int:
        points.append(ir.CoveragePoint(label, True, span))
        return len(points) - 1

    for kind in protocol.kinds:
        for timer in (timer for timer in kind.timers if timer.index is not None):
            written = [item for item in handlers if (item.kind, item.event) == (kind.name, ir.OnTimeout(timer.name))]
            position = handlers.index(written[0]) if written else len(handlers)
            handlers = [item for item in handlers if item not in written]
            handlers.insert(position, _merge_handlers(protocol, kind.name, timer, written, create_local, add_point))
            start = next((item for item in handlers if (item.kind, item.event) == (kind.name, ir.OnStart())), None)
            if start is None:
                point = add_point(f"a {kind.name} starts", timer.span)
                handlers.append(start := ir.Handler(kind.name, ir.OnStart(), None, (), point, timer.span))
            handlers[handlers.index(start)] = replace(start, body=(ir.Reset(timer.name, start.span), *start.body))
    kinds = tuple(replace(kind, variables=(*kind.variables, *_declare_maps(kind))) for kind in protocol.kinds)
    parts = {name: getattr(protocol, name) for name in ("definitions", "leader", "properties", "refines")}
    parts = {name: transform_tree(part, _lower_query) for name, part in parts.items()}
    return replace(protocol, kinds=kinds, handlers=tuple(handlers), points=tuple(points), **parts)


def _declare_maps(kind: ir.ProcessKind) -> Iterator[ir.Variable]:
    for timer in kind.timers:
        if timer.index is not None:
            type_ = MapType(ProcessType(timer.index), BOOL)
            yield ir.Variable(name_armed_variable(timer.name), type_, False, False, timer.span, arms=timer.name)


def _read_element(process: ir.Expression, timer: str, key: ir.Expression, span: Span) -> ir.Entry:
    type_ = MapType(ProcessType(kind_of(key.type)), BOOL)
    return ir.Entry(ir.Read(process, name_armed_variable(timer), type_, span, timer), key, BOOL, span)


def _lower_query(node: Any) -> Any:
    if isinstance(node, ir.IsArmed) and node.key is not None:
        return _read_element(node.process, node.timer, node.key, node.span)
    return node


def _merge_handlers(
    protocol: Protocol,
    kind: str,
    timer: ir.Timer,
    written: list[ir.Handler],
    create_local: CreateLocal,
    add_point: Callable[[str, Span], int],
) -> ir.Handler:
    """Return the one handler of an indexed timer. The written ones become branches, and keep their coverage points."""
    assert timer.index is not None
    type_, span = ProcessType(timer.index), written[0].span if written else timer.span
    bound = [local for item in written if isinstance(item.event, ir.OnTimeout) and (local := item.event.index)]
    index = bound[0] if bound else create_local(Word("index", span), type_)
    identities = {local.identity for local in bound}

    def rebind(node: Any) -> Any:
        is_index = isinstance(node, ir.Local) and node.identity in identities
        return replace(index, span=node.span) if is_index else node

    each = create_local(Word("each", span), type_)
    is_armed = _read_element(ir.Self(ProcessType(kind), span), timer.name, each, span)
    armed = ir.Comprehension(each, ir.Everyone(SetType(type_), span), is_armed, SetType(type_), span)
    fire = (
        ir.Choose(index, armed, span),
        ir.Reset(timer.name, span),
        set_element(timer.name, index, span, is_armed=False),
    )
    if len(written) == 1 and written[0].guard is None:
        point, body = written[0].point, written[0].body
    else:
        point = add_point(protocol.points[written[0].point].label if written else f"{timer.name} fires", span)
        arms = tuple(ir.Arm(item.guard, item.body, item.point, item.span) for item in written)
        body = (ir.If(arms, span),) if arms else ()
    return ir.Handler(kind, ir.OnTimeout(timer.name), None, (*fire, *transform_tree(body, rebind)), point, span)


def restore_indexed_timers(expression: ir.Expression, protocol: Protocol) -> ir.Expression:
    """Return an expression about a translated protocol as a spec would write it."""
    indexed = [(kind.name, timer.name) for kind in protocol.kinds for timer in kind.timers if timer.index is not None]
    maps = {(kind, name_armed_variable(timer)): timer for kind, timer in indexed}
    clocks = {(kind, name_clock_variable(timer)): timer for kind, timer in indexed if protocol.clocks is not None}

    def restore(node: Any) -> Any:
        match node:
            case ir.Entry(ir.Read(process, name), key) if timer := maps.get((kind_of(process.type), name)):
                return ir.IsArmed(process, timer, node.span, key=key)
            case ir.Entry(ir.Read(process, name), key) if timer := clocks.get((kind_of(process.type), name)):
                return ir.ElapsedTicks(process, timer, node.type, node.span, key)
            case ir.IsArmed(process, timer, key=None) if (kind_of(process.type), timer) in indexed:
                return ir.IsUp(process, node.span)
            case _:
                return node

    restored: ir.Expression = transform_tree(expression, restore) if indexed else expression
    return restored
