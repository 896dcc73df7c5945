"""`oneleader try kubernetes` with client-go, and its advice when a program never becomes leader."""

import re
import sys

import pytest

from tests.addons.fault_injection.command.try_kubernetes_support import read_documented_pattern
from tests.addons.fault_injection.command.try_libraries_support import clean, run_try
from tests.addons.fault_injection.command.try_support import ELECTORS
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

CREATE_LEASE = """
import json, os, sys, urllib.request
with open(os.environ["KUBECONFIG"]) as config:
    server = json.load(config)["clusters"][0]["cluster"]["server"]
lease = {"metadata": {"name": "job"}, "spec": {"renewTime": sys.argv[1]}}
url = server + "/apis/coordination.k8s.io/v1/namespaces/default/leases"
request = urllib.request.Request(url, json.dumps(lease).encode(), {"Content-Type": "application/json"})
try:
    urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
except OSError:
    pass
"""


@pytest.mark.parametrize(
    "line",
    [
        "I0101 00:00:00.000000 1 leaderelection.go:271] successfully acquired lease default/job",
        'I0101 00:00:00.000000 1 leaderelection.go:272] "Successfully acquired lease" lock="default/job"',
    ],
    ids=["v0.34", "v0.35"],
)
def test_documented_pattern_matches_client_go(line: str) -> None:
    assert re.search(read_documented_pattern(), line)


@pytest.mark.external("kubernetes")
def test_controller_manager_fails_over_with_its_default_protobuf_encoding() -> None:
    command = ["sh", str(ELECTORS / "kube_controller_manager.sh"), "6s", "4s", "1s"]
    found = run_try("kubernetes", ["--schedule", "cut-off@0-2", "--work-from", read_documented_pattern()], command)
    assert clean(found)
    assert {work["copy"] for work in found[0]["work"]} == {1, 2}


def test_rejected_write_is_reported() -> None:
    command = [sys.executable, "-S", "-c", CREATE_LEASE, "2026-01-01T00:00:00.123Z"]
    result = run_cli("try", "kubernetes", "--schedule", "calm", "--", *command)
    assert result.returncode == 2
    assert "status 400: spec.renewTime" in result.output


def test_missing_controller_runtime_namespace_is_explained() -> None:
    script = "echo 'not running in-cluster, please specify LeaderElectionNamespace'; seq 10"
    result = run_cli("try", "kubernetes", "--schedule", "calm", "--", "sh", "-c", script)
    assert result.returncode == 2
    assert "$POD_NAMESPACE" in result.output


@pytest.mark.parametrize("option", ["--work-from", "--work-pattern"])
def test_pattern_that_never_matched_is_named(option: str) -> None:
    result = run_cli("try", "kubernetes", "--schedule", "calm", option, "leading", "--", "true")
    assert result.returncode == 2
    assert f"{option} 'leading'" in result.output
