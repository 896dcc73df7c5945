"""Hostile text and an HTML reader for the tests of reports."""

import lzma
from html.parser import HTMLParser
from pathlib import Path

HOSTILE = "</script><script>alert(1)</script><img src=x onerror=alert(2)> `*_|&lt; @all \N{RIGHT-TO-LEFT OVERRIDE}"


class Tags(HTMLParser):
    """The elements of a page, and what is text in it."""

    def __init__(self) -> None:
        super().__init__()
        self.tags: list[str] = []
        self.attributes: list[str] = []
        self.text = ""

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append(tag)
        self.attributes += (name for name, _ in attrs)

    def handle_data(self, data: str) -> None:
        self.text += data


def read_fixture(name: str) -> str:
    return lzma.decompress((Path(__file__).parent / "formats" / f"{name}.html.xz").read_bytes()).decode()
