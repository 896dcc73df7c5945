"""Vendor the runtime into a generated package, so that the package does not depend on Oneleader."""

from collections.abc import Iterator
from pathlib import Path

from oneleader.codegen.python.module import Module
from oneleader.codegen.python.relocation import relocate_modules

TYPE_CHECKER_DIRECTIVE = "# mypy: ignore-errors\n"
"""Makes mypy treat the runtime like an installed library: it uses the types, but does not report on the code.

Its findings would depend on the user's options, and on which optional dependencies are installed.
"""


def vendor_runtime(folder: Path, package: str) -> Iterator[Module]:
    """Yield the runtime's modules from `folder`, with their imports rewritten to `package.runtime`.

    Raises:
        OSError: A module cannot be read.
    """
    for path, text in relocate_modules(folder, package):
        yield Module(f"runtime/{path}", text + TYPE_CHECKER_DIRECTIVE)  # At the end, it keeps the line numbers.
