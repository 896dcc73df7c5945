"""Run a node of lease: python -m PACKAGE node.toml

Generated from lease.elect by Oneleader."""

import sys

from oneleader.runtime.cli.main import main

from . import client, lock_service, storage


def run() -> int:
    """Run the command line and return its exit status."""
    return main({"client": client.PROCESS, "lock_service": lock_service.PROCESS, "storage": storage.PROCESS})


if __name__ == "__main__":
    sys.exit(run())
