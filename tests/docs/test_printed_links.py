"""The pages and headings that messages, schemas and built-in specs name exist."""

import re

import pytest

from oneleader.modelcheck.fault_tolerance.scenarios import Answer
from tests.docs.markdown import anchors, prose
from tests.paths import ROOT

TOPICS = (
    ("explanation/leases.md", "`until TIMER`"),
    ("explanation/leases.md", "RetryPeriod"),
    ("how-to/change-a-cluster.md", "production_members"),
    *(("how-to/choose-a-cluster-size.md", f"`{answer.value}`") for answer in Answer),
)
"""What a reader looks for on the pages that are named without a heading."""


@pytest.mark.parametrize(("page", "topic"), TOPICS)
def test_printed_page_has_the_topic_of_its_message(page, topic):
    assert topic in prose(ROOT / "docs" / page)


def find_in_source(pattern):
    return {
        match
        for package in ("spec", "modelcheck", "codegen", "runtime", "oneleader")
        for path in (ROOT / package).rglob("*")
        if path.suffix in {".py", ".elect", ".j2", ".toml"}
        for match in re.findall(pattern, path.read_text(encoding="utf-8"))
    }


def test_every_page_that_the_source_names_exists():
    named = find_in_source(r"(?<![\w/])((?:docs|bench)/[\w/-]+\.md)(?:#([\w-]+))?")
    assert named
    for path, anchor in named:
        assert (ROOT / path).is_file()
        assert not anchor or anchor in anchors(ROOT / path)


def test_every_heading_that_the_source_quotes_exists():
    quoted = find_in_source(r'"([\w ]+)" in (?:the manual|docs/)')
    assert quoted
    headings = {anchor for page in (ROOT / "docs").rglob("*.md") for anchor in anchors(page)}
    assert {heading.lower().replace(" ", "-") for heading in quoted} <= headings
