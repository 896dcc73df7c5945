"""A mock of the Kubernetes Lease API (`coordination.k8s.io/v1`), as a function from a store and a request to a reply.

The tests compare its replies with those of a real kube-apiserver.
"""

import re
import secrets
import uuid
from collections.abc import Iterator, Mapping
from dataclasses import field, replace
from datetime import UTC, datetime
from typing import NamedTuple

from oneleader.addons.fault_injection.discovery import DISCOVERY
from oneleader.addons.fault_injection.lease_bodies import (
    APPLY_PATCH,
    JSON,
    PATCHES,
    complete_lease,
    decode_apply,
    decode_object,
    patch_lease,
)
from oneleader.addons.fault_injection.lease_ownership import apply, record_update
from oneleader.addons.fault_injection.lease_schema import (
    DELETE_OPTIONS,
    GATED_FIELDS,
    KIND,
    LEASE,
    VERSION,
    Object,
    format_time,
    validate,
)
from oneleader.addons.fault_injection.lease_selectors import Selector, parse_selector
from oneleader.addons.fault_injection.lease_status import (
    GROUP,
    ApiError,
    BadRequestError,
    ConflictError,
    InvalidError,
    NotFoundError,
    UnsupportedMediaTypeError,
    make_status,
)
from oneleader.spec.immutable import immutable

PATH = re.compile(r"/apis/coordination\.k8s\.io/v1(?:/namespaces/([^/]+))?/leases(?:/([^/]+))?")
_SERVER_FIELDS = ("uid", "resourceVersion", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds")
"""The metadata that an update cannot change."""
_NAME_SUFFIX_ALPHABET = "bcdfghjklmnpqrstvwxz2456789"


class Key(NamedTuple):
    namespace: str
    name: str


class Event(NamedTuple):
    """A change of one Lease. `previous` is the Lease before a modification."""

    version: int
    type: str
    lease: Object
    previous: Object | None = None


@immutable
class Store:
    leases: Mapping[Key, Object] = field(default_factory=dict)
    version: int = 1
    events: tuple[Event, ...] = ()


@immutable
class Request:
    method: str
    path: str
    query: Mapping[str, str] = field(default_factory=dict)
    kind: str = JSON
    """The media type of the body."""
    body: bytes = b""
    user_agent: str = ""

    @property
    def writes(self) -> bool:
        return self.method not in ("GET", "HEAD")

    @property
    def watches(self) -> bool:
        return self.method == "GET" and self.path.endswith("/leases") and self.has_flag("watch")

    def has_flag(self, name: str) -> bool:
        """Return a boolean query parameter. As in kube-apiserver, every value but `0` and `false` is true."""
        return self.query.get(name, "0").lower() not in ("0", "false")


@immutable
class Answer:
    code: int
    body: Object


def is_lease_request(request: Request) -> bool:
    """Return whether the request is for Leases."""
    return PATH.fullmatch(request.path) is not None


def make_error_answer(code: int, reason: str, message: str) -> Answer:
    return Answer(code, ApiError(code, reason, message).to_status())


def handle_request(store: Store, request: Request) -> tuple[Store, Answer]:
    """Handle a request and return the new store with the reply. If nothing changed, the store is the same object."""
    try:
        if request.writes and request.query.get("dryRun", "All") != "All":
            raise InvalidError({"dryRun": 'the only supported value is "All"'})
        return _route(store, request)
    except ApiError as error:
        return store, Answer(error.code, error.to_status())


def delete_all_leases(store: Store) -> Store:
    """Return the store with all Leases deleted, regardless of finalizers."""
    for key in store.leases:
        store = _remove(store, key)
    return store


def list_watch_events(store: Store, request: Request, since: int | None) -> list[Event]:
    """Return the events of a watch after the version `since`, or the current state if it is None. Raises ApiError."""
    selects = _get_selector(request)
    if since is not None:
        return [seen for event in store.events if event.version > since for seen in _filter_event(event, selects)]
    events = [Event(store.version, "ADDED", lease) for lease in _select(store, request).values()]
    if request.has_flag("sendInitialEvents"):  # informers wait for this bookmark before they start
        metadata = {"resourceVersion": str(store.version), "annotations": {"k8s.io/initial-events-end": "true"}}
        events.append(Event(store.version, "BOOKMARK", complete_lease({"metadata": metadata})))
    return events


def _route(store: Store, request: Request) -> tuple[Store, Answer]:
    if request.method == "GET" and request.path in DISCOVERY:
        return store, Answer(200, DISCOVERY[request.path])
    if (path := PATH.fullmatch(request.path)) is None:
        raise ApiError(404, "NotFound", "the server could not find the requested resource")
    match request.method, path[1], path[2]:
        case "GET", _, None:
            return store, _make_list(store, _select(store, request))
        case "GET", namespace, name:
            return store, Answer(200, _get(store, Key(namespace, name)))
        case "POST", str(namespace), None:
            return _post(store, request, namespace)
        case "PUT", str(namespace), str(name):
            return _put(store, request, Key(namespace, name))
        case "PATCH", str(namespace), str(name):
            return _patch(store, request, Key(namespace, name))
        case "DELETE", str(namespace), str(name):
            return _delete(store, request, Key(namespace, name))
        case "DELETE", str(), None:
            selected = _select(store, request)
            for key in selected:
                store, _ = _delete(store, request, key)
            return store, _make_list(store, selected)
    raise ApiError(405, "MethodNotAllowed", "the server does not allow this method on the requested resource")


# Reading


def _get(store: Store, key: Key) -> Object:
    if key not in store.leases:
        raise NotFoundError(key.name)
    return store.leases[key]


def _get_selector(request: Request) -> Selector:
    path = PATH.fullmatch(request.path)
    assert path is not None
    return parse_selector(path[1], request.query)


def _select(store: Store, request: Request) -> dict[Key, Object]:
    selects = _get_selector(request)
    return {key: store.leases[key] for key in sorted(store.leases) if selects(store.leases[key])}


def _make_list(store: Store, leases: Mapping[Key, Object]) -> Answer:
    items = [{"metadata": lease["metadata"], "spec": lease["spec"]} for lease in leases.values()]
    metadata = {"resourceVersion": str(store.version)}
    return Answer(200, {"kind": f"{KIND}List", "apiVersion": VERSION, "metadata": metadata, "items": items})


def _filter_event(event: Event, selects: Selector) -> Iterator[Event]:
    """Yield the event as a watch sees it: a Lease that starts or stops matching is added or deleted."""
    if event.previous is None or selects(event.previous) == selects(event.lease):
        if selects(event.lease):
            yield event
    elif selects(event.lease):
        yield event._replace(type="ADDED")
    else:
        yield Event(event.version, "DELETED", _with_metadata(event.previous, resourceVersion=str(event.version)))


# Writing


def _post(store: Store, request: Request, namespace: str) -> tuple[Store, Answer]:
    lease = _decode_lease(request)
    metadata = lease["metadata"]
    if "name" not in metadata and "generateName" in metadata:
        suffix = "".join(secrets.choice(_NAME_SUFFIX_ALPHABET) for _ in range(5))
        lease = _with_metadata(lease, name=metadata["generateName"][:58] + suffix)
    key = Key(namespace, lease["metadata"].get("name", ""))
    _check_key(lease, key)
    validate(lease)
    if metadata.get("resourceVersion", "0") != "0":
        raise ApiError(500, "", "resourceVersion should not be set on objects to be created")
    if key in store.leases:
        raise ApiError(409, "AlreadyExists", f'leases.{GROUP} "{key.name}" already exists')
    return _create(store, request, key, record_update(None, lease, _get_manager(request), _now()))


def _put(store: Store, request: Request, key: Key) -> tuple[Store, Answer]:
    lease = _decode_lease(request)
    current = store.leases.get(key)
    _check_key(lease, key)
    _check_precondition(key, "uid", lease["metadata"], current)
    lease = record_update(current, lease, _get_manager(request), _now())
    return _create(store, request, key, lease) if current is None else _update(store, request, key, lease)


def _patch(store: Store, request: Request, key: Key) -> tuple[Store, Answer]:
    if request.kind not in PATCHES:
        raise UnsupportedMediaTypeError(request.kind, PATCHES)
    lease: Object
    if request.kind == APPLY_PATCH:
        if not request.query.get("fieldManager"):
            raise InvalidError({"fieldManager": "is required for server-side apply"})
        applied = decode_apply(request.body)
        force = request.has_flag("force")
        lease = complete_lease(apply(store.leases.get(key), applied, _get_manager(request), _now(), force=force))
    else:
        if "force" in request.query:
            raise InvalidError({"force": "is only allowed for server-side apply"})
        current = _get(store, key)
        lease = patch_lease(current, request.body, request.kind, strict=_is_strict(request))
        lease = record_update(current, lease, _get_manager(request), _now())
    _check_key(lease, key)
    if key in store.leases:
        return _update(store, request, key, lease)
    _check_precondition(key, "uid", lease["metadata"], None)
    return _create(store, request, key, lease)


def _create(store: Store, request: Request, key: Key, lease: Object) -> tuple[Store, Answer]:
    validate(lease)
    lease = _drop_gated_fields(lease)
    lease = _with_metadata(
        lease, namespace=key.namespace, uid=str(uuid.uuid4()), creationTimestamp=_now(), resourceVersion=None
    )
    if "dryRun" in request.query:
        return store, Answer(201, lease)
    store = _save(store, key, lease)
    return store, Answer(201, store.leases[key])


def _update(store: Store, request: Request, key: Key, lease: Object) -> tuple[Store, Answer]:
    current = store.leases[key]
    metadata, stored = lease["metadata"], current["metadata"]
    version = metadata.get("resourceVersion", "0")
    if not re.fullmatch("[0-9]+", version):
        raise ApiError(500, "", f"invalid resourceVersion {version!r}")
    if version == "0":
        raise InvalidError({"metadata.resourceVersion": "must be specified for an update"})
    if version != stored["resourceVersion"]:
        problem = "the object has been modified; please apply your changes to the latest version and try again"
        raise ConflictError(key.name, problem)
    if metadata.get("uid", stored["uid"]) != stored["uid"]:
        raise InvalidError({"metadata.uid": "field is immutable"})
    validate(lease)
    lease = _drop_gated_fields(lease)
    lease = _with_metadata(lease, namespace=key.namespace, **{name: stored.get(name) for name in _SERVER_FIELDS})
    if lease == current or "dryRun" in request.query:
        return store, Answer(200, lease)
    if "deletionTimestamp" in stored and "finalizers" not in metadata:
        return _remove(store, key), Answer(200, lease)
    store = _save(store, key, lease)
    return store, Answer(200, store.leases[key])


def _delete(store: Store, request: Request, key: Key) -> tuple[Store, Answer]:
    try:
        options = decode_object(request.body, request.kind, DELETE_OPTIONS) if request.body else {}
    except BadRequestError as problem:
        raise ApiError(500, "", str(problem)) from None
    lease = _get(store, key)
    dry_run = "dryRun" in (options if request.body else request.query)
    for name in ("uid", "resourceVersion"):
        _check_precondition(key, name, options.get("preconditions", {}), lease)
    if "finalizers" not in lease["metadata"]:
        details = {"name": key.name, "group": GROUP, "kind": "leases", "uid": lease["metadata"]["uid"]}
        return store if dry_run else _remove(store, key), Answer(200, make_status("Success") | {"details": details})
    if "deletionTimestamp" not in lease["metadata"]:
        lease = _with_metadata(lease, deletionTimestamp=_now(), deletionGracePeriodSeconds=0)
        if not dry_run:
            store = _save(store, key, lease)
            lease = store.leases[key]
    return store, Answer(200, lease)


def _save(store: Store, key: Key, lease: Object) -> Store:
    version = store.version + 1
    previous = store.leases.get(key)
    lease = _with_metadata(lease, resourceVersion=str(version))
    event = Event(version, "ADDED" if previous is None else "MODIFIED", lease, previous)
    return replace(store, leases={**store.leases, key: lease}, version=version, events=(*store.events, event))


def _remove(store: Store, key: Key) -> Store:
    version = store.version + 1
    event = Event(version, "DELETED", _with_metadata(store.leases[key], resourceVersion=str(version)))
    leases = {other: lease for other, lease in store.leases.items() if other != key}
    return replace(store, leases=leases, version=version, events=(*store.events, event))


def _decode_lease(request: Request) -> Object:
    return complete_lease(decode_object(request.body, request.kind, LEASE, strict=_is_strict(request)))


def _check_key(lease: Object, key: Key) -> None:
    metadata = lease["metadata"]
    if Key(metadata.get("namespace", key.namespace), metadata.get("name", "")) != key:
        raise BadRequestError("the name or namespace of the object does not match the URL")


def _check_precondition(key: Key, name: str, expected: Object, current: Object | None) -> None:
    actual = "" if current is None else current["metadata"][name]
    if expected.get(name, actual) != actual:
        raise ConflictError(key.name, f"Precondition failed: expected {name} {expected[name]!r}, found {actual!r}")


def _is_strict(request: Request) -> bool:
    return request.query.get("fieldValidation") == "Strict"


def _get_manager(request: Request) -> str:
    return request.query.get("fieldManager") or request.user_agent.partition("/")[0] or "unknown"


def _drop_gated_fields(lease: Object) -> Object:
    return {**lease, "spec": {name: value for name, value in lease["spec"].items() if name not in GATED_FIELDS}}


def _with_metadata(lease: Object, **changes: object) -> Object:
    """Return `lease` with these metadata fields replaced, or removed if they are None."""
    metadata = {**lease["metadata"], **changes}
    return {**lease, "metadata": {name: value for name, value in metadata.items() if value is not None}}


def _now() -> str:
    return format_time(datetime.now(UTC), "seconds")
