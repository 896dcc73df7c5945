"""Find the test modules that are not in `make test`, and the tests that are not in the gate."""

import re
from functools import cache
from pathlib import Path

EXHAUSTIVE = Path("tests/tiers/exhaustive.txt")
"""The cases that only `--exhaustive` runs."""
EXEMPT = Path("tests/tiers/exempt.txt")
"""The functions that have no case in the gate, each under its reason."""

_SLOW_MODULE = re.compile(r"^pytestmark = (?:.*\n )*.*\bpytest\.mark\.slow\b", re.MULTILINE)


def is_slow_module(path: Path) -> bool:
    """Return whether a module has the marker `slow`. Reading the text is much faster than importing the module."""
    return path.match("test_*.py") and _SLOW_MODULE.search(path.read_text(encoding="utf-8")) is not None


def read_list(path: Path) -> frozenset[str]:
    """Return the test IDs in a file, or none if it does not exist."""
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else ()
    return frozenset(line for line in lines if line and not line.startswith("#"))


def is_defined(root: Path, test: str) -> bool:
    """Return whether a test's module still names its function. This is much faster than collecting the module."""
    module, *_, function = test.partition("[")[0].split("::")
    return function in _read_words(root / module)


@cache
def _read_words(path: Path) -> frozenset[str]:
    return frozenset(re.findall(r"\w+", path.read_text(encoding="utf-8")) if path.exists() else ())
