"""What was stored is read back whole or not at all: damaged files, kills, power cuts, full and read-only disks.

Power cuts are not pulled plugs. A program's writes and syncs are recorded, and after each of them every set of writes
that was not synced is taken away (of many writes, random sets; torn writes, at random sectors)."""

import contextlib
import errno
import gc
import lzma
import os
import shutil
import sqlite3
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from dataclasses import replace
from functools import reduce
from itertools import takewhile
from pathlib import Path
from random import Random

import pytest

from oneleader.runtime.persistence.identity import ALIASES, identity_rows
from oneleader.runtime.persistence.rows import row, verify_rows
from oneleader.runtime.persistence.storage import (
    DurableStore,
    ForeignStateError,
    Identity,
    MemoryStorage,
    Storage,
    StorageError,
    StorageInUseError,
)
from oneleader.runtime.protocol.process import Name
from tests.runtime.persistence.disk import Disk, Event, Files, Said, Sync, child, contents, put, traced

pytestmark = pytest.mark.slow

IDENTITY = Identity("raft", ("ab" * 32,), "blue", {"node": 3}, Name("node", 0))
STATE, JOURNAL = "state", "state-journal"
CLOSED_BYTES = 8192
"""The part of a closed file with a small state that is in use. Free pages follow."""
Fields = dict[str, bytes]


PROGRAM = """
import os
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.persistence.storage import ForeignStateError, Identity, Storage, StorageError, StorageInUseError
path, identity = sys.argv[1], Identity("raft", ("ab" * 32,), "blue", {"node": 3}, Name("node", 0))
def say(text):
    os.write(1, (text + "\\n").encode())
"""


def numbered(number: int, length: int = 1) -> Fields:
    """A state in which every field tells its number."""
    return dict.fromkeys(("term", "voted_for"), b"%d" % number * length)


def fields_of(folder: Path) -> Fields:
    with Storage.open(folder / STATE, IDENTITY, create=False) as storage:
        return storage.load()


@pytest.fixture(scope="module")
def memory_folder() -> Iterator[Path]:
    """A folder where syncs cost nothing, if there is one."""
    shared = Path("/dev/shm")
    folder = Path(tempfile.mkdtemp(dir=shared if os.access(shared, os.W_OK) else None))
    yield folder
    shutil.rmtree(folder)


@pytest.fixture
def stored(tmp_path: Path) -> Path:
    """A folder with a state that replaced an older one."""
    folder = tmp_path / "stored"
    folder.mkdir()
    with Storage.open(folder / STATE, IDENTITY) as storage:
        storage.store(numbered(1))
        storage.store(numbered(2))
    return folder


# What it is for ------------------------------------------------------------------------------------------------------


@pytest.fixture(params=["file", "memory"])
def store(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[DurableStore]:
    opened: DurableStore = Storage.open(tmp_path / STATE, IDENTITY) if request.param == "file" else MemoryStorage()
    yield opened
    opened.close()


def test_a_new_store_is_empty(store: DurableStore) -> None:
    assert store.load() == {}


def test_store_changes_only_given_fields(store: DurableStore) -> None:
    store.store({"term": b"1", "voted_for": b""})
    store.store({"term": b"2"})
    store.store({})
    assert store.load() == {"term": b"2", "voted_for": b""}


def test_closing_twice_is_allowed(store: DurableStore) -> None:
    store.close()
    store.close()


def test_state_with_odd_names_and_sizes_survives_reopen(tmp_path: Path) -> None:
    state = {"": b"", "ü `'\"\0": bytes(range(256)), "large": b"x" * 100_000}
    with Storage.open(tmp_path / STATE, IDENTITY) as storage:
        storage.store(state)
    with Storage.open(str(tmp_path / STATE), IDENTITY) as storage:
        assert storage.load() == state


def test_path_may_contain_uri_special_characters(tmp_path: Path) -> None:
    folder = tmp_path / "a?b#c%20d"
    folder.mkdir()
    with Storage.open(folder / STATE, IDENTITY) as storage:
        storage.store(numbered(1))
    assert fields_of(folder) == numbered(1)
    assert sorted(contents(folder)) == [STATE, JOURNAL]


def test_threads_may_share_a_storage(tmp_path: Path) -> None:
    with Storage.open(tmp_path / STATE, IDENTITY) as storage:

        def work(name: str) -> None:
            for number in range(10):
                storage.store({name: b"%d" % number})

        threads = [threading.Thread(target=work, args=(name,)) for name in "abc"]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        assert storage.load() == dict.fromkeys("abc", b"9")


def test_nothing_is_loaded_or_stored_after_closing(tmp_path: Path) -> None:
    storage = Storage.open(tmp_path / STATE, IDENTITY)
    storage.close()
    with pytest.raises(StorageError, match="was closed"):
        storage.store(numbered(1))
    with pytest.raises(StorageError, match="was closed"):
        storage.load()


# Whose it is ---------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("other", "message"),
    [
        (replace(IDENTITY, protocol="ring"), "another protocol: expected protocol `ring`, found `raft`"),
        (replace(IDENTITY, spec=("cd" * 32,)), "another spec: expected spec `cdcd.*found `abab"),
        (replace(IDENTITY, cluster="green"), "another cluster: expected cluster `green`, found `blue`"),
        (
            replace(IDENTITY, sizes={"node": 5}),
            "(?s)another size: expected size `5 node`, found `3 node`.*Change the number of nodes",
        ),
        (replace(IDENTITY, process=Name("node", 1)), "another process: expected process `node 2`, found `node 1`"),
        (replace(IDENTITY, process=Name("clerk", 0)), "another process: expected process `clerk 1`, found `node 1`"),
    ],
)
def test_foreign_state_is_rejected_and_untouched(stored: Path, other: Identity, message: str) -> None:
    before = contents(stored)
    with pytest.raises(ForeignStateError, match=message):
        Storage.open(stored / STATE, other)
    assert contents(stored) == before
    assert fields_of(stored) == numbered(2)


@pytest.mark.parametrize(
    ("written", "opened", "advice"),
    [
        (("raft_members", "blue, founded by node1"), ("raft", "blue"), "Another wheel, built from `raft_members`"),
        (("raft", "blue"), ("raft_members", "blue, founded by node1"), "--upgrades OLD_SPEC"),
        (("raft_members", "green, founded by node1"), ("raft", "blue"), "its own `state` path"),
        (("raft", "order"), ("raft", "orders"), "member of `order`, change `cluster` back"),
        (("raft", "order"), ("raft", "orders"), "Do that only if this node has never taken part in `orders` with"),
        (("raft", "blue, founded by node1"), ("raft", "blue"), "Restore the `founders`"),
    ],
)
def test_advice_distinguishes_another_wheel_from_another_path(
    tmp_path: Path, written: tuple[str, str], opened: tuple[str, str], advice: str
) -> None:
    writer, opener = (
        replace(IDENTITY, protocol=protocol, spec=(protocol,), cluster=cluster)
        for protocol, cluster in (written, opened)
    )
    Storage.open(tmp_path / STATE, writer).close()
    with pytest.raises(ForeignStateError, match=advice):
        Storage.open(tmp_path / STATE, opener)


def test_state_adopts_new_identity_of_compatible_spec(stored: Path) -> None:
    renamed = replace(IDENTITY, spec=("1:ef", "cd" * 32, *IDENTITY.spec))
    with Storage.open(stored / STATE, renamed) as storage:
        assert storage.load() == numbered(2)
        storage.store(numbered(3))
    with Storage.open(stored / STATE, replace(IDENTITY, spec=("1:ef", "12" * 32))) as storage:
        assert storage.load() == numbered(3)
    with pytest.raises(ForeignStateError, match=r"another spec: expected spec `abab.*found `1:ef`"):
        Storage.open(stored / STATE, IDENTITY)


def test_a_newer_format_is_refused(stored: Path) -> None:
    execute(stored / STATE, "PRAGMA user_version = 6")
    with pytest.raises(ForeignStateError, match=r"format version 6, but this runtime reads only versions up to 5"):
        Storage.open(stored / STATE, IDENTITY)


def test_a_database_of_another_application_is_refused_and_left_alone(tmp_path: Path) -> None:
    execute(tmp_path / STATE, "CREATE TABLE orders (number)")
    before = contents(tmp_path)
    with pytest.raises(ForeignStateError, match="another application"):
        Storage.open(tmp_path / STATE, IDENTITY)
    assert contents(tmp_path) == before


def test_non_sqlite_file_is_rejected_and_untouched(tmp_path: Path) -> None:
    (tmp_path / STATE).write_bytes(b"{}" * 1000)
    with pytest.raises(ForeignStateError, match="not a SQLite database"):
        Storage.open(tmp_path / STATE, IDENTITY)
    assert contents(tmp_path) == {STATE: b"{}" * 1000}


def test_empty_file_is_rejected(tmp_path: Path) -> None:
    (tmp_path / STATE).touch()
    with pytest.raises(ForeignStateError, match="is empty"):
        Storage.open(tmp_path / STATE, IDENTITY)


@pytest.mark.parametrize("content", [b"x", b"\0", b"some text", b"x" * 511, b"x" * 512, b"\0" * 5000])
def test_arbitrary_file_content_is_rejected(tmp_path: Path, content: bytes) -> None:
    """SQLite takes a file of one byte for a new database."""
    (tmp_path / STATE).write_bytes(content)
    with pytest.raises(ForeignStateError, match="is not a node's state file"):
        Storage.open(tmp_path / STATE, IDENTITY)
    assert contents(tmp_path) == {STATE: content}


def test_directory_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(ForeignStateError, match="is not a regular file"):
        Storage.open(tmp_path, IDENTITY)


def test_missing_state_with_leftover_journal_is_rejected(stored: Path) -> None:
    (stored / STATE).unlink()
    with pytest.raises(ForeignStateError, match="is missing, but its journal"):
        Storage.open(stored / STATE, IDENTITY)


@pytest.mark.parametrize("after_loss", [None, {}])
def test_journal_that_cannot_be_examined_is_not_taken_for_a_first_start(tmp_path: Path, after_loss) -> None:
    journal = tmp_path / f"{STATE}-journal"
    journal.symlink_to(journal)  # `stat` fails, as it does on a failing disk.
    with pytest.raises(StorageError):
        Storage.open(tmp_path / STATE, IDENTITY, after_loss=after_loss)
    assert list(tmp_path.iterdir()) == [journal]


def test_open_without_create_rejects_missing_file(tmp_path: Path) -> None:
    with pytest.raises(StorageError, match="does not exist, and creating it is not allowed"):
        Storage.open(tmp_path / STATE, IDENTITY, create=False)
    assert contents(tmp_path) == {}


def test_missing_directory_is_not_created(tmp_path: Path) -> None:
    with pytest.raises(StorageError, match=f"The directory {tmp_path}/unmounted for .* does not exist"):
        Storage.open(tmp_path / "unmounted" / STATE, IDENTITY)
    (tmp_path / "file").touch()
    with pytest.raises(StorageError, match=f"The directory {tmp_path}/file for .* does not exist"):
        Storage.open(tmp_path / "file" / STATE, IDENTITY)


@pytest.mark.parametrize(
    ("statement", "message"),
    [
        ("DELETE FROM kept WHERE name = 'term'", "a row is missing or is older"),
        ("DELETE FROM kept WHERE name = 'cluster'", "a row is missing or is older"),
        ("DELETE FROM kept WHERE part = 'whole'", "a row is missing or is older"),
        ("DELETE FROM kept", "a row is missing or is older"),
        ("UPDATE kept SET value = x'00' WHERE name = 'term'", "row `term` .field. does not match its checksum"),
        ("UPDATE kept SET value = 7 WHERE name = 'term'", "row 'term' has values of the wrong type"),
        ("UPDATE kept SET part = 'field' WHERE name = 'cluster'", "row `cluster` .field. does not match its checksum"),
        ("CREATE TABLE more (number)", "its tables have been altered"),
        ("PRAGMA journal_mode = WAL", "its header or its tables"),
    ],
)
def test_tampered_rows_are_rejected(stored: Path, statement: str, message: str) -> None:
    execute(stored / STATE, statement)
    with pytest.raises(ForeignStateError, match=message):
        Storage.open(stored / STATE, IDENTITY)


def test_stale_row_is_rejected(stored: Path) -> None:
    old = row("field", "term", b"1")
    execute(stored / STATE, "UPDATE kept SET value = ?, checksum = ? WHERE name = 'term'", old.value, old.checksum)
    with pytest.raises(ForeignStateError, match="a row is missing or is older"):
        Storage.open(stored / STATE, IDENTITY)


def test_empty_table_is_treated_as_corrupt() -> None:
    with pytest.raises(Exception, match="a row is missing"):
        verify_rows([])


def execute(path: Path, statement: str, *values: object) -> None:
    connection = sqlite3.connect(path, isolation_level=None)
    connection.execute(statement, values)
    connection.close()


# One at a time -------------------------------------------------------------------------------------------------------


def test_second_open_raises_storage_in_use(stored: Path) -> None:
    with Storage.open(stored / STATE, IDENTITY) as storage:
        with pytest.raises(StorageInUseError, match="is in use"):
            Storage.open(stored / STATE, IDENTITY)
        storage.store(numbered(3))
    assert fields_of(stored) == numbered(3)


def test_file_lock_is_held_until_process_exits(stored: Path) -> None:
    program = f"{PROGRAM}\nstorage = Storage.open(path, identity)\nsay('open')\nsys.stdin.read()"
    arguments = child(program, str(stored / STATE))
    with subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout is not None
        assert holder.stdout.readline() == b"open\n"
        with pytest.raises(StorageInUseError, match="is in use"):
            Storage.open(stored / STATE, IDENTITY)
        holder.kill()
        holder.wait()
        assert fields_of(stored) == numbered(2)


def test_concurrent_creation_does_not_overwrite(tmp_path: Path) -> None:
    """The other finds it in use, or has it after the first is done; neither replaces the other's."""
    program = f"""{PROGRAM}
sys.stdin.readline()
try:
    with Storage.open(path, identity) as storage:
        storage.store({{"by %d" % os.getpid(): b""}})
        say("stored")
except StorageInUseError:
    say("in use")
"""
    arguments = child(program, str(tmp_path / STATE))
    both = [subprocess.Popen(arguments, stdin=subprocess.PIPE, stdout=subprocess.PIPE) for _ in range(2)]
    for one in both:
        assert one.stdin is not None
        one.stdin.write(b"\n")
        one.stdin.flush()
    said = [one.communicate()[0].decode().strip() for one in both]
    assert set(said) in ({"stored"}, {"stored", "in use"})
    assert len(fields_of(tmp_path)) == said.count("stored")
    assert sorted(contents(tmp_path)) == [STATE, JOURNAL]


# Damage --------------------------------------------------------------------------------------------------------------


def found_in(folder: Path, files: Files) -> Fields | None:
    """What is loaded of the files; None where they are refused."""
    put(folder, files)
    try:
        return fields_of(folder)
    except ForeignStateError, StorageError:
        return None


def list_positions(content: bytes, every: int, dense_bytes: int) -> list[int]:
    """Return every `every`-th position in the first `dense_bytes`, and a sample of those after them."""
    return [*range(0, min(len(content), dense_bytes), every), *range(dense_bytes, len(content), every * 23)]


def cut(files: Files, every: int, dense_bytes: int = CLOSED_BYTES) -> Iterator[Files]:
    """The files with one of them cut off."""
    for name, content in files.items():
        yield from ({**files, name: content[:at]} for at in list_positions(content, every, dense_bytes))


def flipped(files: Files, every: int, dense_bytes: int = CLOSED_BYTES) -> Iterator[Files]:
    """The files with one byte of one of them changed."""
    for name, content in files.items():
        for at in list_positions(content, every, dense_bytes):
            yield {**files, name: content[:at] + bytes([content[at] ^ (1 << at % 8)]) + content[at + 1 :]}


@pytest.mark.exhaustive_cases("1")
@pytest.mark.parametrize("every", [23, 1])
def test_corrupt_file_loads_latest_state_or_is_rejected(memory_folder: Path, stored: Path, every: int) -> None:
    """Never the older state: that is nowhere any more but in the journal, which is void."""
    files = contents(stored)
    refused = 0
    for damaged in (*cut(files, every), *flipped(files, every)):
        found = found_in(memory_folder / "damaged", damaged)
        assert found in (numbered(2), None)
        refused += found is None
    assert refused > CLOSED_BYTES / every


def crash_after(folder: Path, *states: Fields) -> Files:
    """Return the files that a process leaves if it dies after storing `states`."""
    with Storage.open(folder / STATE, IDENTITY) as storage:
        for state in states:
            storage.store(state)
        return contents(folder)


@pytest.mark.parametrize("every", [4999, 61])
def test_corrupt_file_of_a_crashed_node_loads_latest_state_or_is_rejected(
    memory_folder: Path, stored: Path, every: int
) -> None:
    files = crash_after(stored, numbered(3), numbered(4))
    size = len(files[STATE])
    damages = (*cut(files, every, size), *flipped(files, every, size))
    found = [found_in(memory_folder / "damaged", damaged) for damaged in damages]
    assert all(fields in (numbered(4), None) for fields in found)
    assert None in found and numbered(4) in found


@pytest.mark.parametrize("statement", ["DELETE FROM copies", "DROP TABLE copies", "PRAGMA user_version = 2"])
def test_tampered_file_of_a_crashed_node_is_rejected(stored: Path, statement: str) -> None:
    put(stored, crash_after(stored, numbered(3)))
    execute(stored / STATE, statement)
    with pytest.raises(ForeignStateError, match="is damaged"):
        Storage.open(stored / STATE, IDENTITY)


def test_state_that_grows_and_shrinks_survives_a_crash(stored: Path) -> None:
    states = [numbered(3), numbered(4, 3000), numbered(5, 3001), numbered(6)]
    for count, state in enumerate(states, 1):
        assert found_in(stored, crash_after(stored, *states[:count])) == state


def test_recorded_file_of_format_3_opens(tmp_path: Path) -> None:
    recorded = lzma.decompress(Path(__file__).with_name("format-3.state.xz").read_bytes())
    assert found_in(tmp_path, {STATE: recorded}) == numbered(4)


def test_closing_in_a_forked_child_leaves_the_file_alone(stored: Path) -> None:
    program = f"""{PROGRAM}
storage = Storage.open(path, identity)
if os.fork() == 0:
    storage.close()
    os._exit(0)
os.wait()
storage.store({{"term": b"3", "voted_for": b"3"}})
os._exit(0)
"""
    subprocess.run(child(program, str(stored / STATE)), check=True)
    assert fields_of(stored) == numbered(3)


def test_non_utf8_schema_is_reported_as_damage(stored: Path) -> None:
    """SQLite names in its complaint what it found."""
    raw = (stored / STATE).read_bytes()
    (stored / STATE).write_bytes(
        raw.replace(b"CREATE TABLE kept (part", b"CREATE TABLE kept (par\xe1\xff", 1)[: len(raw)]
    )
    with pytest.raises(ForeignStateError, match="is damaged"):
        Storage.open(stored / STATE, IDENTITY)


@pytest.mark.external("strace")
@pytest.mark.parametrize(("every", "part", "parts"), [(401, 0, 1), *((61, part, 8) for part in range(8))])
def test_corrupt_interrupted_write_loads_old_or_new_or_is_rejected(
    memory_folder: Path, stored: Path, every: int, part: int, parts: int
) -> None:
    """Try the finer damage in parts, because all of it together can exceed the timeout of a test."""
    for size, opened, events in stores(stored):
        disk = opened
        dense_bytes = len(disk.cached()[STATE]) if size == 1 else CLOSED_BYTES
        for event in takewhile(lambda event: not isinstance(event, Said), events):
            disk = disk.after(event)
            states = (numbered(2), numbered(3, size), None)
            variants = (*cut(disk.cached(), every, dense_bytes), *flipped(disk.cached(), every, dense_bytes))
            for damaged in variants[part::parts]:
                assert found_in(memory_folder / "damaged", damaged) in states


def stores(stored: Path) -> Iterator[tuple[int, Disk, list[Event]]]:
    """Yield the size of a state, the disk after opening, and what storing that state and closing do to it.

    The first state is small, and the second has many pages. `stored` is left as it was.
    """
    before = contents(stored)
    for size in (1, 6000):
        put(stored, before)
        events = traced(storing(3, 3, size), str(stored / STATE), files=(STATE, JOURNAL))
        later = after_opening(events)
        yield size, reduce(Disk.after, events[: -len(later)], Disk(before)), later
    put(stored, before)


def storing(first: int, last: int, size: int) -> str:
    """A program that opens the state, stores numbered states, and says when it has done each."""
    return f"""{PROGRAM}
with Storage.open(path, identity) as storage:
    say("loaded " + storage.load().get("term", b"0").decode())
    for number in range({first}, {last} + 1):
        storage.store({{name: b"%d" % number * {size} for name in ("term", "voted_for")}})
        say("stored %d" % number)
"""


def after_opening(events: list[Event]) -> list[Event]:
    return events[next(at for at, event in enumerate(events) if isinstance(event, Said)) + 1 :]


# Kills and power cuts ------------------------------------------------------------------------------------------------


def told(events: list[Event]) -> int:
    """Return the number of the last state that was reported as stored or loaded."""
    return max((int(event.text.split()[1]) for event in events if isinstance(event, Said)), default=0)


@pytest.mark.external("strace")
@pytest.mark.parametrize("every", [7, 1])
def test_kill_at_any_system_call_leaves_old_or_new_state(tmp_path: Path, every: int) -> None:
    """From before the file is made until after the last store; a store that had returned is never lost."""
    folder = tmp_path / "state"
    said, last = "", ""
    calls = "pwrite64,fdatasync,fsync,link,unlink"
    for count in range(1, 1000, every):
        put(folder, {})
        kill = ["-e", f"trace={calls}", "-e", f"inject={calls}:signal=KILL:when={count}"]
        arguments = ["strace", "-f", "-o", "/dev/null", *kill, *child(storing(1, 3, 1), str(folder / STATE))]
        ended = subprocess.run(arguments, capture_output=True, text=True, check=False)
        said = ended.stdout
        last = said.split()[-1] if said else "0"
        with Storage.open(folder / STATE, IDENTITY) as storage:
            found = storage.load()
        allowed = [numbered(number) if number else {} for number in (int(last), int(last) + 1)]
        assert found in allowed[: 1 if ended.returncode == 0 else 2], count
        if ended.returncode == 0:
            break
    assert last == "3", said


@pytest.mark.external("strace")
@pytest.mark.parametrize("size", [1, 6000])
def test_power_cut_leaves_old_or_new_state(memory_folder: Path, stored: Path, size: int) -> None:
    disk, random = Disk(contents(stored)), Random(1)
    events = traced(storing(3, 4, size), str(stored / STATE), files=(STATE, JOURNAL))
    for done in range(len(events)):
        disk = disk.after(events[done])
        last = max(told(events[: done + 1]), 2)
        allowed = [numbered(number, size if number > 2 else 1) for number in (last, last + 1)]
        for left in disk.after_power_cut(random):
            assert found_in(memory_folder / "left", left) in allowed, (done, events[done])


@pytest.mark.external("strace")
def test_store_takes_one_sync(stored: Path) -> None:
    events = after_opening(traced(storing(3, 6, 1), str(stored / STATE), files=(STATE, JOURNAL)))
    outline = [event for event in events if isinstance(event, Sync | Said)]
    assert outline[:8] == [event for number in range(3, 7) for event in (Sync(STATE), Said(f"stored {number}"))]


@pytest.mark.external("strace")
def test_state_loaded_after_kill_survives_power_cut(memory_folder: Path, stored: Path) -> None:
    """A killed store may have reached the system's memory only. What the next process loads of it, it acts upon."""
    random = Random(2)
    _, killed, events = next(stores(stored))
    opening = f"""{PROGRAM}
with Storage.open(path, identity) as storage:
    say("loaded " + storage.load()["term"].decode())
    os._exit(0)
"""
    for event in events:
        killed = killed.after(event)
        put(stored, killed.cached())
        disk = killed
        loaded: Fields | None = None
        for step in traced(opening, str(stored / STATE), files=(STATE, JOURNAL)):
            disk = disk.after(step)
            if isinstance(step, Said):
                loaded = numbered(int(step.text.split()[1]))
            if loaded is not None:
                for left in disk.after_power_cut(random):
                    assert found_in(memory_folder / "left", left) == loaded


@pytest.mark.external("strace")
def test_power_cut_simulation_detects_missing_fsync(memory_folder: Path, stored: Path) -> None:
    """A negative control: the same writes without the syncs lose what was stored."""
    _, disk, events = next(stores(stored))
    for event in events:
        if not isinstance(event, Sync):
            disk = disk.after(event)
    assert any(found_in(memory_folder / "left", left) != numbered(3) for left in disk.after_power_cut(Random(3)))


# Disks that are full or read-only ------------------------------------------------------------------------------------


def test_failed_write_blocks_further_writes(tmp_path: Path) -> None:
    """The disk is full in that no file may grow beyond a limit."""
    program = f"""{PROGRAM}
import resource
storage = Storage.open(path, identity)
storage.store({{"term": b"1", "voted_for": b"1"}})
resource.setrlimit(resource.RLIMIT_FSIZE, (65536, 65536))
for value in (b"2" * 200000, b"3"):
    try:
        storage.store({{"term": value, "voted_for": value}})
    except StorageError as error:
        say("failed: " + str(error))
try:
    storage.load()
except StorageError:
    say("not loaded")
"""
    ended = subprocess.run(child(program, str(tmp_path / STATE)), capture_output=True, text=True, check=True)
    first, second, load = ended.stdout.splitlines()
    assert "Cannot write the node's state" in first and "SQLITE_" in first
    assert first in second and "must be reopened" in second
    assert load == "not loaded"
    assert fields_of(tmp_path) == numbered(1)


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    disk = tmp_path / "disk"
    disk.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", "size=128k", "tmpfs", str(disk)]
    if subprocess.run(mount, capture_output=True, check=False).returncode:
        pytest.skip("a small file system cannot be mounted here")
    yield disk
    subprocess.run(["umount", str(disk)], check=True)


def fill(filler: Path) -> None:
    """Takes all room that the disk has."""
    with filler.open("wb", buffering=0) as file, contextlib.suppress(OSError):
        while file.write(bytes(4096)):
            pass


@pytest.mark.external("mount")
def test_a_full_disk_loses_nothing(small_disk: Path) -> None:
    filler = small_disk / "filler"
    with Storage.open(small_disk / STATE, IDENTITY) as storage:
        storage.store(numbered(1))
        fill(filler)
        storage.store(numbered(2))  # takes the place of the older state, and needs none of its own
        with pytest.raises(StorageError, match="disk is full"):
            storage.store(numbered(3, 6000))
        with pytest.raises(StorageError, match=r"disk is full.*must be reopened"):
            storage.store(numbered(4))
    filler.unlink()
    assert fields_of(small_disk) == numbered(2)


@pytest.mark.external("mount")
def test_creation_on_full_disk_fails_and_leaves_no_file(small_disk: Path) -> None:
    fill(small_disk / "filler")
    with pytest.raises(StorageError, match=r"the disk is full\. Free some space\. \("):
        Storage.open(small_disk / STATE, IDENTITY)
    assert list(contents(small_disk)) == ["filler"]


def test_enospc_on_temporary_file_is_reported_as_full_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(**_: object) -> None:
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(tempfile, "mkstemp", refuse)
    with pytest.raises(StorageError, match=r"the disk is full\. Free some space\. \("):
        Storage.open(tmp_path / STATE, IDENTITY)


@pytest.mark.parametrize("made", [True, False], ids=["there", "new"])
@pytest.mark.parametrize("read_only", ["folder", "file"])
def test_missing_write_permission_is_reported(made: bool, read_only: str) -> None:
    """In a process without privileges, for which nothing but the right to write is missing."""
    folder = Path(tempfile.mkdtemp())
    try:
        if made:
            with Storage.open(folder / STATE, IDENTITY) as storage:
                storage.store(numbered(1))
            (folder / JOURNAL).unlink()
            (folder / STATE).chmod(0o444 if read_only == "file" else 0o666)
        folder.chmod(0o777 if made and read_only == "file" else 0o555)
        program = f"""{PROGRAM}
if os.getuid() == 0:
    os.setuid(65534)
try:
    Storage.open(path, identity)
except StorageError as error:
    say(str(error))
"""
        ended = subprocess.run(child(program, str(folder / STATE)), capture_output=True, text=True, check=True)
        assert "Cannot write the node's state" in ended.stdout and str(folder / STATE) in ended.stdout
        folder.chmod(0o755)
        assert sorted(contents(folder)) == ([STATE] if made else [])
        if made:
            (folder / STATE).chmod(0o600)
            assert fields_of(folder) == numbered(1)
    finally:
        shutil.rmtree(folder)


TEXT = "7e" * 32
BEFORE_FIX, AFTER_FIX = (replace(IDENTITY, spec=(name, TEXT)) for name in ("1:aa", "1:bb"))


def write_as_before_0_4_0(path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    rows = [entry for entry in identity_rows(BEFORE_FIX) if entry.name != ALIASES]
    with monkeypatch.context() as patch:
        patch.setattr("oneleader.runtime.persistence.storage.identity_rows", lambda _: list(rows))
        Storage.open(path, BEFORE_FIX, new=numbered(2)).close()


def test_state_opens_for_the_same_text_with_another_identity(tmp_path: Path) -> None:
    Storage.open(tmp_path / STATE, BEFORE_FIX, new=numbered(2)).close()
    with Storage.open(tmp_path / STATE, AFTER_FIX) as storage:
        assert storage.load() == numbered(2)
        storage.store(numbered(3))
    # The first spec has an edited comment, and the second is from a release that compares only identities.
    for spec in (("1:bb", "12" * 32), ("1:aa",)):
        with Storage.open(tmp_path / STATE, replace(IDENTITY, spec=spec)) as storage:
            assert storage.load() == numbered(3)


def test_previous_spec_is_needed_only_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    write_as_before_0_4_0(tmp_path / STATE, monkeypatch)
    with pytest.raises(ForeignStateError, match="previous-spec"):
        Storage.open(tmp_path / STATE, AFTER_FIX)
    for previous_spec in (TEXT[:12], None):
        with Storage.open(tmp_path / STATE, AFTER_FIX, previous_spec=previous_spec) as storage:
            assert storage.load() == numbered(2)


@pytest.mark.parametrize(
    "change",
    [{"spec": ("1:bb", "12" * 32)}, {"protocol": "ring"}, {"cluster": "green"}, {"process": Name("node", 1)}],
    ids=["text", "protocol", "cluster", "process"],
)
def test_previous_spec_excuses_nothing_else(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, change: dict) -> None:
    write_as_before_0_4_0(tmp_path / STATE, monkeypatch)
    with pytest.raises(ForeignStateError):
        Storage.open(tmp_path / STATE, replace(AFTER_FIX, **change), previous_spec=TEXT[:12])


def test_previous_spec_cannot_overrule_a_recorded_text(tmp_path: Path) -> None:
    Storage.open(tmp_path / STATE, replace(IDENTITY, spec=("1:aa", "12" * 32))).close()
    with pytest.raises(ForeignStateError):
        Storage.open(tmp_path / STATE, AFTER_FIX, previous_spec=TEXT[:12])


def test_previous_spec_is_not_recorded_if_the_fields_do_not_fit(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    write_as_before_0_4_0(tmp_path / STATE, monkeypatch)
    before = contents(tmp_path)
    with pytest.raises(KeyError):
        Storage.open(tmp_path / STATE, AFTER_FIX, previous_spec=TEXT[:12], validate=lambda fields: fields["absent"])
    assert contents(tmp_path) == before


def test_writes_leave_no_objects_behind(tmp_path: Path) -> None:
    def count_after_writes(storage: Storage) -> int:
        for number in range(100, 400):
            storage.store({"term": b"%d" % number})
        gc.collect()
        return len(gc.get_objects())

    with Storage.open(tmp_path / STATE, IDENTITY) as storage:
        before = count_after_writes(storage)
        assert count_after_writes(storage) - before < 100
