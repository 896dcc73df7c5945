"""Format generated Python so that ruff, or Black and isort, would leave it unchanged.

The templates and emitters already follow that style, with two exceptions that are fixed here: unsorted or unused
imports, and long lines.
"""

import ast
from collections.abc import Collection, Iterator, Sequence

from oneleader.codegen.python.imports import import_lines
from oneleader.codegen.python.layout import LINE_COLUMNS, wrap_item, wrap_statement


def format_module(text: str, own: Collection[str] = ()) -> str:
    """Return the formatted source of a module. `own` lists the first-party packages, for sorting imports."""
    module = ast.parse(text)
    lines = text.split("\n")
    imports = [node for node in module.body if isinstance(node, ast.Import | ast.ImportFrom)]
    names = {node.id for node in ast.walk(module) if isinstance(node, ast.Name)}
    for statement in module.body:
        if isinstance(statement, ast.Assign) and ast.unparse(statement.targets[0]) == "__all__":
            names.update(ast.literal_eval(statement.value))
    if imports:
        first, last = imports[0].lineno, imports[-1].end_lineno or 0
        lines[first - 1 : last] = import_lines(imports, names, own)
    if max(map(len, lines)) > LINE_COLUMNS:
        lines = list(_wrap_long_lines(lines))
    return "\n".join(lines).rstrip("\n") + "\n"


def _wrap_long_lines(lines: Sequence[str]) -> Iterator[str]:
    """Yield the lines of a module, wrapping those that are too long. Docstrings are left unchanged."""
    statements = [node for node in ast.walk(ast.parse("\n".join(lines))) if isinstance(node, ast.stmt)]
    statement_starts = {node.lineno for node in statements}
    docstrings = [node for node in statements if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)]
    docstring_lines = {number for node in docstrings for number in range(node.lineno, (node.end_lineno or 0) + 1)}
    for number, line in enumerate(lines, 1):
        code = line.lstrip()
        if len(line) <= LINE_COLUMNS or number in docstring_lines:
            yield line
        else:
            yield from (wrap_statement if number in statement_starts else wrap_item)(code, len(line) - len(code))
