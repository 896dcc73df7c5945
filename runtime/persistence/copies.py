"""Lay out copies of a node's fields so that one write in place, and one sync, replaces them atomically.

Writes are numbered, and alternate between two slots, so an interrupted write leaves the previous state intact. Each
slot has two copies, which lie 4 KiB or more apart:

    | slot 0, copy 1 | slot 1, copy 1 | slot 0, copy 2 | slot 1, copy 2 |

Falling back to the previous state is right after an interrupted write. It is wrong after damage to a completed one,
because the node would forget a promise. To tell the two apart, a copy is divided into frames that each carry the
write's number and a checksum. A sector that a write did not reach still holds a valid frame with an earlier number,
which damage does not produce. A state is therefore accepted only if the other slot has a frame that is older.

Frames need not be aligned with sectors. They are so short that every sector within a copy contains a whole one. The
first and the last frame of a copy carry no data, so the same holds for a sector that covers only its first or last
bytes of data.
"""

import hashlib
import struct
import zlib
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from oneleader.runtime.persistence.rows import CorruptRowsError

BLOCK_BYTES: Final = 4096
"""The size of a copy is a multiple of this."""
SLOTS: Final = 2
COPIES: Final = 4
FRAME_DATA_BYTES: Final = 116
FRAME_BODY: Final = struct.Struct(f">Q{FRAME_DATA_BYTES}s")
"""The write's number, and a part of the encoded fields. The frame's checksum follows."""
UINT32: Final = struct.Struct(">I")
FRAME_BYTES: Final = FRAME_BODY.size + UINT32.size
EMPTY_FRAMES: Final = 2
DIGEST_BYTES: Final = hashlib.sha256().digest_size


class Frame(NamedTuple):
    number: int
    data: bytes


class CopyLayout(NamedTuple):
    """The positions and contents of copies of `copy_bytes` each."""

    copy_bytes: int

    def can_hold(self, encoded: bytes) -> bool:
        """Return whether a copy has room for the encoded fields."""
        return len(encoded) <= (self.copy_bytes // FRAME_BYTES - EMPTY_FRAMES) * FRAME_DATA_BYTES

    def list_offsets(self, number: int) -> range:
        """Return the offsets of the two copies that write `number` replaces."""
        return range(number % SLOTS * self.copy_bytes, COPIES * self.copy_bytes, SLOTS * self.copy_bytes)

    def build_copy(self, number: int, encoded: bytes) -> bytes:
        """Return the copy that write `number` makes of the encoded fields."""
        data = bytes(FRAME_DATA_BYTES) + encoded
        starts = range(0, self.copy_bytes // FRAME_BYTES * FRAME_DATA_BYTES, FRAME_DATA_BYTES)
        bodies = (FRAME_BODY.pack(number, data[start : start + FRAME_DATA_BYTES]) for start in starts)
        return b"".join(body + UINT32.pack(zlib.crc32(body)) for body in bodies)

    def build_all(self, encoded: bytes) -> bytes:
        """Return all copies as writes 0 and 1 leave them. The next write has the number `SLOTS`."""
        return b"".join(self.build_copy(index % SLOTS, encoded) for index in range(COPIES))


def choose_layout(encoded: bytes, growth: int = 2) -> CopyLayout:
    """Return the smallest layout in which the encoded fields can reach `growth` times their size."""
    layout = CopyLayout(BLOCK_BYTES)
    while not layout.can_hold(growth * encoded):
        layout = CopyLayout(layout.copy_bytes + BLOCK_BYTES)
    return layout


def encode_fields(fields: Mapping[str, bytes]) -> bytes:
    """Encode the fields, preceded by their SHA-256 hash."""
    body = b"".join(_add_length(name.encode()) + _add_length(value) for name, value in fields.items())
    return hashlib.sha256(body).digest() + _add_length(body)


def _add_length(data: bytes) -> bytes:
    return UINT32.pack(len(data)) + data


def _split_by_length(data: bytes) -> Iterator[bytes]:
    start = 0
    while start < len(data):
        (length,) = UINT32.unpack_from(data, start)
        start += UINT32.size + length
        yield data[start - length : start]


def _decode_fields(encoded: bytes) -> dict[str, bytes] | None:
    body = next(_split_by_length(encoded[DIGEST_BYTES:]))
    if hashlib.sha256(body).digest() != encoded[:DIGEST_BYTES]:
        return None
    pieces = _split_by_length(body)
    return {name.decode(): value for name, value in zip(pieces, pieces, strict=True)}


def recover_fields(data: object) -> dict[str, bytes]:
    """Return the fields of the last completed write, or those of an interrupted write that followed it.

    Raises:
        CorruptRowsError: The copies are damaged, so that a later write may have been completed.
    """
    if not isinstance(data, bytes) or not data or len(data) % (COPIES * BLOCK_BYTES):
        raise CorruptRowsError("the copies of the state have the wrong type or size")
    size = len(data) // COPIES
    copies = [_read_frames(data[start : start + size]) for start in range(0, len(data), size)]
    states = [state for frames in copies if (state := _join_frames(frames)) is not None]
    if not states:
        raise CorruptRowsError("no copy of the state matches its checksum")
    number, fields = max(states, key=lambda state: state[0])
    other_slot = copies[(number + 1) % SLOTS :: SLOTS]
    if not any(frame is not None and frame.number < number for frames in other_slot for frame in frames):
        raise CorruptRowsError("both copies of what may be the latest state fail their checksums")
    return fields


def _read_frames(copy: bytes) -> list[Frame | None]:
    """Return the frames of a copy, with None for each that is invalid."""
    frames: list[Frame | None] = []
    for start in range(0, len(copy), FRAME_BYTES):
        body = copy[start : start + FRAME_BODY.size]
        (checksum,) = UINT32.unpack_from(copy, start + FRAME_BODY.size)
        frames.append(Frame(*FRAME_BODY.unpack(body)) if zlib.crc32(body) == checksum else None)
    return frames


def _join_frames(frames: list[Frame | None]) -> tuple[int, dict[str, bytes]] | None:
    """Return the write's number and the fields, if all frames with data are valid and come from one write."""
    valid = [frame for frame in frames[1:-1] if frame is not None]
    if len(valid) < len(frames) - EMPTY_FRAMES or len({frame.number for frame in valid}) > 1:
        return None
    fields = _decode_fields(b"".join(frame.data for frame in valid))
    return None if fields is None else (valid[0].number, fields)
