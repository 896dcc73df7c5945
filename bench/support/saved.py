"""Store the measurements of several specs in one file, so that some can be repeated while the rest are kept."""

from collections.abc import Callable, Collection, Sequence
from pathlib import Path
from typing import Protocol

import msgspec


class HasName(Protocol):
    @property
    def name(self) -> str: ...


def read[Row: HasName](file: Path, of: type[Row]) -> list[Row]:
    return msgspec.json.decode(file.read_bytes(), type=list[of])  # type: ignore[valid-type]


def measure_and_merge[Row: HasName](
    asked: Collection[str], every: Collection[str], save: Path | None, of: type[Row], measure: Callable[[str], Row]
) -> list[Row]:
    """Measure the specs in `asked` and keep the saved rows of the others. If `asked` is empty, measure all specs."""
    kept = read(save, of) if asked and save is not None and save.exists() else []
    return [*(row for row in kept if row.name not in asked), *map(measure, asked or every)]


def write[Row: HasName](file: Path, rows: Sequence[Row]) -> None:
    """Write the rows as a JSON array, with one row per line."""
    file.write_text("[\n" + ",\n".join(msgspec.json.encode(row).decode() for row in rows) + "\n]\n", "utf-8")
