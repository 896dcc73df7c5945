"""Encode messages and durable variables as MessagePack. Each message's envelope identifies the one it replies to."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Union

import msgspec

from oneleader.runtime.protocol.process import Process


@dataclass(frozen=True)
class Letter:
    """A message in its envelope.

    `number` is unique among the sender's messages. `answers` is the number of the message that was being handled when
    this one was sent, or 0. A leader uses them to match acknowledgements, and they link the traces of several nodes.
    """

    number: int
    answers: int
    message: Any


class MessageDecodeError(Exception):
    """The bytes are not a protocol message that this process type receives."""


class NumberTooLargeError(Exception):
    """A number does not fit in the 64 bits that are available on disk and on the wire."""


@dataclass(frozen=True)
class Codec:
    """The message encoder and decoder of one process type."""

    encode: Callable[[Letter], bytes]
    """May raise `NumberTooLargeError`."""
    decode: Callable[[bytes], Letter]
    """May raise `MessageDecodeError`."""


def codec_of(process: Process[Any, Any]) -> Codec:
    """Return a codec that decodes the messages that `process` receives, and encodes any message."""
    return codec_reading(tuple(process.message_types[name] for name in sorted(process.receives)))


def codec_reading(types: tuple[type, ...]) -> Codec:
    """Return a codec that decodes the given message types."""
    return _build_codec(types)


@cache
def _build_codec(received: tuple[type[Any], ...]) -> Codec:
    body_type = Union[received] if received else msgspec.UnsetType  # noqa: UP007
    letter_type: type[Any] = msgspec.defstruct(
        "Letter",
        [("number", int), ("answers", int), ("message", body_type)],
        array_like=True,
        forbid_unknown_fields=True,
    )
    decoder = msgspec.msgpack.Decoder(letter_type)
    encoder = msgspec.msgpack.Encoder()

    def encode(letter: Letter) -> bytes:
        return _encode_checked(encoder, (letter.number, letter.answers, letter.message))

    def decode(payload: bytes) -> Letter:
        try:
            decoded = decoder.decode(payload)
        except (msgspec.MsgspecError, ValueError) as problem:
            raise MessageDecodeError(str(problem)) from None
        return Letter(decoded.number, decoded.answers, decoded.message)

    return Codec(encode, decode)


def _encode_checked(encoder: msgspec.msgpack.Encoder, value: object) -> bytes:
    """Encode `value`, or raise `NumberTooLargeError` if it contains a number that does not fit."""
    try:
        return encoder.encode(value)
    except OverflowError as problem:
        raise NumberTooLargeError(f"a number is too large to be stored or sent: {problem}") from None


def name_in(payload: bytes) -> str | None:
    """Return the message name in `payload`, even if its fields are invalid, or None if it is not a message."""
    try:
        _, _, (name, *_) = msgspec.msgpack.decode(payload, type=tuple[int, int, list[Any]])
    except msgspec.MsgspecError, ValueError:
        return None
    return name if isinstance(name, str) else None


@dataclass(frozen=True)
class Fields:
    """The encoder and the per-variable decoders for the durable variables of a process type."""

    encode: Callable[[Any], bytes]
    """May raise `NumberTooLargeError`."""
    decoders: Mapping[str, Callable[[bytes], Any]]


def fields_of(process: Process[Any, Any]) -> Fields:
    """Return the codec for the durable variables of `process`."""
    state: Any = process.state_type
    return _build_fields(state, process.durable)


@cache
def _build_fields(state: Any, durable: tuple[str, ...]) -> Fields:
    types = {field.name: field.type for field in msgspec.structs.fields(state)}
    decoders = {name: msgspec.msgpack.Decoder(types[name]).decode for name in durable}
    encoder = msgspec.msgpack.Encoder(order="deterministic")
    return Fields(lambda value: _encode_checked(encoder, value), decoders)
