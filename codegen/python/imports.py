"""Sort a module's imports as isort and ruff do, and remove the unused ones."""

import ast
import re
import sys
from collections.abc import Collection, Iterable, Iterator
from itertools import groupby

from oneleader.codegen.python.layout import INDENT_COLUMNS, LINE_COLUMNS
from oneleader.spec.immutable import immutable

STANDARD, OTHERS, OWN, RELATIVE = range(4)
"""The import sections, in order."""


@immutable
class Import:
    """A statement `from module import names`, or `import module` if `names` is empty."""

    section: int
    module: str
    names: tuple[str, ...] = ()

    def lines(self) -> Iterator[str]:
        line = f"from {self.module} import {', '.join(self.names)}" if self.names else f"import {self.module}"
        if len(line) <= LINE_COLUMNS:
            yield line
        else:
            yield f"from {self.module} import ("
            yield from (f"{' ' * INDENT_COLUMNS}{name}," for name in self.names)
            yield ")"


def import_lines(
    imports: Iterable[ast.Import | ast.ImportFrom], used: Collection[str], own: Collection[str]
) -> list[str]:
    """Return the sorted import lines for the names in `used`. `own` lists the first-party packages."""
    entries = [entry for statement in imports for entry in _select_used(statement, used, own)]
    entries.sort(key=lambda entry: (entry.section, bool(entry.names), _natural_key(entry.module)))
    sections = [
        [line for entry in section for line in entry.lines()]
        for _, section in groupby(entries, lambda entry: entry.section)
    ]
    return "\n\n".join("\n".join(section) for section in sections).split("\n")


def _select_used(
    statement: ast.Import | ast.ImportFrom, used: Collection[str], own: Collection[str]
) -> Iterator[Import]:
    """Yield the parts of an import statement that are used."""
    names = [alias for alias in statement.names if (alias.asname or alias.name) in used]
    if isinstance(statement, ast.Import):
        yield from (Import(_classify_module(alias.name, own), alias.name) for alias in names)
    elif names:
        module = "." * statement.level + (statement.module or "")
        listed = sorted(names, key=lambda alias: (_rank_name(alias.name), _natural_key(alias.name)))
        yield Import(_classify_module(module, own), module, tuple(map(ast.unparse, listed)))


def _classify_module(module: str, own: Collection[str]) -> int:
    package = module.split(".")[0]
    if not package:
        return RELATIVE
    if package in own:
        return OWN
    return STANDARD if package in sys.stdlib_module_names else OTHERS


def _rank_name(name: str) -> int:
    """Return a sort key that puts constants first, then classes, then all other names."""
    if len(name) > 1 and name.isupper():
        return 0
    return 1 if name[0].isupper() else 2


def _natural_key(name: str) -> list[tuple[str, int]]:
    """Return a natural sort key, which ignores case and compares numbers by value."""
    return [("0", int(part)) if part.isdigit() else (part, 0) for part in re.findall(r"[0-9]+|\D", name.lower())]
