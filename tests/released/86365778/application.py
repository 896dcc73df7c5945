"""Use the inputs, outputs, control socket and test cluster of `replica.elect`: `python application.py PORT`."""

import json
import socket
import sys
from pathlib import Path

from replica_election import Election
from replica_election.testing import Cluster

STEP = 2**53 + 1


def send(request):
    contact = json.loads(Path("node1.state.control").read_text())
    with socket.socket(socket.AF_UNIX) as connection, connection.makefile() as lines:
        connection.connect(contact["address"])
        connection.sendall(f"{contact['secret']}\n{json.dumps(request)}\n".encode())
        return json.loads(lines.readline())


def use_node(port):
    config = {"cluster": "orders", "state": "node1.state", "members": {"node1": f"127.0.0.1:{port}"}}
    with Election(config) as election:
        first = election.wait_for(lambda now: now.token is not None)
        position = first.outputs.lsn + STEP
        results = [election.inputs.flushed(position), election.inputs("flushed", position)]
        replies = [send({"input": "flushed", "arguments": [value]}) for value in (position + 1, position, -1)]
        watched = send({"watch": True})
        return {
            "stored": first.outputs.lsn,
            "token": first.token,
            "results": results,
            "statuses": [reply["status"] for reply in replies],
            "watched": {key: watched[key] for key in ("outputs", "token", "leader", "unavailable", "unrestored")},
            "is_same_run": watched["run_id"] == election.snapshot().run_id,
        }


def use_test_cluster():
    with Cluster(3, timeout=120) as cluster, Election(cluster.config("node1")) as election:
        first = cluster.elect("node1")
        election.inputs.flushed(7)
        cluster.crash("node1")
        second = cluster.elect("node2")
        cluster.restart("node1")
        cluster.wait_until(lambda: election.snapshot().unavailable is None)
        return {"token_rose": second > first, "after_restart": election.snapshot().outputs.lsn}


print(json.dumps({"node": use_node(sys.argv[1]), "cluster": use_test_cluster()}))
