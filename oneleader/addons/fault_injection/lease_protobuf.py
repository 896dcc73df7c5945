"""Decode request bodies in Kubernetes' protobuf encoding, which client-go sends by default since v0.32.

A body is a four-byte prefix and an envelope, whose field 1 names the kind and whose field 2 is the object itself.
"""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

from oneleader.addons.fault_injection.lease_schema import TYPE_META, Field, Schema, Type, format_time
from oneleader.addons.fault_injection.lease_status import BadRequestError

_PREFIX = b"k8s\0"
_VARINT, _LENGTH_DELIMITED = 0, 2
_FIXED_SIZES = {1: 8, 5: 4}
"""The length in bytes of the other wire types, which only unknown fields have."""
_MAP_ENTRY: Schema = {"key": Field(1, Type.STRING), "value": Field(2, Type.STRING)}
_TIMESTAMP: Schema = {"seconds": Field(1, Type.INT32, optional=True), "nanos": Field(2, Type.INT32)}
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def decode_protobuf(body: bytes, schema: Schema) -> dict[str, Any]:
    """Return the object in `body` in the form that `convert` gives for JSON.

    Raises:
        BadRequestError: The body is malformed.
    """
    try:
        if not body.startswith(_PREFIX):
            raise ValueError("the prefix is missing")
        envelope = _decode_message(body[len(_PREFIX) :], {"type": Field(1, TYPE_META), "object": Field(2, schema)})
    except (ValueError, OverflowError) as problem:
        raise BadRequestError(f"invalid protobuf: {problem}") from None
    return {**envelope.get("type", {}), **envelope.get("object", {})}


def _decode_message(data: bytes, schema: Schema) -> dict[str, Any]:
    names = {field.number: name for name, field in schema.items() if field.type is not Type.IGNORED}
    message: dict[str, Any] = {}
    for number, raw in _read_fields(data):
        if (name := names.get(number)) is None:
            continue
        field = schema[name]
        value = _decode_value(raw, field.type, name)
        if field.repeated:
            message.setdefault(name, []).append(value)
        elif field.type is Type.STRING_MAP:
            message.setdefault(name, {}).update(value)
        elif value or field.optional:
            message[name] = value
    return message


def _decode_value(raw: int | bytes | None, expected: Type | Schema, name: str) -> Any:
    match expected, raw:
        case Type.BOOL, int(number):
            return bool(number)
        case Type.INT32, int(number):
            return number - 2**64 if number >= 2**63 else number
        case Type.STRING, bytes(data):
            return data.decode()
        case Type.STRING_MAP, bytes(data):
            entry = _decode_message(data, _MAP_ENTRY)
            return {entry.get("key", ""): entry.get("value", "")}
        case Type.MICRO_TIME, bytes(data):
            time = _decode_message(data, _TIMESTAMP)
            since_epoch = timedelta(seconds=time.get("seconds", 0), microseconds=time.get("nanos", 0) // 1000)
            return format_time(_EPOCH + since_epoch, "microseconds") if data else None  # Go's zero time is empty
        case _, bytes(data) if not isinstance(expected, Type):
            return _decode_message(data, expected)
    raise ValueError(f"wrong wire type for {name}")


def _read_fields(data: bytes) -> Iterator[tuple[int, int | bytes | None]]:
    """Yield the number and the value of each field. The value of a fixed-size field is None."""
    position = 0
    while position < len(data):
        tag, position = _read_varint(data, position)
        number, wire_type = tag >> 3, tag & 7
        value: int | bytes | None
        if wire_type == _VARINT:
            value, position = _read_varint(data, position)
        elif wire_type == _LENGTH_DELIMITED:
            length, start = _read_varint(data, position)
            position = start + length
            value = data[start:position]
        elif wire_type in _FIXED_SIZES:
            value, position = None, position + _FIXED_SIZES[wire_type]
        else:
            raise ValueError(f"unsupported wire type {wire_type}")
        if position > len(data):
            raise ValueError("a field is truncated")
        yield number, value


def _read_varint(data: bytes, start: int) -> tuple[int, int]:
    """Return the varint at `start` and the position after it."""
    number = 0
    for index, byte in enumerate(data[start : start + 10]):
        number |= (byte & 0x7F) << (7 * index)
        if byte < 0x80:
            return number % 2**64, start + index + 1
    raise ValueError("a number is truncated or too long")
