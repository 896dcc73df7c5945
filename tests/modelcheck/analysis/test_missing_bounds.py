"""E0501 names the check and the lines that lack a bound."""

import pytest

from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.commands import run_cli

SPEC = """protocol counter
process node:
    count: nat = 0
action add: count := count + 1
check quick:
    2 nodes, count <= 1
    1 node
check full: 3 nodes
"""


@pytest.mark.parametrize(("name", "options"), [("declared", ()), ("option", ("--within", "2 nodes"))])
def test_error_leads_to_the_missing_bound(name, options, tmp_path):
    (tmp_path / "my.elect").write_text(SPEC)
    result = run_cli("check", "my.elect", *options, cwd=tmp_path)
    assert result.returncode == 2
    assert_golden(ROOT / "tests" / "cli" / "golden" / f"missing_bound_{name}.txt", result.stderr)
