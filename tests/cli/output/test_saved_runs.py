"""Saving the spec of a mixed cluster beside a run."""

import pytest

from oneleader.cli.output import saved_runs


@pytest.mark.parametrize(
    ("run_name", "spec_name"),
    [("run.json", "run.elect"), ("mine.json", "mine.mixed.elect"), ("run.elect", "run.mixed.elect")],
)
def test_mixed_spec_replaces_neither_a_users_spec_nor_the_run(run_name, spec_name, tmp_path, monkeypatch):
    monkeypatch.setattr(saved_runs, "save_run", lambda *_, **__: None)
    (mine := tmp_path / "mine.elect").write_text("written by hand")
    for text in ("first", "second"):
        saved_runs.save_mixed_run(None, text, tmp_path / run_name, (), "the run")
    assert {path.name for path in tmp_path.iterdir()} == {"mine.elect", spec_name}
    assert ((tmp_path / spec_name).read_text().split()[0], mine.read_text()) == ("second", "written by hand")
