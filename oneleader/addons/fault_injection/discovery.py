"""The API discovery responses of the mock server, which advertise only Leases. Many clients request them first."""

from collections.abc import Mapping
from typing import Any

GROUP = "coordination.k8s.io"
VERSION = {"groupVersion": f"{GROUP}/v1", "version": "v1"}
LEASES = {
    "name": "leases",
    "singularName": "lease",
    "namespaced": True,
    "kind": "Lease",
    "verbs": ["create", "delete", "get", "list", "patch", "update", "watch"],
}


def _resources(version: str, *resources: Mapping[str, Any]) -> Mapping[str, Any]:
    return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": list(resources)}


DISCOVERY: Mapping[str, Mapping[str, Any]] = {
    "/api": {"kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": []},
    "/api/v1": _resources("v1"),
    "/apis": {
        "kind": "APIGroupList",
        "apiVersion": "v1",
        "groups": [{"name": GROUP, "versions": [VERSION], "preferredVersion": VERSION}],
    },
    f"/apis/{GROUP}/v1": _resources(f"{GROUP}/v1", LEASES),
    "/version": {"major": "1", "minor": "34", "gitVersion": "v1.34.0", "platform": "linux/amd64"},
}
"""The responses, by path."""
