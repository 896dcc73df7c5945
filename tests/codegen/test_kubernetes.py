"""The generated `kubernetes.yaml` of `production`, under a real StatefulSet controller.

Throughout each test, the stand-in for the kubelet asserts that no token repeats or falls.
"""

import contextlib

import pytest
import yaml

from tests.codegen.deployment_support import files
from tests.codegen.kubernetes_support import BROKEN_IMAGE, CORE, ControlPlane, Kubelet, get_json, patch
from tests.runtime.transport.certificates import authority
from tests.support.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.external("kubernetes")]

APP = "production-election"
STATEFUL_SETS = "/apis/apps/v1/namespaces/default/statefulsets"
COLLECTIONS = {
    "ConfigMap": f"{CORE}/configmaps",
    "Service": f"{CORE}/services",
    "NetworkPolicy": "/apis/networking.k8s.io/v1/namespaces/default/networkpolicies",
    "PodDisruptionBudget": "/apis/policy/v1/namespaces/default/poddisruptionbudgets",
    "StatefulSet": STATEFUL_SETS,
}
PODS = [f"{APP}-{number}" for number in range(1, 6)]
ORIGINAL_PODS = PODS[:3]


class Deployment:
    """The operations of somebody who has applied the manifest."""

    def __init__(self, api, kubelet):
        self.api, self.kubelet = api, kubelet

    def change_spec(self, **spec):
        patch(self.api, f"{STATEFUL_SETS}/{APP}", {"spec": spec})

    def set_image(self, image):
        operation = {"op": "replace", "path": "/spec/template/spec/containers/0/image", "value": image}
        headers = {"Content-Type": "application/json-patch+json"}
        self.api.patch(f"{STATEFUL_SETS}/{APP}", json=[operation], headers=headers).raise_for_status()

    def replace_in_config(self, old, new):
        text = get_json(self.api, f"{CORE}/configmaps/{APP}")["data"]["node.toml"]
        assert old in text
        patch(self.api, f"{CORE}/configmaps/{APP}", {"data": {"node.toml": text.replace(old, new)}})

    def delete_volume(self, pod):
        self.api.delete(f"{CORE}/persistentvolumeclaims/state-{pod}").raise_for_status()

    def wait_for_controller(self, ready_count):
        """Wait until the controller has acted on the current spec, and has seen at most `ready_count` ready pods."""

        def has_acted():
            current = get_json(self.api, f"{STATEFUL_SETS}/{APP}")
            status = current["status"]
            is_current = status["observedGeneration"] == current["metadata"]["generation"]
            return is_current and status.get("readyReplicas", 0) <= ready_count

        self.kubelet.wait_until(has_acted, "the controller")

    def list_uids(self, pods):
        return [self.kubelet.pods[pod].uid for pod in pods]

    def wait_for_leader(self, ready, image=None):
        """Wait until exactly the pods `ready` are ready and one of them leads, and return its token."""

        def find_token():
            if self.kubelet.list_ready() != ready or any(
                image not in (None, self.kubelet.pods[pod].image) for pod in ready
            ):
                return None
            return max(self.kubelet.get_status(pod).get("token") or 0 for pod in ready)

        return self.kubelet.wait_until(find_token, f"a leader among {ready}")

    def wait_for_exit(self, pod):
        """Wait until the process of a pod has exited by itself, and return its status."""
        pods = self.kubelet.pods
        return self.kubelet.wait_until(lambda: pod in pods and pods[pod].exit_status, f"the exit of {pod}")


def store_tls_files(api, folder):
    signer = authority(folder, "authority")
    paths = {"authority.pem": signer.certificate}
    for name in (f"node{number}" for number in range(1, len(PODS) + 1)):
        signed = signer.sign(name, f"{name}.{APP}")
        paths |= {f"{name}.pem": signed.certificate, f"{name}.key": signed.key}
    for collection, name, field, suffix in (
        ("configmaps", "certificates", "data", ".pem"),
        ("secrets", "keys", "stringData", ".key"),
    ):
        data = {file: path.read_text() for file, path in paths.items() if file.endswith(suffix)}
        api.post(f"{CORE}/{collection}", json={"metadata": {"name": f"{APP}-{name}"}, field: data}).raise_for_status()


@pytest.fixture
def feature_gates():
    return ""


@pytest.fixture
def deployment(tmp_path, feature_gates):
    """Apply the manifest to an empty Kubernetes cluster, and wait for the first leader."""
    (tmp_path / "control").mkdir()
    control_plane = ControlPlane(tmp_path / "control", feature_gates)
    with control_plane.run() as api, contextlib.closing(Kubelet(api, tmp_path)) as kubelet:
        store_tls_files(api, tmp_path)
        for manifest in yaml.safe_load_all(files("production")["kubernetes.yaml"]):
            response = api.post(COLLECTIONS[manifest["kind"]], json=manifest, params={"fieldValidation": "Strict"})
            assert response.is_success, response.text
        deployment = Deployment(api, kubelet)
        deployment.wait_for_leader(ORIGINAL_PODS)
        kubelet.fewest_serving = len(ORIGINAL_PODS)
        yield deployment


def test_rollouts_of_good_and_broken_images_keep_the_quorum(deployment):
    first_token = deployment.wait_for_leader(ORIGINAL_PODS)
    deployment.set_image("second")
    assert deployment.wait_for_leader(ORIGINAL_PODS, "second") > first_token

    kept = deployment.list_uids(PODS[:2])
    deployment.set_image(BROKEN_IMAGE)
    assert deployment.wait_for_exit(PODS[2]) == 1
    deployment.wait_for_leader(PODS[:2])

    deployment.set_image("second")
    deployment.wait_for_leader(ORIGINAL_PODS, "second")
    assert deployment.list_uids(PODS[:2]) == kept
    assert deployment.kubelet.fewest_serving == 2


@pytest.mark.parametrize(
    ("feature_gates", "waits"), [("MaxUnavailableStatefulSet=false", False), ("MaxUnavailableStatefulSet=true", True)]
)
def test_rollout_waits_for_a_pod_that_is_down_only_with_the_feature_gate(deployment, waits):
    (uid,) = deployment.list_uids(PODS[2:3])
    deployment.kubelet.down.add(PODS[0])
    deployment.wait_for_leader(PODS[1:3])
    deployment.wait_for_controller(ready_count=2)
    deployment.set_image("second")
    deployment.wait_for_controller(ready_count=2)
    pods = [pod["metadata"] for pod in get_json(deployment.api, f"{CORE}/pods")["items"]]
    assert any(pod["uid"] == uid and "deletionTimestamp" not in pod for pod in pods) == waits
    deployment.kubelet.down.clear()
    deployment.wait_for_leader(ORIGINAL_PODS, "second")


def test_pod_rejoins_after_its_volume_is_lost(deployment):
    kubelet = deployment.kubelet
    token, leader = kubelet.leaders[-1]
    deployment.delete_volume(leader)
    deployment.api.delete(f"{CORE}/pods/{leader}").raise_for_status()
    kubelet.wait_until(lambda: leader not in kubelet.pods, "the end of the pod")
    assert deployment.wait_for_leader(ORIGINAL_PODS) > token
    assert "has rejoined the cluster" in kubelet.read_log(leader)
    assert kubelet.fewest_serving == 2


def test_more_replicas_stay_out_until_the_cluster_starts_over(deployment):
    kubelet = deployment.kubelet
    deployment.change_spec(replicas=4)
    assert deployment.wait_for_exit(PODS[3]) == 2  # It is not among the members.
    deployment.change_spec(replicas=3)
    kubelet.wait_until(lambda: PODS[3] not in kubelet.pods, "the end of the fourth pod")

    members = "".join(f'node{number} = "{PODS[number - 1]}.{APP}:7000"\n' for number in (4, 5))
    deployment.replace_in_config("[members]\n", f"[members]\n{members}")
    deployment.change_spec(replicas=5)
    kubelet.wait_until(lambda: all(kubelet.get_status(pod).get("failure") for pod in PODS[3:]), "two refusals")
    last_token = deployment.wait_for_leader(ORIGINAL_PODS)
    assert kubelet.fewest_serving == 3

    # This is the manual's procedure for changing the number of nodes.
    deployment.change_spec(replicas=0)
    kubelet.wait_until(lambda: not kubelet.pods, "the end of all pods")
    for pod in PODS:
        deployment.delete_volume(pod)
    deployment.change_spec(replicas=5)
    assert deployment.wait_for_leader(PODS) > last_token


@pytest.mark.parametrize("machines", [2, 3])
def test_pod_stays_pending_instead_of_sharing_a_machine(tmp_path, machines):
    *_, stateful_set = yaml.safe_load_all(files("production")["kubernetes.yaml"])
    del stateful_set["spec"]["volumeClaimTemplates"]  # Nothing here provides volumes.
    stateful_set["spec"]["template"]["spec"]["volumes"].append({"name": "state", "emptyDir": {}})
    control_plane = ControlPlane(tmp_path)
    with control_plane.run() as api:
        for name in ("reserved", *(f"machine{number}" for number in range(machines))):
            metadata = {"name": name, "labels": {"kubernetes.io/hostname": name}}
            status = {"capacity": {"cpu": "4", "memory": "4Gi", "pods": "10"}}
            api.post("/api/v1/nodes", json={"metadata": metadata, "status": status}).raise_for_status()
            if name != "reserved":  # A new machine has a taint, as those of the control plane do.
                patch(api, f"/api/v1/nodes/{name}", {"spec": {"taints": None}})
        api.post(STATEFUL_SETS, json=stateful_set).raise_for_status()

        def find_placement():
            pods = get_json(api, f"{CORE}/pods")["items"]
            is_decided = len(pods) == 3 and all(pod["status"].get("conditions") for pod in pods)
            hosts = [pod["spec"]["nodeName"] for pod in pods if "nodeName" in pod["spec"]]
            return is_decided and len(hosts) >= machines and sorted(hosts)

        with control_plane.run_scheduler():
            hosts = eventually(find_placement, "a decision on every pod")
        assert hosts == [f"machine{number}" for number in range(machines)]
