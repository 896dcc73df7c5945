"""A real Kubernetes API server and StatefulSet controller, with a stand-in for the kubelet.

The stand-in runs each pod as a local process. It replaces the pod's mount paths by directories, and its ports and DNS
name by loopback addresses. It reports readiness from the pod's own probe, and restarts a process that has exited.
"""

import contextlib
import json
import re
import subprocess
import sys
import time
from base64 import b64decode
from collections import defaultdict
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import httpx

from tests.paths import ROOT
from tests.runtime.coordination.servers import KubernetesServer
from tests.support.ports import free_ports
from tests.support.waiting import eventually

CORE = "/api/v1/namespaces/default"
BROKEN_IMAGE = "broken"
RESTART_SECONDS = 2.0


class ControlPlane(KubernetesServer):
    """An API server with the controllers of StatefulSets and their volume claims."""

    def __init__(self, folder, feature_gates=""):
        super().__init__(folder)
        self._feature_option = f"--feature-gates={feature_gates}"

    def command(self):
        return [*super().command(), "--disable-admission-plugins", "ServiceAccount", self._feature_option]

    @contextlib.contextmanager
    def run(self):
        """Start all processes, and yield a client of the API."""
        with contextlib.ExitStack() as stack:
            stack.callback(self.kill)
            self.start()
            controllers = "statefulset,persistentvolumeclaim-protection-controller"
            command = ["kube-controller-manager", "--kubeconfig", self._write_kubeconfig(), "--secure-port", "0"]
            command += ["--leader-elect=false", "--controllers", controllers, self._feature_option]
            log = stack.enter_context((self.folder / "controllers.log").open("wb"))
            stack.callback(stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log)).kill)
            url = f"https://localhost:{self.port}"
            api = stack.enter_context(httpx.Client(base_url=url, verify=self.client, trust_env=False, timeout=60))
            eventually(lambda: api.get(CORE).is_success, "the default namespace")
            yield api

    @contextlib.contextmanager
    def run_scheduler(self):
        command = ["kube-scheduler", "--kubeconfig", self.folder / "kubeconfig", "--secure-port", "0"]
        with (
            (self.folder / "scheduler.log").open("wb") as log,
            subprocess.Popen([*command, "--leader-elect=false"], stdout=log, stderr=log) as scheduler,
        ):
            try:
                yield
            finally:
                scheduler.kill()

    def _write_kubeconfig(self):
        files = self.authority.sign("controllers", "controllers")
        cluster = {"server": f"https://localhost:{self.port}", "certificate-authority": str(files.authority)}
        user = {"client-certificate": str(files.certificate), "client-key": str(files.key)}
        config = {
            "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": user}],
        }
        path = self.folder / "kubeconfig"
        path.write_text(json.dumps(config), encoding="utf-8")
        return path


def get_json(api, path):
    return api.get(path).raise_for_status().json()


def patch(api, path, body):
    api.patch(path, json=body, headers={"Content-Type": "application/merge-patch+json"}).raise_for_status()


@dataclass
class Pod:
    """A pod that was bound to the stand-in."""

    name: str
    uid: str
    image: str
    command: list[str]
    readiness_path: str
    process: subprocess.Popen[bytes] | None = None
    started_at: float = 0.0
    exit_status: int | None = None
    is_ready: bool | None = None
    """What was last reported, or None before the first report."""
    was_ready: bool = False
    is_terminating: bool = False


class Kubelet:
    """Runs the pods, and records the leaders that they report. It acts only during `wait_until`."""

    def __init__(self, api: httpx.Client, folder: Path) -> None:
        self.pods: dict[str, Pod] = {}
        self.leaders: list[tuple[int, str]] = []
        """Each token that was seen, with the pod that led with it."""
        self.fewest_serving = sys.maxsize
        """The lowest number of pods whose process had been ready and was not terminating, since this was last set."""
        self.down: set[str] = set()
        """The pods whose processes are killed and not restarted."""
        self._api, self._folder = api, folder
        self._http = httpx.Client(trust_env=False, timeout=5)
        self._ports = defaultdict(lambda: free_ports(1)[0])

    def wait_until(self, condition, description):
        def probe():
            self._sync()
            return condition() or None

        return eventually(probe, description)

    def list_ready(self):
        return sorted(name for name, pod in self.pods.items() if pod.is_ready and not pod.is_terminating)

    def get_status(self, name):
        """Return the `/status` of a pod, or an empty dictionary if it does not answer."""
        response = self._request(name, "/status")
        return {} if response is None else response.json()

    def read_log(self, name):
        return (self._folder / f"{name}.log").read_text(encoding="utf-8")

    def close(self):
        self._http.close()
        for pod in self.pods.values():
            if pod.process is not None:
                pod.process.kill()
                pod.process.wait()

    def _request(self, name, path):
        pod = self.pods.get(name)
        if pod is not None and pod.process is not None and pod.process.poll() is None:
            with contextlib.suppress(httpx.TransportError):
                return self._http.get(f"http://127.0.0.1:{self._ports[name, 'http']}{path}")
        return None

    def _sync(self):
        for manifest in get_json(self._api, f"{CORE}/pods")["items"]:
            name = manifest["metadata"]["name"]
            if "deletionTimestamp" in manifest["metadata"]:
                if name in self.pods:
                    self._terminate(self.pods[name])
            elif name in self.pods:
                self._run(self.pods[name])
            else:
                self._bind(manifest)
        serving = sum(pod.was_ready and not pod.is_terminating for pod in self.pods.values())
        self.fewest_serving = min(self.fewest_serving, serving)
        for name in self.pods:
            if (token := self.get_status(name).get("token")) is not None and self.leaders[-1:] != [(token, name)]:
                assert all(token > earlier for earlier, _ in self.leaders), (token, name, self.leaders)
                self.leaders.append((token, name))

    def _bind(self, manifest):
        """Schedule a pod once its volumes exist. Kubernetes waits for a pod to terminate only after that."""
        metadata, spec = manifest["metadata"], manifest["spec"]
        (container,) = spec["containers"]
        volumes = {volume["name"]: volume for volume in spec["volumes"]}
        mounts = {
            mount["mountPath"]: self._find_volume(volumes[mount["name"]], metadata["uid"])
            for mount in container["volumeMounts"]
        }
        binding = {"metadata": {"name": metadata["name"], "uid": metadata["uid"]}, "target": {"name": "local"}}
        if None in mounts.values():
            return
        if not self._api.post(f"{CORE}/pods/{metadata['name']}/binding", json=binding).is_success:
            return
        replacements = {path: str(directory) for path, directory in mounts.items()} | self._map_addresses(manifest)
        for variable in (variable for variable in container["env"] if "valueFrom" in variable):
            label = re.fullmatch(r"metadata.labels\['(.+)'\]", variable["valueFrom"]["fieldRef"]["fieldPath"])[1]
            replacements[f"$({variable['name']})"] = metadata["labels"][label]
        pattern = re.compile("|".join(map(re.escape, sorted(replacements, key=len, reverse=True))))

        def localize(text):
            return pattern.sub(lambda match: replacements[match[0]], text)

        for mount in container["volumeMounts"]:
            target, files = mounts[mount["mountPath"]], self._read_files(volumes[mount["name"]])
            if "subPathExpr" in mount:
                target.rmdir()
                target.write_text(files[localize(mount["subPathExpr"])], encoding="utf-8")
            else:
                for file, text in files.items():
                    (target / file).write_text(localize(text), encoding="utf-8")
        program = ["-c", "exit(1)"] if container["image"] == BROKEN_IMAGE else ["-m", "oneleader.generated.production"]
        command = [sys.executable, *program, *map(localize, container["args"])]
        probe = container["readinessProbe"]["httpGet"]
        assert probe["port"] == "http"
        self.pods[metadata["name"]] = Pod(metadata["name"], metadata["uid"], container["image"], command, probe["path"])

    def _find_volume(self, volume, pod_uid):
        """Return the directory of a volume, or None if its claim is not usable."""
        directory = self._folder / pod_uid / volume["name"]
        if "persistentVolumeClaim" in volume:
            response = self._api.get(f"{CORE}/persistentvolumeclaims/{volume['persistentVolumeClaim']['claimName']}")
            if not response.is_success or "deletionTimestamp" in response.json()["metadata"]:
                return None
            directory = self._folder / response.json()["metadata"]["uid"]
        directory.mkdir(parents=True, exist_ok=True)
        return directory

    def _read_files(self, volume):
        if "configMap" in volume:
            return get_json(self._api, f"{CORE}/configmaps/{volume['configMap']['name']}")["data"]
        if "secret" in volume:
            data = get_json(self._api, f"{CORE}/secrets/{volume['secret']['secretName']}")["data"]
            return {name: b64decode(value).decode() for name, value in data.items()}
        return {}

    def _map_addresses(self, manifest):
        """Return the loopback addresses for a pod's own ports and for the names that its Service publishes."""
        metadata, spec = manifest["metadata"], manifest["spec"]
        service = get_json(self._api, f"{CORE}/services/{spec['subdomain']}")["spec"]
        assert (service["clusterIP"], service["publishNotReadyAddresses"]) == ("None", True)
        assert service["selector"].items() <= metadata["labels"].items()
        siblings = [f"{metadata['generateName']}{number}" for number in range(10)]
        addresses = {}
        for port in spec["containers"][0]["ports"]:
            hosts = {"*": spec["hostname"]} | {f"{name}.{spec['subdomain']}": name for name in siblings}
            for host, name in hosts.items():
                addresses[f"{host}:{port['containerPort']}"] = f"127.0.0.1:{self._ports[name, port['name']]}"
        return addresses

    def _run(self, pod):
        if pod.process is not None and pod.name in self.down:
            pod.process.kill()
        if pod.process is not None and pod.process.poll() is not None:
            pod.exit_status, pod.process, pod.was_ready = pod.process.returncode, None, False
        if pod.process is None and pod.name not in self.down and time.monotonic() > pod.started_at + RESTART_SECONDS:
            with (self._folder / f"{pod.name}.log").open("ab") as log:
                pod.process = subprocess.Popen(pod.command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
            pod.started_at = time.monotonic()
        response = self._request(pod.name, pod.readiness_path)
        is_ready = response is not None and response.is_success
        if is_ready != pod.is_ready:
            pod.is_ready, pod.was_ready = is_ready, pod.was_ready or is_ready
            now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
            conditions = [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": now}]
            patch(
                self._api, f"{CORE}/pods/{pod.name}/status", {"status": {"phase": "Running", "conditions": conditions}}
            )

    def _terminate(self, pod):
        if pod.process is not None and not pod.is_terminating:
            pod.process.terminate()
        pod.is_terminating = True
        if pod.process is None or pod.process.poll() is not None:
            self._api.delete(f"{CORE}/pods/{pod.name}", params={"gracePeriodSeconds": 0}).raise_for_status()
            del self.pods[pod.name]
