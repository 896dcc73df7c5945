"""The example clients in other languages call an input, and give up the token of a node that is paused."""

import subprocess

import pytest

from tests.paths import ROOT
from tests.runtime.node.application.conftest import package as package
from tests.runtime.node.application.package_support import make_config

pytestmark = pytest.mark.slow

CLIENTS = ROOT / "docs/examples/clients"


@pytest.mark.parametrize("tool", [pytest.param(tool, marks=pytest.mark.external(tool)) for tool in ("node", "go")])
def test_client_calls_an_input_and_lets_its_token_expire(tool, package, tmp_path):
    command = ["node", CLIENTS / "client.js"] if tool == "node" else [tmp_path / "client"]
    if tool == "go":
        subprocess.run(["go", "build", "-o", *command, CLIENTS / "client.go"], check=True)
    with package.Election(make_config(tmp_path, 1)) as election:
        token = election.wait_for(lambda now: now.token).token
        command += [tmp_path / "node1.state.control", str(2**53 + 1)]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as client:
            try:
                assert client.stdout.readline() == "status 0\n"
                assert election.snapshot().outputs.position == 2**53 + 1
                assert client.stdout.readline() == f"leading with token {token}\n"
                assert election.call(lambda _: client.stdout.readline()) == "not leading\n"  # This blocks the node.
            finally:
                client.kill()
