"""The Murphi representation of a message in flight: the indices of an array, or the fields of a queue slot."""

from typing import assert_never

from oneleader.addons.export.instance import Names
from oneleader.addons.export.murphi.names import Tables, process_constants, translate_type
from oneleader.addons.export.murphi.text import Code, compare
from oneleader.addons.export.murphi.values import MapCode, OptionCode, ValueCode, build_set, select_value
from oneleader.spec import types
from oneleader.spec.protocol import Message

type Lines = list[str]


def uses_message_arrays(tables: Tables) -> bool:
    """Return whether each message type has its own array. Otherwise, messages are stored in queues."""
    return tables.instance.network.is_growing_set or tables.instance.network.reordering


def with_receiver(message: Message, tables: Tables) -> bool:
    """Return whether a message's array is indexed by the receiver."""
    return message.name not in tables.broadcast_only


def link_of(sender: str, receiver: str) -> str:
    return f"{sender} -> {receiver}"


def field_of(message: str, parameter: str) -> str:
    return f"{message}_of_{parameter}"


def interval_of(message: Message, position: int, tables: Tables) -> tuple[int, int]:
    return tables.ranges.arriving.get((message.name, position), (0, 0))


def list_index_types(type_: types.Type, interval: tuple[int, int], message: Message, tables: Tables) -> list[str]:
    """Return the array index types that encode a value of the type."""
    match type_:
        case types.BoolType() | types.EnumType() | types.NatType() | types.IntType() | types.ProcessType():
            return [translate_type(type_, interval, tables)]
        case types.OptionType(inner):
            return ["boolean", *list_index_types(inner, interval, message, tables)]
        case types.SetType(types.ProcessType(kind)):
            return ["boolean"] * len(constants_of(kind, message, tables))
        case types.MapType(types.ProcessType(kind), inner):
            return list_index_types(inner, interval, message, tables) * len(constants_of(kind, message, tables))
        case types.NumberType():
            raise TypeError(f"no type of an argument: {type_}")
        case _:
            assert_never(type_)


def constants_of(kind: str, message: Message, tables: Tables) -> list[str]:
    constants = process_constants(kind, tables)
    if constants is None:
        construct = f"a set or map of `{kind}` in the message `{message.name}`"
        reason = "Murphi cannot refer to individual elements of a scalarset; export without symmetry"
        raise tables.refuse(construct, reason, message.span)
    return constants


def declare_any_value(
    type_: types.Type, interval: tuple[int, int], base_name: str, message: Message, tables: Tables, names: Names
) -> tuple[Lines, ValueCode]:
    """Declare variables that range over all values of a type, in index order, and return them with their value."""
    match type_:
        case types.OptionType(inner):
            is_present = names.allocate(f"{base_name}_given")
            declared, content = declare_any_value(inner, interval, base_name, message, tables, names)
            assert isinstance(content, Code)
            return [f"{is_present}: boolean", *declared], OptionCode(Code(is_present), content)
        case types.SetType(types.ProcessType(kind)):
            flags = [(c, names.allocate(f"{base_name}_has_{c}")) for c in constants_of(kind, message, tables)]
            return [f"{name}: boolean" for _, name in flags], build_set([(c, Code(name)) for c, name in flags])
        case types.MapType(types.ProcessType(kind), inner):
            constants = constants_of(kind, message, tables)
            parts = [declare_any_value(inner, interval, f"{base_name}_{c}", message, tables, names) for c in constants]

            def entry(x: Code) -> ValueCode:
                result = parts[-1][1]
                for c, (_, content) in reversed(list(zip(constants, parts, strict=True))[:-1]):
                    result = select_value(compare("=", x, Code(c)), content, result)
                return result

            return [line for part in parts for line in part[0]], MapCode(entry)
        case (
            types.BoolType()
            | types.EnumType()
            | types.NatType()
            | types.IntType()
            | types.NumberType()
            | types.ProcessType()
        ):
            name = names.allocate(base_name)
            return [f"{name}: {translate_type(type_, interval, tables)}"], Code(name)
        case _:
            assert_never(type_)
