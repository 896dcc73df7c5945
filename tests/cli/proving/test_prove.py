"""`oneleader prove` and `oneleader recheck` on the command line, where each error takes a line or two."""

import os
import signal
import subprocess
from functools import partial
from pathlib import Path

import pytest

from tests.paths import PYTHONPATH, ROOT
from tests.spec.protocols_support import PROVED
from tests.support.commands import cli_command, run_cli

pytestmark = pytest.mark.slow

RAFT = str(ROOT / "spec" / "protocols" / "raft.elect")


run = partial(run_cli, cwd=ROOT)


@pytest.mark.parametrize(
    ("arguments", "said"),
    [
        (("prove", "nowhere.elect"), "nowhere.elect"),
        (("prove", RAFT, "--sizes", "3,x"), "invalid size `x`"),
        (("prove", RAFT, "--sizes", "3,3"), "listed twice"),
        (("prove", RAFT, "--time", "0"), "--time"),
        (("prove", RAFT, "--faults", "crsh"), "crsh"),
        (("prove", RAFT, "--out", "docs"), "move it out of docs"),
        (("prove", RAFT, "--out", "README.md"), "README.md is not a directory"),
        (("prove", RAFT, "--invariant", "docs"), "docs is a directory"),
        (("prove", RAFT, "--no-search", "--invariant", "found.elect"), "--no-search"),
        (("prove", RAFT, "--search-time", "0"), "--search-time"),
        (("prove", RAFT, "--clauses", "nowhere.elect"), "nowhere.elect"),
        (("prove", RAFT, "--clauses", RAFT), "raft.elect:"),
        (("recheck", "docs", "--time", "nan"), "more than 0 seconds"),
        (("recheck", "docs"), "is not a certificate"),
        (("recheck", "nowhere"), "is not a certificate"),
        (("recheck", "README.md"), "oneleader report --check"),
        (("report", "--check", "docs"), "oneleader recheck"),
    ],
)
def test_prove_rejects_invalid_input(arguments: tuple[str, ...], said: str) -> None:
    found = run(*arguments)
    assert found.returncode == 2, found.stderr
    assert said in found.stderr
    assert "Traceback" not in found.stderr


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.real_solvers
def test_interrupting_a_search_leaves_no_traceback() -> None:
    command = cli_command("prove", RAFT, "--fresh", "--progress", "--verbose")
    with subprocess.Popen(command, stderr=subprocess.PIPE, stdout=subprocess.PIPE, text=True, cwd=ROOT) as process:
        assert process.stderr is not None
        said = ""
        while "sampled" not in said:
            said = process.stderr.readline()
            assert said, "the command ended before the search began"
        process.send_signal(signal.SIGINT)
        _, rest = process.communicate(timeout=60)
        assert process.returncode == 130
    assert "Traceback" not in rest


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize("missing", ["z3", "pysat"])
def test_missing_solver_is_reported_before_proving(missing: str, tmp_path: Path) -> None:
    (tmp_path / f"{missing}.py").write_text("raise ImportError\n")
    environment = {**os.environ, "PYTHONPATH": f"{tmp_path}{os.pathsep}{PYTHONPATH}"}
    command = cli_command("prove", RAFT, "--out", str(tmp_path / "certificate"), "--quiet")
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, cwd=ROOT, env=environment, check=False)
    assert done.returncode == 3
    assert done.stdout == ""
    assert "is not installed" in done.stderr
    assert done.stderr.count("\n") == 1
    assert not (tmp_path / "certificate").exists()


def test_violated_spec_writes_no_certificate(tmp_path: Path) -> None:
    spec = str(ROOT / "spec" / "broken" / "vote_forgotten.elect")
    found = run("prove", spec, "--out", str(tmp_path / "certificate"), "--quiet")
    assert found.returncode == 1
    assert "a property is violated, so no certificate was written" in found.stderr
    assert not (tmp_path / "certificate").exists()


def test_partial_proof_writes_no_certificate(tmp_path: Path) -> None:
    spec = tmp_path / "part.elect"
    spec.write_text(
        "protocol part\nprocess node:\n    count: nat = 0\n    flag: bool = false\naction add: count := count + 1\n"
        "safety small: count <= 200\nsafety unset: not flag\ncheck quick: 1 nodes, count <= 2\n"
    )
    found = run("prove", str(spec), "--sizes", "3", "--out", str(tmp_path / "certificate"), "--quiet")
    assert found.returncode == 3
    assert "only some properties were proved, so no certificate" in found.stderr
    assert not (tmp_path / "certificate").exists()


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_invariant_in_spec_skips_inference() -> None:
    spec = ROOT / "tests" / "modelcheck" / "proof" / "raft_with_invariant.elect"
    found = run("prove", str(spec), "--sizes", "3,any", "--progress", "--verbose")
    assert found.returncode == 0, found.stdout + found.stderr
    assert "the given clauses are inductive" in found.stderr
    assert "candidates" not in found.stderr


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_counterexample_to_induction_is_shown_as_unknown(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # On a busy machine, the usual limit ends before the counterexample is found.
    monkeypatch.setattr("oneleader.modelcheck.proof.explain.counterexamples.MIN_CTI_SECONDS", 600.0)
    text = (ROOT / "tests" / "modelcheck" / "proof" / "raft_with_invariant.elect").read_text()
    weak = text.replace("n != o and n.term <= t implies n.voted_for == o", "n != o implies t <= n.term")
    assert weak != text
    spec = tmp_path / "weak.elect"
    spec.write_text(weak)
    found = run("prove", str(spec), "--no-search", "--sizes", "3", "--quiet")
    assert found.returncode == 3, found.stderr
    assert found.stdout.partition("\n\n")[2].splitlines()[1].startswith("not inductive: ")
    assert "necessarily reachable" in found.stdout
    assert "raft: unknown" in found.stdout


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_inferred_proof_rechecks_and_its_spec_is_reusable(tmp_path: Path) -> None:
    spec, folder = str(ROOT / "spec" / "protocols" / "raft.elect"), str(tmp_path / "certificate")
    found = run("prove", spec, "--sizes", "any", "--out", folder, "--quiet")
    assert found.returncode == 0, found.stdout + found.stderr
    assert "raft: proved the safety properties for any number of nodes" in found.stdout
    rechecked = run("recheck", folder, spec)
    assert rechecked.returncode == 0, rechecked.stdout + rechecked.stderr
    assert "raft: the certificate holds" in rechecked.stdout
    again = f"{folder}/proof.elect"
    assert run("fmt", "--check", again).returncode == 0
    assert run("prove", again, "--no-search", "--sizes", "any", "--quiet").returncode == 0


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
@pytest.mark.parametrize("protocol", PROVED)
def test_builtin_protocols_are_proved_for_every_size(protocol: str, tmp_path: Path) -> None:
    """The others rest on how late a message may be, of which there is no proof for any number of processes."""
    spec, folder = str(ROOT / "spec" / "protocols" / f"{protocol}.elect"), str(tmp_path / "certificate")
    found = run("prove", spec, "--out", folder, "--quiet")
    assert found.returncode == 0, found.stdout + found.stderr
    rechecked = run("recheck", folder, spec)
    assert rechecked.returncode == 0, rechecked.stdout + rechecked.stderr
    again = f"{folder}/proof.elect"
    assert run("fmt", "--check", again).returncode == 0
    assert run("prove", again, "--no-search", "--sizes", "any", "--quiet").returncode == 0


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_viewstamped_is_proved_for_three_to_five_replicas() -> None:
    """Whose turn it is, is a sum, which is not covered for any number of replicas."""
    found = run("prove", "viewstamped", "--sizes", "3,4,5", "--quiet")
    assert found.returncode == 0, found.stdout + found.stderr


ELECTION = "bench/specs/ported/simple_election.elect"
CLAUSES = """invariant promises_are_kept: forall promise() from a to p: a.promised == p
invariant counted_was_sent: forall p in proposer: forall a in p.promises: a.promised == p
invariant a_quorum_is_behind_it: forall n led with t: quorum({a in acceptor if a.promised == n})
invariant who_led_leads: forall n led with t: n.is_leader
"""


def test_prove_uses_clauses_from_file(tmp_path: Path) -> None:
    (tmp_path / "my.invariant").write_text(CLAUSES, encoding="utf-8")
    folder = str(tmp_path / "certificate")
    given = ("--clauses", str(tmp_path / "my.invariant"), "--no-search", "--sizes", "3,any", "--out", folder)
    found = run("prove", ELECTION, *given)
    assert found.returncode == 0, found.stderr
    assert "promises_are_kept" not in found.stdout, "it is not a property of the spec"
    checked = run("recheck", folder, ELECTION)
    assert checked.returncode == 0, checked.stdout


@pytest.mark.parametrize(
    ("clauses", "said"),
    [
        ("invariant nobody_leads: forall n in proposer: not n.is_leader", "`nobody_leads` in"),
        ("\ninvariant nobody_leads: forall n in proposer: n.leads", "my.invariant:2:"),
        ("network: reliable", "invariant"),
        ("", "has no clauses"),
        ("# To do.\n\n", "has no clauses"),
        ("safety nothing: true", "may contain only `invariant` and `define` declarations"),
    ],
)
def test_prove_rejects_invalid_clauses_file(clauses: str, said: str, tmp_path: Path) -> None:
    (tmp_path / "my.invariant").write_text(clauses, encoding="utf-8")
    found = run("prove", ELECTION, "--clauses", str(tmp_path / "my.invariant"))
    assert found.returncode == 2, found.stdout
    assert said in found.stderr


def test_invariant_search_timeout_is_reported() -> None:
    done = run("prove", RAFT, "--sizes", "3", "--search-time", "0.001", "--quiet", "--fresh")
    assert done.returncode == 3
    assert "ran out of time. Allow more with --search-time" in done.stdout


@pytest.mark.exhaustive_cases("3-0")
@pytest.mark.parametrize(("sizes", "status"), [("3", 0), ("3,4", 1)])
def test_violation_counts_only_with_a_requested_size(sizes, status):
    result = run("prove", "half_is_enough", "--sizes", sizes, "--quiet")
    assert result.returncode == status
    assert "with 4 nodes" in " ".join(result.stdout.split())


def test_violation_with_another_size_is_looked_for_with_the_requested_one():
    result = run("prove", "vote_forgotten", "--sizes", "4", "--quiet")
    assert result.returncode == 1
    assert result.stdout.endswith("with 4 nodes)\n")
