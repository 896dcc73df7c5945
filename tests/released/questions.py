"""What is asked of a release and of today's code alike, and how the answers are compared."""

from collections.abc import Iterator
from urllib.error import HTTPError
from urllib.request import urlopen


def keys_of(value: object, place: str = "") -> dict[str, str]:
    """Where something stands in a JSON value, and of which kinds it is there. The elements of a list are taken
    together."""
    found: dict[str, set[str]] = {}
    for where, kind in _parts(value, place):
        found.setdefault(where, set()).add(kind)
    return {where: " ".join(sorted(kinds)) for where, kinds in sorted(found.items())}


def _parts(value: object, place: str) -> Iterator[tuple[str, str]]:
    match value:
        case dict():
            yield place, "object"
            for key, inner in value.items():
                yield from _parts(inner, f"{place}.{key}")
        case list():
            yield place, "list"
            for inner in value:
                yield from _parts(inner, f"{place}[]")
        case bool() | None:
            yield place, "nothing" if value is None else "boolean"
        case int() | float():
            yield place, "number"
        case _:
            yield place, "text"


def told(port: int, path: str) -> str | None:
    """What a node answers; None where there is none."""
    try:
        with urlopen(f"http://127.0.0.1:{port}{path}", timeout=5) as found:
            return str(found.read().decode())
    except HTTPError as refusal:
        refusal.close()
        return None
    except OSError:
        return None


def names_of_metrics(text: str) -> dict[str, list[str]]:
    """The labels of each metric, by its name."""
    found: dict[str, set[str]] = {}
    for line in text.splitlines():
        if not line.startswith("#"):
            name, _, rest = line.partition(" ")[0].partition("{")
            found.setdefault(name, set()).update(part.split("=")[0] for part in rest.split(",") if "=" in part)
    return {name: sorted(labels) for name, labels in sorted(found.items())}
