"""Run a demo node that triggers its parameterless inputs and actions at random, as it has no application to do so.

Usage: python -P random_inputs.py PACKAGE NODE.TOML
"""

import asyncio
import contextlib
import inspect
import sys
from collections.abc import AsyncIterator
from importlib import import_module
from random import Random
from typing import Any

SECONDS = 1.0
"""The mean time between two requests."""
RUNTIME_ARGUMENT_COUNT = 3
"""The number of arguments that the runtime passes itself: the node's identity, the members and the state."""


async def ask(node: Any, process: Any, random: Random) -> None:
    """Trigger random inputs and actions forever. Not all of them are enabled at any given moment."""
    functions = {**process.inputs, **process.actions}
    names = sorted(
        name
        for name, function in functions.items()
        if len(inspect.signature(function).parameters) == RUNTIME_ARGUMENT_COUNT
    )
    while names:
        await asyncio.sleep(random.expovariate(1.0 / SECONDS))
        node.ask(random.choice(names))


def main() -> int:
    """Run the package's own command with random requests added, and return its exit status."""
    package = sys.argv.pop(1)
    command = import_module("oneleader.runtime.hosting.running")
    open_node = command.open_node

    @contextlib.asynccontextmanager
    async def open_with_requests(settings: Any, process: Any, *rest: Any, **options: Any) -> AsyncIterator[Any]:
        async with open_node(settings, process, *rest, **options) as node:
            task = asyncio.create_task(ask(node, process, Random()))
            try:
                yield node
            finally:
                task.cancel()

    vars(command)["open_node"] = open_with_requests
    status: int = import_module(f"{package}.__main__").run()
    return status


if __name__ == "__main__":
    sys.exit(main())
