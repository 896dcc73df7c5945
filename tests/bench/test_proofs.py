"""What the bench of proofs reads, judges and shows."""

import json
import os
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from bench.prover.mypyvy import PATH_VARIABLE, Mypyvy, PeerError, PeerMissingError, classify_run, open_clone, run_mypyvy
from bench.prover.proof_parts import Part, PartError, load_claims, measure_part
from bench.prover.proof_tables import (
    FROM_SCRATCH,
    GIVEN,
    GIVEN_ANY,
    RECHECK,
    SAME_GIVEN,
    START,
    Results,
    Row,
    evaluate_goals,
    format_task,
    list_phase_times,
    shown,
)
from bench.prover.proofs import (
    BROKEN,
    EXAMPLES,
    REFUTED,
    SAME,
    SIZES,
    CommandError,
    jobs,
    main,
    median_of,
    parse_bmc_verdict,
    peer_jobs,
    results_from,
)
from bench.support.measure import ROOT, FinishedProcess, run_interleaved


def command(task: str, answer: str, cpu: float) -> Row:
    return Row("command", task, "oneleader", answer, {"cpu": cpu, "wall": cpu / 2}, 5)


def size(nodes: str, z3: float) -> Row:
    figures = {"texts": 0.1, "z3": z3, "obligations": 18, "goals": 117, "bytes": 102_400}
    return Row("obligations", nodes, "oneleader", "", figures, 5)


REFUTATIONS = {"goals": 115, "clauses": 62_590, "steps": 1_477, "clausing": 0.5, "refuting": 0.6, "checking": 0.3}
ROWS = (
    command(START, "", 0.1),
    command(GIVEN, "proved", 1.9),
    command(GIVEN_ANY, "proved", 0.9),
    command(f"raft{FROM_SCRATCH}", "proved", 10.5),
    command(f"ring{FROM_SCRATCH}", "unknown", 30),
    command(RECHECK, "holds", 8),
    Row("cvc5", "any", "oneleader", "", {"texts": 0.5, "cvc5": 2.5, "goals": 416}, 5),
    Row("checked", "any", "oneleader", "", {"clausing": 4, "checking": 3, "goals": 324}, 5),
    Row("hypotheses", "any", "oneleader", "", {"texts": 0.1, "z3": 0.25}, 5),
    *(size(nodes, z3) for nodes, z3 in (("3", 0.25), ("4", 0.25), ("5", 0.25), ("9", 0.5), ("any", 0.25))),
    Row("refutations", "3", "oneleader", "", REFUTATIONS, 3),
    Row("peer", "ring, from scratch", "mypyvy updr ring.pyv", "proved", {"cpu": 16, "wall": 17}, 3),
)
RESULTS = Results("a machine", "oneleader 1, z3 2", "mypyvy of commit abc", "", ROWS, evaluate_goals(ROWS))


def cells(text: str, first: str) -> list[list[str]]:
    """The rows of tables whose first cell is this."""
    lines = [[cell.strip() for cell in line.split("|")[1:-1]] for line in text.splitlines() if line.startswith("|")]
    return [line for line in lines if line[0] == first]


def test_goals_are_evaluated_from_measurements() -> None:
    assert [(goal.measured, goal.holds) for goal in evaluate_goals(ROWS)] == [
        ("1.90 s", True),
        ("10.50 s", False),
        ("2.50 s", True),
    ]
    assert evaluate_goals(ROWS[:1]) == ()


def test_table_lists_phases_below_their_command() -> None:
    lines = shown(RESULTS).splitlines()
    at = next(
        index
        for index, line in enumerate(lines)
        if line.startswith("| raft, invariant given: 3, 4, 5 and any number of nodes ")
    )
    assert [line.split("|")[1].strip() for line in lines[at + 1 : at + 3]] == ["- query generation", "- Z3"]
    # 3, 4, 5 and any number of nodes, and once more any number with all hypotheses; 9 nodes are not in the command.
    assert cells(shown(RESULTS), "- Z3")[0][4] == "1.25"
    assert [cpu for _, cpu in list_phase_times(RECHECK, {(one.table, one.task): one for one in ROWS})] == [
        0.5,
        2.5,
        4,
        3,
    ]


def test_incomplete_phase_measurements_are_omitted() -> None:
    found = {(one.table, one.task): one for one in ROWS if (one.table, one.task) != ("obligations", "4")}
    assert list_phase_times(GIVEN, found) == []


def test_sizes_without_refutations_show_dashes() -> None:
    (three,), (nine,) = cells(shown(RESULTS), "3"), cells(shown(RESULTS), "9")
    assert three == ["3", "117", "100", "0.1", "0.25", "115", "62,590", "1,477", "0.5", "0.6", "0.3"]
    assert nine == ["9", "117", "100", "0.1", "0.5", *["-"] * 6]


def test_table_compares_mypyvy_with_oneleader() -> None:
    assert cells(shown(RESULTS), "ring, from scratch") == [
        ["ring, from scratch", "mypyvy updr ring.pyv", "proved", "3", "16", "17"]
    ]
    below = shown(RESULTS).partition("Comparison with mypyvy")[2]
    assert cells(below, format_task(f"ring{FROM_SCRATCH}"))[0][1:3] == ["oneleader", "unknown"]


def test_same_election_has_mypyvy_and_oneleader_rows() -> None:
    ours = replace(command(SAME_GIVEN, "proved", 0.5), engine="oneleader prove --sizes any")
    peer = replace(ours, table="peer", engine="mypyvy verify", figures={"cpu": 1.5, "wall": 1.5})
    text = shown(replace(RESULTS, rows=(*ROWS, ours, peer)))
    assert [line[1] for line in cells(text, format_task(SAME_GIVEN))] == [
        "mypyvy verify",
        "oneleader prove --sizes any",
    ]


def test_missing_mypyvy_is_omitted_with_reason() -> None:
    text = shown(replace(RESULTS, peer="", missing="no clone was specified", rows=ROWS[:-1]))
    assert "mypyvy was not measured: no clone was specified." in text
    assert "updr" not in text


def test_median_of_is_per_figure_and_lists_differing_answers() -> None:
    first = command("a", "proved", 1.0)
    runs = [first, replace(first, answer="unknown", figures={"cpu": 5.0, "wall": 9.0}), first]
    median = median_of([replace(one, runs=1) for one in runs])
    assert median == replace(first, answer="proved or unknown", runs=3)


def test_jobs_are_interleaved() -> None:
    said: list[str] = []
    found = run_interleaved([(lambda: said.append("a"), 2), (lambda: said.append("b"), 1)])
    assert (said, [len(one) for one in found]) == (["a", "b", "a"], [2, 1])
    assert run_interleaved([]) == []


def test_every_size_and_every_broken_spec_is_measured() -> None:
    assert {runs for _, runs in jobs("given", "found", 5, 3)} == {3, 5}
    of_peer = peer_jobs(Mypyvy(Path("clone"), "abc"), "same.elect", 60, 3)
    assert sorted(runs for _, runs in of_peer) == [1, *[3] * (len(EXAMPLES) + 3)]
    assert Path(SAME).is_file()
    assert set(REFUTED) < set(SIZES)
    for spec in BROKEN:
        assert (ROOT / "spec" / "broken" / f"{spec}.elect").is_file()
    assert all(example.endswith(".pyv") for _, example, _ in EXAMPLES)


def test_violated_after_rejects_unexpected_verdict() -> None:
    verdict = {"answer": "violated", "clean_steps": 6, "reason": "violated: one_leader_per_token, after 7 steps"}
    assert parse_bmc_verdict(json.dumps(verdict), "vote_forgotten", 7) == "violated, 7 steps"
    with pytest.raises(CommandError, match="expected a violation after 6 steps"):
        parse_bmc_verdict(json.dumps(verdict), "vote_forgotten", 6)
    with pytest.raises(CommandError):
        parse_bmc_verdict(json.dumps({**verdict, "answer": "no violation"}), "vote_forgotten", 7)


def test_mypyvy_output_is_parsed() -> None:
    done = FinishedProcess(0, "...\nupdr found inductive invariant!\n", 4.0, 4.0, 1)
    assert classify_run("updr", "lockserv.pyv", done, 60) == "proved"
    assert classify_run("verify", "lockserv.pyv", replace(done, output="all ok!\n"), 60) == "proved"
    without = replace(done, output="updr found abstract counterexample!\n", exit_status=1)
    assert classify_run("updr", "consensus.pyv", without, 60) == "needs `exists`"
    assert classify_run("updr", "lockserv.pyv", replace(done, exit_status=-9, wall_seconds=60.1), 60) == "none in 60 s"
    for failed in (replace(done, exit_status=1), replace(done, output="error: not all ok!\n")):
        with pytest.raises(PeerError):
            classify_run("verify", "lockserv.pyv", failed, 60)


@pytest.mark.external("mypyvy")
def test_mypyvy_verifies_raft_election_with_given_invariant() -> None:
    answer, _ = run_mypyvy(open_clone(os.environ[PATH_VARIABLE]), "verify", SAME, 120)
    assert answer == "proved"


def test_invalid_mypyvy_clone_raises_peer_missing(tmp_path: Path) -> None:
    with pytest.raises(PeerMissingError, match="no clone"):
        open_clone(None)
    with pytest.raises(PeerMissingError, match=r"src/mypyvy\.py"):
        open_clone(str(tmp_path))
    (tmp_path / "src").mkdir()
    (tmp_path / "src" / "mypyvy.py").write_text("import nowhere_to_be_found\n", encoding="utf-8")
    with pytest.raises(PeerMissingError, match="nowhere_to_be_found"):
        open_clone(str(tmp_path))


def test_claimed_by_reads_goal_dependencies_per_size(tmp_path: Path) -> None:
    def at(name: str, *uses: str) -> dict[str, object]:
        goals = [{"name": "one", "answer": "unsat", "uses": list(uses)}, {"name": "other", "answer": "unsat"}]
        return {"size": name, "obligations": [{"name": "step-01", "goals": goals}]}

    manifest = {"invariant": ["a"], "sizes": [at("3", "a"), at("any", "b")]}
    (tmp_path / "manifest.json").write_text(json.dumps(manifest), encoding="utf-8")
    spec = (ROOT / "spec" / "protocols" / "raft.elect").read_text(encoding="utf-8")
    (tmp_path / "proof.elect").write_text(spec, encoding="utf-8")
    claimed = load_claims(tmp_path)
    assert claimed.invariant == ("a",)
    assert claimed.uses("any") == {"step-01": {"one": ("b",)}}
    assert claimed.uses("5") == {"step-01": {"one": ("a",)}}
    assert claimed.settings("5").size == {"node": 5}
    assert claimed.settings("any").size == {"node": None}


def test_failed_phase_raises_error_with_cause(tmp_path: Path) -> None:
    with pytest.raises(PartError, match=r"manifest\.json"):
        measure_part(Part("obligations", str(tmp_path), "3"))


def test_saved_results_are_rendered_and_reevaluated(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "saved.json"
    file.write_text(json.dumps(asdict(RESULTS)), encoding="utf-8")
    assert results_from(file.read_text(encoding="utf-8")) == RESULTS
    assert main(["--shown", str(file)]) == 1
    assert capsys.readouterr().out == shown(RESULTS) + "\n"
