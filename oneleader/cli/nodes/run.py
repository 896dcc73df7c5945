"""`oneleader run`: run a command under a lock, or under a node."""

import os
import re

from oneleader.cli.options.nodes import RunOptions


def run(request: RunOptions) -> None:
    """Import only the form that was requested, because a URL needs neither the checker nor the generator."""
    if _is_url(str(request.config)):
        from oneleader.cli.nodes.run_url import run_url

        run_url(request)
    else:
        from oneleader.cli.nodes.run_node import run_node

        run_node(request)


def _is_url(text: str) -> bool:
    """Return whether `text` is meant as a URL. A malformed one counts, because errors about files quote their names."""
    if re.match(r"[A-Za-z][A-Za-z0-9+.-]*://", text):
        return True
    return re.search(r"""[:@="']|^\$""", text) is not None and not os.path.lexists(text)
