"""Manage the `--resume` directory: its search checkpoints, and the record of their command, spec and version."""

import json
from contextlib import suppress
from pathlib import Path

from oneleader import __version__
from oneleader.cli.output.atomic_write import write_whole
from oneleader.cli.output.console import fail
from oneleader.modelcheck.native.bindings.checkpoint import SUFFIX

ABOUT = "about.json"
SEARCH_FILES = "[0-9a-f]" * 32 + SUFFIX
FORMAT = {"format": "oneleader-searches", "version": 1}


def open_checkpoint_directory(folder: Path, command: str, specs: tuple[str, ...]) -> Path:
    """Create or open a checkpoint directory. Exit with status 2 if it belongs to another command, spec or version."""
    metadata = {**FORMAT, "oneleader": __version__, "command": command, "spec": " ".join(specs)}
    try:
        folder.mkdir(exist_ok=True)
        if (folder / ABOUT).exists():
            _validate_metadata(folder, json.loads((folder / ABOUT).read_text(encoding="utf-8")), metadata)
        elif any(folder.iterdir()):
            fail(f"--resume: {folder} is not empty and contains no checkpoint; use a new directory")
        else:
            write_whole(folder / ABOUT, json.dumps(metadata).encode() + b"\n")
    except (OSError, ValueError) as error:
        fail(f"--resume: {folder} cannot be used: {error}")
    return folder


def _validate_metadata(folder: Path, stored: object, expected: dict[str, object]) -> None:
    if stored == expected:
        return
    stored_fields = stored if isinstance(stored, dict) else {}
    if any(stored_fields.get(key) != FORMAT[key] for key in FORMAT):
        mismatch = "has a format that this version cannot read"
    elif stored_fields.get("oneleader") != expected["oneleader"]:
        mismatch = f"was written by version {stored_fields.get('oneleader')}, not {expected['oneleader']}"
    elif stored_fields.get("command") != expected["command"]:
        mismatch = f"was written by `{stored_fields.get('command')}`, not `{expected['command']}`"
    else:
        mismatch = "belongs to another spec, or to an earlier version of this one"
    fail(f"--resume: the checkpoint in {folder} {mismatch}; delete it, or use a new directory")


def has_searches(folder: Path) -> bool:
    return any(folder.glob(SEARCH_FILES))


def remove_checkpoints(folder: Path) -> None:
    """Delete the search checkpoints and their metadata, and then the directory if it is empty."""
    with suppress(OSError):
        for file in [*folder.glob(SEARCH_FILES), folder / ABOUT]:
            file.unlink(missing_ok=True)
        folder.rmdir()
