"""`upgrade --prove` does not prove an upgrade that is safe only within the bounds of its check."""

import json
from dataclasses import replace

import pytest

from oneleader.modelcheck.upgrades import proof
from tests.modelcheck.proof.controls_support import find_budget
from tests.support.commands import HOLDS, UNKNOWN, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

SPEC = """protocol {name}
process node ordered:
    leads: bool = false
action claim if forall n in node: self {order} n: leads := true
leader if leads with token 1
invariant only_{name}: forall a led with t: t == 1 and forall n in node: a {order} n
check alone: 1 node
"""


def test_upgrade_is_proved_only_if_both_specs_choose_the_same_leader(tmp_path, monkeypatch):
    for name, order in {"old": "<=", "same": "<=", "opposite": ">="}.items():
        (tmp_path / f"{name}.elect").write_text(SPEC.format(name=name, order=order))

    def upgrade(name, *options, nodes="1"):
        options = "--no-back", "--json", "--nodes", nodes, *options
        return run_cli("upgrade", "old.elect", f"{name}.elect", *options, cwd=tmp_path)

    def prove(name, seconds):
        monkeypatch.setattr(proof, "WANTED", replace(proof.WANTED, search=False, seconds=seconds))
        return upgrade(name, "--prove")

    result = prove("opposite", find_budget(lambda seconds: prove("same", seconds).returncode == HOLDS))
    assert result.returncode == UNKNOWN
    assert "no invariant was found" in json.loads(result.stdout)["proof"]["reason"]
    assert upgrade("opposite", nodes="2").returncode == VIOLATED
