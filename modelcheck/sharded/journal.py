"""An append-only file of search levels, used for a replica of another worker's shard and for `--resume`.

A header line names the format. Each following record is either a chunk of a level or a note. A note is a commit
record: it marks everything before it as synced to disk, and holds the results so far.
"""

import fcntl
import json
import os
import struct
import tempfile
import zlib
from contextlib import ExitStack
from dataclasses import astuple
from pathlib import Path
from typing import BinaryIO

from oneleader.modelcheck.native.bindings.checkpoint import CheckpointError
from oneleader.modelcheck.native.bindings.shard import PackedStates
from oneleader.spec.immutable import immutable

HEADER = json.dumps({"format": "oneleader-levels", "version": 1}).encode() + b"\n"
NOTE = 0
"""The value of the `parts` field that marks a record as a note."""
_RECORD_HEADER, _CHECKSUM = struct.Struct("<IIIQ"), struct.Struct("<I")


@immutable
class JournalRecord:
    """The header and position of a record: a chunk of one level's states, or a note.

    Attributes:
        level: The depth of the states in the breadth-first search. For a note, the last level that it commits.
        part: The index of the shard that owned the states.
        parts: The number of shards when the record was written, or `NOTE`.
        length: The size of the contents in bytes.
        offset: The position of the record's header in the file.
    """

    level: int
    part: int
    parts: int
    length: int
    offset: int

    @property
    def end(self) -> int:
        return self.offset + _RECORD_HEADER.size + self.length + _CHECKSUM.size


class Journal:
    """An open journal, which the caller must close. `name` describes it in errors. Any method may raise OSError."""

    def __init__(self, file: BinaryIO, name: str) -> None:
        self._file, self.name = file, name
        self._records: list[JournalRecord] = []

    @staticmethod
    def open_temporary(folder: Path) -> Journal:
        return Journal(tempfile.TemporaryFile(buffering=0, dir=folder), "a worker's replica of another worker's states")

    @staticmethod
    def open_at(path: Path) -> Journal:
        """Open or create the journal at `path`, ignoring records after its last note.

        Raises CheckpointError if the file is locked or corrupt.
        """
        with ExitStack() as stack:
            path.touch()
            journal = Journal(stack.enter_context(path.open("r+b", buffering=0)), str(path))
            try:
                fcntl.flock(journal._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise CheckpointError(
                    f"another check is writing to {path}; wait for it to finish, or use another directory"
                ) from None
            journal._scan()
            stack.pop_all()
        return journal

    def close(self) -> None:
        self._file.close()

    def make_corruption_error(self) -> CheckpointError:
        return CheckpointError(f"{self.name} is corrupt; delete it to start from scratch")

    def _scan(self) -> None:
        file = self._file.fileno()
        size = os.fstat(file).st_size
        if not size:
            self._write(0, HEADER)
        elif os.pread(file, len(HEADER), 0) != HEADER:
            raise self.make_corruption_error()
        while len(head := os.pread(file, _RECORD_HEADER.size, self._end)) == _RECORD_HEADER.size:
            level, part, parts, length = _RECORD_HEADER.unpack(head)
            record = JournalRecord(level, part, parts, length, self._end)
            if record.end > size or not record.length:
                break  # The writer was interrupted in the middle of this record.
            self._records.append(record)
        while self._records and self._records[-1].parts != NOTE:
            self._records.pop()

    @property
    def _end(self) -> int:
        return self._records[-1].end if self._records else len(HEADER)

    @property
    def size(self) -> int:
        """The number of bytes up to the end of the last record."""
        return self._end

    @property
    def pieces(self) -> list[JournalRecord]:
        """The records that hold states, in the order in which they were written."""
        return [record for record in self._records if record.parts != NOTE]

    def read_last_note(self) -> bytes | None:
        """Return the contents of the last note, or None if there is none. Raises CheckpointError if it is corrupt."""
        return next((self.read(record) for record in reversed(self._records) if record.parts == NOTE), None)

    def _write(self, offset: int, data: bytes | memoryview) -> None:
        unwritten = memoryview(data)
        while unwritten:
            written = os.pwrite(self._file.fileno(), unwritten, offset)
            unwritten, offset = unwritten[written:], offset + written

    def add(self, level: int, part: int, parts: int, content: PackedStates) -> None:
        """Append a record without syncing it. See `JournalRecord` for the arguments."""
        data = content if isinstance(content, bytes) else content.data
        record = JournalRecord(level, part, parts, len(data), self._end)
        head = _RECORD_HEADER.pack(*astuple(record)[:4])
        self._write(record.offset, head)
        self._write(record.offset + len(head), data)
        self._write(record.end - _CHECKSUM.size, _CHECKSUM.pack(zlib.crc32(data, zlib.crc32(head))))
        self._records.append(record)

    def read(self, record: JournalRecord) -> bytes:
        """Return the contents of a record. Raises CheckpointError if its checksum is wrong."""
        raw = os.pread(self._file.fileno(), record.end - record.offset, record.offset)
        if _CHECKSUM.pack(zlib.crc32(memoryview(raw)[: -_CHECKSUM.size])) != raw[-_CHECKSUM.size :]:
            raise self.make_corruption_error()
        return raw[_RECORD_HEADER.size : -_CHECKSUM.size]

    def roll_back(self, levels: int) -> None:
        """Truncate the journal to its first `levels` levels."""
        while self._records and self._records[-1].level >= levels:
            self._records.pop()
        os.ftruncate(self._file.fileno(), self._end)

    def commit(self, levels: int, text: bytes) -> None:
        """Commit the first `levels` levels with a note, and discard any later ones."""
        self.roll_back(levels)
        os.fsync(self._file.fileno())
        self.add(levels - 1, 0, NOTE, text)
        os.fsync(self._file.fileno())
