"""The lease in a database row has its race, and the fix removes it. `test_console.py` runs the whole guide."""

import pytest

from oneleader import api
from oneleader.spec.recipe import apply_diff
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.docs.markdown import blocks
from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler]

GUIDE = blocks(ROOT / "docs/how-to/model-a-database-lease.md")
DRAFT, FIX, NUMBERED_REQUESTS = (block.text for block in GUIDE if block.option("file") == "billing.elect")


def check_exclusion(text):
    return api.check(api.parse(text), properties=["one_leader_at_a_time"], faults="none")


def test_claim_races_with_a_late_heartbeat():
    assert check_exclusion(DRAFT).counterexample.violated_property == "one_leader_at_a_time"


def test_fix_removes_the_race():
    assert check_exclusion(apply_diff(DRAFT, FIX))


def test_counting_from_the_request_has_no_warning_and_no_runtime_error():
    text = apply_diff(apply_diff(DRAFT, FIX), NUMBERED_REQUESTS).replace("2 workers", "1 worker")
    assert not check(Source("billing.elect", text))[1]
    assert api.check(api.parse(text), properties=["no_runtime_errors"])


def test_unguarded_reply_fails_after_a_restart_and_the_output_names_the_pattern(tmp_path):
    text = apply_diff(apply_diff(DRAFT, FIX), NUMBERED_REQUESTS).replace(" if waiting and r == request:", ":")
    (tmp_path / "billing.elect").write_text(text.replace("2 workers", "1 worker"), encoding="utf-8")
    result = run_cli("check", "billing.elect", "-p", "no_runtime_errors", cwd=tmp_path)
    assert result.returncode == 1
    assert "Match each reply to its request" in " ".join(result.stdout.split())
