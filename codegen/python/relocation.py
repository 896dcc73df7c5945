"""Copy a subpackage of Oneleader into another package. The build of `lite/` imports this without any dependency."""

import re
from collections.abc import Iterator
from pathlib import Path

IMPORT = re.compile(r"^(\s*)from oneleader\.(runtime|locks|generated)\b", re.MULTILINE)


def relocate_modules(folder: Path, package: str) -> Iterator[tuple[str, str]]:
    """Yield the path within `folder` and the text of each module, with its imports rewritten to `package`.

    Raises:
        OSError: A module cannot be read.
    """
    for path in sorted(folder.rglob("*.py")):
        yield path.relative_to(folder).as_posix(), IMPORT.sub(rf"\1from {package}.\2", path.read_text(encoding="utf-8"))
