"""A network of three members in separate Linux network namespaces, with links that can fail in one direction."""

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

MEMBERS = (1, 2, 3)
SUBNET = "10.91.7"


def _run(*words: str) -> None:
    subprocess.run(words, check=True)


@dataclass(frozen=True)
class Links:
    """A set of namespaces. Their names start with `name`, so that several networks can coexist."""

    name: str

    def command_prefix(self, member: int) -> tuple[str, ...]:
        """Return the command prefix that runs a program in a member's namespace."""
        return ("ip", "netns", "exec", f"{self.name}{member}")

    def drop_packets(self, sender: int, receiver: int) -> None:
        _run(*self.command_prefix(receiver), "nft", f"add rule inet f i ip saddr {SUBNET}.{sender} drop")

    def cut(self, one: int, others: Sequence[int]) -> None:
        for other in others:
            self.drop_packets(one, other)
            self.drop_packets(other, one)

    def drop_randomly(self, percent: int) -> None:
        """Randomly drop `percent` percent of the packets between members."""
        for member in MEMBERS:
            rule = f"add rule inet f i iif != lo numgen random mod 100 < {percent} drop"
            _run(*self.command_prefix(member), "nft", rule)

    def heal(self) -> None:
        for member in MEMBERS:
            _run(*self.command_prefix(member), "nft", "flush chain inet f i")


@contextmanager
def create_network(name: str) -> Iterator[Links]:
    """Create a namespace for each member and one for the bridge, and delete them on exit.

    The host's own network is not changed. Requires root, iproute2 and nftables.
    """
    network, bridge = Links(name), f"{name}-bridge"
    try:
        _run("ip", "netns", "add", bridge)
        _run("ip", "-n", bridge, "link", "add", "br0", "type", "bridge")
        _run("ip", "-n", bridge, "link", "set", "br0", "up")
        for member in MEMBERS:
            inside, port = f"{name}{member}", f"port{member}"
            _run("ip", "netns", "add", inside)
            _run("ip", "-n", inside, "link", "set", "lo", "up")
            _run("ip", "-n", bridge, "link", "add", port, "type", "veth", "peer", "eth0", "netns", inside)
            _run("ip", "-n", bridge, "link", "set", port, "master", "br0", "up")
            _run("ip", "-n", inside, "addr", "add", f"{SUBNET}.{member}/24", "dev", "eth0")
            _run("ip", "-n", inside, "link", "set", "eth0", "up")
            rules = "add table inet f; add chain inet f i { type filter hook input priority 0; }"
            _run(*network.command_prefix(member), "nft", rules)
        yield network
    finally:
        for namespace in (*(f"{name}{member}" for member in MEMBERS), bridge):
            subprocess.run(("ip", "netns", "del", namespace), check=False, stderr=subprocess.DEVNULL)
