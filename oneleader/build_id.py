"""Identify the exact code that wrote a certificate or a report.

A version number is not enough: two builds with the same version can encode a spec differently. Files written by this
very build can be compared byte for byte with what it produces now. Files written by any other build cannot."""

import hashlib
import os
from collections.abc import Mapping
from functools import cache
from importlib.resources import files
from pathlib import Path

from oneleader import CORE_PACKAGES, __version__

SOURCE_SUFFIXES = (".py", ".c", ".h", ".lark", ".j2", ".css", ".js")


@cache
def list_sources() -> Mapping[str, Path]:
    """Return Oneleader's source files, by their paths in a wheel's package."""
    sources: dict[str, Path] = {}
    for package in (None, *CORE_PACKAGES):
        root = Path(__file__).parent if package is None else Path(str(files(f"oneleader.{package}")))
        for directory, _, names in os.walk(root):
            absolute = Path(directory)
            relative = Path(package or "", absolute.relative_to(root))
            for name in names:
                if name.endswith(SOURCE_SUFFIXES):
                    sources[(relative / name).as_posix()] = absolute / name
    return sources


@cache
def build_id() -> str:
    """Return a short hash of Oneleader's source files."""
    digest = hashlib.sha256()
    for name, path in sorted(list_sources().items()):
        digest.update(name.encode() + b"\0" + path.read_bytes() + b"\0")
    return digest.hexdigest()[:12]


def describe_build(version: str = __version__) -> str:
    """Return the version and the build, for example `1.2.3 (build 1a2b3c4d5e6f)`."""
    return f"{version} (build {build_id()})"


def is_this_build(made_by: str) -> bool:
    """Return whether the `made_by` field of a certificate or a report names the running build."""
    return made_by.endswith(f"(build {build_id()})")
