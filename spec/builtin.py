"""Look up the built-in specs by name."""

import re
from collections.abc import Mapping
from difflib import get_close_matches
from functools import cache, lru_cache
from pathlib import Path

from oneleader.spec.source import Source

PROTOCOLS, BROKEN = "protocols", "broken"
"""The directories of the correct specs and of the deliberately broken ones, each of which shows a common mistake."""
PROVED = ("lease", "lock_service", "prevote", "priority", "production", "production_register", "raft")
"""The specs that users deploy unedited. Each is safe for any number of processes that restart and lose messages."""
PROVED_IN_PART = ("production_members",)
"""Those of which only the standard properties are proved for any number."""
PROVED_WITHOUT_TIME = ("client_go", "kubernetes_lease", "patroni")
"""The models that keep leaders apart only within their `delay`, but have one leader per term for any number."""
DESCRIPTION = re.compile(r'^protocol \w+\n\s*"(.*)"$', re.MULTILINE)


@cache
def list_builtin_specs(folder: str | None = None) -> Mapping[str, Path]:
    """Return the paths of the built-in specs by name, from one directory or by default from both."""
    folders = (PROTOCOLS, BROKEN) if folder is None else (folder,)
    return {
        path.stem: path for directory in folders for path in sorted((Path(__file__).parent / directory).glob("*.elect"))
    }


@lru_cache(maxsize=16)
def find_added_properties(text: str) -> frozenset[str]:
    """Return a spec's property names, except those of a built-in spec of whose properties it keeps at least half."""
    own = _list_declared_properties(text)
    built_in = (_list_declared_properties(path.read_text(encoding="utf-8")) for path in list_builtin_specs().values())
    return min((own - names for names in built_in if 2 * len(own & names) >= len(names)), key=len, default=own)


def _list_declared_properties(text: str) -> frozenset[str]:
    return frozenset(re.findall(r"^(?:safety|step|reachable|recovers|leads_to|stays) (\w+)", text, re.MULTILINE))


def is_correct_built_in(name: str, text: str) -> bool:
    """Return whether a spec is an unedited built-in one that is not deliberately broken."""
    path = list_builtin_specs(PROTOCOLS).get(name)
    return path is not None and path.read_text(encoding="utf-8") == text


def is_proved_built_in(name: str, text: str) -> bool:
    """Return whether a spec is an unedited built-in one whose proof for any number of processes the tests repeat."""
    return name in PROVED and is_correct_built_in(name, text)


def read_description(path: Path) -> str:
    """Return the one-line description of a built-in spec, or an empty string if it has none."""
    match = DESCRIPTION.search(path.read_text(encoding="utf-8"))
    return match[1] if match is not None else ""


def locate_spec(spec: Path) -> Path:
    """Return `spec` if that file exists, or else the built-in spec of that name. Fall back to `spec` itself."""
    return spec if spec.exists() and not spec.is_dir() else list_builtin_specs().get(str(spec), spec)


def suggest_spec_names(spec: Path) -> tuple[str, ...]:
    """Return up to three built-in spec names that resemble the name of a missing file."""
    return tuple(get_close_matches(spec.stem, list_builtin_specs(), n=3, cutoff=0.7))


def is_edited_copy(protocol_name: str, source: Source) -> bool:
    """Return whether a spec file has the protocol name of a built-in spec, but another text."""
    original = list_builtin_specs().get(protocol_name)
    return original is not None and source.name != protocol_name and source.text != original.read_text(encoding="utf-8")


def name_spec(protocol_name: str, source: Source) -> str:
    """Return a protocol's name, and also its file if it could otherwise be mistaken for a built-in spec."""
    if not is_edited_copy(protocol_name, source):
        return protocol_name
    return f"{protocol_name} ({''.join(filter(str.isprintable, Path(source.name).name))})"


def choose_display_names(old: Path, new: Path) -> tuple[str, str]:
    """Return short names for two spec files, which can be mistaken neither for each other nor for a built-in spec."""

    def shorten(path: Path) -> str:
        original = list_builtin_specs().get(path.stem)
        return path.stem if original is None or original.resolve() == locate_spec(path).resolve() else path.name

    return (shorten(old), shorten(new)) if old.stem != new.stem else (str(old), str(new))
