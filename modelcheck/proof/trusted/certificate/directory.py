"""Write a directory either completely or not at all."""

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from oneleader.outputs.guard import ForeignFileError, require_replaceable
from oneleader.outputs.kinds import Kind


@contextmanager
def replace_directory_atomically(folder: Path, kind: Kind) -> Iterator[Path]:
    """Yield a staging directory that replaces `folder` when the block succeeds.

    ForeignFileError is raised before or after the block if `folder` holds anything but an output of this kind. Any
    other OSError names `folder` rather than the staging directory.
    """
    require_replaceable(folder, kind)
    hidden = f".{folder.name}."
    try:
        target = folder.resolve()  # A symbolic link is kept, and its target is replaced.
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=target.parent, prefix=hidden) as temporary:
            staging, old = Path(temporary) / "whole", Path(temporary) / "old"
            staging.mkdir()
            yield staging
            require_replaceable(folder, kind)
            if target.exists():
                target.rename(old)
            try:
                staging.rename(target)
            except BaseException:
                if old.exists():
                    old.rename(target)
                raise
    except ForeignFileError:
        raise
    except OSError as problem:
        if problem.filename is not None and hidden not in str(problem.filename):
            raise
        raise OSError(problem.errno, problem.strerror, str(folder)) from None
