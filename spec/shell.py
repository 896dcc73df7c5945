"""Write file names into the commands that the output suggests."""

import shlex
from os import PathLike, fspath


def quote_path(path: str | PathLike[str]) -> str:
    """Return a file name as one argument of a shell command, which the command cannot mistake for an option."""
    name = fspath(path)
    return shlex.quote(f"./{name}" if name.startswith("-") and name != "-" else name)
