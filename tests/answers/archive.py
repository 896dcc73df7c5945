"""Copy answers between this machine's store and the committed file, which gives a new machine its first answers."""

import hashlib
import json
import lzma
import os
from pathlib import Path

from tests.answers.store import KEY_HEX_DIGITS, Answer, add_answer, read_answers
from tests.support.machine_cache import MACHINE_CACHE

ARCHIVE = Path("tests/records/answers.jsonl.xz")
STORE = MACHINE_CACHE / "answers"


def pack(store: Path, used_since: float) -> tuple[bytes, int]:
    """Return an archive of the answers that were used since a time, and its number of queries."""
    entries = [
        (path.name, answers)
        for path in store.glob("?" * KEY_HEX_DIGITS)
        if path.stat().st_mtime >= used_since and (answers := _drop_superseded(read_answers(path)))
    ]
    entries.sort(key=lambda entry: (entry[1][-1].output, entry[0]))  # Similar outputs compress better side by side.
    text = "".join(json.dumps(entry, separators=(",", ":")) + "\n" for entry in entries)
    return lzma.compress(text.encode()), len(entries)


def _drop_superseded(answers: list[Answer]) -> list[Answer]:
    return [
        old
        for index, old in enumerate(answers, 1)
        if not any(new.min_seconds <= old.min_seconds and old.max_seconds <= new.max_seconds for new in answers[index:])
    ]


def unpack(archive: bytes, store: Path) -> None:
    """Add the answers of an archive to a store, once. This does not count as using them."""
    stamp = store / f"unpacked-{hashlib.sha256(archive).hexdigest()}"
    if stamp.exists():
        return
    for key, answers in map(json.loads, lzma.decompress(archive).splitlines()):
        path = store / key
        known = read_answers(path)
        last_use = path.stat().st_mtime if known else 0
        for answer in map(Answer._make, answers):
            if answer not in known:
                add_answer(path, answer)
        os.utime(path, (last_use, last_use))
    stamp.touch()
