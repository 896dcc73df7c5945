"""Published elections: what is read of a verdict, and that each spec says where it comes from."""

import json
from pathlib import Path

import msgspec
import pytest

from bench.prover import ported
from bench.prover.ported import (
    COMMAND,
    PAGE,
    SPECS,
    ProofAttempt,
    list_specs,
    load_published_results,
    main,
    parse_attempt,
    shown,
)
from bench.support.measure import FinishedProcess
from bench.support.tables import RESULTS, read_block
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow


def make_finished_process(output: str) -> FinishedProcess:
    return FinishedProcess(0, output, 2.0, 1.5, 0)


def test_proof_verdict_is_parsed() -> None:
    sizes = [
        {"size": "3", "proved": True, "refused": None},
        {"size": "4", "proved": False, "refused": None},
        {"size": "any", "proved": False, "refused": "not covered: `size`"},
    ]
    verdict = {"answer": "unknown", "sizes": sizes}
    found = parse_attempt("raft", make_finished_process(f"a warning\n{json.dumps(verdict, indent=2)}"))
    assert (found.answer, found.sizes) == ("unknown", {"3": "proved", "4": "open", "any": "not covered"})
    assert "| raft" in shown([found])


def test_killed_command_has_no_verdict() -> None:
    found = parse_attempt("raft", make_finished_process(""))
    assert found.answer == "no end"
    assert "timed out after 2 s" in shown([found])


@pytest.mark.parametrize("name", list_specs())
def test_ported_spec_compiles_and_starts_with_attribution(name: str) -> None:
    text = (SPECS / f"{name}.elect").read_text(encoding="utf-8")
    assert text.startswith("# ")
    assert check(Source(name, text))[0].name


def test_results_page_matches_saved_results(capsys: pytest.CaptureFixture[str]) -> None:
    saved = RESULTS / "ported.json"
    found = msgspec.json.decode(saved.read_bytes(), type=list[ProofAttempt])
    assert {one.name for one in found} <= set(list_specs())
    assert read_block(PAGE.read_text(encoding="utf-8"), COMMAND).strip("\n") == shown(found).strip("\n")
    assert main(["--shown", str(saved)]) == 0
    assert "| election" in capsys.readouterr().out


def test_published_results_have_source_and_column() -> None:
    others = load_published_results()
    assert {name for other in others.values() for name in other.seconds} <= set(list_specs())
    assert all(other.source.startswith("https://") and other.machine for other in others.values())
    found = ProofAttempt("lockserv", "proved", {"3": "proved", "any": "proved"}, 2.0, 2.0, "3")
    titles, _, row = shown([found]).splitlines()
    assert [cell.strip() for cell in titles.split("|")[-3:-1]] == list(others)
    assert [cell.strip() for cell in row.split("|")[3:-1]] == ["any number", "2", "3", "30", "6"]


def test_remeasuring_one_spec_keeps_other_results(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    saved = tmp_path / "saved.json"
    monkeypatch.setattr(ported, "measure", lambda name, seconds, _: ProofAttempt(name, "proved", {}, seconds, seconds))
    assert main(["etcd_raft", "raft_log", "--save", str(saved), "--seconds", "1"]) == 0
    assert main(["raft_log", "--save", str(saved), "--seconds", "2"]) == 0
    found = msgspec.json.decode(saved.read_bytes(), type=list[ProofAttempt])
    assert {one.name: one.cpu for one in found} == {"etcd_raft": 1.0, "raft_log": 2.0}
