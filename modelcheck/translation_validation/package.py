"""Check the structure of a generated package: its set of files, its import-time code and its entry point."""

import ast
import io
import tokenize
from collections.abc import Iterator, Mapping

from oneleader.modelcheck.translation_validation.interface import are_input_methods, are_output_fields
from oneleader.modelcheck.translation_validation.wiring import Names
from oneleader.spec.protocol import Protocol

MESSAGES = "messages.py"
INIT = "__init__.py"
MAIN = "__main__.py"
TESTING = "testing.py"
PREDECESSOR = "predecessor.py"
"""The module that describes the spec this one upgrades. It is not involved in any step."""
INIT_IMPORTS = {
    "configuration.reading": ("ConfigError",),
    "hosting.election": ("BaseAsyncElection", "BaseAsyncInputs", "BaseElection", "BaseInputs"),
    "node.api": ("Node", "NodeFailedError", "NotParticipatingError", "Snapshot"),
    "protocol.process": ("Process",),
    "node.term": ("Term",),
    "hosting.threads": ("Leading",),
}
"""The names that `__init__.py` imports from each runtime module."""
INIT_EXPORTS = (
    "AsyncElection",
    "ConfigError",
    "Election",
    "Leading",
    "Node",
    "NodeFailedError",
    "NotParticipatingError",
    "Outputs",
    "Snapshot",
    "Term",
)
REGISTER_ERRORS = ("NotLeaderError", "OutcomeUnknownError", "RefusedError", "RegisterError")
"""The exceptions that it may also import and export."""
ANNOTATION_IMPORTS = {"Literal": "typing", "Mapping": "collections.abc", "Set": "collections.abc"}


def check_package(
    protocol: Protocol, texts: Mapping[str, str], names: Mapping[str, Names], runtime: str
) -> Iterator[str]:
    """Yield the problems with a package's files, and with any name mapping that is not one-to-one."""
    modules = [names[kind.name].module for kind in protocol.kinds]
    optional = {MAIN, PREDECESSOR} | ({TESTING} - {*modules})
    if sorted({*texts, INIT} - optional) != sorted([*modules, MESSAGES, INIT]):
        yield f"unexpected set of files: {', '.join(sorted(texts))}"
    yield from (f"{file} is not read as UTF-8 by Python" for file, text in texts.items() if not _is_utf8(text))
    listed = {kind.name: names[kind.name].module.removesuffix(".py") for kind in protocol.kinds}
    if MAIN in texts and not _is_main(texts[MAIN], listed, runtime):
        yield f"{MAIN} does more than run {', '.join(listed)} with {runtime}.cli.main"
    if TESTING in optional & {*texts} and not _is_testing(texts[TESTING], runtime):
        yield f"{TESTING} does more than define the test clusters"
    if _parse_body(texts.get(INIT, "")) != [] and not _is_init(texts[INIT], protocol, names, listed, runtime):
        yield f"{INIT} contains code other than the expected exports"
    parameters = [name for message in protocol.messages for name, _ in message.parameters]
    for kind in protocol.kinds:
        given = names[kind.name]
        for what, called, expected in (
            ("variables", [*given.variables.values()], [variable.name for variable in kind.variables]),
            ("messages", [*given.classes.values()], [message.name for message in protocol.messages]),
            ("parameters", [*given.parameters], parameters),
        ):
            if sorted(called) != sorted(set(expected)):
                yield f"the {what} of {kind.name} do not have exactly one name each"
        functions = [*given.inputs.values(), *given.actions.values()]
        for what, python in (("functions", functions), ("parameters", [*given.parameters.values()])):
            if len(set(python)) != len(python):
                yield f"two {what} of {kind.name} have the same name"


def _is_utf8(text: str) -> bool:
    """Return whether Python reads the text as UTF-8. Another declared encoding could turn comments into code."""
    try:
        encoding, _ = tokenize.detect_encoding(io.BytesIO(text.encode(errors="replace")).readline)
    except SyntaxError:
        return False
    return encoding == "utf-8"


def _parse_body(text: str) -> list[ast.stmt] | None:
    """Return a module's statements without its docstring, or None if it is not valid Python."""
    try:
        body = ast.parse(text).body
    except SyntaxError, ValueError, RecursionError, MemoryError:
        return None
    return _strip_docstring(body)


def _strip_docstring(body: list[ast.stmt]) -> list[ast.stmt]:
    match body:
        case [ast.Expr(ast.Constant(str())), *others]:
            return others
        case _:
            return body


def _is_main(text: str, modules: Mapping[str, str], runtime: str) -> bool:
    """Return whether `__main__.py` runs the protocol's processes and does nothing else."""
    expected = f"""
def run() -> int:
    return main({_format_processes(modules)})

if __name__ == "__main__":
    sys.exit(run())
"""
    imports = [":sys:", f"{runtime}.cli.main:main:", *(f".:{name}:" for name in modules.values())]
    return _is_module(_parse_body(text) or [], imports, expected)


def _is_testing(text: str, runtime: str) -> bool:
    """Return whether `testing.py` binds the runtime's test clusters to the processes and does nothing else."""
    classes = "AsyncCluster", "Cluster"
    expected = "".join(f"class {name}(Base{name}): processes = _PROCESSES\n" for name in classes)
    imports = [".:_PROCESSES:", *(f"{runtime}.testing.cluster:Base{name}:" for name in classes)]
    return _is_module(_parse_body(text) or [], imports, expected)


def _is_init(
    text: str, protocol: Protocol, names: Mapping[str, Names], modules: Mapping[str, str], runtime: str
) -> bool:
    """Return whether `__init__.py` exports the runtime's API for the protocol's processes and does nothing else."""
    body = _parse_body(text) or []
    imported = {alias.name for node in body if isinstance(node, ast.ImportFrom) for alias in node.names}
    errors = REGISTER_ERRORS if imported.intersection(REGISTER_ERRORS) else ()
    expected = f"""
__all__ = {sorted((*INIT_EXPORTS, *errors))}
_PROCESSES: dict[str, Process[Any, Any]] = {_format_processes(modules)}

@dataclass(frozen=True, kw_only=True)
class Outputs: pass
class AsyncInputs(BaseAsyncInputs): pass
class Inputs(BaseInputs): pass

class AsyncElection(BaseAsyncElection[AsyncInputs, Outputs]):
    processes = _PROCESSES
    inputs_type = AsyncInputs
    outputs_type = Outputs

class Election(BaseElection[Inputs, Outputs]):
    processes = _PROCESSES
    inputs_type = Inputs
    outputs_type = Outputs
"""
    used = {node.id for statement in body for node in ast.walk(statement) if isinstance(node, ast.Name)}
    for statement in body:
        if isinstance(statement, ast.ClassDef) and statement.name in ("Outputs", "AsyncInputs", "Inputs"):
            members, statement.body = _strip_docstring(statement.body), [ast.Pass()]
            if not (
                are_output_fields(members, protocol, names)
                if statement.name == "Outputs"
                else are_input_methods(members, protocol, is_async=statement.name == "AsyncInputs")
            ):
                return False
    imports = [
        "typing:Any:",
        "dataclasses:dataclass:",
        *(f".:{name}:" for name in modules.values()),
    ]
    imports += [f"{runtime}.{module}:{name}:" for module, listed in INIT_IMPORTS.items() for name in listed]
    imports += [f"{runtime}.protocol.register.errors:{name}:" for name in errors]
    imports += [f"{module}:{name}:" for name, module in ANNOTATION_IMPORTS.items() if name in used]
    return _is_module(body, imports, expected)


def _format_processes(modules: Mapping[str, str]) -> str:
    return "{" + ", ".join(f"{kind!r}: {module}.PROCESS" for kind, module in modules.items()) + "}"


def _is_module(body: list[ast.stmt], expected_imports: list[str], expected: str) -> bool:
    """Return whether a module consists of the imports, each as `MODULE:NAME:ALIAS`, and then the code `expected`."""
    imports = [node for node in body if isinstance(node, ast.Import | ast.ImportFrom)]
    for definition in body:
        if isinstance(definition, ast.FunctionDef | ast.ClassDef):
            definition.body = _strip_docstring(definition.body)
    imported = sorted(
        f"{'.' * getattr(node, 'level', 0)}{getattr(node, 'module', None) or ''}:{alias.name}:{alias.asname or ''}"
        for node in imports
        for alias in node.names
    )
    return imported == sorted(expected_imports) and _dump(body[len(imports) :]) == _dump(ast.parse(expected).body)


def _dump(body: list[ast.stmt]) -> list[str]:
    return [ast.dump(node) for node in body]
