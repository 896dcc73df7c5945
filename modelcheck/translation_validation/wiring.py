"""Check the declarative parts of generated Python syntactically: its classes, imports and process description."""

import ast
from collections.abc import Callable, Iterator, Mapping
from typing import Any, assert_never

from oneleader.modelcheck.translation_validation.source import Source, fields_of
from oneleader.spec import types
from oneleader.spec.analysis.identity import spec_names
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.analysis.renewal import find_other_timers
from oneleader.spec.environment import (
    StateLoss,
    find_state_losses,
)
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import GivenConstraint, OnInput, ProcessKind, Protocol, Reset, Variable
from oneleader.spec.traversal import find_nodes, list_bodies


@immutable
class Names:
    """The mapping between the spec's names and the Python names for one process type."""

    module: str
    """The file name of the module."""
    variables: Mapping[str, str]
    classes: Mapping[str, str]
    parameters: Mapping[str, str]
    """The Python name of each message parameter, keyed by its name in the spec."""
    inputs: Mapping[str, str]
    """The function for each input, keyed by its name in the spec."""
    actions: Mapping[str, str]


DESCRIBING = ("PROTOCOL", "SPEC_SHA256", "SPEC_NAMES", "KINDS", "MESSAGES", "Message")
"""The constants that the messages module defines besides its enumerations."""


def check_messages_module(protocol: Protocol, source: Source, names: Names) -> Iterator[str]:
    """Yield the differences between the messages module and the spec's messages. Raises UnsupportedSourceError."""
    by_name = {name: python for python, name in names.classes.items()}
    yield from _check_constant(source.constants, "PROTOCOL", repr(protocol.name))
    yield from _check_constant(source.constants, "SPEC_SHA256", repr(protocol.source.sha256))
    yield from _check_constant(source.constants, "SPEC_NAMES", repr(spec_names(protocol)))
    yield from _check_constant(source.constants, "KINDS", repr(tuple(kind.name for kind in protocol.kinds)))
    listed = {message.name: by_name[message.name] for message in protocol.messages}
    table = "{" + ", ".join(f"{name!r}: {python}" for name, python in listed.items()) + "}"
    yield from _check_constant(source.constants, "MESSAGES", table)
    yield from (f"class `{name}` is not a message" for name in set(source.classes) - set(by_name.values()))
    yield from (f"`{name}` is not a message" for name in source.functions)
    written = " | ".join(by_name[message.name] for message in protocol.messages) or "msgspec.Struct"
    yield from _check_constant(source.constants, "Message", written)
    for name, value in source.constants.items():
        if name not in DESCRIBING and not _is_enumeration(value):
            yield f"`{name}` is {ast.unparse(value)}"
    origins = {"msgspec": "msgspec", "Literal": "typing.Literal", "TypeAlias": "typing.TypeAlias"}
    for name, origin in source.imported.items():
        if origins.get(name) != origin:
            yield f"`{name}` is imported from {origin}"
    for message in protocol.messages:
        declared = source.classes.get(by_name[message.name])
        if declared is None:
            yield f"there is no class for {message.name}"
            continue
        keywords = {keyword.arg: ast.unparse(keyword.value) for keyword in declared.keywords}
        expected = {"frozen": "True", "tag": repr(message.name), "array_like": "True", "forbid_unknown_fields": "True"}
        if [ast.unparse(base) for base in declared.bases] != ["msgspec.Struct"] or keywords != expected:
            yield f"class `{declared.name}` is not declared as a message"
        fields = [(node.target.id, node.annotation) for node in declared.body if _is_field(node)]  # type: ignore[attr-defined]
        parameters = [(names.parameters.get(name, name), type_) for name, type_ in message.parameters]
        if [name for name, _ in fields] != [name for name, _ in parameters] or any(fields_of(declared).values()):
            yield f"class `{declared.name}` does not have the parameters of {message.name}, in their order"
            continue
        for (name, annotation), (_, type_) in zip(fields, parameters, strict=True):
            if ast.unparse(annotation) not in _annotations(type_, source.constants):
                yield f"`{declared.name}.{name}` is not a {type_}"


def _is_enumeration(value: ast.expr) -> bool:
    """Return whether an expression has the form `Literal["one", "other"]`."""
    match value:
        case ast.Subscript(ast.Name("Literal"), ast.Constant(str())):
            return True
        case ast.Subscript(ast.Name("Literal"), ast.Tuple(values)):
            return all(isinstance(value, ast.Constant) and isinstance(value.value, str) for value in values)
        case _:
            return False


def check_process_module(
    protocol: Protocol, kind: ProcessKind, source: Source, messages: Source, names: Names, runtime: str
) -> Iterator[str]:
    """Yield the problems with a module's classes, imports and `PROCESS` description. Raises UnsupportedSourceError."""
    state, now = source.classes.get("State"), source.classes.get("Now")
    if state is None or now is None or set(source.classes) != {"State", "Now"}:
        yield "expected exactly the classes `State` and `Now`"
        return
    if _head(state) != (["msgspec.Struct"], {"frozen": "True"}) or _head(now) != (["Turn[Message]"], {}):
        yield "`State` or `Now` has an unexpected declaration"
    if set(fields_of(state)) != {*names.variables, "armed"}:
        yield "`State` does not have the variables of the process, and the timers"
        return
    yield from _check_fields(kind, state, source, messages, names)
    yield from _check_now(now, names)
    yield from (f"unexpected constant `{name}`" for name in source.constants if name != "PROCESS")
    yield from _check_imports(source, runtime)
    described = source.constants.get("PROCESS")
    if not isinstance(described, ast.Call) or ast.unparse(described.func) != "Process" or described.args:
        yield "there is no `PROCESS`"
        return
    actual = {keyword.arg or "**": ast.unparse(keyword.value) for keyword in described.keywords}
    expected = _build_description(protocol, kind, names)
    expected |= _describe_runtime_support(kind, names, described, expected.get("confirmation"))
    if PREDECESSORS in source.imported:
        expected["predecessor"] = f"{PREDECESSORS}[{kind.name!r}]"
    for name in sorted({*actual, *expected}):
        if not _is_same_code(actual.get(name), expected.get(name)):
            yield f"`PROCESS` has {name}={actual.get(name)}, not {expected.get(name)}"


def _describe_runtime_support(
    kind: ProcessKind, names: Names, described: ast.Call, confirmation: str | None
) -> Iterator[tuple[str, str]]:
    """Yield the only acceptable form of each optional entry. `proof.layers` decides whether the spec may have them."""
    stored = {
        name: kind.variable(spec_name).type
        for name, spec_name in names.variables.items()
        if kind.variable(spec_name).durable and kind.variable(spec_name).given is None
    }
    is_valid: Mapping[str, Callable[[Any], bool]] = {
        "unmet": lambda value: isinstance(value, str),
        "term": lambda value: isinstance(stored.get(value), types.NatType),
        "vote": lambda value: stored.get(value) == types.OptionType(types.ProcessType(kind.name)),
        "largest_size": lambda value: isinstance(value, int),
    }

    def list_arguments(call: ast.Call, *allowed: str) -> list[str]:
        values = {item.arg: item.value.value for item in call.keywords if isinstance(item.value, ast.Constant)}
        return [f"{name}={values[name]!r}" for name in allowed if name in values and is_valid[name](values[name])]

    for keyword in described.keywords:
        match keyword:
            case ast.keyword("confirmation", ast.Call() as call) if confirmation is not None:
                optional = list_arguments(call, "unmet", "term", "largest_size")
                yield "confirmation", f"{', '.join((confirmation.removesuffix(')'), *optional))})"
            case ast.keyword("rejoining" | "skipping" as entry, ast.Call() as call):
                required = ("term", "vote") if entry == "rejoining" else ("term",)
                if len(list_arguments(call, *required)) == len(required):
                    arguments = [*list_arguments(call, "term", "vote", "largest_size"), *_list_variables(call, stored)]
                    yield entry, f"Rejoining({', '.join(arguments)})"
            case ast.keyword("scope", ast.Call(ast.Name("PackageScope"), [], fields) as call):
                # The scope only keeps a node from starting, so any literals will do.
                nodes = (node for field in fields for node in ast.walk(field.value))
                if all(isinstance(node, ast.Constant | ast.Tuple | ast.Dict | ast.Load) for node in nodes):
                    yield "scope", ast.unparse(call)
            case ast.keyword("shifts_terms" | "orders_terms" as entry):
                yield entry, "True"
            case _:
                pass


def _list_variables(call: ast.Call, stored: Mapping[str, types.Type]) -> Iterator[str]:
    """Yield the only acceptable form of each argument of a `Rejoining` that lists variables."""
    rebuilt = {item.value.value for item in call.keywords if isinstance(item.value, ast.Constant)}
    for item in call.keywords:
        if item.arg == "restored":
            entries = (f"{name!r}: {_format_range(type_)}" for name, type_ in stored.items() if name not in rebuilt)
            yield f"restored={{{', '.join(entries)}}}"
        elif item.arg == "optional" and isinstance(item.value, ast.Tuple):  # Rejoining is proved for any values.
            listed = (str(name.value) for name in item.value.elts if isinstance(name, ast.Constant))
            yield f"optional={tuple(name for name in listed if name in stored and name not in rebuilt)!r}"
        elif item.arg == "supplied" and isinstance(item.value, ast.Dict):  # It only keeps a node from leading.
            entries = (
                f"{key.value!r}: ({_format_range(stored[str(key.value)])}, {ast.unparse(value.elts[-1])})"
                for key, value in zip(item.value.keys, item.value.values, strict=True)
                if isinstance(key, ast.Constant) and key.value in stored.keys() - rebuilt and _lists_inputs(value)
                if isinstance(value, ast.Tuple)
            )
            yield f"supplied={{{', '.join(entries)}}}"
        elif item.arg == "copies" and isinstance(item.value, ast.Tuple):
            copies = (str(copy.value) for copy in item.value.elts if isinstance(copy, ast.Constant))
            yield f"copies={tuple(name for name in copies if isinstance(stored.get(name), types.NatType))!r}"


def _lists_inputs(entry: ast.expr) -> bool:
    match entry:
        case ast.Tuple([_, ast.List(names)]):
            return all(isinstance(name, ast.Constant) for name in names)
        case _:
            return False


def _format_range(type_: types.Type) -> str:
    """Return the source text of the range of the numbers that a variable holds."""
    match type_:
        case types.OptionType(inner) | types.MapType(_, inner):
            return _format_range(inner)
        case types.IntType(low, high):
            return f"range({low}, {high + 1})"
        case types.NatType() | types.NumberType():
            return "range(2**63)"
        case types.BoolType() | types.EnumType() | types.ProcessType() | types.SetType():
            return "None"
        case _:
            assert_never(type_)


def _check_fields(
    kind: ProcessKind, state: ast.ClassDef, source: Source, messages: Source, names: Names
) -> Iterator[str]:
    """Yield the `State` fields that have the wrong annotation. Stored state is decoded with these annotations."""
    for node in state.body:
        if not isinstance(node, ast.AnnAssign) or not isinstance(node.target, ast.Name):
            continue
        name = node.target.id
        written = ast.unparse(node.annotation)
        expected = {"frozenset[str]"}
        if name in names.variables:
            expected = _annotations(kind.variable(names.variables[name]).type, messages.constants)
        if written not in expected:
            yield f"`State.{name}` is declared as {written}"
        for part in ast.walk(node.annotation):
            if isinstance(part, ast.Name) and part.id in messages.constants and part.id not in source.imported:
                yield f"`{part.id}` is not imported"


def _check_now(now: ast.ClassDef, names: Names) -> Iterator[str]:
    """Yield the problems with `Now`, which must hold exactly the variables of the process."""
    actual: list[str] = []
    for node in now.body:
        match node:
            case ast.Expr(ast.Constant(str())):
                pass
            case ast.Assign([ast.Name("__slots__")], ast.Tuple(values)):
                actual.append("__slots__")
                slots = [value.value if isinstance(value, ast.Constant) else None for value in values]
                if sorted(map(str, slots)) != sorted({"everyone", *names.variables}):
                    yield "the slots of `Now` are not the variables of the process"
            case ast.FunctionDef(name):
                actual.append(name)
                if name == "__init__" and not all(
                    isinstance(statement, ast.Expr | ast.Assign | ast.AnnAssign) for statement in node.body
                ):
                    yield "`Now` does not initialize all of its state on every path"
            case _:
                yield f"a {type(node).__name__} in `Now`"
    if sorted(actual) != ["__init__", "__slots__", "done"]:
        yield "`Now` must have exactly the methods `__init__` and `done`"


def _build_description(protocol: Protocol, kind: ProcessKind, names: Names) -> dict[str, str]:
    """Return the expected source text of each argument of `PROCESS`."""
    python = {name: called for called, name in names.variables.items()}
    received = {message.name: message.sender for message in protocol.messages if message.receiver == kind.name}
    timers = ", ".join(f"{t.name!r}: Timer({t.name!r}, {t.low / 1000!r}, {t.high / 1000!r})" for t in kind.timers)
    expected = {
        "protocol": "PROTOCOL",
        "kind": repr(kind.name),
        "spec_sha256": "SPEC_SHA256",
        "spec_names": "SPEC_NAMES",
        "kinds": "KINDS",
        "state_type": "State",
        "message_types": "MESSAGES",
        "receives": repr(received),
        "durable": repr(tuple(python[variable.name] for variable in kind.variables if variable.durable)),
        "names": repr(
            {python[v.name]: kinds for v in kind.variables if (kinds := _get_process_type(v.type)) is not None}
        ),
        "timers": f"{{{timers}}}",
    }
    if indices := {timer.name: timer.index for timer in kind.timers if timer.index is not None}:
        expected["indexed_timers"] = repr(indices)
    expected |= {hook: hook for hook in ("initial", "restarted", "start", "receive", "timeout", "leader")}
    for variable in kind.variables:
        if variable.founders:
            expected.setdefault("founders", repr(python[variable.name]))
    if given := ", ".join(f"{python[v.name]!r}: {_format_given(v)}" for v in kind.variables if v.given is not None):
        expected["given"] = f"{{{given}}}"
    if protocol.assumptions:
        texts = {item.name: item.description or show(item.expression) for item in protocol.assumptions}
        expected |= {"assumptions": repr(texts), "meets_assumption": "meets_assumption"}
    leader = protocol.leader
    if leader is not None and leader.kind == kind.name and leader.confirmed_by is not None:
        confirmed = leader.confirmed_by
        own = "own_quorum=" if find_local_quorum(protocol) is not None else ""
        expected["confirmation"] = f"Confirmation({confirmed.message!r}, {confirmed.timer!r}, {own}is_quorum)"
    if leader is not None and leader.kind == kind.name and leader.until is not None:
        expected["until"] = repr(leader.until)
        resets = (part for body in list_bodies(protocol, kind.name) for part in find_nodes(body, Reset))
        if counted := {reset.since for reset in resets if reset.timer == leader.until and reset.since is not None}:
            expected["counts_from"] = repr(tuple(sorted(counted)))
    if other_timers := find_other_timers(protocol, kind.name):
        expected["other_timers"] = repr(other_timers)
    if protocol.timed:
        expected["timed"] = "True"
    if protocol.timing is not None and (checked := [t.name for t in kind.timers if t.name not in protocol.timing.free]):
        expected["checked_timers"] = repr(tuple(checked))
    if leader is not None and leader.may_overlap:
        expected["may_overlap"] = "True"
    if StateLoss.MEMORY in find_state_losses(protocol.faults, kind.name):
        expected["restarts"] = "True"
    if StateLoss.DISK in find_state_losses(protocol.faults, kind.name):
        expected["loses_disks"] = "True"
    accepted = ", ".join(
        f"{event.name!r}: ({', '.join(_format_accepted_values(parameter.type) for parameter in event.parameters)},)"
        for event in (handler.event for handler in protocol.handlers if handler.kind == kind.name)
        if isinstance(event, OnInput) and event.parameters
    )
    if accepted:
        expected["arguments"] = f"{{{accepted}}}"
        events = (handler.event for handler in protocol.handlers if handler.kind == kind.name)
        inputs = (event for event in events if isinstance(event, OnInput) and event.parameters)
        expected["parameters"] = repr({event.name: tuple(p.name for p in event.parameters) for event in inputs})
    if outputs := tuple(python[variable.name] for variable in kind.variables if variable.output):
        expected["outputs"] = repr(outputs)
    for group, functions in (("inputs", names.inputs), ("actions", names.actions)):
        if functions:
            expected[group] = "{" + ", ".join(f"{said!r}: {called}" for said, called in functions.items()) + "}"
    return expected


def _format_given(constant: Variable) -> str:
    """Return the source text that describes the values of a `given` constant."""
    values = _format_accepted_values(constant.type)
    return f"Given{values.removesuffix(')')} distinct={constant.given is GivenConstraint.DISTINCT})"


def _format_accepted_values(type_: types.Type) -> str:
    """Return the source text that lists the accepted values of an input's argument."""
    actual = []
    if isinstance(type_, types.OptionType):
        actual, type_ = ["None"], type_.of
    match type_:
        case types.BoolType():
            actual.insert(0, "bool")
        case types.EnumType(values):
            actual.insert(0, f"frozenset({{{', '.join(map(repr, sorted(values)))}}})")
        case types.IntType(low, high):
            actual.insert(0, f"range({low}, {high + 1})")
        case types.ProcessType(of_kind):
            actual.insert(0, repr(of_kind))
        case types.NatType():
            actual.insert(0, "range(2**63)")
        case types.SetType(members):
            actual.insert(0, repr(("set", members.kind)))
        case types.NumberType() | types.MapType():
            pass
        case _:
            assert_never(type_)
    return f"({', '.join(actual)},)"


def _get_process_type(type_: types.Type) -> str | tuple[str, str | None] | None:
    """Return the process type that a variable refers to. For a map, return those of its keys and its entries."""
    match type_:
        case types.OptionType(inner):
            return _get_process_type(inner)
        case types.ProcessType(kind) | types.SetType(types.ProcessType(kind)):
            return kind
        case types.MapType(key, inner):
            entries = _get_process_type(inner)
            return key.kind, entries if isinstance(entries, str) else None
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.IntType()
            | types.NumberType()
            | types.SetType()
        ):
            return None
        case _:
            assert_never(type_)


def _is_same_code(one: str | None, other: str | None) -> bool:
    return one is not None and other is not None and ast.dump(ast.parse(one)) == ast.dump(ast.parse(other))


def _check_constant(constants: Mapping[str, ast.expr], name: str, expected: str) -> Iterator[str]:
    actual = constants.get(name)
    if actual is None or not _is_same_code(ast.unparse(actual), expected):
        yield f"{name} is {ast.unparse(actual) if actual is not None else 'not there'}, not {expected}"


RUNTIME = {
    "protocol.process": ("Confirmation", "Everyone", "Given", "Process", "Rejoining", "Timer", "given_to"),
    "protocol.scope": ("PackageScope",),
    "protocol.steps": (
        "Impossible",
        "Step",
        "Turn",
        "natural",
        "optional_natural",
        "optional_within",
        "replaced",
        "within",
    ),
}
"""The names that a generated module may import from each runtime module."""
PREDECESSORS = "PREDECESSORS"
"""The name of the table that describes the spec this one upgrades."""


def _check_imports(source: Source, runtime: str) -> Iterator[str]:
    """Yield the imports that have the wrong origin, and the runtime names that are redefined."""
    for module, listed in RUNTIME.items():
        for name in listed:
            origin = source.imported.get(name)
            if origin is not None and origin != f"{runtime}.{module}.{name}":
                yield f"`{name}` is imported as {origin}"
            if name in source.functions or name in source.classes or name in source.constants:
                yield f"`{name}` is not the runtime's"
    known = {name for listed in RUNTIME.values() for name in listed}
    others = {"msgspec": "msgspec", PREDECESSORS: f".predecessor.{PREDECESSORS}"}
    for name, origin in source.imported.items():
        if name not in known and origin != others.get(name, f".messages.{name}"):
            yield f"`{name}` is imported from {origin}"


def _head(declared: ast.ClassDef) -> tuple[list[str], dict[str, str]]:
    keywords = {keyword.arg or "**": ast.unparse(keyword.value) for keyword in declared.keywords}
    return [ast.unparse(base) for base in declared.bases], keywords


def _is_field(node: ast.stmt) -> bool:
    return isinstance(node, ast.AnnAssign) and isinstance(node.target, ast.Name)


def _annotations(type_: types.Type, constants: Mapping[str, ast.expr]) -> set[str]:
    """Return the accepted annotations for a type."""
    match type_:
        case types.BoolType():
            return {"bool"}
        case types.EnumType(values):
            expected = f"Literal[{', '.join(map(repr, values))}]"
            return {name for name, value in constants.items() if ast.unparse(value) == expected}
        case types.OptionType(inner):
            return {f"{annotation} | None" for annotation in _annotations(inner, constants)}
        case types.SetType():
            return {"frozenset[int]"}
        case types.MapType(_, inner):
            return {f"tuple[{annotation}, ...]" for annotation in _annotations(inner, constants)}
        case types.NatType() | types.IntType() | types.NumberType() | types.ProcessType():
            return {"int"}
        case _:
            assert_never(type_)
