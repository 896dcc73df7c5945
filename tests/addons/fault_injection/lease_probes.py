"""Sequences of requests on which the mock Lease API must agree with a real kube-apiserver.

`python -m tests.addons.fault_injection.lease_probes` records the replies of the kube-apiserver on PATH in
`recorded_replies.json`.
"""

import asyncio
import contextlib
import json
import re
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import Any

import httpx

from tests.runtime.coordination.servers import KubernetesServer

RECORDED = Path(__file__).with_name("recorded_replies.json")
JSON, YAML, PROTOBUF = "application/json", "application/yaml", "application/vnd.kubernetes.protobuf"
MERGE, STRATEGIC = "application/merge-patch+json", "application/strategic-merge-patch+json"
JSON_PATCH, APPLY = "application/json-patch+json", "application/apply-patch+yaml"
TIME = "2026-01-01T00:00:00.123456Z"
OWNER = {"apiVersion": "v1", "kind": "Pod", "name": "pod", "uid": "owner-1"}


class Session:
    """Sends the requests of one probe, in a namespace of its own, and keeps the normalized replies."""

    def __init__(self, client: httpx.AsyncClient, namespace: str) -> None:
        self.client, self.namespace = client, namespace
        self.base = f"/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases"
        self.transcript: list[dict[str, Any]] = []
        self._aliases: dict[tuple[str, str], str] = {}

    async def send(self, method: str, path: str = "", body: Any = None, media_type: str = JSON) -> Any:
        content = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        headers = {"User-Agent": "probe/1.0", **({} if body is None else {"Content-Type": media_type})}
        reply = await self.client.request(method, self.base + path, content=content, headers=headers)
        self._record(f"{method} {path}", reply.status_code, reply.json())
        return reply.json()

    async def create(self, name: str = "a", metadata: dict[str, Any] | None = None, **spec: Any) -> Any:
        return await self.send("POST", "", lease(name, metadata, **spec))

    async def watch(self, query: str, count: int) -> None:
        """Record the first `count` lines of the reply."""
        async with self.client.stream("GET", self.base + query) as reply:
            lines, request = reply.aiter_lines(), re.sub(r"resourceVersion=[0-9]+", "resourceVersion=N", query)
            for _ in range(count):
                self._record(f"GET {request}", reply.status_code, json.loads(await anext(lines)))

    def _record(self, request: str, status: int, body: Any) -> None:
        self.transcript.append({"request": request.strip(), "status": status, "body": self._normalize(body)})

    def _normalize(self, value: Any, key: str = "") -> Any:
        """Replace generated values with stable aliases, and drop the wording of errors."""
        if isinstance(value, list):
            items = [self._normalize(item, key) for item in value]
            return sorted(items, key=lambda item: json.dumps(item, sort_keys=True)) if key == "managedFields" else items
        if isinstance(value, dict):
            if value.get("status") == "Failure":
                fields = sorted({cause.get("field", "") for cause in value.get("details", {}).get("causes", ())})
                return {"code": value["code"], "reason": value.get("reason", ""), "fields": fields}
            if value.get("kind") == "LeaseList":  # the version of a list also counts writes to other resources
                value = {**value, "metadata": sorted(value["metadata"])}
            return {name: self._normalize(item, name) for name, item in sorted(value.items())}
        if key in ("uid", "resourceVersion") and not value.startswith("owner"):
            return self._aliases.setdefault((key, value), f"{key} {len(self._aliases)}")
        if key in ("creationTimestamp", "deletionTimestamp", "time") and value is not None:
            return re.sub("[0-9]", "0", value)
        return re.sub("^generated-[a-z0-9]{5}$", "generated-", value) if key == "name" else value


def lease(name: str = "a", metadata: dict[str, Any] | None = None, **spec: Any) -> dict[str, Any]:
    return {
        "apiVersion": "coordination.k8s.io/v1",
        "kind": "Lease",
        "metadata": {"name": name, **(metadata or {})},
        "spec": {"holderIdentity": "one", **spec},
    }


def set_holder(holder: str, stored: dict[str, Any], **metadata: Any) -> dict[str, Any]:
    return {**stored, "metadata": stored["metadata"] | metadata, "spec": stored["spec"] | {"holderIdentity": holder}}


def protobuf(*fields: tuple[int, int | str | bytes]) -> bytes:
    """Encode numbered fields in the protobuf wire format."""

    def varint(number: int) -> bytes:
        number %= 2**64
        return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)

    encoded = b""
    for number, value in fields:
        if isinstance(value, int):
            encoded += varint(number << 3) + varint(value)
        else:
            data = value.encode() if isinstance(value, str) else value
            encoded += varint(number << 3 | 2) + varint(len(data)) + data
    return encoded


def envelope(kind: str, message: bytes) -> bytes:
    return b"k8s\0" + protobuf((1, protobuf((1, "coordination.k8s.io/v1"), (2, kind))), (2, message))


Probe = Callable[[Session], Awaitable[None]]
PROBES: dict[str, Probe] = {}


def probe(function: Probe) -> Probe:
    PROBES[function.__name__] = function
    return function


@probe
async def create_and_read(api: Session) -> None:
    await api.send("GET", "/a")
    await api.create(leaseDurationSeconds=15, leaseTransitions=0, acquireTime=TIME, renewTime=None)
    await api.create()
    await api.send("GET", "/a")
    await api.send("GET")
    await api.send("POST", "", {"metadata": {"name": "bare"}})
    await api.send("POST", "", {"metadata": {"generateName": "generated-"}})
    await api.create("with-version", {"resourceVersion": "1"})
    await api.create("a", {"resourceVersion": "1"})
    await api.create("with-uid", {"uid": "mine", "creationTimestamp": "2001-01-01T00:00:00Z"})
    await api.create("empty", {"labels": {}, "finalizers": [], "creationTimestamp": None}, holderIdentity="")
    await api.send("POST", "/a", lease())
    await api.send("PUT", "", lease())


@probe
async def invalid_metadata(api: Session) -> None:
    for name in ("My_Lease", "", "a.", "a" * 254):
        await api.create(name)
    for metadata in (
        {"namespace": "other"},
        {"labels": {"app": "not valid"}},
        {"labels": {"a/b/c": "x"}},
        {"labels": {"app": 1}},
        {"annotations": {"not valid": "x"}},
        {"ownerReferences": [OWNER | {"uid": ""}]},
    ):
        await api.create("a", metadata)


@probe
async def invalid_spec(api: Session) -> None:
    for spec in (
        {"leaseDurationSeconds": 0},
        {"leaseDurationSeconds": "15"},
        {"leaseDurationSeconds": 1.5},
        {"leaseDurationSeconds": 15.0},
        {"leaseDurationSeconds": 2**31},
        {"leaseTransitions": -1},
        {"holderIdentity": 7},
    ):
        await api.create(**spec)


@probe
async def invalid_body(api: Session) -> None:
    for body in (b"{", b"", [], {}, lease() | {"kind": "Pod"}, lease() | {"apiVersion": "v1"}, lease() | {"spec": 1}):
        await api.send("POST", "", body)
    await api.send("POST", "", lease(), "text/plain")
    await api.send("PATCH", "/a", lease(), JSON)


@probe
async def timestamps(api: Session) -> None:
    for number, ending in enumerate(
        (".123Z", "Z", ".123456Z", ".123456789Z", ".500000+01:00", ".123456+00:00", ".123456", ".123456+0100")
    ):
        await api.create(f"t{number}", renewTime=f"2026-01-02T03:04:05{ending}")
    for text in ("soon", "", "2026-13-01T00:00:00.000000Z", "2026-01-01 00:00:00.000000Z"):
        await api.create(acquireTime=text)


@probe
async def unknown_fields(api: Session) -> None:
    await api.create("a", {"colour": "red"}, holder_identity="two", preferredHolder="two", strategy="example.com/mine")
    await api.send("POST", "?fieldValidation=Strict", lease("b", holder_identity="two"))
    await api.send("POST", "?fieldValidation=Strict", lease("b", {"creationTimestamp": None}))
    await api.send("PATCH", "/a?fieldValidation=Strict", {"spec": {"holder_identity": "two"}}, MERGE)


@probe
async def update(api: Session) -> None:
    first = await api.create()
    await api.send("PUT", "/a", first)
    second = await api.send("PUT", "/a", set_holder("two", first))
    await api.send("PUT", "/a", set_holder("three", first))
    await api.send("PUT", "/a", first)
    await api.send("PUT", "/a", lease())
    await api.send("PUT", "/a", set_holder("three", second, uid="other"))
    await api.send("PUT", "/a", set_holder("three", second, name="b"))
    await api.send("PUT", "/a", set_holder("three", second, resourceVersion="latest"))
    await api.send("PUT", "/a", lease("a", {"resourceVersion": second["metadata"]["resourceVersion"]}))


@probe
async def update_after_delete(api: Session) -> None:
    first = await api.create()
    await api.send("DELETE", "/a")
    await api.send("PUT", "/a", first)
    await api.send("PUT", "/a", lease("a", {"resourceVersion": first["metadata"]["resourceVersion"]}))
    await api.send("PUT", "/b", lease("b"))


@probe
async def delete(api: Session) -> None:
    first = await api.create()
    second = await api.send("PUT", "/a", set_holder("two", first))
    for stored in (first, {"metadata": second["metadata"] | {"uid": "other"}}, second, second):
        preconditions = {name: stored["metadata"][name] for name in ("uid", "resourceVersion")}
        await api.send("DELETE", "/a", {"preconditions": preconditions})
    await api.create("b", {"labels": {"app": "x"}})
    await api.create("c")
    await api.send("DELETE", "/c", b"{")
    await api.send("DELETE", "?labelSelector=app")
    await api.send("GET")


@probe
async def finalizers(api: Session) -> None:
    await api.create("a", {"finalizers": ["example.com/keep"]})
    await api.send("DELETE", "/a")
    await api.send("DELETE", "/a")
    await api.send("PATCH", "/a", {"spec": {"holderIdentity": "two"}}, MERGE)
    await api.send("PATCH", "/a", {"metadata": {"finalizers": None}}, MERGE)
    await api.send("GET", "/a")


@probe
async def dry_run(api: Session) -> None:
    await api.send("POST", "?dryRun=All", lease())
    await api.send("GET", "/a")
    first = await api.create()
    await api.send("PUT", "/a?dryRun=All", set_holder("two", first))
    await api.send("PATCH", "/a?dryRun=All", {"spec": {"holderIdentity": "two"}}, MERGE)
    await api.send("DELETE", "/a?dryRun=All")
    await api.send("DELETE", "/a", {"dryRun": ["All"]})
    await api.send("PUT", "/a?dryRun=true", set_holder("two", first))
    await api.send("GET", "/a")
    await api.send("DELETE", "/a?dryRun=All", {})
    await api.send("GET", "/a")


@probe
async def merge_patch(api: Session) -> None:
    await api.send("PATCH", "/a", {}, MERGE)
    first = await api.create("a", {"labels": {"a": "1"}, "ownerReferences": [OWNER]}, leaseDurationSeconds=15)
    version = first["metadata"]["resourceVersion"]
    for media_type, patch in (
        (MERGE, {}),
        (MERGE, {"spec": {"holderIdentity": None, "leaseTransitions": 1}, "metadata": {"labels": {"b": "2"}}}),
        (MERGE, {"metadata": {"resourceVersion": version}}),
        (MERGE, {"metadata": {"resourceVersion": None}, "spec": {"leaseTransitions": 2}}),
        (MERGE, {"spec": {"renewTime": "2026-01-01T00:00:00Z"}}),
        (MERGE, {"spec": {"leaseDurationSeconds": 0}}),
        (MERGE, {"metadata": {"name": "b"}}),
        (MERGE, {"metadata": {"uid": "other"}}),
        (MERGE, []),
        (STRATEGIC, {"spec": {"holderIdentity": "two"}, "metadata": {"ownerReferences": [OWNER | {"uid": "owner-2"}]}}),
        (STRATEGIC, {"metadata": {"resourceVersion": version}}),
    ):
        await api.send("PATCH", "/a", patch, media_type)


@probe
async def json_patch(api: Session) -> None:
    first = await api.create()
    holder = "/spec/holderIdentity"
    take_over = [{"op": "test", "path": holder, "value": "one"}, {"op": "replace", "path": holder, "value": "two"}]
    for patch in (
        take_over,
        take_over,
        [{"op": "replace", "path": "/metadata/resourceVersion", "value": first["metadata"]["resourceVersion"]}],
        [{"op": "add", "path": "/spec/renewTime", "value": TIME}, {"op": "remove", "path": holder}],
        [{"op": "remove", "path": holder}],
        [{"op": "test", "path": holder, "value": None}],
        [{"op": "replace", "path": holder, "value": "three"}],
        [{"op": "add", "path": "/metadata/labels/a", "value": "1"}],
        [{"op": "jump", "path": holder}],
        {"spec": {}},
    ):
        await api.send("PATCH", "/a", patch, JSON_PATCH)


@probe
async def server_side_apply(api: Session) -> None:
    async def apply(query: str, body: Any) -> Any:
        return await api.send("PATCH", f"/a?{query}", body, APPLY)

    await apply("", lease())
    await apply("fieldManager=one", {"metadata": {"name": "a"}})
    await apply("fieldManager=one", lease(holder_identity="two"))
    first = await apply("fieldManager=one", lease("a", {"labels": {"app": "x"}}, leaseTransitions=0, renewTime=TIME))
    await apply("fieldManager=one", lease(leaseTransitions=0))
    await apply("fieldManager=one", lease(leaseTransitions=0))
    await apply("fieldManager=two", lease(holderIdentity="two"))
    await apply("fieldManager=two", lease(leaseDurationSeconds=15))
    await apply("fieldManager=two&force=true", lease(holderIdentity="two"))
    await apply("fieldManager=two", lease("a", {"resourceVersion": first["metadata"]["resourceVersion"]}))
    await api.send("PATCH", "/a?fieldManager=three", {"spec": {"holderIdentity": "three"}}, MERGE)
    await apply("fieldManager=three", lease(holderIdentity="four"))
    await apply("fieldManager=one", lease() | {"spec": {}})
    await apply("fieldManager=one", lease(holderIdentity=None, leaseTransitions=1))
    await api.send("PATCH", "/a?force=true", {}, MERGE)
    await api.send("PATCH", "/b?fieldManager=one", lease("b", {"uid": "gone"}), APPLY)


@probe
async def yaml_body(api: Session) -> None:
    text = f"apiVersion: coordination.k8s.io/v1\nkind: Lease\nmetadata: {{name: a}}\nspec: {{renewTime: '{TIME}'}}\n"
    await api.send("POST", "", text.encode(), YAML)
    await api.send("POST", "", text.replace("'", "").replace("name: a", "name: b").encode(), YAML)
    await api.send("PATCH", "/c?fieldManager=one", text.replace("name: a", "name: c").encode(), APPLY)
    await api.send("POST", "", b"a: [", YAML)


@probe
async def protobuf_body(api: Session) -> None:
    def encode(metadata: bytes, *spec: tuple[int, int | str | bytes]) -> bytes:
        return envelope("Lease", protobuf((1, protobuf((1, "a")) + metadata), (2, protobuf(*spec))))

    moment = protobuf((1, 1_767_225_600), (2, 123_456_789))
    owner = protobuf((1, "Pod"), (3, "pod"), (4, "owner-1"), (5, "v1"), (6, 1))
    zero_values = protobuf((2, ""), (3, ""), (4, ""), (5, ""), (6, ""), (7, 0), (8, b""))  # as Go writes them
    metadata = zero_values + protobuf((11, protobuf((1, "app"), (2, "x"))), (13, owner), (99, "unknown"))
    first = await api.send("POST", "", encode(metadata, (1, "one"), (2, 15), (3, b""), (4, moment), (5, 0)), PROTOBUF)
    version = protobuf((6, first["metadata"]["resourceVersion"]))
    await api.send("PUT", "/a", encode(version, (5, -1)), PROTOBUF)
    await api.send("PUT", "/a", encode(version, (1, "")), PROTOBUF)
    await api.send("PUT", "/a", encode(version, (1, "two")), PROTOBUF)
    for damaged in (b"", b"{}", encode(b"")[:-3], encode(b"", (1, 7)), envelope("Pod", b"")):
        await api.send("POST", "", damaged, PROTOBUF)
    stale = protobuf((2, protobuf((2, first["metadata"]["resourceVersion"]))))
    await api.send("DELETE", "/a", envelope("DeleteOptions", stale), PROTOBUF)
    await api.send("DELETE", "/a", envelope("DeleteOptions", b""), PROTOBUF)


@probe
async def selectors(api: Session) -> None:
    await api.create("b", {"labels": {"app": "x"}})
    await api.create("a", {"labels": {"app": "y", "tier": "1"}})
    await api.create("c")
    for selector in ("app=none", "app==x", "app!=x", "!app", "app in (x, z)", "app notin (x),tier", "tier>0", "a=b=c"):
        await api.send("GET", f"?{httpx.QueryParams(labelSelector=selector)}")
    for selector in ("metadata.name=a", "metadata.name!=a,metadata.name!=b", "metadata.namespace=x", "spec.a=b", "a"):
        await api.send("GET", f"?{httpx.QueryParams(fieldSelector=selector)}")


@probe
async def watch(api: Session) -> None:
    first = await api.create()
    for flag in ("1", "true", "True", "yes", "", "false", "False", "0"):
        await api.watch(f"?watch={flag}", 1)
    await api.watch("/a?watch=1", 1)
    await api.watch("?watch=1&labelSelector=a%3Db%3Dc", 1)
    await api.send("PUT", "/a", first)
    await api.create("b")
    for labels in ({"app": "x"}, {"tier": "1"}, {"app": "y"}):
        await api.send("PATCH", "/a", {"metadata": {"labels": labels}}, MERGE)
    await api.send("DELETE", "/a")
    since = f"?watch=1&resourceVersion={first['metadata']['resourceVersion']}"
    await api.watch(f"{since}&fieldSelector=metadata.name%3Da", 4)
    await api.watch(f"{since}&labelSelector=app%3Dx", 3)


async def run_probe(name: str, client: httpx.AsyncClient) -> list[dict[str, Any]]:
    """Run one probe and return its transcript."""
    session = Session(client, name.replace("_", "-"))
    await client.post("/api/v1/namespaces", json={"metadata": {"name": session.namespace}})
    await PROBES[name](session)
    return session.transcript


@contextlib.asynccontextmanager
async def connect(server: KubernetesServer) -> AsyncIterator[httpx.AsyncClient]:
    url = f"https://localhost:{server.port}"
    async with httpx.AsyncClient(base_url=url, verify=server.client, trust_env=False, timeout=60) as client:
        yield client


async def record(server: KubernetesServer) -> str:
    """Return the replies to all probes as JSON, with one reply per line."""
    async with connect(server) as client:
        parts = [f'"version": {json.dumps((await client.get("/version")).json()["gitVersion"])}']
        for name in PROBES:
            replies = ",\n".join(f"  {json.dumps(reply)}" for reply in await run_probe(name, client))
            parts.append(f'"{name}": [\n{replies}\n]')
    return "{\n" + ",\n".join(parts) + "\n}\n"


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        real = KubernetesServer(Path(directory))
        try:
            real.start()
            RECORDED.write_text(asyncio.run(record(real)), encoding="utf-8")
        finally:
            real.kill()
