"""Unpack the archives that the tests build or keep as fixtures."""

import tarfile


def unpack_tar(archive, directory):
    """Extract an archive. Python has extraction filters only from 3.11.4, and Debian 12 has 3.11.2."""
    with tarfile.open(archive) as opened:
        opened.extraction_filter = getattr(tarfile, "data_filter", None)
        opened.extractall(directory)
