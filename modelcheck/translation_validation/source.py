"""Parse a generated module into its functions, classes, constants and imports, rejecting unsupported syntax."""

import ast
import builtins
from collections.abc import Iterator, Mapping
from typing import Final
from warnings import catch_warnings, simplefilter

from oneleader.spec.immutable import immutable


class UnsupportedSourceError(Exception):
    """The source uses a construct that the validator does not support, so it cannot be validated."""

    def __init__(self, reason: str, node: ast.AST | None = None) -> None:
        line = getattr(node, "lineno", 0)
        super().__init__(f"line {line}: {reason}" if line else reason)


@immutable
class Source:
    """A parsed module. `imported` maps each imported name to its origin."""

    functions: Mapping[str, ast.FunctionDef]
    classes: Mapping[str, ast.ClassDef]
    constants: Mapping[str, ast.expr]
    imported: Mapping[str, str]


KNOWN: Final = (
    *(ast.FunctionDef, ast.arguments, ast.arg, ast.expr_context, ast.Expr, ast.Pass, ast.Return, ast.Raise),
    *(ast.Assign, ast.AnnAssign, ast.AugAssign, ast.If, ast.For, ast.Match, ast.match_case),
    *(ast.MatchClass, ast.MatchValue, ast.MatchAs, ast.Constant, ast.Name, ast.Attribute, ast.Subscript),
    *(ast.BoolOp, ast.boolop, ast.BinOp, ast.UnaryOp, ast.operator, ast.unaryop, ast.Compare, ast.cmpop, ast.IfExp),
    *(ast.Set, ast.Tuple, ast.Call, ast.keyword, ast.GeneratorExp, ast.comprehension, ast.JoinedStr),
    ast.FormattedValue,
)
"""The syntax allowed anywhere in a function. Even unreachable code matters: a `yield` would make it a generator."""


def parse_module(text: str) -> Source:
    """Parse a module.

    Raises UnsupportedSourceError for a top-level statement that is not a function, class, import or constant, for a
    name that is defined twice, and for a name that is used before its definition.
    """
    try:
        module = ast.parse(text)
        with catch_warnings():
            simplefilter("ignore")
            compile(text, "emitted", "exec", dont_inherit=True)
    except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
        raise UnsupportedSourceError(f"invalid Python: {error}") from None
    functions: dict[str, ast.FunctionDef] = {}
    classes: dict[str, ast.ClassDef] = {}
    constants: dict[str, ast.expr] = {}
    imported: dict[str, str] = {}

    def named(name: str, node: ast.AST) -> str:
        if name in functions or name in classes or name in constants or name in imported:
            raise UnsupportedSourceError(f"`{name}` is defined twice", node)
        if is_taken(name) or name == "*" or name.startswith("__"):
            raise UnsupportedSourceError(f"the reserved name `{name}`", node)
        return name

    def check_defined(node: ast.AST) -> None:
        """Check that code which runs at import time uses only names that are already defined."""
        for part in ast.walk(node):
            if isinstance(part, ast.Name) and not (
                is_taken(part.id) or part.id in functions or part.id in classes or part.id in constants
            ):
                _ = resolve_import(imported, part.id, part)

    for node in module.body:
        match node:
            case ast.Expr(ast.Constant(str())):
                pass
            case ast.FunctionDef(decorator_list=[]):
                functions[named(node.name, node)] = node
            case ast.ClassDef(decorator_list=[]):
                for part in _iter_class_expressions(node):
                    check_defined(part)
                _check_field_annotations(node)
                classes[named(node.name, node)] = node
            case ast.ImportFrom(module=str(module_name), level=level):
                for alias in node.names:
                    imported[named(alias.asname or alias.name, node)] = (
                        f"{'.' * (level or 0)}{module_name}.{alias.name}"
                    )
            case ast.Import():
                for alias in node.names:
                    imported[named(alias.asname or alias.name, node)] = alias.name
            case ast.AnnAssign(ast.Name(name), _, ast.expr() as value) | ast.Assign(
                [ast.Name(name)], ast.expr() as value
            ):
                check_defined(value)
                constants[named(name, node)] = value
            case _:
                raise UnsupportedSourceError(f"a {type(node).__name__} in a module", node)
    source = Source(functions, classes, constants, imported)
    for function in (*functions.values(), *(m for c in classes.values() for m in c.body)):
        if isinstance(function, ast.FunctionDef):
            _check_function(function, source)
    return source


def resolve_import(imported: Mapping[str, str], name: str, node: ast.AST) -> str:
    if name not in imported:
        raise UnsupportedSourceError(f"the undefined name `{name}`", node)
    return imported[name]


def _iter_class_expressions(declared: ast.ClassDef) -> Iterator[ast.AST]:
    """Yield the parts of a class that are evaluated when it is defined."""
    yield from declared.bases
    yield from declared.keywords
    for node in declared.body:
        if isinstance(node, ast.AnnAssign | ast.Assign) and node.value is not None:
            yield node.value


def _check_field_annotations(declared: ast.ClassDef) -> None:
    """Refuse an annotation that could have an effect, because msgspec evaluates those of a class."""
    for field in declared.body:
        if isinstance(field, ast.AnnAssign) and any(isinstance(part, ast.Call) for part in ast.walk(field.annotation)):
            raise UnsupportedSourceError("a call in an annotation", field)


def _check_function(function: ast.FunctionDef, source: Source) -> None:
    """Raise UnsupportedSourceError if a function uses unsupported syntax or shadows a name."""
    if function.decorator_list:
        raise UnsupportedSourceError(f"`{function.name}` is decorated", function)
    _ = parameters_of(function)  # Reject defaults, which run at import time even if the function is never called.
    for node in ast.walk(function):
        if not isinstance(node, KNOWN) or (isinstance(node, ast.FunctionDef) and node is not function):
            raise UnsupportedSourceError(f"a {type(node).__name__}", node)
        match node:
            case ast.Name(name, ast.Store()) | ast.arg(name) | ast.MatchAs(_, str(name)):
                known = {**source.functions, **source.classes, **source.constants, **source.imported}
                if is_taken(name) or name in known or name.startswith("__"):
                    raise UnsupportedSourceError(f"`{name}` shadows another name", node)
            case ast.Attribute(_, name) if name.startswith("__") and name not in ("__init__", "__name__"):
                raise UnsupportedSourceError(f"the reserved name `{name}`", node)


def is_taken(name: str) -> bool:
    """Return whether a name is a Python built-in, whose meaning the validator relies on."""
    return hasattr(builtins, name)


def parameters_of(function: ast.FunctionDef) -> list[str]:
    """Return a function's parameter names. Raises UnsupportedSourceError unless all are plain and have no default."""
    given = function.args
    if taken := next((parameter for parameter in given.args if is_taken(parameter.arg)), None):
        raise UnsupportedSourceError(f"the reserved name `{taken.arg}`", taken)
    if given.vararg or given.kwarg or given.kwonlyargs or given.posonlyargs or given.defaults:
        raise UnsupportedSourceError(f"the parameters of `{function.name}`", function)
    return [parameter.arg for parameter in given.args]


def fields_of(declared: ast.ClassDef) -> dict[str, ast.expr | None]:
    """Return the annotated fields of a class with their defaults."""
    fields: dict[str, ast.expr | None] = {}
    for node in declared.body:
        match node:
            case ast.Expr(ast.Constant(str())):
                pass
            case ast.AnnAssign(ast.Name(name), _, value, 1) if name not in fields:
                fields[name] = value
            case _:
                raise UnsupportedSourceError(f"a {type(node).__name__} in class `{declared.name}`", node)
    return fields


def method_of(declared: ast.ClassDef, name: str) -> ast.FunctionDef:
    for node in declared.body:
        if isinstance(node, ast.FunctionDef) and node.name == name:
            return node
    raise UnsupportedSourceError(f"class `{declared.name}` has no `{name}`", declared)
