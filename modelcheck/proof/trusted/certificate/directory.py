"""Write a directory either completely or not at all."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path


@contextmanager
def replace_directory_atomically(folder: Path) -> Iterator[Path]:
    """Yield a staging directory that replaces `folder` when the block succeeds.

    An OSError names `folder` rather than the staging directory.
    """
    hidden = f".{folder.name}."
    try:
        target = folder.resolve()  # A symbolic link is kept, and its target is replaced.
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=target.parent, prefix=hidden) as temporary:
            staging, old = Path(temporary) / "whole", Path(temporary) / "old"
            staging.mkdir()
            yield staging
            if target.exists():
                target.rename(old)
            try:
                staging.rename(target)
            except BaseException:
                if old.exists():
                    old.rename(target)
                raise
    except OSError as problem:
        if problem.filename is not None and hidden not in str(problem.filename):
            raise
        raise OSError(problem.errno, problem.strerror, str(folder)) from None
