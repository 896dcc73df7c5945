"""Mutate the product's functions in memory, for mutation testing."""

import ast
import inspect
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import reduce
from importlib import import_module
from types import CodeType

import msgspec

from bench.support.measure import ROOT


class Edit(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A replacement of text in a module, whose path is relative to the mutated folder."""

    module: str
    old: str
    new: str


def edit_sources(folder: str, edits: Sequence[Edit]) -> dict[str, tuple[str, str]]:
    """Return the original and the faulty text of each module that the edits change.

    Raises:
        ValueError: The text to replace does not occur exactly once.
    """
    sources: dict[str, tuple[str, str]] = {}
    for edit in edits:
        original = (ROOT / folder / f"{edit.module}.py").read_text(encoding="utf-8")
        _, text = sources.get(edit.module, (original, original))
        if text.count(edit.old) != 1:
            raise ValueError(f"{edit.old!r} occurs {text.count(edit.old)} times in {folder}/{edit.module}.py")
        sources[edit.module] = original, text.replace(edit.old, edit.new)
    return sources


@contextmanager
def mutate(folder: str, edits: Sequence[Edit]) -> Iterator[set[CodeType]]:
    """Replace the code of the functions that the edits change, and yield their original code.

    Unlike a reload, this also affects the modules that have already imported these functions.
    """
    replaced: set[CodeType] = set()
    with ExitStack() as stack:
        for name, (original, faulty) in edit_sources(folder, edits).items():
            module = import_module(f"oneleader/{folder}/{name}".replace("/", "."))
            before, after = (dict(_iter_functions(ast.parse(text).body)) for text in (original, faulty))
            compiled = dict(_iter_code(compile(faulty, f"<faulty {name}>", "exec")))
            changed = [path for path in before if before[path] != after[path]]
            if not changed:
                raise ValueError(f"the fault changes no function of {folder}/{name}.py")
            for path in changed:
                function = inspect.unwrap(reduce(getattr, path.split("."), module))  # type: ignore[arg-type]
                stack.callback(setattr, function, "__code__", function.__code__)
                replaced.add(function.__code__)
                function.__code__ = compiled[path]
        yield replaced


def _iter_functions(body: Sequence[ast.stmt], prefix: str = "") -> Iterator[tuple[str, str]]:
    """Yield the qualified name and the structure of each function and method."""
    for node in body:
        if isinstance(node, ast.FunctionDef):
            yield prefix + node.name, ast.dump(node)
        elif isinstance(node, ast.ClassDef):
            yield from _iter_functions(node.body, f"{prefix}{node.name}.")


def _iter_code(code: CodeType) -> Iterator[tuple[str, CodeType]]:
    yield code.co_qualname, code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _iter_code(constant)
