"""Read the markers that keep a test out of `make test`, or out of the gate."""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest

_SLOW_MODULE = re.compile(r"^pytestmark = (?:.*\n )*.*\bpytest\.mark\.slow\b", re.MULTILINE)
CASE_MARKERS = ("exhaustive_cases", "gate_cases")


def is_slow_module(path: Path) -> bool:
    """Return whether a module has the marker `slow`. Reading the text is much faster than importing the module."""
    return path.match("test_*.py") and _SLOW_MODULE.search(path.read_text(encoding="utf-8")) is not None


def is_exhaustive_case(item: pytest.Item) -> bool:
    """Return whether its function names a case among the `exhaustive_cases`, or omits it from the `gate_cases`."""
    named, kept = map(item.get_closest_marker, CASE_MARKERS)
    case = _read_case(item)
    return (named is not None and case in named.args) or (kept is not None and case not in kept.args)


def iter_mistakes(items: Sequence[pytest.Item], arguments: Sequence[str]) -> Iterator[str]:
    """Yield each marker that names a missing case, and each function that has left the gate without a reason."""
    functions: dict[str, list[pytest.Item]] = {}
    for item in items:
        functions.setdefault(item.nodeid.partition("[")[0], []).append(item)
    for function, cases in functions.items():
        if any(argument.startswith(f"{function}[") for argument in arguments):  # Its other cases were not collected.
            continue
        named = {case for name in CASE_MARKERS for marker in cases[0].iter_markers(name) for case in marker.args}
        yield from (f"{function} has no case [{case}]" for case in sorted(named - set(map(_read_case, cases))))
        local = [case for case in cases if not case.get_closest_marker("external")]
        has_reason = any(marker.kwargs.get("reason") for marker in cases[0].iter_markers("exhaustive"))
        if local and all(case.get_closest_marker("exhaustive") for case in local) and not has_reason:
            yield f"{function} has no case in the gate, and no reason for that"


def _read_case(item: pytest.Item) -> str:
    return item.nodeid.partition("[")[2].removesuffix("]")
