"""The Lease API does with versions, uids and paths what the API server does."""

import json
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from oneleader.addons.fault_injection.lease_api import (
    Answer,
    Request,
    Store,
    delete_all_leases,
    handle_request,
    list_watch_events,
)
from oneleader.addons.fault_injection.lease_bodies import JSON, JSON_PATCH, PATCHES, PROTOBUF, YAML
from tests.addons.fault_injection.lease_probes import envelope, lease, protobuf

ALL = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
ONE = f"{ALL}/mine"


def send_request(store: Store, method: str, path: str, body: Any = None, kind: str = "application/json") -> Any:
    return handle_request(store, Request(method, path, {}, kind, b"" if body is None else json.dumps(body).encode()))


def create_lease(**spec: Any) -> tuple[Store, Answer]:
    whole = {"metadata": {"name": "mine"}, "spec": {"holderIdentity": "a", "leaseDurationSeconds": 15, **spec}}
    store, answer = send_request(Store(), "POST", ALL, whole)
    assert answer.code == 201, answer
    return store, answer


def test_created_lease_can_be_read() -> None:
    store, answer = create_lease(renewTime="2026-01-02T03:04:05.500000+01:00")
    assert answer.body["spec"]["renewTime"] == "2026-01-02T02:04:05.500000Z"
    assert send_request(store, "GET", ONE)[1] == Answer(200, answer.body)
    assert send_request(store, "GET", ALL)[1].body["items"] == [
        {name: answer.body[name] for name in ("metadata", "spec")}
    ]
    assert send_request(store, "POST", ALL, lease("mine"))[1].body["reason"] == "AlreadyExists"
    assert send_request(store, "GET", f"{ALL}/other")[1].code == 404


def test_conflicting_update_returns_409() -> None:
    store, answer = create_lease()
    store, first = send_request(store, "PUT", ONE, {**answer.body, "spec": {"holderIdentity": "b"}})
    same, second = send_request(store, "PUT", ONE, {**answer.body, "spec": {"holderIdentity": "c"}})
    assert (first.code, second.code) == (200, 409)
    assert same is store


def test_update_without_resource_version_returns_422() -> None:
    store, answer = create_lease()
    unversioned = {**answer.body, "metadata": {"name": "mine"}}
    assert send_request(store, "PUT", ONE, unversioned)[1].code == 422


def test_deleted_lease_rejects_stale_update_but_put_recreates() -> None:
    store, answer = create_lease()
    store = delete_all_leases(store)
    assert send_request(store, "GET", ONE)[1].code == 404
    assert send_request(store, "PUT", ONE, answer.body)[1].code == 409
    assert send_request(store, "PUT", ONE, {"metadata": {"name": "mine"}})[1].code == 201


def test_merge_patch_changes_only_named_fields() -> None:
    store, answer = create_lease()
    patch = {"spec": {"holderIdentity": None, "leaseTransitions": 1}}
    store, patched = send_request(store, "PATCH", ONE, patch, "application/merge-patch+json")
    assert patched.body["spec"] == {"leaseDurationSeconds": 15, "leaseTransitions": 1}
    stale = {"metadata": {"resourceVersion": answer.body["metadata"]["resourceVersion"]}}
    assert send_request(store, "PATCH", ONE, stale, "application/merge-patch+json")[1].code == 409


@pytest.mark.parametrize(
    ("body", "code"),
    [
        ({"metadata": {"name": "mine"}, "spec": {"leaseDurationSeconds": 0}}, 422),
        ({"metadata": {"name": "mine"}, "spec": {"renewTime": "soon"}}, 400),
        ({"metadata": {}}, 422),
        ({"metadata": {"name": "mine", "namespace": "other"}}, 400),
        ([], 400),
    ],
)
def test_invalid_lease_is_rejected_without_changes(body: Any, code: int) -> None:
    store = Store()
    same, answer = send_request(store, "POST", ALL, body)
    assert answer.code == code and same is store


def test_malformed_or_unsupported_requests_are_rejected() -> None:
    assert handle_request(Store(), Request("POST", ALL, body=b"{"))[1].code == 400
    assert handle_request(Store(), Request("POST", ALL, kind="text/plain"))[1].code == 415
    assert handle_request(Store(), Request("GET", "/api/v1/pods"))[1].code == 404
    assert handle_request(Store(), Request("POST", ONE))[1].code == 405


def test_watch_lists_existing_leases_then_changes() -> None:
    store, answer = create_lease()
    watch = Request("GET", ALL, {"watch": "1", "fieldSelector": "metadata.name=mine"})
    assert [event.type for event in list_watch_events(store, watch, None)] == ["ADDED"]
    since = store.version
    store, _ = send_request(store, "PUT", ONE, {**answer.body, "spec": {"holderIdentity": "b"}})
    store = delete_all_leases(store)
    assert [event.type for event in list_watch_events(store, watch, since)] == ["MODIFIED", "DELETED"]
    other = Request("GET", ALL, {"watch": "1", "fieldSelector": "metadata.name=other"})
    assert list_watch_events(store, other, since) == []


def test_discovery_advertises_only_leases() -> None:
    (group,) = send_request(Store(), "GET", "/apis")[1].body["groups"]
    (found,) = send_request(Store(), "GET", f"/apis/{group['preferredVersion']['groupVersion']}")[1].body["resources"]
    assert ALL.endswith(found["name"]) and found["namespaced"]
    assert send_request(Store(), "GET", "/api/v1")[1].body["resources"] == []


def test_watch_with_initial_events_ends_them_with_a_bookmark() -> None:
    store, _ = create_lease()
    added, bookmark = list_watch_events(
        store, Request("GET", ALL, {"watch": "true", "sendInitialEvents": "true"}), None
    )
    assert (added.type, bookmark.type) == ("ADDED", "BOOKMARK")
    assert bookmark.lease["metadata"]["annotations"] == {"k8s.io/initial-events-end": "true"}


NAMES = st.sampled_from(
    ["name", "labels", "finalizers", "ownerReferences", "uid", "resourceVersion", "holderIdentity", "renewTime", "mine"]
)
VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | NAMES,
    lambda values: st.lists(values, max_size=2) | st.dictionaries(NAMES, values, max_size=2),
    max_leaves=4,
)
POINTERS = st.sampled_from(["", "/", "spec", "/spec", "/metadata", "/metadata/name/0", "/spec/a/b", "/spec/-"]) | VALUES
OPERATIONS = st.fixed_dictionaries(
    {"op": st.sampled_from(["add", "remove", "replace", "move", "copy", "test"]), "path": POINTERS},
    optional={"from": POINTERS, "value": VALUES},
)


@given(st.sampled_from([JSON, YAML, *PATCHES]), st.dictionaries(NAMES, VALUES), st.dictionaries(NAMES, VALUES))
def test_any_object_gets_a_reply(media_type: str, metadata: dict[str, Any], spec: dict[str, Any]) -> None:
    body = json.dumps(lease("mine", metadata) | {"spec": spec}).encode()
    for method, path in (("POST", ALL), ("PUT", ONE), ("PATCH", ONE), ("DELETE", ONE)):
        for store in (Store(), create_lease()[0]):
            after, answer = handle_request(store, Request(method, path, {"fieldManager": "test"}, media_type, body))
            assert answer.code < 300 or after is store


@given(st.lists(OPERATIONS | VALUES, max_size=3))
def test_any_json_patch_gets_a_reply(patch: list[Any]) -> None:
    assert send_request(create_lease()[0], "PATCH", ONE, patch, JSON_PATCH)[1].code in (200, 400, 422)


@given(st.binary(max_size=20))
def test_any_protobuf_gets_a_reply(data: bytes) -> None:
    for message in (data, protobuf((1, data)), protobuf((2, data)), protobuf((2, protobuf((4, data))))):
        assert handle_request(Store(), Request("POST", ALL, {}, PROTOBUF, envelope("Lease", message)))[1].code < 501
