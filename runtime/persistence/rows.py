"""Checksum the rows of a state file. Each row has its own checksum, and one extra row covers all the others."""

import hashlib
from collections.abc import Iterable, Sequence
from typing import NamedTuple

IDENTITY, FIELD, WHOLE = "identity", "field", "whole"


class Row(NamedTuple):
    """A row of the table. `checksum` covers the other columns."""

    part: str
    name: str
    value: bytes
    checksum: bytes


class CorruptRowsError(Exception):
    """The rows differ from what was stored. The message says how."""


def row(part: str, name: str, value: bytes) -> Row:
    """Build a row with its checksum."""
    digest = hashlib.sha256()
    for piece in (part.encode(), name.encode(), value):
        digest.update(len(piece).to_bytes(8, "big"))
        digest.update(piece)
    return Row(part, name, value, digest.digest())


def build_checksum_row(rows: Iterable[Row]) -> Row:
    """Return the row that checksums all of `rows` together, which reveals a missing or stale row."""
    digest = hashlib.sha256()
    for entry in sorted(rows):
        digest.update(entry.checksum)
    return row(WHOLE, "sha256", digest.digest())


def verify_rows(found: Sequence[Sequence[object]]) -> tuple[dict[str, str], dict[str, bytes]]:
    """Verify the checksums, and return the identity (in the form of `describe_identity`) and the fields.

    Raises:
        CorruptRowsError: A row is malformed, altered, missing or stale.
    """
    rows: list[Row] = []
    for part, name, value, checksum in found:
        if not (isinstance(part, str) and isinstance(name, str) and isinstance(value, bytes)):
            raise CorruptRowsError(f"row {name!r} has values of the wrong type")
        rows.append(row(part, name, value))
        if rows[-1].checksum != checksum:
            raise CorruptRowsError(f"row `{name}` ({part}) does not match its checksum")
    checksum_rows = [entry for entry in rows if entry.part == WHOLE]
    data_rows = [entry for entry in rows if entry.part != WHOLE]
    if checksum_rows != [build_checksum_row(data_rows)]:
        raise CorruptRowsError("a row is missing or is older than the others")
    identity = {entry.name: entry.value.decode() for entry in data_rows if entry.part == IDENTITY}
    return identity, {entry.name: entry.value for entry in data_rows if entry.part == FIELD}
