"""Assemble the package `oneleader_lite` from Oneleader's sources.

It has its own name and its own copy of the runtime, as a generated package does. If it shared a file with `oneleader`,
pip would delete that file when it upgrades or removes either distribution.
"""

import ast
import io
import re
import shutil
import sys
import tempfile
import tokenize
from pathlib import Path
from string import Template
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

PACKAGE = "oneleader_lite"
SOURCES = {"runtime": "runtime", "generated": "generated", "locks": "oneleader/locks"}
"""The directory of each subpackage in the repository."""
OMITTED = ("generated/raft/", "locks/command.py")
DOCUMENTED = (
    "runtime/fencing/",
    "runtime/node/api",
    "runtime/node/application/",
    "runtime/node/term",
    "runtime/hosting/election",
    "runtime/hosting/threads",
    "runtime/testing/cluster",
)
"""The modules of the runtime's packages that define public classes, and so keep the docstrings of those."""
INIT = Template('''"""Oneleader's locks, jobs and default election. Each name is imported on first use."""

import importlib
from typing import TYPE_CHECKING

if TYPE_CHECKING:
$imports

__version__ = "$version"

_EXPORTS = $exports

if not TYPE_CHECKING:  # A visible `__getattr__` would make type checkers accept misspelled names.

    def __getattr__(name: str) -> object:
        if name not in _EXPORTS:
            raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
        globals()[name] = value = getattr(importlib.import_module(_EXPORTS[name]), name)
        return value

    def __dir__() -> list[str]:
        return sorted({*globals(), *_EXPORTS})
''')


def strip_comments(source: str) -> str:
    """Remove comments to keep the wheel small. Line numbers and directives for type checkers remain."""
    lines = source.split("\n")
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type == tokenize.COMMENT and not token.string.startswith("# type:"):
            row, column = token.start
            lines[row - 1] = lines[row - 1][:column].rstrip()
    return "\n".join(lines)


def strip_docstrings(source: str, *, is_public: bool) -> str:
    """Empty the docstrings of an internal module, or of the private functions of a public one. Line numbers remain."""
    lines = source.split("\n")
    tree = ast.parse(source)
    definitions = (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef))
    private = [node for node in definitions if node.name.startswith("_") and not node.name.endswith("__")]
    strings = {
        node
        for root in (private if is_public else [tree])
        for node in ast.walk(root)
        if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant) and isinstance(node.value.value, str)
    }
    for node in strings:
        blank = [""] * ((node.end_lineno or 0) - node.lineno)
        lines[node.lineno - 1 : node.end_lineno] = [" " * node.col_offset + '""', *blank]
    return "\n".join(lines)


def indent_with_tabs(source: str) -> str:
    """Indent with tabs to keep the wheel small. The text inside strings remains."""
    strings = (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Constant | ast.JoinedStr))
    inside = {row for node in strings for row in range(node.lineno, node.end_lineno or 0)}
    return "\n".join(
        line if row in inside else re.sub("^(?:    )+", lambda spaces: "\t" * (len(spaces[0]) // 4), line)
        for row, line in enumerate(source.split("\n"))
    )


def tighten_commas(source: str) -> str:
    """Remove the space after each comma to keep the wheel small. The text inside strings remains."""
    lines = source.split("\n")
    depth = 0
    commas = []
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        depth += (token.type == tokenize.FSTRING_START) - (token.type == tokenize.FSTRING_END)
        if token.exact_type == tokenize.COMMA and not depth:
            commas.append(token.end)
    for row, column in reversed(commas):
        lines[row - 1] = lines[row - 1][:column] + lines[row - 1][column:].removeprefix(" ")
    return "\n".join(lines)


def collect_files(repository: Path) -> dict[str, str]:
    """Return the text of each file of the package, by its path."""
    sys.path.insert(0, str(repository))
    import oneleader
    from oneleader.codegen.python.relocation import relocate_modules

    exports = {name: PACKAGE + module.removeprefix("oneleader") for name, module in oneleader._EXPORTS.items()}
    imports = "\n".join(f"    from {module} import {name} as {name}" for name, module in exports.items())
    files = {
        "__init__.py": INIT.substitute(imports=imports, version=oneleader.__version__, exports=exports),
        "py.typed": "",
        "testing.py": (repository / "oneleader/testing.py").read_text(encoding="utf-8").replace("oneleader", PACKAGE),
        "LICENSE": (repository / "LICENSE").read_text(encoding="utf-8"),
    }
    for subpackage, directory in SOURCES.items():
        files |= {f"{subpackage}/{path}": text for path, text in relocate_modules(repository / directory, PACKAGE)}
    public = {module.removeprefix(f"{PACKAGE}.").replace(".", "/") + ".py" for module in exports.values()}
    for path, text in files.items():
        is_top = path.startswith("runtime/") and path.count("/") == 1
        is_interface = path.startswith("generated/") and path.endswith(("/__init__.py", "/testing.py"))
        if path.startswith(tuple(SOURCES)) and not (is_top or is_interface):
            is_public = path.startswith(DOCUMENTED) or (path in public and path.startswith("locks/"))
            stripped = indent_with_tabs(strip_docstrings(strip_comments(text), is_public=is_public))
            files[path] = stripped if is_public else tighten_commas(stripped)
    return {path: text for path, text in files.items() if not path.startswith(OMITTED)}


class AssemblyHook(BuildHookInterface):
    """Adds the package to a wheel or a source distribution."""

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._staging = Path(tempfile.mkdtemp())
        if (Path(self.root) / "PKG-INFO").exists():  # a source distribution already has the package
            shutil.copytree(Path(self.root) / PACKAGE, self._staging, dirs_exist_ok=True)
        else:
            for name, text in collect_files(Path(self.root).parent).items():
                (self._staging / name).parent.mkdir(parents=True, exist_ok=True)
                (self._staging / name).write_text(text, encoding="utf-8")
        build_data["force_include"][str(self._staging)] = PACKAGE

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        shutil.rmtree(self._staging)
