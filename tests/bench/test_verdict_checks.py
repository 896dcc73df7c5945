"""The faults of `verdict_checks.toml` still apply, and only an objection by a check counts as catching one."""

from subprocess import CompletedProcess

import pytest

from bench.soundness import verdict_checks
from bench.soundness.mutation import edit_sources
from bench.support import saved
from bench.support.tables import RESULTS, read_block

FAULTS = verdict_checks.read_faults()


def test_every_fault_applies_and_has_a_spec():
    for fault in FAULTS.values():
        original, faulty = edit_sources(verdict_checks.FOLDER, [fault.edit])[fault.edit.module]
        assert faulty != original
    specs = {path.name for path in verdict_checks.SPECS.iterdir()}
    assert specs == {fault.command.split()[1] for fault in FAULTS.values()}


@pytest.mark.parametrize(
    ("status", "output", "errors", "outcome"),
    [
        (0, '{"answer": "holds within bounds"}', "", "missed"),
        (3, "", "no verdict, because the compiled model differs", "caught"),
        (3, "", "Traceback (most recent call last):", "traceback"),
        (3, '{"answer": "unknown"}', "", "no effect"),
    ],
)
def test_classify(status, output, errors, outcome):
    assert verdict_checks.classify(FAULTS["nat_too_narrow"], CompletedProcess([], status, output, errors)) == outcome


def test_page_matches_saved_results():
    results = saved.read(RESULTS / "verdict_checks.json", verdict_checks.DetectionResult)
    assert [result.name for result in results] == list(FAULTS)
    page = (RESULTS / "verdict_checks.md").read_text(encoding="utf-8")
    assert read_block(page, verdict_checks.COMMAND) == verdict_checks.format_tables(results, FAULTS)
