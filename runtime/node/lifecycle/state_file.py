"""Open a node's state file, or find out whether the node could open it."""

import contextlib
import os
import tempfile
import time
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import msgspec

from oneleader.runtime.cluster import address_book, admission, removals
from oneleader.runtime.cluster.rejoin import peer_registry, rollback_detection, supplied_values
from oneleader.runtime.cluster.rejoin.eligibility import can_rejoin as can_rejoin
from oneleader.runtime.cluster.rejoin.eligibility import find_recovery
from oneleader.runtime.cluster.state_migration import describe_predecessor_state
from oneleader.runtime.configuration.old_constants import bind_old_constants
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.coordination.drivers.hosted_table import MAX_TERM
from oneleader.runtime.persistence.database import APPLICATION_ID
from oneleader.runtime.persistence.errors import ForeignStateError, StorageError, describe_corruption
from oneleader.runtime.persistence.recovery_advice import KEEP_FILE
from oneleader.runtime.persistence.storage import Identity, Storage, journal_path, state_exists
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.protocol.wire import fields_of
from oneleader.runtime.replica.lease import layer

SNAPSHOT_ATTEMPTS = 200
SNAPSHOT_RETRY_SECONDS = 0.005
MAX_FOREIGN_FILE_BYTES = 16 * 2**20
"""A larger file is copied only if its header marks it as a state file."""
APPLICATION_ID_BYTES = slice(68, 72)
"""The position of the application ID in SQLite's file header."""


def create_initial_fields() -> dict[str, bytes]:
    """Return the fields of a state that is being created now."""
    return peer_registry.create_initial_fields() | admission.create_initial_fields()


def open_state(
    settings: Settings, process: Process[Any, Any], path: Path, *, create: bool = True, log_takeover: bool = True
) -> Storage:
    """Open the state file of the configured node at `path`. With `create`, a missing file is created.

    Raises:
        ForeignStateError: The file is damaged or is not this node's.
        StorageError: The file is in use, cannot be written, or is missing and must not be created.
        UnsupportedSQLiteError: The SQLite library is too old.
    """
    me = settings.me
    sizes = {**settings.sizes, me.kind: len(settings.founders)} if settings.founders else settings.sizes
    identity = Identity(process.protocol, process.spec, settings.cluster, sizes, me)
    was_fixed = process.predecessor is not None and process.predecessor.founded_anew
    predecessor = describe_predecessor_state(
        bind_old_constants(process, settings.old_given, me),
        replace(identity, cluster=settings.old_fixed_cluster if was_fixed else settings.old_cluster),
        me,
        settings.everyone,
        log_takeover=log_takeover,
    )
    initial_fields = create_initial_fields()
    after_loss = initial_fields | rollback_detection.mark_outdated(me) if can_rejoin(settings, process) else None
    previous_spec = settings.config.previous_spec
    try:
        return Storage.open(
            path,
            identity,
            create=create,
            new=initial_fields,
            after_loss=after_loss,
            inherited=predecessor,
            previous_spec=previous_spec,
            validate=partial(_validate_fields, settings, process),
            measure_age=rollback_detection.measure_age,
            is_unused=_is_unused,
        )
    except (msgspec.DecodeError, KeyError) as error:
        problem = f"a stored value does not match the spec ({error})"
        if previous_spec is None:
            raise ForeignStateError(describe_corruption(path, problem)) from error
        raise ForeignStateError(
            f"{path} cannot be used: {problem}.\nCheck that `previous-spec` is the hash of the spec that wrote the "
            f"file.\n{KEEP_FILE}"
        ) from error


def _is_unused(fields: Mapping[str, bytes]) -> bool:
    """Return whether a state has only ever waited for the first start of its cluster."""
    is_waiting = admission.CREATION_ROW in fields and admission.ROW not in fields
    return is_waiting and not rollback_detection.is_outdated(fields) and not any(map(peer_registry.is_promise, fields))


def _validate_fields(settings: Settings, process: Process[Any, Any], fields: Mapping[str, bytes]) -> None:
    """Raise `ForeignStateError` if the term is too high for the setting `locks`, or as `_decode_fields` does."""
    _decode_fields(process, fields)
    election = process.rejoining or process.skipping
    if settings.config.locks is None or election is None or election.term not in fields:
        return
    if (term := fields_of(process).decoders[election.term](fields[election.term])) > MAX_TERM:
        raise ForeignStateError(
            f"locks: a lock's token contains the term, which must be at most {MAX_TERM}, but {settings.config.state} "
            f"has the term {term}. Remove `locks`, and grant locks from a new cluster that has this setting"
        )


def _decode_fields(process: Process[Any, Any], fields: Mapping[str, bytes]) -> None:
    """Raise msgspec.DecodeError or KeyError if the node could not use a stored field."""
    decoders = fields_of(process).decoders
    runtime_decoders: dict[str, msgspec.msgpack.Decoder[Any]] = {
        peer_registry.ROW: peer_registry.STATES,
        rollback_detection.ROW: rollback_detection.KEPT,
        supplied_values.ROW: supplied_values.STORED,
        address_book.ROW: address_book.PLACES,
        removals.ROW: removals.DEPARTURES,
        removals.EXCLUSION_ROW: removals.EXCLUSION,
        layer.ROW: layer.STORED,
    }
    for name, value in fields.items():
        if peer_registry.is_promise(name):
            decoders[name](value)
        elif name in runtime_decoders:
            runtime_decoders[name].decode(value)


def check_state(settings: Settings, process: Process[Any, Any]) -> bool:
    """Raise what the node would raise for its state file, and return whether the file exists.

    Opening a state locks and rewrites it, so this opens a copy.

    Raises:
        ForeignStateError: The node would reject the file, or stay out of elections because of it.
        StorageError: The node could not write the file.
        UnsupportedSQLiteError: The SQLite library is too old.
        OSError: The file cannot be read or copied.
    """
    path = Path(settings.config.state).resolve()
    if not state_exists(path, may_be_lost=can_rejoin(settings, process)):
        return False
    journal = journal_path(path)
    for needed in (path, journal if journal.exists() else path.parent):
        if not os.access(needed, os.R_OK | os.W_OK):
            raise StorageError(f"this user cannot read and write {needed}. Check its owner and permissions.")
    with _copy_state(path) as copy:
        try:
            with open_state(settings, process, copy, log_takeover=False) as storage:
                fields = storage.load()
        except ForeignStateError as problem:
            raise ForeignStateError(str(problem).replace(str(copy), str(path))) from problem
    outdated = removals.find_exclusion(fields) or rollback_detection.find_outdated(
        fields, settings.me, str(path), find_recovery(settings, process)
    )
    if outdated is not None and not can_rejoin(settings, process):
        raise ForeignStateError(str(outdated))
    return True


@contextlib.contextmanager
def _copy_state(path: Path) -> Iterator[Path]:
    """Yield a private temporary copy of a state file, with its journal beside it."""
    database, journal = _read_snapshot(path)
    try:
        directory = tempfile.TemporaryDirectory(prefix="oneleader-check-")
    except OSError:  # a container with a read-only root file system
        directory = tempfile.TemporaryDirectory(prefix=".oneleader-check-", dir=path.parent)
    with directory as name:
        copy = Path(name).resolve() / path.name
        copy.write_bytes(database)
        if journal is not None:
            journal_path(copy).write_bytes(journal)
        yield copy


def _read_snapshot(path: Path) -> tuple[bytes, bytes | None]:
    """Return the contents of a state file and its journal at one instant, as a crash would leave them."""
    for _ in range(SNAPSHOT_ATTEMPTS):
        snapshot = _read_files(path)
        if snapshot == _read_files(path):
            return snapshot
        time.sleep(SNAPSHOT_RETRY_SECONDS)
    raise StorageError(f"{path} changed each time it was read. Try again, or stop the node first.")


def _read_files(path: Path) -> tuple[bytes, bytes | None]:
    with path.open("rb") as file:
        database = file.read(MAX_FOREIGN_FILE_BYTES)
        if len(database) == MAX_FOREIGN_FILE_BYTES and database[APPLICATION_ID_BYTES] != APPLICATION_ID.to_bytes(4):
            raise ForeignStateError(f"{path} is not a node's state file. Give this node its own `state` path.")
        database += file.read()
    try:
        return database, journal_path(path).read_bytes()
    except FileNotFoundError:
        return database, None
