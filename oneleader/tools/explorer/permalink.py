"""Encode a position in a run, meaning its settings and steps, as a compact string for the page's URL."""

import base64
import binascii
import zlib

import msgspec

from oneleader.tools.explorer.schema import Part
from oneleader.tools.explorer.settings import Settings

MAX_LINK_BYTES = 8 << 20
"""The maximum decompressed size of a link, in bytes."""


class Position(Part, frozen=True):
    """The settings, with the spec's hash instead of its text, the step keys, and the index of the current frame."""

    spec: str
    within: str = ""
    network: str = ""
    faults: str = ""
    timed: str = ""
    given: str = ""
    run_within: str = ""
    run_given: str = ""
    keys: tuple[str, ...] = ()
    at: int = 0
    trace: str = ""
    """The whole run as a trace file, if keys cannot describe it, as with a counterexample to a liveness property."""


class InvalidLinkError(ValueError):
    """The link does not encode a valid position."""


def encode_permalink(settings: Settings, spec: str, keys: tuple[str, ...], at: int, trace: str = "") -> str:
    fields = {name: getattr(settings, name) for name in _SETTING_FIELDS}
    position = Position(spec=spec, keys=keys, at=at, trace=trace, **fields)
    packed = zlib.compress(msgspec.json.encode(position), 9)
    return base64.urlsafe_b64encode(packed).decode().rstrip("=")


def decode_permalink(address: str) -> Position:
    """Decode a link, or raise `InvalidLinkError` if it is invalid."""
    try:
        packed = base64.b64decode(address + "=" * (-len(address) % 4), altchars=b"-_", validate=True)
        unpacking = zlib.decompressobj()
        text = unpacking.decompress(packed, MAX_LINK_BYTES)
        if not unpacking.eof:
            raise InvalidLinkError("this link is truncated or too long")
        return msgspec.json.decode(text, type=Position)
    except (binascii.Error, ValueError, zlib.error, msgspec.DecodeError) as problem:
        raise InvalidLinkError(f"this link is invalid: {problem}") from None


_SETTING_FIELDS = ("within", "network", "faults", "timed", "given", "run_within", "run_given")
