"""The fields of a Lease, with their types and protobuf numbers, and the checks that kube-apiserver applies to them."""

import contextlib
import enum
import re
from collections.abc import Iterator, Mapping
from datetime import UTC, datetime
from typing import Any, NamedTuple

from oneleader.addons.fault_injection.lease_status import GROUP, BadRequestError, InvalidError

VERSION, KIND = f"{GROUP}/v1", "Lease"
type Object = Mapping[str, Any]
"""A JSON object, which is never modified."""


class Type(enum.Enum):
    """The type of a field that is not a nested message. The value describes it in error messages."""

    STRING = "a string"
    BOOL = "a boolean"
    INT32 = "a 32-bit integer"
    MICRO_TIME = "a time with exactly six fractional digits, such as 2006-01-02T15:04:05.000000Z"
    STRING_MAP = "an object with string values"
    IGNORED = "anything"
    """The server sets the field and discards what the client sends."""


class Field(NamedTuple):
    """A field of a message."""

    number: int
    type: Type | Schema
    repeated: bool = False
    optional: bool = False
    """Whether a zero value differs from an absent field, as for a pointer in Go."""


type Schema = Mapping[str, Field]

TYPE_META: Schema = {"apiVersion": Field(1, Type.STRING), "kind": Field(2, Type.STRING)}
_OWNER_REFERENCE: Schema = {
    "kind": Field(1, Type.STRING),
    "name": Field(3, Type.STRING),
    "uid": Field(4, Type.STRING),
    "apiVersion": Field(5, Type.STRING),
    "controller": Field(6, Type.BOOL, optional=True),
    "blockOwnerDeletion": Field(7, Type.BOOL, optional=True),
}
_METADATA: Schema = {
    "name": Field(1, Type.STRING),
    "generateName": Field(2, Type.STRING),
    "namespace": Field(3, Type.STRING),
    "selfLink": Field(4, Type.IGNORED),
    "uid": Field(5, Type.STRING),
    "resourceVersion": Field(6, Type.STRING),
    "generation": Field(7, Type.IGNORED),
    "creationTimestamp": Field(8, Type.IGNORED),
    "deletionTimestamp": Field(9, Type.IGNORED),
    "deletionGracePeriodSeconds": Field(10, Type.IGNORED),
    "labels": Field(11, Type.STRING_MAP),
    "annotations": Field(12, Type.STRING_MAP),
    "ownerReferences": Field(13, _OWNER_REFERENCE, repeated=True),
    "finalizers": Field(14, Type.STRING, repeated=True),
    "managedFields": Field(17, Type.IGNORED),
}
_SPEC: Schema = {
    "holderIdentity": Field(1, Type.STRING, optional=True),
    "leaseDurationSeconds": Field(2, Type.INT32, optional=True),
    "acquireTime": Field(3, Type.MICRO_TIME, optional=True),
    "renewTime": Field(4, Type.MICRO_TIME, optional=True),
    "leaseTransitions": Field(5, Type.INT32, optional=True),
    "strategy": Field(6, Type.STRING, optional=True),
    "preferredHolder": Field(7, Type.STRING, optional=True),
}
GATED_FIELDS = ("strategy", "preferredHolder")
"""Fields of the spec that are dropped, because the CoordinatedLeaderElection feature gate is off by default."""
LEASE: Schema = {"metadata": Field(1, _METADATA), "spec": Field(2, _SPEC)}
_PRECONDITIONS: Schema = {
    "uid": Field(1, Type.STRING, optional=True),
    "resourceVersion": Field(2, Type.STRING, optional=True),
}
DELETE_OPTIONS: Schema = {"preconditions": Field(2, _PRECONDITIONS), "dryRun": Field(5, Type.STRING, repeated=True)}

_MICRO_TIME = re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}(Z|[+-]\d\d:\d\d)", re.ASCII)
_DNS_LABEL = r"[a-z0-9](?:[-a-z0-9]*[a-z0-9])?"
_SUBDOMAIN = rf"{_DNS_LABEL}(?:\.{_DNS_LABEL})*"
LABEL_VALUE = r"[A-Za-z0-9](?:[-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?"
LABEL_KEY = rf"(?:{_SUBDOMAIN}/)?{LABEL_VALUE}"
_MAX_NAME_LENGTH = 253


def convert(document: Any, schema: Schema, *, strict: bool = False, path: str = "") -> dict[str, Any]:
    """Check the types of a JSON object and return it without null, empty and unknown fields.

    Raises:
        BadRequestError: A value has the wrong type, or `strict` is set and a field is unknown.
    """
    if not isinstance(document, Mapping):
        raise BadRequestError(f"{path.rstrip('.') or 'the body'}: expected an object")
    converted: dict[str, Any] = {}
    for name, value in document.items():
        field = schema.get(name) if path else {**TYPE_META, **schema}.get(name)
        if field is None and strict:
            raise BadRequestError(f'unknown field "{path}{name}"')
        if field is None or field.type is Type.IGNORED or value is None:
            continue
        if not field.repeated:
            result = _convert_value(value, field.type, strict, path + name)
        elif isinstance(value, list):
            result = [_convert_value(item, field.type, strict, path + name) for item in value]
        else:
            raise BadRequestError(f"{path}{name}: expected an array")
        if result or field.optional:
            converted[name] = result
    return converted


def _convert_value(value: Any, expected: Type | Schema, strict: bool, path: str) -> Any:
    if not isinstance(expected, Type):
        return convert(value, expected, strict=strict, path=f"{path}.")
    match expected, value:
        case (Type.STRING, str()) | (Type.BOOL, bool()):
            return value
        case Type.INT32, int() if not isinstance(value, bool) and -(2**31) <= value < 2**31:
            return value
        case Type.STRING_MAP, dict() if all(isinstance(item, str | None) for item in value.values()):
            return {str(key): item or "" for key, item in value.items()}
        case Type.MICRO_TIME, str() if _MICRO_TIME.fullmatch(value):
            with contextlib.suppress(ValueError, OverflowError):
                return format_time(datetime.fromisoformat(value), "microseconds")
    raise BadRequestError(f"{path}: expected {expected.value}, got {value!r:.80}")


def format_time(moment: datetime, precision: str) -> str:
    return moment.astimezone(UTC).isoformat(timespec=precision).replace("+00:00", "Z")


def validate(lease: Object) -> None:
    """Check the values of a converted Lease.

    Raises:
        InvalidError: A value is not allowed.
    """
    if causes := dict(_find_problems(lease["metadata"], lease["spec"])):
        raise InvalidError(causes)


def _find_problems(metadata: Object, spec: Object) -> Iterator[tuple[str, str]]:
    name = metadata.get("name", "")
    if len(name) > _MAX_NAME_LENGTH or not re.fullmatch(_SUBDOMAIN, name):
        yield "metadata.name", f"{name!r} is not a lowercase RFC 1123 subdomain"
    for key, value in metadata.get("labels", {}).items():
        if not re.fullmatch(LABEL_KEY, key) or (value and not re.fullmatch(LABEL_VALUE, value)):
            yield "metadata.labels", f"invalid label {key!r}: {value!r}"
    for key in metadata.get("annotations", {}):
        if not re.fullmatch(LABEL_KEY, key.lower()):
            yield "metadata.annotations", f"invalid key {key!r}"
    for owner in metadata.get("ownerReferences", ()):
        for required in ("apiVersion", "kind", "name", "uid"):
            if required not in owner:
                yield f"metadata.ownerReferences.{required}", "must not be empty"
    for field, minimum in (("leaseDurationSeconds", 1), ("leaseTransitions", 0)):
        if spec.get(field, minimum) < minimum:
            yield f"spec.{field}", f"must be at least {minimum}"
