"""The pages and headings that messages, schemas and built-in specs name still exist, for every release."""

import re

import pytest

from tests.docs.markdown import anchors, prose
from tests.paths import ROOT

LANGUAGE_ANCHORS = (
    *("assumptions", "bounds", "constants", "coverage", "declarations", "expressions", "fairness", "faults"),
    *("heartbeats", "history-and-standard-properties", "lexical-structure", "limits", "membership-change"),
    *("network", "records-and-lists", "statements", "time", "types"),
)
PRINTED = (
    "bench/results/lease_ratio.md",
    "docs/errata.md",
    "docs/explanation/leases.md",
    "docs/how-to/change-a-cluster.md#change-the-number-of-nodes",
    "docs/how-to/check-lease-settings.md",
    "docs/how-to/choose-a-cluster-size.md",
    "docs/how-to/large-models.md#partial-order-reduction",
    "docs/how-to/replace-a-lost-disk.md#restore-a-deleted-state-directory",
    *(f"docs/reference/language.md#{anchor}" for anchor in LANGUAGE_ANCHORS),
)
"""Never remove an entry, because installed packages keep printing it."""


@pytest.mark.parametrize("link", PRINTED)
def test_printed_link_resolves(link):
    path, _, anchor = link.partition("#")
    assert (ROOT / path).is_file()
    assert not anchor or anchor in anchors(ROOT / path)


@pytest.mark.parametrize("name", ["changing", "errors", "language", "leases", "partial-order", "proofs", "verdict"])
def test_upgrade_notes_link_the_pages_of_the_first_releases(name):
    assert f"[`docs/{name}.md`](" in prose(ROOT / "docs/upgrading.md")


def test_every_page_that_the_source_names_is_listed():
    named = {
        link
        for package in ("spec", "modelcheck", "codegen", "runtime", "oneleader")
        for path in (ROOT / package).rglob("*")
        if path.suffix in {".py", ".elect", ".j2", ".toml"}
        for link in re.findall(r"(?<![\w/])(?:docs|bench)/[\w/-]+\.md(?:#[\w-]+)?", path.read_text(encoding="utf-8"))
    }
    assert named
    assert named <= {*PRINTED, *(link.partition("#")[0] for link in PRINTED)}
