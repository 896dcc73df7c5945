"""Escape text for SVG documents."""

from xml.sax import saxutils

from oneleader.spec.control_characters import replace_controls


def escape(text: str) -> str:
    """Return `text` as XML character data. XML 1.0 cannot represent most control characters, so they are replaced."""
    return saxutils.escape(replace_controls(text))
