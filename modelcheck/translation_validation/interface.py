"""Check that the typed classes of a generated package only pass values between an application and the runtime."""

import ast
from collections.abc import Mapping

from oneleader.modelcheck.translation_validation.wiring import Names
from oneleader.spec.protocol import OnInput, Protocol

ANNOTATION_NODES = (ast.Name, ast.Subscript, ast.Tuple, ast.Constant, ast.BinOp, ast.BitOr, ast.Load)


def are_output_fields(body: list[ast.stmt], protocol: Protocol, names: Mapping[str, Names]) -> bool:
    """Return whether a class body declares exactly the outputs of the spec."""
    found = []
    for statement in body:
        match statement:
            case ast.AnnAssign(ast.Name(name), annotation, None | ast.Constant(None)) if _is_annotation(annotation):
                found.append(name)
            case _:
                return False
    return set(found) == {
        python
        for kind in protocol.kinds
        for python, name in names[kind.name].variables.items()
        if kind.variable(name).output
    }


def are_input_methods(body: list[ast.stmt], protocol: Protocol, *, is_async: bool) -> bool:
    """Return whether a class body has a method for each input, which passes its arguments on in the spec's order."""
    events: dict[str, list[OnInput]] = {}
    for handler in protocol.handlers:
        if isinstance(handler.event, OnInput) and not handler.event.name.startswith("_"):
            events.setdefault(handler.event.name, []).append(handler.event)
    return len({getattr(method, "name", "") for method in body}) == len(body) == len(events) and all(
        _is_method(method, event, is_async=is_async)
        for method, declared in zip(body, events.values(), strict=True)
        for event in declared
    )


def _is_method(method: ast.stmt, event: OnInput, *, is_async: bool) -> bool:
    if not isinstance(method, ast.FunctionDef | ast.AsyncFunctionDef):
        return False
    for argument in ast.walk(method.args):
        if isinstance(argument, ast.arg) and argument.annotation is not None and _is_annotation(argument.annotation):
            argument.annotation = None
    written, declared = [method.name], [event.name]
    if method.args.vararg is None:
        written += [argument.arg for argument in method.args.args[1:]]
        declared += [parameter.name for parameter in event.parameters]
    passed = ", ".join(written[1:]) if method.args.vararg is None else "*arguments"
    define, wait = ("async def", "await") if is_async else ("def", "")
    expected = f"{define} {method.name}(self, {passed}) -> bool: return {wait} self({event.name!r}, {passed})"
    return (
        len(written) == len(declared)
        and all(python in (name, f"{name}_") for python, name in zip(written, declared, strict=True))
        and ast.dump(method) == ast.dump(ast.parse(expected).body[0])
    )


def _is_annotation(expression: ast.expr) -> bool:
    return all(isinstance(node, ANNOTATION_NODES) for node in ast.walk(expression))
