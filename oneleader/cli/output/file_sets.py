"""Write several files that belong together."""

from collections.abc import Mapping
from pathlib import Path

from oneleader.cli.output.console import exit_on_error, overwrite, require_output, write
from oneleader.outputs.kinds import Kind


def write_all(files: Mapping[Path, str], kind: Kind) -> None:
    """Write the files, and restore all of them to their previous state if any write fails."""
    for path, text in files.items():
        require_output(path, kind, text.encode)
    before = {path: path.read_bytes() if path.exists() else None for path in files}
    try:
        for path, text in files.items():
            with exit_on_error(str(path.parent)):
                path.parent.mkdir(exist_ok=True)
            write(path, text, kind)
    except BaseException:
        for path, old in before.items():
            if old is None:
                path.resolve().unlink(missing_ok=True)  # A dangling link is the user's.
            elif path.read_bytes() != old:
                overwrite(path, old)
        raise
