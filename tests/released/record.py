"""Record the fixtures of a release: `PYTHON tests/released/record.py CHECKOUT DIRECTORY [STEP...]`.

CHECKOUT is a checkout of the release, and PYTHON is an interpreter in which it is installed with the `dev` extra.
DIRECTORY holds the inputs, and receives the outputs. PYTHON, Redis and PostgreSQL must be on the PATH.
"""

import json
import lzma
import os
import shutil
import subprocess
import sys
import tarfile
import time
from contextlib import chdir, contextmanager
from pathlib import Path

from questions import keys_of, names_of_metrics, told
from record_stores import add_client, record_stores
from today import answer

from oneleader.spec.analysis.identity import spec_names
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load

PROTOCOLS = ("production", "production_members")
FILE_COMMANDS = (
    "check vote_forgotten.elect --trace safety.json",
    "check duty.elect --trace lasso.json",
    "check shift.elect --trace timed.json",
    "check restless.elect --trace stays.json",
    "check sluggish.elect --trace bounded-response.json",
    "prove replica.elect --sizes 2,any --out certificate",
    "report eldest.elect --out eldest-report.html --with refutations",
    "report vote_forgotten.elect --out vote_forgotten-report.html",
    "check watchdog.elect --trace stall.json",
    "report watchdog.elect --out watchdog-report.html",
)
HTTP_PORTS = {"node1": 7201, "node2": 7202, "node3": 7203}


def wait_for_leader(names):
    for _ in range(1000):
        for name in names:
            if json.loads(told(HTTP_PORTS[name], "/status") or "{}").get("token") is not None:
                return name
        time.sleep(0.1)
    raise TimeoutError


def run_init(protocol, directory):
    """Run `init` on node1 until it succeeds, which it does once all nodes are up."""
    (wheel,) = Path.cwd().glob(f"{protocol}_election-*.whl")
    command = [sys.executable, "-m", f"{protocol}_election", "init", "node1.toml"]
    for _ in range(30):
        if not subprocess.call(command, cwd=directory, env={**os.environ, "PYTHONPATH": str(wheel)}):
            return
        time.sleep(1)
    raise TimeoutError


@contextmanager
def run_new_cluster(protocol, directory, config):
    """Run three new nodes with the text of a configuration. The block starts once they have a leader."""
    (wheel,) = Path.cwd().glob(f"{protocol}_election-*.whl")
    directory.mkdir()
    for name, port in HTTP_PORTS.items():
        (directory / f"{name}.toml").write_text(f'http = "127.0.0.1:{port}"\n{config}', encoding="utf-8")
    command = [sys.executable, "-m", f"{protocol}_election"]
    place = {"cwd": directory, "env": {**os.environ, "PYTHONPATH": str(wheel)}}
    nodes = [subprocess.Popen([*command, f"{name}.toml", "--node", name], **place) for name in HTTP_PORTS]
    try:
        run_init(protocol, directory)
        wait_for_leader(HTTP_PORTS)
        yield lambda *arguments: subprocess.run([*command, *arguments], check=True, **place)
    finally:
        for node in nodes:
            node.terminate()
            node.wait()
        for path in directory.glob("*.toml"):
            path.unlink()


def run_cluster(protocol):
    """Run three nodes through one failover, which leaves state files and traces, and describe their endpoints."""
    (wheel,) = Path.cwd().glob(f"{protocol}_election-*.whl")
    directory = Path(protocol)
    for path in directory.glob("node*"):
        path.unlink()

    def start(name):
        config = f'http = "127.0.0.1:{HTTP_PORTS[name]}"\n' + (directory / "cluster.toml").read_text(encoding="utf-8")
        (directory / f"{name}.toml").write_text(config, encoding="utf-8")
        command = [sys.executable, "-m", f"{protocol}_election", f"{name}.toml", "--node", name]
        return subprocess.Popen(command, cwd=directory, env={**os.environ, "PYTHONPATH": str(wheel)})

    nodes = {name: start(name) for name in HTTP_PORTS}
    try:
        if protocol != "production":
            run_init(protocol, directory)
        first = wait_for_leader(nodes)
        nodes[first].kill()
        nodes[first].wait()
        second = wait_for_leader(set(nodes) - {first})
        nodes[first] = start(first)
        time.sleep(5)
        return {
            "/healthz": told(HTTP_PORTS[second], "/healthz"),
            "/readyz": told(HTTP_PORTS[second], "/readyz"),
            "/leader": keys_of(json.loads(told(HTTP_PORTS[second], "/leader"))),
            "/status": keys_of(json.loads(told(HTTP_PORTS[second], "/status"))),
            "/metrics": names_of_metrics(told(HTTP_PORTS[second], "/metrics")),
        }
    finally:
        nodes["node1"].kill()  # A crash leaves another format of the state file than a normal stop.
        for name, node in nodes.items():
            node.terminate()
            node.wait()
            (directory / f"{name}.toml").unlink()


def remove_member():
    """Remove node3 from a running cluster, and leave the state files of all three nodes in `removed`."""
    config = Path("production_members/cluster.toml").read_text(encoding="utf-8")
    with run_new_cluster("production_members", Path("removed"), config) as run:
        run("members", "node1.toml", "remove", "node3")
        time.sleep(5)


def run_register():
    """Leave the state files of a register with a committed value in `register`, and return the program's output."""
    print(answer("bundle production_register.elect --out .")[0], "production_register")
    (wheel,) = Path.cwd().glob("production_register_election-*.whl")
    command = [sys.executable, Path("register.py").resolve(), "7101", "7102", "7103"]
    config = Path("production/cluster.toml").read_text(encoding="utf-8").replace('trace = "{node}.trace"\n', "")
    with run_new_cluster("production_register", Path("register"), config):
        pass
    return json.loads(subprocess.check_output(command, cwd="register", env={**os.environ, "PYTHONPATH": str(wheel)}))


def restore_register():
    """Leave the state files of that register in `restored`, after node3 has lost its own and has restored itself."""
    (wheel,) = Path.cwd().glob("production_register_election-*.whl")
    shutil.copytree("register", "restored", ignore=shutil.ignore_patterns("node3.*"))
    command = [sys.executable, Path("rejoined.py").resolve(), "7101", "7102", "7103"]
    return json.loads(subprocess.check_output(command, cwd="restored", env={**os.environ, "PYTHONPATH": str(wheel)}))


def run_with_offset():
    """Leave the state files of a cluster whose tokens have an offset in `offset`, and return its first token."""
    print(answer("bundle paxos --out .")[0], "paxos")
    config = Path("production/cluster.toml").read_text(encoding="utf-8").partition("[timers]")[0]
    with run_new_cluster("paxos", Path("offset"), f"exclusive = false\n{config}"):
        return {"token": json.loads(told(HTTP_PORTS[wait_for_leader(HTTP_PORTS)], "/status"))["token"]}


def compress_large_files():
    for directory in [path for path in Path().glob("certificate*") if path.is_dir()]:
        with tarfile.open(f"{directory}.tar.xz", "w:xz") as archive:
            archive.add(directory, "certificate")
        shutil.rmtree(directory)
    for report in Path().glob("*.html"):
        Path(f"{report}.xz").write_bytes(lzma.compress(report.read_bytes()))
        report.unlink()


def save(name, recording):
    Path(f"{name}.json").write_text(json.dumps(recording, indent=1) + "\n", encoding="utf-8")


def record_files(checkout):
    for command in FILE_COMMANDS:
        print(answer(command)[0], command)
    compress_large_files()


def move_into(archive, paths):
    for path in sorted(paths):
        archive.add(path)
        path.unlink()


def record_nodes(checkout):
    save("register", run_register())
    save("restored", restore_register())
    for protocol in PROTOCOLS:
        print(answer(f"bundle {protocol}.elect --out .")[0], protocol)
    save("served", {protocol: run_cluster(protocol) for protocol in PROTOCOLS})
    remove_member()
    save("offset", run_with_offset())
    # The wheels and the client each hold a copy of the runtime, which a shared archive stores only once.
    with tarfile.open("programs.tar.xz", "w:xz") as archive:
        add_client(archive, checkout)
        move_into(archive, Path().glob("*.whl"))
    with tarfile.open("nodes.tar.xz", "w:xz") as archive:
        move_into(archive, Path().glob("*/node?.*"))


def record_identities(checkout):
    save("identities", {name: spec_names(load(path)[0])[0] for name, path in sorted(list_builtin_specs().items())})


STEPS = {
    "files": record_files,
    "nodes": record_nodes,
    "identities": record_identities,
    "stores": record_stores,
}

if __name__ == "__main__":
    release = Path(sys.argv[1]).resolve()
    with chdir(sys.argv[2]):
        for step in sys.argv[3:] or STEPS:
            STEPS[step](release)
