"""Measure how link faults affect a three-node cluster: leader changes, time without a leader and time with two.

    python -m bench.nodes.broken_links [--system etcd raft prevote production] [--fault NAME ...] [--trials 1]
        [--save FILE] [--shown FILE]

Requires root, iproute2, nftables and `etcd`. Each member runs in its own network namespace. The systems are tested in
parallel, one fault at a time. Every member is polled about every 15 ms for whether it considers itself leader.

Each cell has the number of leaders including the first one, the seconds without a leader, and the seconds with two.
`prevote` has no `confirmed by`, so it guarantees only one leader per term.
"""

import argparse
import json
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import asdict, dataclass
from pathlib import Path

from bench.nodes.link_network import MEMBERS, SUBNET, Links, create_network
from bench.support.measure import describe_machine
from bench.support.tables import markdown_table

COMMAND = "python -m bench.nodes.broken_links"
ETCD = "etcd"
SYSTEMS = (ETCD, "raft", "prevote", "production")
HOLDS = 8.0
"""The duration of a fault, in seconds."""
SETTLES, HEALS = 2.0, 4.0
"""Seconds to wait before a fault, and to keep observing after it."""
LEADER_TIMEOUT_SECONDS = 30.0
SAMPLE_INTERVAL_SECONDS = 0.01

Fault = Callable[[Links, int, int, int], None]
"""Injects a fault, given the network, the leader and the two followers."""


def _sustain(break_it: Fault) -> Fault:
    def fault(network: Links, leader: int, one: int, other: int) -> None:
        break_it(network, leader, one, other)
        time.sleep(HOLDS)

    return fault


def _flap_link(network: Links, leader: int, one: int, _: int) -> None:
    for _turn in range(6):
        network.cut(leader, [one])
        time.sleep(1)
        network.heal()
        time.sleep(1)


def _drop_packets(network: Links, _leader: int, _one: int, _other: int) -> None:
    network.drop_randomly(20)
    time.sleep(20)


def _block_outgoing(network: Links, leader: int, one: int, other: int) -> None:
    network.drop_packets(leader, one)
    network.drop_packets(leader, other)


def _block_incoming(network: Links, leader: int, one: int, other: int) -> None:
    network.drop_packets(one, leader)
    network.drop_packets(other, leader)


FAULTS: dict[str, Fault] = {
    "one link cut": _sustain(lambda network, leader, one, _: network.cut(leader, [one])),
    "leader-to-follower link down": _sustain(lambda network, leader, one, _: network.drop_packets(leader, one)),
    "follower-to-leader link down": _sustain(lambda network, leader, one, _: network.drop_packets(one, leader)),
    "one link flaps": _flap_link,
    "leader isolated": _sustain(lambda network, leader, one, other: network.cut(leader, [one, other])),
    "leader cannot send": _sustain(_block_outgoing),
    "leader cannot receive": _sustain(_block_incoming),
    "follower isolated, then rejoins": _sustain(lambda network, leader, one, other: network.cut(one, [leader, other])),
    "20% packet loss": _drop_packets,
}


@dataclass(frozen=True)
class Trial:
    system: str
    fault: str
    leaders: int
    """The number of distinct fencing tokens, including that of the initial leader."""
    nobody: float
    two: float
    """`nobody` and `two` are the seconds with no leader and with two leaders."""


@dataclass(frozen=True)
class Results:
    machine: str
    trials: tuple[Trial, ...]


# Polling for leaders -------------------------------------------------------------------------------------------------

PROBE = """
import json, sys, time, urllib.request
while True:
    token = "-"
    try:
        if sys.argv[1] == "etcd":
            ask = urllib.request.Request("http://127.0.0.1:2379/v3/maintenance/status", b"{}", method="POST")
            with urllib.request.urlopen(ask, timeout=1) as answer:
                said = json.load(answer)
            if said.get("leader") == said["header"]["member_id"]:
                token = said["raftTerm"]
        else:
            with urllib.request.urlopen("http://127.0.0.1:8000/status", timeout=1) as answer:
                token = json.load(answer)["token"]
            token = "-" if token is None else token
    except (OSError, ValueError, KeyError):
        pass
    print(f"{time.monotonic():.4f} {token}", flush=True)
    time.sleep(0.012)
"""


class MemberPoller:
    """Polls one member's status from inside its network namespace, over its own loopback interface."""

    def __init__(self, network: Links, member: int, system: str) -> None:
        self.member = member
        self.seen: list[tuple[float, int | None]] = []
        words = (*network.command_prefix(member), sys.executable, "-c", PROBE, system)
        self.process = subprocess.Popen(words, stdout=subprocess.PIPE, text=True)
        self.thread = threading.Thread(target=self._read, daemon=True)
        self.thread.start()

    def _read(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            at, token = line.split()
            self.seen.append((float(at), None if token == "-" else int(token)))

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.thread.join()


def wait_for_leader(watches: Sequence[MemberPoller]) -> int:
    end = time.monotonic() + LEADER_TIMEOUT_SECONDS
    while time.monotonic() < end:
        leading = [watch.member for watch in watches if watch.seen and watch.seen[-1][1] is not None]
        if len(leading) == 1:
            return leading[0]
        time.sleep(0.02)
    raise SystemExit(f"no leader within {LEADER_TIMEOUT_SECONDS:g} s")


def summarize_samples(
    seen: Sequence[Sequence[tuple[float, int | None]]], begin: float, end: float
) -> tuple[int, float, float]:
    """Return the number of distinct tokens, the seconds without a leader and the seconds with several leaders.

    `seen` contains the (time, token) samples of each member.
    """
    tokens: set[int] = set()
    nobody = two = 0
    positions = [0] * len(seen)
    for step in range(round((end - begin) / SAMPLE_INTERVAL_SECONDS)):
        now = begin + step * SAMPLE_INTERVAL_SECONDS
        leading = 0
        for member, samples in enumerate(seen):
            while positions[member] + 1 < len(samples) and samples[positions[member] + 1][0] <= now:
                positions[member] += 1
            at, token = samples[positions[member]]
            if token is not None and at <= now:
                leading += 1
                tokens.add(token)
        nobody += leading == 0
        two += leading > 1
    return len(tokens), nobody * SAMPLE_INTERVAL_SECONDS, two * SAMPLE_INTERVAL_SECONDS


# The clusters --------------------------------------------------------------------------------------------------------


def _etcd_command(member: int, folder: Path) -> tuple[str, ...]:
    peers = ",".join(f"m{peer}=http://{SUBNET}.{peer}:2380" for peer in MEMBERS)
    return (
        *("etcd", "--name", f"m{member}", "--data-dir", str(folder / f"m{member}"), "--pre-vote=true"),
        *("--heartbeat-interval", "60", "--election-timeout", "300", "--log-level", "error"),
        *("--initial-cluster", peers, "--initial-cluster-state", "new"),
        *("--listen-peer-urls", f"http://{SUBNET}.{member}:2380"),
        *("--initial-advertise-peer-urls", f"http://{SUBNET}.{member}:2380"),
        *("--listen-client-urls", "http://127.0.0.1:2379", "--advertise-client-urls", "http://127.0.0.1:2379"),
    )


def _prepare_node(member: int, folder: Path, package: str) -> tuple[str, ...]:
    """Write a node's configuration and return its command line.

    The node uses the spec's default timers. TLS is off because the namespaces are isolated.
    """
    file = folder / f"node{member}.toml"
    lines = [f'cluster = "links"\nnode = "node{member}"\nstate = "{folder}/node{member}.state"']
    lines += ["exclusive = false"] if "prevote" in package else []
    lines += ['http = "127.0.0.1:8000"\ninsecure = true\n[members]']
    lines += [f'node{peer} = "{SUBNET}.{peer}:7000"' for peer in MEMBERS]
    file.write_text("\n".join(lines) + "\n", encoding="utf-8")
    return (sys.executable, "-m", package, str(file))


def run_trial(network: Links, packages: Path, system: str, fault: str) -> Trial:
    """Start a new cluster, inject one fault and measure its effect."""
    with tempfile.TemporaryDirectory(prefix="links-") as name, ExitStack() as stack:
        folder = Path(name)
        for member in MEMBERS:
            words = (
                _etcd_command(member, folder) if system == ETCD else _prepare_node(member, folder, f"{system}_elector")
            )
            log = stack.enter_context((folder / f"log{member}").open("wb"))
            process = subprocess.Popen((*network.command_prefix(member), *words), stdout=log, stderr=log, cwd=packages)
            stack.callback(process.wait)
            stack.callback(process.kill)
        watches = [MemberPoller(network, member, system) for member in MEMBERS]
        for watch in watches:
            stack.callback(watch.close)
        stack.callback(network.heal)
        wait_for_leader(watches)
        time.sleep(SETTLES)
        leader = wait_for_leader(watches)
        one, other = (member for member in MEMBERS if member != leader)
        begin = time.monotonic()
        FAULTS[fault](network, leader, one, other)
        network.heal()
        time.sleep(HEALS)
        end = time.monotonic()
    return Trial(system, fault, *summarize_samples([watch.seen for watch in watches], begin, end))


def _run_trials(system: str, faults: Sequence[str], times: int) -> Iterator[Trial]:
    with tempfile.TemporaryDirectory(prefix="electors-") as name, create_network(system[:6]) as network:
        if system != ETCD:
            out = str(Path(name) / f"{system}_elector")
            subprocess.run((sys.executable, "-m", "oneleader", "generate", system, "--out", out, "--quiet"), check=True)
        for fault in faults:
            for _ in range(times):
                result = run_trial(network, Path(name), system, fault)
                print(f"{system}: {fault}: {_format_cell([result])}", file=sys.stderr, flush=True)
                yield result


# Output --------------------------------------------------------------------------------------------------------------


def _format_cell(trials: Sequence[Trial]) -> str:
    """Format "leaders / seconds with none / seconds with two", using ranges if the trials differ."""

    def span(values: Sequence[float], form: str) -> str:
        least, most = format(min(values), form), format(max(values), form)
        return least if least == most else f"{least}-{most}"

    if not trials:
        return ""
    leaders = span([result.leaders for result in trials], "d")
    return f"{leaders} / {span([run.nobody for run in trials], '.1f')} / {span([run.two for run in trials], '.1f')}"


def shown(results: Results) -> str:
    systems = tuple(dict.fromkeys(result.system for result in results.trials))
    rows = [
        (
            fault,
            *(
                _format_cell([t for t in results.trials if (t.system, t.fault) == (system, fault)])
                for system in systems
            ),
        )
        for fault in dict.fromkeys(result.fault for result in results.trials)
    ]
    return f"{results.machine}.\n\n" + markdown_table(("fault", *systems), rows)


def results_from(text: str) -> Results:
    saved = json.loads(text)
    return Results(saved["machine"], tuple(Trial(**result) for result in saved["trials"]))


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--system", nargs="+", choices=SYSTEMS, default=[*SYSTEMS])
    parser.add_argument("--fault", nargs="+", choices=FAULTS, default=[*FAULTS], metavar="NAME")
    parser.add_argument("--trials", type=int, default=1, help="trials per fault and system")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save all figures as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    options = parser.parse_args(arguments)
    if options.shown is not None:
        results = results_from(options.shown.read_text(encoding="utf-8"))
    else:
        with ThreadPoolExecutor(len(options.system)) as pool:
            per_system = pool.map(
                lambda system: tuple(_run_trials(system, options.fault, options.trials)), options.system
            )
            results = Results(describe_machine(), tuple(result for of_system in per_system for result in of_system))
    if options.save is not None:
        options.save.write_text(json.dumps(asdict(results), indent=1) + "\n", encoding="utf-8")
    print(shown(results))
    return 0


if __name__ == "__main__":
    sys.exit(main())
