"""Reuse an exploration that held in an earlier run with the same code, tools, model and options.

Violations and unknown results are never stored, so they always come from a new search.
"""

from __future__ import annotations

import hashlib
import json
import os
import sys
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from pathlib import Path

from oneleader import IMPORT_TIME, __version__, modelcheck, spec
from oneleader.modelcheck.base.earlier_runs import REUSE_VARIABLE, load_entry, store_entry
from oneleader.modelcheck.checkpoint.serialization import digest, read, serialize
from oneleader.modelcheck.native.build import identify_compilers
from oneleader.modelcheck.search.verdict import Answer, Exploration
from oneleader.modelcheck.semantics.model import Model

REUSE_REMARK = f"reusing the results of an identical earlier check; to search again, set {REUSE_VARIABLE}=0"
SOURCE_SUFFIXES = (".py", ".c", ".h", ".lark")
TRUSTED_PACKAGES = ("networkx", "numpy", "z3-solver")
"""The dependencies that take part in deciding a property, so that fixing a bug in one could change a verdict."""


def reuse_or_explore(
    model: Model, options: object, explore: Callable[[], Exploration], remarked: Callable[[str], None] | None
) -> Exploration:
    """Return the stored exploration of a model, or call `explore()`. `options` must hold all of its other inputs."""
    # The installation is not part of the key, so that a check that finds a violation need not identify it.
    key = digest(("exploration", identify_compilers(), model, options))
    shared = (model, model.protocol, *model.protocol.properties)
    installation, _, text = (load_entry(key) or "").partition("\n")
    if text and installation == _identify_installation():
        if remarked is not None:
            remarked(REUSE_REMARK)
        stored: Exploration = read(json.loads(text), shared)
        return stored
    exploration = explore()
    is_final = exploration.answer is Answer.HOLDS and not any(result.reached_limit for result in exploration.liveness)
    if is_final and (current := _identify_installation()):
        with suppress(TypeError, RecursionError):
            store_entry(key, f"{current}\n{json.dumps(serialize(exploration, shared), separators=(',', ':'))}")
    return exploration


def _identify_installation() -> str | None:
    """Return a digest of the code and its dependencies, or None if the code has changed since it was imported."""
    with suppress(OSError):
        installation = digest((_digest_code(), _list_versions()))
        if _list_sources() and all(path.stat().st_ctime < IMPORT_TIME for path in _list_sources()):
            return installation
    return None


@cache
def _list_versions() -> tuple[str, ...]:
    from importlib import metadata  # It is slow to import, and a violation does not need it.

    versions = [__version__, sys.version]
    for package in TRUSTED_PACKAGES:
        with suppress(metadata.PackageNotFoundError):
            versions.append(f"{package} {metadata.version(package)}")
    return tuple(versions)


@cache
def _digest_code() -> str:
    return hashlib.sha256(b"\0".join(path.read_bytes() for path in _list_sources())).hexdigest()


@cache
def _list_sources() -> list[Path]:
    roots = (Path(package.__path__[0]) for package in (spec, modelcheck))
    files = ((directory, name) for root in roots for directory, _, names in os.walk(root) for name in names)
    return [Path(*file) for file in sorted(files) if file[1].endswith(SOURCE_SUFFIXES)]
