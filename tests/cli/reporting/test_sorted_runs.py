"""A report on a proof over sorted runs names that rule among its trusted parts, and can be verified."""

import pytest

from tests.paths import ROOT
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

SPEC = ROOT / "tests/modelcheck/proof/invariants/data/acked.elect"
CLAUSE = "invariant some_term_is_latest: exists n in node: latest(n.term)\n"


def test_report_names_the_rule_and_is_verified(tmp_path):
    (tmp_path / "acked.elect").write_text(f"{SPEC.read_text()}\n{CLAUSE}")
    assert run_cli("report", "acked.elect", "--nodes", "3", "--out", "report.html", cwd=tmp_path).returncode == 0
    assert "trusted.sorted" in (tmp_path / "report.html").read_text(encoding="utf-8")
    assert run_cli("report", "--check", "report.html", cwd=tmp_path).returncode == 0
