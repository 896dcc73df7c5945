"""Keep control characters in untrusted text away from the terminal.

The command line wraps standard output and standard error in a filter, so no `print` needs to escape anything. Code that
writes its own escape sequences uses `unwrap_stream`, and must replace control characters in the text around them
itself.
"""

import sys
from collections.abc import Iterable
from typing import Any, TextIO, cast

from oneleader.spec.control_characters import replace_controls


class FilteredStream:
    """A text stream that replaces control characters before it writes to another stream."""

    def __init__(self, target: TextIO) -> None:
        self.target = target

    def write(self, text: str) -> int:
        return self.target.write(replace_controls(text))

    def writelines(self, lines: Iterable[str]) -> None:
        self.target.writelines(map(replace_controls, lines))

    def __getattr__(self, name: str) -> Any:
        return getattr(self.target, name)


def filter_standard_streams() -> None:
    """Filter standard output and standard error, even if redirected: logs and pagers end up on a terminal too."""
    for name in ("stdout", "stderr"):
        if (stream := getattr(sys, name)) is not None:
            setattr(sys, name, FilteredStream(unwrap_stream(stream)))


def unwrap_stream(stream: TextIO) -> TextIO:
    """Return the stream behind the filter, or `stream` itself if it is not filtered."""
    wrapper = cast("object", stream)
    return wrapper.target if isinstance(wrapper, FilteredStream) else stream
