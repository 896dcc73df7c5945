"""Each table in the manual matches the saved results of its benchmark."""

from importlib import import_module
from pathlib import Path

import pytest

from bench import readme
from bench.support.tables import HEADLINES, RESULTS, document, read_block

WITH_HEADLINE = ("jobs", "checker.explorer", "prover.proofs", "nodes.failover")
MEASURED = (
    *WITH_HEADLINE,
    "checker.disk",
    "checker.cluster",
    "nodes.register",
)


@pytest.mark.parametrize("name", MEASURED)
def test_results_pages_match_saved_results(name: str) -> None:
    bench = import_module(f"bench.{name}")
    stem = name.rpartition(".")[2]
    saved = bench.results_from((RESULTS / f"{stem}.json").read_text(encoding="utf-8"))
    assert _read_table(RESULTS / f"{stem}.md", bench.COMMAND) == bench.shown(saved).strip("\n")
    if name in WITH_HEADLINE:
        assert _read_table(HEADLINES, bench.COMMAND) == bench.headline(saved).strip("\n")


def test_readme_matches_saved_results() -> None:
    assert _read_table(readme.README, readme.COMMAND) == readme.format_figures().strip("\n"), f"run {readme.COMMAND}"


def test_benchmark_updates_results_and_headline_pages(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("bench.support.tables.RESULTS", tmp_path)
    monkeypatch.setattr("bench.support.tables.HEADLINES", tmp_path / "few.md")
    command = "python -m bench.tool"
    for name in ("tool.md", "few.md"):
        (tmp_path / name).write_text(f"<!-- written by: {command} -->\n\n<!-- end: {command} -->\n", encoding="utf-8")
    document(command, "all of it\n", "the least\n")
    assert _read_table(tmp_path / "tool.md", command) == "all of it"
    assert _read_table(tmp_path / "few.md", command) == "the least"


def test_index_links_every_results_page() -> None:
    index = (RESULTS.parent / "README.md").read_text(encoding="utf-8")
    for page in RESULTS.glob("*.md"):
        assert f"](results/{page.name}" in index


def _read_table(page: Path, command: str) -> str:
    return read_block(page.read_text(encoding="utf-8"), command).strip("\n")
