"""Parse the upstream address of a fencing proxy, and open its listening socket."""

import logging
import os
import socket
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple
from urllib.parse import urlsplit

from oneleader.cli.output.console import fail
from oneleader.runtime.transport.addresses import Address, AddressError, parse_address

PORTS = {"http": 80, "https": 443}


class ServiceAddress(NamedTuple):
    """The parts of a service URL."""

    scheme: str
    host: str
    port: int


def parse_service_url(address: str) -> ServiceAddress:
    """Parse a URL into its scheme, host and port. Exit with status 2 if it is incomplete or has other parts."""
    try:
        url = urlsplit(address)
        port, host = url.port, url.hostname
    except ValueError as error:
        fail(f"{address}: {error}")
    if url.scheme not in PORTS or not host or not host.isascii() or "@" in url.netloc or url.path.strip("/"):
        fail(f"{address}: expected the address of a service without a path, such as http://127.0.0.1:8000")
    if url.query or url.fragment:
        fail(f"{address}: expected an address without a query")
    return ServiceAddress(url.scheme, host, port or PORTS[url.scheme])


@contextmanager
def open_listener(address: str, before: str) -> Iterator[socket.socket]:
    """Yield a socket that listens on `address`. Set up logging, and log that address and the upstream, `before`."""
    logging.basicConfig(level=logging.INFO, stream=sys.stderr, format="%(asctime)s %(levelname)s %(message)s")
    try:
        bind_address = parse_address(address)
        family = socket.AF_INET6 if ":" in bind_address.host else socket.AF_INET
        with socket.create_server(bind_address, family=family) as listener:
            local_address = Address(*listener.getsockname()[:2])
            logging.getLogger("oneleader").info("listening on %s, forwarding to %s", local_address, before)
            yield listener
    except AddressError as error:
        fail(f"--listen: {error}")
    except OSError as error:
        fail(f"--listen: {address}: {os.strerror(error.errno) if error.errno else error}")
