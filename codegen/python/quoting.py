"""Quote lines of the spec as the docstrings of the code that is generated from them."""

from pathlib import PurePath
from textwrap import fill

from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Span
from oneleader.spec.traversal import walk_nodes

INDENT = "    "
QUOTE_COLUMNS = 110


def format_docstring(protocol: Protocol, part: object, span: Span, otherwise: str) -> str:
    """Return an indented docstring with the source location and text of `part`, which starts at `span`.

    If `part` has no source location, the docstring is the text `otherwise`.
    """
    if not span.line:
        return f'{INDENT}"""{otherwise}"""'
    spans = [item for item in (getattr(node, "span", None) for node in walk_nodes(part)) if isinstance(item, Span)]
    # A block's span ends in column 1 of the first line after the block, so such spans are ignored.
    last = max((inner.end_line for inner in spans if inner.end_column > 1), default=0)
    lines = protocol.source.text.split("\n")[span.line - 1 : max(last, span.end_line)]
    quoted = [f"{INDENT}{escape_docstring(line.rstrip())}" for line in lines if line.strip()]
    return "\n".join([f'{INDENT}"""{source_name(protocol)}:{span.line}', "", *quoted, f'{INDENT}"""'])


def source_name(protocol: Protocol) -> str:
    """Return the spec's file name without its directory, escaped for a docstring."""
    return escape_docstring(PurePath(protocol.source.name).name)


def format_module_summary(protocol: Protocol, of: str) -> str:
    """Return the summary of a module's docstring: the subject `of`, followed by the spec's description."""
    return fill_docstring(
        f"{of}{f': {escape_docstring(protocol.description)}' if protocol.description else '.'}", QUOTE_COLUMNS
    )


def fill_docstring(text: str, width: int, indent: str = "") -> str:
    """Wrap escaped text. Long words stay whole, because a break inside an escape sequence would change its meaning."""
    return fill(text, width, subsequent_indent=indent, break_long_words=False)


def escape_docstring(line: str) -> str:
    """Escape text so that it cannot end the docstring that contains it."""
    printable = "".join(char if char.isprintable() else " " for char in line)
    return printable.replace("\\", "\\\\").replace('"""', "'''")
