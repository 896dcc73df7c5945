"""The requests with which a service in any language reads and writes a register.

Numbers are sent as decimal strings, because JavaScript and jq round a JSON number above 2^53.
"""

from typing import Any, Final

import msgspec

from oneleader.runtime.hosting.services.application import NOT_ENABLED, NOT_PARTICIPATING, convert_to_json
from oneleader.runtime.hosting.services.members import DONE, FAILED, REFUSED
from oneleader.runtime.node.api import Node
from oneleader.runtime.protocol.register.errors import NotLeaderError, OutcomeUnknownError, RefusedError

MAX_EXACT_NUMBER: Final = 2**53 - 1


class ReadRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request for the current entry. Without a token, it belongs to the node's present leadership."""

    read: bool = True
    token: int | str | None = None


class WriteRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """A request to commit the values in `write`, if the node leads with `token` and any `version` is current."""

    write: tuple[Any, ...]
    token: int | str
    version: int | str | None = None


async def handle_register_request(node: Node, fields: dict[str, Any]) -> dict[str, object]:
    """Return the reply, once the outcome is known. Raises `msgspec.ValidationError` for a malformed request."""
    request = msgspec.convert(fields, WriteRequest) if "write" in fields else msgspec.convert(fields, ReadRequest)
    try:
        token = node.token() if request.token is None else _parse_count(request.token, "token")
        if isinstance(request, ReadRequest):
            entry = {name: _format_value(value) for name, value in vars(await node.register.read(token)).items()}
            return {"text": "the entry is current", "status": DONE, "token": str(token), "entry": entry}
        expected = None if request.version is None else _parse_count(request.version, "version")
        version = await node.register.write(token, tuple(map(_parse_value, request.write)), expected)
    except ValueError as problem:
        return {"text": str(problem), "status": REFUSED}
    except NotLeaderError as problem:
        return {"text": f"{problem}; {_describe_leadership(node)}", "status": NOT_PARTICIPATING}
    except RefusedError as problem:
        return {"text": str(problem), "status": NOT_ENABLED}
    except OutcomeUnknownError as problem:
        return {"text": str(problem), "status": FAILED}
    return {"text": f"version {version} is committed", "status": DONE, "version": str(version)}


def _describe_leadership(node: Node) -> str:
    """Say which node leads, or else what this one is waiting for."""
    if (leader := node.announcer.leader()) is not None:
        return f"{leader.node} leads with token {leader.token}"
    return node.assess_readiness().reason


def _parse_value(value: object) -> object:
    if isinstance(value, int | float) and abs(value) > MAX_EXACT_NUMBER:
        raise ValueError(f"{value} may have been rounded, so send a number of 2^53 or more as a string")
    is_number = isinstance(value, str) and value.isascii() and value.removeprefix("-").isdecimal()
    return int(str(value)) if is_number else value


def _parse_count(value: int | str, name: str) -> int:
    if not isinstance(number := _parse_value(value), int):
        raise ValueError(f"invalid {name} {value!r}: expected a number")
    return number


def _format_value(value: object) -> object:
    return str(value) if type(value) is int else convert_to_json(value)
