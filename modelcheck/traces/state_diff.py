"""Describe the differences between two states as text."""

from collections.abc import Iterator

from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.semantics.reference import process_state
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.traces.compound_values import merge_compound_values
from oneleader.spec.formatting.show import show_value
from oneleader.spec.lowering.clocks import list_unwritten_variables
from oneleader.spec.types import MapType, Type, Value


def describe_changes(model: Model, before: State, after: State, *, named: bool = False) -> Iterator[str]:
    """Yield a description of each change to the processes' local state.

    Changes are prefixed with the process name if several processes changed or if `named` is true.
    """
    differing = [
        name
        for names in model.names
        for name in names
        if process_state(model, before, name) != process_state(model, after, name)
    ]
    for name in differing:
        prefix = "" if len(differing) == 1 and not named else f"{name}."
        kind = model.protocol.kind(name.kind)
        old, new = process_state(model, before, name), process_state(model, after, name)
        hidden = list_unwritten_variables(model.protocol, kind)
        visible = [
            (variable, old_value, new_value)
            for variable, old_value, new_value in zip(kind.variables, old.values, new.values, strict=True)
            if variable.name not in hidden
        ]
        before_and_after = (
            merge_compound_values((item.name, item.type, old_value, item.part) for item, old_value, _ in visible),
            merge_compound_values((item.name, item.type, new_value, item.part) for item, _, new_value in visible),
        )
        non_compound = {
            item.name: (item.type, old_value, new_value) for item, old_value, new_value in visible if item.part is None
        }
        for (label, old_text), (_, new_text) in zip(*before_and_after, strict=True):
            if label in non_compound:
                value_type, old_value, new_value = non_compound[label]
                yield from (
                    prefix + change for change in _describe_value_changes(label, old_value, new_value, value_type)
                )
            elif old_text != new_text:
                yield f"{prefix}{label} {old_text} -> {new_text}"
        if named and old.up != new.up:
            yield f"{name} {'up -> down' if old.up else 'down -> up'}"
        for timer in list_timers(model, kind.name):
            if timer.is_armed(old) != timer.is_armed(new):
                yield f"{prefix}{timer.label} {'armed' if timer.is_armed(new) else 'disarmed'}"


def _describe_value_changes(label: str, old: Value, new: Value, value_type: Type) -> Iterator[str]:
    if old == new:
        return
    if isinstance(value_type, MapType):
        for key, (old_entry, new_entry) in enumerate(zip(old, new, strict=True)):
            yield from _describe_value_changes(
                f"{label}[{show_value(key, value_type.key)}]", old_entry, new_entry, value_type.value
            )
    else:
        yield f"{label} {show_value(old, value_type)} -> {show_value(new, value_type)}"
