"""Recognize a register by the names of its input and its variables."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from oneleader.runtime.protocol.process import Process

BUILT_IN_IDENTITY: Final = "1:f2aa8a6238e15860132678e133153792f7d3b451e3d258e893a9ea972efa6694"
"""The identity of `production_register`, whose rule for a lost disk is model-checked."""
WRITE: Final = "write"
COMMITTED: Final = "committed"
POSITION: Final = ("term", "version")
"""The fields that order the entries."""


@dataclass(frozen=True)
class Layout:
    """The names of a register's parts.

    Attributes:
        stored: The durable record that holds the latest entry.
        fields: The fields of an entry, other than its position.
        parameters: The parameters of the input `write`, other than the version.
    """

    stored: str
    fields: tuple[str, ...]
    parameters: tuple[str, ...]

    @property
    def variables(self) -> tuple[str, ...]:
        """The durable variables of the entry, beginning with its position."""
        return tuple(f"{self.stored}_{field}" for field in (*POSITION, *self.fields))


def match_layout(
    durable: Collection[str], outputs: Sequence[str], parameters: Mapping[str, Sequence[str]]
) -> Layout | None:
    """Return the layout if there is an input `write(version, ...)`, and an output `committed` with a durable twin."""
    committed = [name.removeprefix(f"{COMMITTED}_") for name in outputs if name.startswith(f"{COMMITTED}_")]
    first, *written = parameters.get(WRITE) or ("",)
    records = {name.removesuffix("_version") for name in durable} - {COMMITTED}
    twins = [record for record in records if all(f"{record}_{field}" in durable for field in POSITION)]
    if first != "version" or not written or not set(POSITION) <= set(committed) or len(twins) != 1:
        return None
    fields = tuple(field for field in committed if field not in POSITION and f"{twins[0]}_{field}" in durable)
    return Layout(twins[0], fields, tuple(written)) if fields else None


def find_layout(process: Process[Any, Any]) -> Layout | None:
    """Return the layout of the process's register, or None if it has none."""
    return match_layout(process.durable, process.outputs, process.parameters)


def describe_missing_register(protocol: str) -> str:
    return (
        f"{protocol} has no register, which needs the input `write(version, ...)`, the output `committed` and a "
        "durable entry, as in production_register"
    )


def find_restorable_layout(process: Process[Any, Any]) -> Layout | None:
    """Return the layout of a register whose entry has to be restored after a lost disk."""
    layout, restored = find_layout(process), process.rejoining.restored if process.rejoining else {}
    return layout if layout is not None and set(layout.variables) <= restored.keys() else None


def restores_itself(process: Process[Any, Any]) -> bool:
    """Return whether a node takes its peers' entry without being told to. An edit may have other rules."""
    return BUILT_IN_IDENTITY in process.spec and find_restorable_layout(process) is not None
