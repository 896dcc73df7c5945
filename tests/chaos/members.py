"""The service on nodes of a generated package. It answers the command `members`, too.

python -m tests.chaos.members FOLDER PACKAGE NODE.TOML WRITES.DB, where the package is in the folder
"""

import asyncio
import sys
from importlib import import_module
from pathlib import Path

from oneleader.runtime.hosting.services.control import serve_control
from oneleader.runtime.node.api import Node
from tests.chaos.application import end_with_parent, main


async def answer(node: Node) -> None:
    async with serve_control(node, Path(node.settings.config.state)):
        await asyncio.Event().wait()


if __name__ == "__main__":
    end_with_parent()
    sys.path.insert(0, sys.argv[1])
    process = import_module(f"{sys.argv[2]}.node").PROCESS
    sys.exit(asyncio.run(main(Path(sys.argv[3]), Path(sys.argv[4]), process, answer)))
