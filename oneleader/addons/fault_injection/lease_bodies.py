"""Decode the body of a request to the mock Lease API: JSON, YAML, protobuf, or a patch."""

import contextlib
from collections.abc import Mapping
from typing import Any

import msgspec
import yaml

from oneleader.addons.fault_injection.lease_protobuf import decode_protobuf
from oneleader.addons.fault_injection.lease_schema import KIND, LEASE, VERSION, Object, Schema, convert
from oneleader.addons.fault_injection.lease_status import (
    ApiError,
    BadRequestError,
    InvalidError,
    UnsupportedMediaTypeError,
)

JSON, YAML, PROTOBUF = "application/json", "application/yaml", "application/vnd.kubernetes.protobuf"
MERGE_PATCH, STRATEGIC_PATCH = "application/merge-patch+json", "application/strategic-merge-patch+json"
JSON_PATCH, APPLY_PATCH = "application/json-patch+json", "application/apply-patch+yaml"
PATCHES = (MERGE_PATCH, STRATEGIC_PATCH, JSON_PATCH, APPLY_PATCH)


def decode_object(body: bytes, media_type: str, schema: Schema, *, strict: bool = False) -> dict[str, Any]:
    """Decode a complete object. With `strict`, unknown fields are errors. Raises ApiError."""
    if media_type == PROTOBUF:
        return decode_protobuf(body, schema)
    if media_type not in (JSON, YAML):
        raise UnsupportedMediaTypeError(media_type, (JSON, YAML, PROTOBUF))
    return convert(_parse_json(body) if media_type == JSON else _parse_yaml(body), schema, strict=strict)


def complete_lease(decoded: Object) -> dict[str, Any]:
    """Fill in the top-level fields that a client may omit. Raises BadRequestError if the object is of another kind."""
    lease = {"kind": KIND, "apiVersion": VERSION, "metadata": {}, "spec": {}, **decoded}
    if (lease["kind"], lease["apiVersion"]) != (KIND, VERSION):
        raise BadRequestError(f"expected a {KIND} of {VERSION}")
    return lease


def decode_apply(body: bytes) -> dict[str, Any]:
    """Decode the body of a server-side apply, keeping null fields of the spec. Raises ApiError."""
    document = _parse_yaml(body)
    if not isinstance(document, dict) or (document.get("kind"), document.get("apiVersion")) != (KIND, VERSION):
        raise BadRequestError(f"server-side apply needs kind: {KIND} and apiVersion: {VERSION}")
    try:
        applied = convert(document, LEASE, strict=True)
    except BadRequestError as problem:
        raise ApiError(500, "", f"invalid apply patch: {problem}") from None
    if (spec := document.get("spec")) is not None:
        applied["spec"] = dict.fromkeys(spec) | applied.get("spec", {})
    return applied


def patch_lease(lease: Object, body: bytes, media_type: str, *, strict: bool) -> dict[str, Any]:
    """Return `lease` after a JSON, merge or strategic merge patch. Raises ApiError."""
    patch = _parse_json(body)
    if not isinstance(patch, list if media_type == JSON_PATCH else dict):
        raise BadRequestError(f"the body is not a valid {media_type}")
    if isinstance(patch, list):
        patched = _apply_json_patch(lease, patch)
    else:
        patched = _merge(lease, patch, strategic=media_type == STRATEGIC_PATCH)
    try:
        return complete_lease(convert(patched, LEASE, strict=strict))
    except BadRequestError as problem:
        raise InvalidError({"patch": str(problem)}) from None


def _merge(current: Any, patch: Any, *, strategic: bool) -> Any:
    """Apply a merge patch (RFC 7386). A strategic one also merges lists, but its `$` directives are not supported."""
    if strategic and isinstance(current, list) and isinstance(patch, list):
        keys = [_get_merge_key(item) for item in patch]
        return [*patch, *(item for item in current if _get_merge_key(item) not in keys)]
    if not isinstance(patch, Mapping):
        return patch
    merged = dict(current) if isinstance(current, Mapping) else {}
    for name, value in patch.items():
        if value is None:
            merged.pop(name, None)
        else:
            merged[name] = _merge(merged.get(name), value, strategic=strategic)
    return merged


def _get_merge_key(item: Any) -> Any:
    return item.get("uid") if isinstance(item, Mapping) else item


def _apply_json_patch(lease: Object, operations: list[Any]) -> Any:
    """Apply a JSON Patch (RFC 6902). As in kube-apiserver, `test` and `replace` treat a missing field as null."""
    import jsonpatch
    import jsonpointer

    document: Any = lease
    try:
        for operation in operations:
            if operation["op"] in ("test", "replace"):
                parent, name = jsonpointer.JsonPointer(operation["path"]).to_last(document)
                if isinstance(parent, dict) and name is not None and name not in parent:
                    document = jsonpatch.apply_patch(document, [{**operation, "op": "add", "value": None}])
            document = jsonpatch.apply_patch(document, [operation])
    except (jsonpatch.JsonPatchException, jsonpointer.JsonPointerException, LookupError, TypeError) as problem:
        raise ApiError(422, "Invalid", f"the JSON patch cannot be applied: {problem}") from None
    return document


def _parse_json(body: bytes) -> Any:
    try:
        return msgspec.json.decode(body)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as problem:
        raise BadRequestError(f"invalid JSON: {problem}") from None


def _parse_yaml(body: bytes) -> Any:
    with contextlib.suppress(BadRequestError):
        return _parse_json(body)  # PyYAML rejects some valid JSON
    loader: Any = type("Loader", (yaml.SafeLoader,), {})
    loader.add_constructor("tag:yaml.org,2002:timestamp", yaml.SafeLoader.construct_yaml_str)
    try:
        return yaml.load(body, loader)
    except (yaml.YAMLError, ValueError, RecursionError) as problem:
        raise BadRequestError(f"invalid YAML: {problem}") from None
