"""Format Markdown tables, and update the generated blocks of documentation pages."""

from collections.abc import Sequence
from pathlib import Path

from bench.support.measure import ROOT

RESULTS = ROOT / "bench" / "results"
"""The directory with each benchmark's saved figures and its page of tables."""

HEADLINES = ROOT / "docs" / "explanation" / "performance.md"
"""The page of the manual that shows the headline figures."""


def markdown_table(titles: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Format a table with aligned columns. Numeric columns are right-aligned."""
    widths = [max(len(row[column]) for row in (titles, *rows)) for column in range(len(titles))]
    right = [all(_is_figure(row[column]) for row in rows) for column in range(len(titles))]

    def line(cells: Sequence[str]) -> str:
        padded = (
            cell.rjust(width) if to_the_right else cell.ljust(width)
            for cell, width, to_the_right in zip(cells, widths, right, strict=True)
        )
        return "| " + " | ".join(padded) + " |\n"

    rule = [
        "-" * (width - 1) + ":" if to_the_right else "-" * width
        for width, to_the_right in zip(widths, right, strict=True)
    ]
    return line(titles) + line(rule) + "".join(line(row) for row in rows)


def _is_figure(cell: str) -> bool:
    return cell in {"", "-"} or cell.lstrip("><=~ ")[:1].isdigit()


def read_block(text: str, command: str) -> str:
    """Return the text between a command's markers. Raises ValueError if they are missing."""
    begin, end = _marks(command)
    return text[text.index(begin) + len(begin) : text.index(end)].strip("\n") + "\n"


def replace_block(document: Path, command: str, written: str) -> None:
    """Replace the text between a command's markers. Raises ValueError if they are missing."""
    text = document.read_text(encoding="utf-8")
    begin, end = _marks(command)
    before, after = text[: text.index(begin) + len(begin)], text[text.index(end) :]
    stripped = written.strip("\n")
    document.write_text(f"{before}\n{stripped}\n{after}", encoding="utf-8")


def document(command: str, tables: str, headline: str | None = None) -> None:
    """Write a benchmark's tables into its results page, and its headline table, if any, into the manual.

    Raises:
        ValueError: A page has no markers for this command.
    """
    replace_block(RESULTS / f"{command.rpartition('.')[2]}.md", command, tables)
    if headline is not None:
        replace_block(HEADLINES, command, headline)


def _marks(command: str) -> tuple[str, str]:
    return f"<!-- written by: {command} -->\n", f"<!-- end: {command} -->"
