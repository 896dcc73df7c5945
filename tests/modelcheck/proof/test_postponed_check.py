"""A proof that goes before the spec's first check cannot keep that check from refuting the spec."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.proof import data_proofs, prove
from oneleader.modelcheck.proof.fixed_sizes import FixedSizeProver
from oneleader.modelcheck.proof.search.attempts import make_unattempted_proof
from oneleader.modelcheck.proof.search.data_properties import has_data_property
from oneleader.modelcheck.proof.search.searches import Search
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.spec.builtin import list_builtin_specs
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

DEAD_END = """action mark if role == leader and term == 2: is_marked := true
safety one_mark: forall a, b in node: a.is_marked and b.is_marked implies a == b
recovers no_mark with a quorum: forall n in node: not n.is_marked
check quick: 1 node, term <= 2
"""


def run_out_of_time(task, options, _):
    return replace(make_unattempted_proof(task.protocol, options), was_out_of_time=True)


def lack_solvers(*_):
    raise MissingSolverError("z3-solver")


def write_spec(folder):
    election = list_builtin_specs()["raft"].read_text().partition("\nrecovers ")[0]
    text = election.replace("process node:\n", "process node:\n    durable is_marked: bool = false\n")
    (folder / "my.elect").write_text(f"{text}\n{DEAD_END}")
    assert has_data_property(api.load(folder / "my.elect"))


@pytest.mark.parametrize(
    ("name", "fault"), [("_prove_beside_checks", run_out_of_time), ("require_solvers", lack_solvers)]
)
def test_dead_end_is_found_without_a_proof(name, fault, tmp_path, monkeypatch):
    write_spec(tmp_path)
    monkeypatch.setattr(prove, name, fault)
    monkeypatch.setattr(prove, "prove", lack_solvers)  # A violation is followed by an optional proof of safety.
    monkeypatch.setattr(prove, "explain_failed_proof", lambda *_: None)  # It would check the spec if time were left.
    assert run_cli("prove", "my.elect", "--jobs", "1", cwd=tmp_path).returncode == 1


def test_dead_end_ends_the_slow_searches_but_not_a_brief_proof_of_safety(tmp_path, monkeypatch):
    write_spec(tmp_path)
    violations = []

    def prove_briefly(task, _):
        violations.append(task.liveness_failure.violated)
        return make_unattempted_proof(task.protocol, task.options), task.liveness_failure

    monkeypatch.setattr(prove, "_prove_only_safety", prove_briefly)
    monkeypatch.setattr(data_proofs, "prove_data_properties", lambda *_: None)
    monkeypatch.setattr(FixedSizeProver, "run", lambda *_: pytest.fail("the search without templates has started"))
    monkeypatch.setattr(Search, "attempt", lambda *_: pytest.fail("a search with templates has started"))
    assert run_cli("prove", "my.elect", "--jobs", "1", cwd=tmp_path).returncode == 1
    assert violations == [("no_mark",)]
