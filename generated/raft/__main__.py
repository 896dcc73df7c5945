"""Run a node of raft: python -m PACKAGE node.toml

Generated from raft.elect by Oneleader."""

import sys

from oneleader.runtime.cli.main import main

from . import node


def run() -> int:
    """Run the command line and return its exit status."""
    return main({"node": node.PROCESS})


if __name__ == "__main__":
    sys.exit(run())
