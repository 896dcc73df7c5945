"""Check the arguments of inputs and actions. A step is only correct for the values that the spec declares."""

from collections.abc import Iterable, Mapping, Sequence, Set
from functools import partial
from typing import Any, Final, assert_never

from oneleader.runtime.protocol.process import Accepted, Everyone, Name, Process

NATURALS: Final = range(2**63)


def accepts_arguments(process: Process[Any, Any], everyone: Everyone, name: str, arguments: tuple[Any, ...]) -> bool:
    """Return whether the input or action `name` accepts `arguments`."""
    accepted = process.arguments.get(name, ())
    return len(arguments) == len(accepted) and all(map(partial(_accepts_value, everyone), arguments, accepted))


def check_arguments(process: Process[Any, Any], everyone: Everyone, name: str, arguments: tuple[Any, ...]) -> None:
    """Raise `ValueError` unless the process has the input or action `name`, and it accepts `arguments`."""
    _check_name(process, name)
    if not accepts_arguments(process, everyone, name, arguments):
        raise _describe_mismatch(process, name, arguments, "its number, counting from 0")


def number_processes(
    process: Process[Any, Any], name: str, arguments: Sequence[object], names: Iterable[Name], hidden_count: int = 0
) -> tuple[object, ...]:
    """Return the arguments of an input with the names of processes replaced by their numbers, or raise `ValueError`.

    The error leaves out the first `hidden_count` arguments, which do not come from the user.
    """
    _check_name(process, name)
    accepted, known = process.arguments.get(name, ()), {str(member): member for member in names}
    numbered = tuple(map(partial(_number_value, known), arguments, accepted))
    everyone = {kind: frozenset(n.number for n in known.values() if n.kind == kind) for kind in process.kinds}
    if len(arguments) != len(accepted) or not accepts_arguments(process, everyone, name, numbered):
        raise _describe_mismatch(
            process, name, tuple(arguments), f"its name ({', '.join(sorted(known))})", hidden_count
        )
    return numbered


def takes_any_number(process: Process[Any, Any], name: str) -> bool:
    """Return whether an input has a parameter of type `nat`."""
    return any(NATURALS in accepted for accepted in process.arguments.get(name, ()))


def list_signatures(process: Process[Any, Any]) -> list[str]:
    """Return the inputs and actions as a spec declares them."""
    return [f"{name}({', '.join(_list_parameters(process, name))})" for name in (*process.inputs, *process.actions)]


def _list_parameters(process: Process[Any, Any], name: str) -> list[str]:
    types = [" | ".join(_describe_values(accepted)) for accepted in process.arguments.get(name, ())]
    if name not in process.parameters:
        return types
    return [f"{key}: {type_}" for key, type_ in zip(process.parameters[name], types, strict=False)]


def _check_name(process: Process[Any, Any], name: str) -> None:
    if name not in process.inputs and name not in process.actions:
        raise ValueError(f"unknown input {name!r}. {_describe_inputs(process)}")


def _describe_inputs(process: Process[Any, Any]) -> str:
    return f"The inputs and actions of a {process.kind} are: {', '.join(list_signatures(process)) or 'none'}"


def _describe_mismatch(
    process: Process[Any, Any], name: str, arguments: tuple[object, ...], process_form: str, hidden_count: int = 0
) -> ValueError:
    if hidden_count:
        values, parameters = arguments[hidden_count:], _list_parameters(process, name)[hidden_count:]
        sentences = [f"invalid value(s) to {name}: {', '.join(map(repr, values))}", f"Expected {', '.join(parameters)}"]
    else:
        sentences = [f"invalid arguments for {name}: {arguments}", _describe_inputs(process)]
    if takes_any_number(process, name):
        sentences.append("A nat is an integer from 0 to 2^63 - 1")
        if any(isinstance(value, int) and value >= NATURALS.stop for value in arguments):
            sentences.append("If the value contains a fencing token, start the cluster with `tokens-above = 0`")
    if any(isinstance(accepted[0], str | tuple) for accepted in process.arguments.get(name, ())):
        sentences.append(f"Pass a process by {process_form}")
    if any(isinstance(accepted[0], tuple) for accepted in process.arguments.get(name, ())):
        sentences.append("Put the members of a set in braces, even if there is only one")
    return ValueError(". ".join(sentences))


def _describe_values(accepted: Accepted) -> Iterable[str]:
    for option in accepted:
        match option:
            case None:
                yield "none"
            case range():
                yield "nat" if option == NATURALS else f"int {option.start}..{option.stop - 1}"
            case frozenset():
                yield from sorted(option)
            case str():
                yield option
            case tuple():
                yield f"set of {option[1]}"
            case type():
                yield "bool"
            case _:
                assert_never(option)


def _number_value(known: Mapping[str, Name], value: object, accepted: Accepted) -> object:
    """Return `value` with numbers for names. Anything else in the place of a process becomes an invalid number."""
    match accepted[0]:
        case str(kind) if value is not None:
            found = known.get(value) if isinstance(value, str) else None
            return found.number if found is not None and found.kind == kind else -1
        case tuple((_, kind)) if isinstance(value, Set | list | tuple):
            return frozenset(_number_value(known, member, (kind,)) for member in value)
        case _:
            return value


def _accepts_value(everyone: Everyone, value: object, accepted: Accepted) -> bool:
    number = value if isinstance(value, int) and not isinstance(value, bool) else None
    for option in accepted:
        match option:
            case None if value is None:
                return True
            case range() if number is not None and option.start <= number < option.stop:
                return True
            case frozenset() if isinstance(value, str) and value in option:
                return True
            case str() if number is not None and number in everyone[option]:
                return True
            case tuple((_, kind)) if isinstance(value, frozenset):
                return all(_accepts_value(everyone, member, (kind,)) for member in value)
            case type() if isinstance(value, bool):
                return True
    return False
