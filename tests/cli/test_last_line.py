"""Each command ends with a sentence that starts with its answer, below a table if its cells differ."""

import re
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import pytest

from oneleader import api
from oneleader.api.comparing import CompareResult
from oneleader.cli.nodes.generate import format_grades
from oneleader.cli.sizing import compare
from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.render.last_line import state_answer
from oneleader.modelcheck.render.proof.caveats import list_gaps
from oneleader.modelcheck.render.summary import summarize_findings
from oneleader.runtime.protocol.scope import PackageScope
from tests.cli.elections import TINY
from tests.cli.test_short_output import COUNTER, DEAD_HANDLER
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.sizing.compare.made import RAFT, comparison, of_size, tolerance
from tests.support.commands import HOLDS, UNKNOWN, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

GOLDEN = Path(__file__).parent / "golden"
PYTHON = ("--engine", "python")
QUICK = ("--nodes", "3", "--trials", "2", "--samples", "2", "--no-prove")
OPENINGS = {HOLDS: "holds|proved|safety|generated", VIOLATED: "violated", UNKNOWN: "unknown"}
UNSAFE = TINY + "safety idle: not leading\n"
UNMET_PREMISE = COUNTER + "safety empty: count < 0 implies count == 7\n"
UNMET_LEFT_SIDE = COUNTER + "leads_to rises: count < 0 ~> count > 0\n"


@pytest.mark.parametrize(
    ("command", "text", "options", "status"),
    [
        pytest.param("check", DEAD_HANDLER, PYTHON, VIOLATED, id="dead code"),
        pytest.param("check", UNMET_PREMISE, PYTHON, VIOLATED, id="vacuous"),
        pytest.param("check", UNMET_PREMISE, (*PYTHON, "--no-strict"), HOLDS, id="excused"),
        pytest.param("compare", TINY, QUICK, HOLDS, id="compared"),
        pytest.param("compare", UNSAFE, QUICK, VIOLATED, id="not compared"),
        pytest.param("generate", TINY, ("--out", "elector"), HOLDS, id="generated"),
    ],
)
def test_last_line_agrees_with_the_exit_status(command, text, options, status, tmp_path):
    (tmp_path / "my.elect").write_text(text)
    result = run_cli(command, "my.elect", *options, cwd=tmp_path)
    assert result.returncode == status
    assert re.match(rf"\w+: ({OPENINGS[status]})\b", result.stdout.splitlines()[-1])


def test_last_line_says_that_properties_were_left_out():
    result = api.check(api.parse(COUNTER + "safety idle: count == 0\n"), properties=["natural"], jobs=1)
    assert_golden(GOLDEN / "check_selected.txt", state_answer(result.findings) + "\n")


def test_unfinished_comparison_starts_with_unknown():
    size = of_size(RAFT, 3, tolerance(RAFT, 3, 1))
    failed = replace(size, elections=replace(size.elections, limited=3, limit=1.0))
    result = CompareResult(comparison(failed))
    assert (result.exit_status, result.to_text().splitlines()[-1].split()[1]) == (UNKNOWN, "unknown")


def test_left_side_that_is_never_true_has_its_own_advice(tmp_path):
    (tmp_path / "my.elect").write_text(UNMET_LEFT_SIDE)
    result = run_cli("check", "my.elect", *PYTHON, cwd=tmp_path)
    assert result.returncode == VIOLATED
    assert_golden(GOLDEN / "check_unmet_left_side.txt", result.stdout)


def test_deployed_sizes_decide_the_mark_unless_the_user_has_chosen_the_sizes():
    findings = api.check(api.parse(COUNTER), properties=["natural"], jobs=1).findings
    cells = tuple(replace(cell, mark=Mark.PROVED) if cell.size == (3,) else cell for cell in findings.table.cells)
    findings = replace(findings, table=replace(findings.table, cells=cells))
    summaries = (summarize_findings(replace(findings, has_chosen_sizes=flag), "my.elect") for flag in (False, True))
    assert_golden(GOLDEN / "check_main_sizes.txt", "".join(f"{line}\n" for item in summaries for line in item.context))


def test_package_has_a_table_only_if_its_evidence_depends_on_the_size():
    scope = PackageScope("raft", "node", proved=((3,), (4,)))
    assert not list(format_grades(RAFT, scope))
    mixed = replace(scope, checked=((1,), (2,)), standard=((5,),))
    assert_golden(GOLDEN / "generate_grades.txt", "".join(f"{line}\n" for line in format_grades(RAFT, mixed)))


def test_interrupted_proof_does_not_deny_the_guarantees_that_it_lists():
    proof = replace(api.prove(RAFT, sizes=[3], recovery_seconds=1e-9).proof, was_interrupted=True)
    assert proof.guarantees
    for own in (proof, replace(proof, guarantees=())):
        assert any("guarantees" in fact.long for fact in list_gaps(own, None)) == (not own.guarantees)


@pytest.mark.parametrize(("options", "is_announced"), [((), False), (("--progress",), True)])
def test_comparison_announces_each_size_only_on_request(options, is_announced, tmp_path, monkeypatch):
    lines = []
    monkeypatch.setattr(compare, "open_announcer", lambda _: nullcontext(lines.append))
    (tmp_path / "my.elect").write_text(TINY)
    assert run_cli("compare", "my.elect", *QUICK, *options, cwd=tmp_path).returncode == HOLDS
    assert any(line.startswith("3 nodes:") for line in lines) == is_announced
