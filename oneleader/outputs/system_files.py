"""Recognize the metadata files that operating systems leave in directories, such as `.DS_Store`."""

from pathlib import PurePath

NAMES = {".ds_store", ".localized", "icon\r", "thumbs.db", "ehthumbs.db", "desktop.ini", ".directory"}
"""The lowercase names of such files on macOS, Windows and KDE."""


def is_left_over(path: PurePath) -> bool:
    """Return whether a file is a by-product of browsing, copying or archiving other files.

    `path` is relative to the directory that is being examined.
    """
    name = path.name
    return (
        name.lower() in NAMES
        or name.startswith("._")  # AppleDouble metadata from macOS
        or name.endswith(":Zone.Identifier")  # Windows metadata, as Linux sees it
        or "__MACOSX" in path.parts
    )
