"""`oneleader export` as a person runs it."""

import re
from functools import partial
from pathlib import Path

import pytest

from oneleader import api
from tests.paths import ROOT
from tests.support.commands import run_cli
from tests.support.tlc import run_tlc

pytestmark = pytest.mark.slow

DUEL = "tests/addons/export/duel.elect"
NOTHING = "protocol p\nprocess node:\n    b: bool = false\naction a:\n    b := not b\ncheck small: 2 nodes\n"


run = partial(run_cli, "export", cwd=ROOT)


def test_inductive_export_adds_files_to_plain_export(tmp_path: Path) -> None:
    plain = run(DUEL, "--to", "tla", "--out", str(tmp_path / "plain"))
    found = run(DUEL, "--to", "tla", "--inductive", "--out", str(tmp_path / "both"))
    assert (plain.returncode, found.returncode, found.stderr) == (0, 0, "")
    names = ["duel.tla", "duel.cfg", "duel_inductive.tla", "duel_inductive_init.cfg", "duel_inductive_step.cfg"]
    assert [Path(line).name for line in found.stdout.splitlines()] == names
    for name in names[:2]:
        assert (tmp_path / "both" / name).read_bytes() == (tmp_path / "plain" / name).read_bytes()


@pytest.mark.external("tlc")
def test_tlc_confirms_invariant_inferred_by_prove(tmp_path: Path) -> None:
    """The whole way: a spec without an invariant is proved; TLC goes through the states of what was found."""
    text = (ROOT / DUEL).read_text(encoding="utf-8")
    bare = tmp_path / "bare.elect"
    bare.write_text(text[: text.index("invariant ")], encoding="utf-8")
    assert run_cli("prove", bare, "--quiet", "--out", tmp_path / "proof").returncode == 0
    spec = tmp_path / "proof" / "proof.elect"
    done = run(str(spec), "--to", "tla", "--inductive", "--out", str(tmp_path))
    assert done.returncode == 0, done.stderr
    # The comments name the spec, and a recorded result needs the same text in every run.
    module = (tmp_path / "duel_inductive.tla").read_text(encoding="utf-8").replace(str(tmp_path), "")
    found = re.findall(r"^invariant (\w+)", spec.read_text(encoding="utf-8"), re.MULTILINE)
    assert found
    assert all(f"invariant {name}" in module for name in found)
    for check in ("init", "step"):
        result = run_tlc(module, (tmp_path / f"duel_inductive_{check}.cfg").read_text(encoding="utf-8"))
        assert not result.violated, result.output


def test_inductive_export_warns_without_invariant() -> None:
    done = run("spec/protocols/raft.elect", "--to", "tla", "--inductive")
    assert done.returncode == 0
    assert "has no `invariant`" in done.stderr
    assert "prove --invariant" in done.stderr
    assert "IndInv ==" in done.stdout


def test_only_tla_has_inductive_checks() -> None:
    done = run(DUEL, "--to", "murphi", "--inductive")
    assert (done.returncode, done.stdout) == (2, "")
    assert "--to tla" in done.stderr


def test_inductive_export_rejects_spec_without_properties(tmp_path: Path) -> None:
    spec = tmp_path / "p.elect"
    spec.write_text(NOTHING, encoding="utf-8")
    done = run(str(spec), "--to", "tla", "--inductive")
    assert (done.returncode, done.stdout) == (2, "")
    assert "no invariant to check" in done.stderr


@pytest.mark.parametrize("to", ["murphi", "tla"])
def test_export_omits_property_that_excludes_an_enabled_fault(to: str) -> None:
    done = run("spec/protocols/lease.elect", "--to", to)
    told = "left out: one_believes, stated without pause (spec/protocols/lease.elect:"
    assert done.returncode == 0, done.stderr
    assert done.stderr.startswith(f"oneleader: {told}")
    assert done.stderr.endswith("; to export it, pass --faults 'none'\n")
    assert told in done.stdout
    assert "faults: pause of client\n" in done.stdout
    other = run("spec/protocols/lease.elect", "--to", to, "--faults", "none")
    assert (other.returncode, other.stderr) == (0, "")
    assert "left out" not in other.stdout
    assert "one_believes" in other.stdout


def test_timed_option_overrides_timing_and_needs_timed_spec() -> None:
    done = run(
        "spec/protocols/lease.elect", "--to", "murphi", "--faults", "drift", "--timed", "lease 30 s, drift 1 in 2"
    )
    assert done.returncode == 0, done.stderr
    assert "clocks drift by at most 1 in 2 (50 %)" in done.stdout
    assert "`lease` after 20 s to 1 min, `pace` at any time" in done.stdout
    refused = run("spec/protocols/raft.elect", "--to", "murphi", "--timed", "tick 1 s")
    assert (refused.returncode, refused.stdout) == (2, "")
    assert "the spec is not `timed`" in refused.stderr


@pytest.mark.parametrize("language", ["tla", "murphi"])
def test_export_warns_of_disjoint_quorums(language):
    protocol = api.parse("protocol p\nprocess node\ndefine quorum(s: set of node): size(s) >= 2\n")
    assert [len(api.export(protocol, language, within=f"{size} nodes").warnings) for size in (3, 4)] == [0, 1]
