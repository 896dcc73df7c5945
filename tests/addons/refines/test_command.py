"""`oneleader refines` as a person runs it."""

import json
from pathlib import Path

import pytest
from jsonschema import validate

from tests.addons.refines.verdict_support import CORE, FULL
from tests.docs.schemas import build_exact_schema
from tests.support.commands import Result, run_cli


def run(folder: Path, full: str, *more: str) -> Result:
    for name, text in (("core", CORE), ("full", full)):
        (folder / f"{name}.elect").write_text(text, encoding="utf-8")
    return run_cli("refines", folder / "full.elect", *more)


def test_refines_finds_abstract_spec_in_same_directory(tmp_path: Path) -> None:
    done = run(tmp_path, FULL, "--sizes", "2,3", "--json")
    said = json.loads(done.stdout)
    validate(said, build_exact_schema("refines"))
    assert (done.returncode, said["answer"], said["proved"]) == (0, "proved", [2, 3])


def test_refines_prints_counterexample_for_unmatched_step(tmp_path: Path) -> None:
    done = run(tmp_path, FULL.replace("count + 1", "count + 2"), "--sizes", "2")
    assert done.returncode == 1
    assert "core cannot match the last step" in done.stdout
    assert "full does not refine core, with 2 nodes" in done.stdout


@pytest.mark.parametrize(
    ("full", "more", "why"),
    [
        (FULL, ("--sizes", "any"), "--sizes: expected numbers"),
        (FULL.partition("refines")[0], (), "names no abstract spec"),
        (FULL, ("--core", "ring"), "full cannot be mapped to ring"),
    ],
    ids=range(3),
)
def test_refines_rejects_invalid_input(tmp_path: Path, full: str, more: tuple[str, ...], why: str) -> None:
    done = run(tmp_path, full, *more)
    assert (done.returncode, why in done.stderr) == (2, True), done.stderr
