"""`oneleader lsp`: run the language server."""

import sys

from oneleader.cli.options.specs import LspOptions


def run(_: LspOptions) -> None:
    """Serve an editor until it disconnects."""
    from oneleader.tools.lsp.server import serve

    if sys.stdin.isatty():
        print(
            "oneleader: the language server is meant to be started by an editor; press Ctrl-C to exit", file=sys.stderr
        )
    serve()
