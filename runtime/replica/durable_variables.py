"""Convert between the state of a process and the stored form of its durable variables."""

from collections.abc import Mapping
from typing import Any

from oneleader.runtime.protocol.process import Everyone, Process
from oneleader.runtime.protocol.wire import fields_of


class DurableVariables:
    """The durable variables of one process type."""

    def __init__(self, process: Process[Any, Any]) -> None:
        self._process = process
        self._fields = fields_of(process)

    def restore_state(self, everyone: Everyone, stored: Mapping[str, bytes]) -> Any:
        """Return the state to start in, with the durable variables restored from `stored`."""
        state = self._process.initial(everyone)
        durable_values = {name: self._fields.decoders[name](value) for name, value in stored.items()}
        if not durable_values:
            return state
        initial_values = {field: getattr(state, field) for field in state.__struct_fields__}
        return self._process.restarted(everyone, type(state)(**{**initial_values, **durable_values}))

    def encode_changes(self, before: Any, after: Any) -> dict[str, bytes]:
        """Return the encoded values of the variables that changed. May raise `NumberTooLargeError`."""
        changed: dict[str, bytes] = {}
        for name in self._process.durable:
            value = getattr(after, name)
            if value is not (old := getattr(before, name)) and value != old:
                changed[name] = self._fields.encode(value)
        return changed
