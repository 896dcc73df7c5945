"""Choose TCP ports for the servers that tests start."""

import socket
from contextlib import ExitStack, suppress
from random import Random

PORTS = range(10_000, 30_000)
"""Below the ephemeral range, so that no outgoing connection takes the port of a server that is restarting."""


def free_ports(count: int) -> list[int]:
    """Return distinct loopback ports that are not in use."""
    ports: list[int] = []
    random = Random()  # independent of the global generator, which Hypothesis seeds alike in every worker
    with ExitStack() as sockets:
        while len(ports) < count:
            port = random.choice(PORTS)
            with suppress(OSError):
                sockets.enter_context(socket.create_server(("127.0.0.1", port)))
                ports.append(port)
    return ports
