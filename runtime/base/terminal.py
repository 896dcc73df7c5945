"""Print the messages of a node's commands."""

import shutil
import textwrap
from typing import TextIO


def print_fitted(text: str, stream: TextIO | None) -> None:
    """Print a message, and break its long lines between words if the stream is a terminal."""
    if stream is not None and stream.isatty():
        wrapper = textwrap.TextWrapper(
            shutil.get_terminal_size().columns, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False
        )
        text = "\n".join(map(wrapper.fill, text.split("\n")))
    print(text, file=stream, flush=True)
