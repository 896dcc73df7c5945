"""Vendor the runtime into a generated package, so that the package does not depend on Oneleader."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from oneleader.codegen.python.module import Module
from oneleader.codegen.python.relocation import relocate_modules


def vendor_runtime(folder: Path, package: str) -> Iterator[Module]:
    """Yield the runtime's modules from `folder`, with their imports rewritten to `package.runtime`.

    Raises:
        OSError: A module cannot be read.
    """
    for path, text in relocate_modules(folder, package):
        yield Module(f"runtime/{path}", text)
