"""Keep a node that has rejoined out of leadership until it has the values that only its application knows.

No peer can tell such a node that it was under maintenance, for example. It may vote, because it rejoins by itself only
if its votes do not depend on these values.
"""

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from typing import Any, Final, get_args

import msgspec

from oneleader.runtime.cluster.rejoin.abstention import Abstainer
from oneleader.runtime.cluster.rejoin.restored_values import convert_values
from oneleader.runtime.persistence.storage import DurableStore, StorageError
from oneleader.runtime.protocol.process import Name, Rejoining
from oneleader.runtime.protocol.steps import Impossible
from oneleader.runtime.replica.replica import Replica

ROW: Final = "not supplied"
"""The name of the stored field. It cannot clash with a protocol field, because those contain no spaces."""
STORED = msgspec.msgpack.Decoder(tuple[str, ...])


class SuppliedValues:
    """The variables that one node has lost, and that no input or confirmation has set since.

    `changed` is called when `missing` has changed.
    """

    def __init__(
        self,
        variables: Rejoining,
        replica: Replica,
        abstainer: Abstainer,
        store: DurableStore,
        changed: Callable[[], None],
    ) -> None:
        self._supplied, self._replica, self._abstainer = variables.supplied, replica, abstainer
        self._store, self._changed = store, changed
        stored = STORED.decode(fields[ROW]) if ROW in (fields := store.load()) else ()
        self.missing = tuple(name for name in stored if name in self._supplied)
        replica.on_request = self._handle_input

    def forget(self) -> None:
        """Record that all values are lost. Call this before the node rejoins. May raise `StorageError`."""
        self._set_missing(self._supplied)

    def _handle_input(self, name: str, arguments: tuple[Any, ...], is_taken: bool) -> None:
        """Count an input that was taken, or that was disabled and names or would set the value which the node has."""

        def supplies(variable: str) -> bool:
            return name in self._supplied[variable][1] and (
                is_taken
                or getattr(self._replica.state, variable) in arguments
                or self._would_restore(name, arguments, variable)
            )

        try:
            self._set_missing(variable for variable in self.missing if not supplies(variable))
        except StorageError as error:
            self._replica.stop(error)

    def _would_restore(self, name: str, arguments: tuple[Any, ...], variable: str) -> bool:
        """Return whether an input would set a variable to its present value if it had another, as `unbench()` does."""
        replica, allowed = self._replica, self._supplied[variable][0]
        value = getattr(replica.state, variable)
        kind = next(field.type for field in msgspec.structs.fields(replica.state) if field.name == variable)
        if kind is bool:
            others: Iterable[object] = (not value,)
        elif kind is int:
            others = (other for other in (value - 1, value + 1) if allowed is None or other in allowed)
        else:
            others = (word for word in get_args(kind) if isinstance(word, str))
        for other in others:
            state = msgspec.structs.replace(replica.state, **{variable: other})
            with suppress(Impossible):
                step = replica.process.inputs[name](replica.me, replica.everyone, state, *arguments)
                if step is not None and getattr(step.state, variable) == value:
                    return True
        return False

    def confirm(self, members: Iterable[Name], values: Mapping[str, object]) -> None:
        """Store a value for every missing variable. May raise `ValueError` or `StorageError`."""
        ranges = {name: kind[0] for name, kind in self._supplied.items() if name in values or name in self.missing}
        parsed = convert_values(self._replica.process, members, values, ranges, self.missing)
        if any(getattr(self._replica.state, name) != value for name, value in parsed.items()):
            self._abstainer.resume(parsed)
        if self._replica.failure is None:
            self._set_missing(())

    def _set_missing(self, names: Iterable[str]) -> None:
        if (missing := tuple(names)) != self.missing:
            self._store.store({ROW: msgspec.msgpack.encode(missing)})
            self.missing = missing
            self._changed()

    def explain(self) -> str | None:
        """Return why the node must not lead and what to do, as a clause that follows "because", or None."""
        if not self.missing:
            return None
        inputs = dict.fromkeys(" or ".join(f"`{name}`" for name in self._supplied[lost][1]) for lost in self.missing)
        return (
            f"it has lost {' and '.join(f'`{name}`' for name in self.missing)} with its disk. Call "
            f"{' and '.join(inputs)}, or run `confirm-restored CONFIG "
            f"{' '.join(f'{name}=VALUE' for name in self.missing)}`"
        )
