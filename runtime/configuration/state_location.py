"""Find the state file that a relative `state` path refers to, from any working directory.

A relative path starts at the working directory, and existing files have to stay where they are. A node that found no
file there would start with an empty state, so it first looks in the directory in which it last ran, which it
records beside its configuration file. Without a record, that is the directory of the configuration file. It looks
nowhere else, because an older copy of the state is worse than none.
"""

import contextlib
import logging
import os
from dataclasses import dataclass, field
from pathlib import Path

from oneleader.runtime.persistence.storage import journal_path

log = logging.getLogger("oneleader")


@dataclass(frozen=True)
class Origin:
    """Where settings were read from. Equal settings stay equal whatever their origins."""

    file: Path | None = field(default=None, compare=False)
    """The absolute path of the configuration file, if there is one."""


def locate_state(state: str, config_file: Path, node: str) -> str:
    """Return the path at which the state file of `node` exists, or else `state` unchanged."""
    if Path(state).is_absolute() or _exists(Path(state)):
        return state
    last = _read_record(state, config_file, node) or config_file.parent / state
    return str(last) if _exists(last) else state


def record_location(state: str, config_file: Path | None, node: str, *, is_empty: bool) -> None:
    """Record where the state file that was just opened is, and warn if a later start might not find it."""
    if Path(state).is_absolute():
        return
    path = Path(state).resolve()
    advice = f'Set state = "{path}"'
    if config_file is None:
        if is_empty:
            log.warning("`state` is relative, so a start from another directory would not find it. %s", advice)
        return
    recorded, beside = _read_record(state, config_file, node), config_file.parent / state
    others = [other for other in (recorded, beside) if other is not None and other.resolve() != path and _exists(other)]
    if others:
        log.warning("`state` is relative, and %s has two state files: it uses %s, and not %s", node, path, others[0])
    if (recorded or beside).resolve() != path:
        try:
            _find_record(config_file, node).write_bytes(os.fsencode(Path.cwd()))
        except OSError as error:
            log.warning(
                "`state` is relative, so a start from another directory would not find it, and its location cannot be "
                "recorded beside %s (%s). %s",
                config_file,
                error.strerror,
                advice,
            )


def _find_record(config_file: Path, node: str) -> Path:
    return config_file.with_name(f".{config_file.name}.{node}.directory")


def _read_record(state: str, config_file: Path, node: str) -> Path | None:
    with contextlib.suppress(OSError):
        directory = Path(os.fsdecode(_find_record(config_file, node).read_bytes()))
        return directory / state if directory.is_absolute() else None
    return None


def _exists(path: Path) -> bool:
    """Return whether there is a state file at `path`, or the journal of one that was lost."""
    return os.path.lexists(path) or (bool(path.name) and os.path.lexists(journal_path(path)))
