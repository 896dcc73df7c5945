"""A timed spec must have one leader at a time, unless it says that its leaders may overlap."""

from dataclasses import replace
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.proof.trusted.clauses import omit_properties
from oneleader.modelcheck.source_check.compare import compare_with_text
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.exclusion import omit_standard_exclusion
from oneleader.spec.analysis.identity import identity
from oneleader.spec.formatting.format import format_source
from oneleader.spec.source import Source
from oneleader.spec.types import BOOL
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

NAME = "one_leader_at_a_time"
RACY = """\
protocol turns

process worker:
    active: bool = false
    epoch: nat = 0
    timer give_up: 4 s

process server:
    last: nat = 0
    busy: bool = false
    timer lease: 3 s

message ask() from worker to server
message grant(epoch: nat) from server to worker

network: reliable
timed: tick 1 s, delay 1 s

on start at worker:
    broadcast ask()

on ask() from w if not busy:
    busy := true
    last := last + 1
    reset lease
    send grant(last) to w

on timeout lease:
    busy := false

on grant(e) from s:
    active := true
    epoch := e
    reset give_up

action retry at worker if not active:
    broadcast ask()

on timeout give_up:
    active := false

leader if active with token epoch

check small: 2 workers, 1 server, last <= 2, channel <= 1
"""
SAFE = RACY.replace("give_up: 4 s", "give_up: 1 s")
ACCEPTED = RACY.replace("token epoch", "token epoch, may overlap")
PAIRS = "forall a, b in worker: a.active and b.active implies a == b"


def list_names(text: str) -> list[str]:
    return [claim.name for claim in api.parse(text).properties]


@pytest.mark.parametrize(
    ("text", "names"),
    [
        (RACY, [NAME]),
        (ACCEPTED, []),
        (RACY.replace("timed: tick 1 s, delay 1 s\n", ""), []),
        (f"{RACY}safety own without pause: {PAIRS}\n", ["own"]),
        (f"{RACY}safety {NAME}: {PAIRS}\n", [NAME]),
        (f"{RACY}safety own without restart: {PAIRS}\n", ["own", NAME]),
        (f"{RACY}safety own: {PAIRS.replace('implies', 'and a.epoch == b.epoch implies')}\n", ["own", NAME]),
        (f"{RACY}safety {NAME} at worker: active implies epoch > 0\n", [NAME, f"leader.{NAME}"]),
    ],
    ids=["timed", "accepted", "untimed", "stated", "stated by name", "weaker faults", "weaker formula", "name taken"],
)
def test_property_is_added_unless_the_spec_settles_it(text: str, names: list[str]) -> None:
    assert list_names(text) == names
    compare_with_text(api.parse(text))


@needs_compiler
@pytest.mark.parametrize(
    "command", [["check"], ["prove"], ["bmc", "--depth", "14"], ["generate", "--out", "node"]], ids=str
)
def test_commands_find_two_leaders(command: list[str], tmp_path: Path) -> None:
    (tmp_path / "racy.elect").write_text(RACY, encoding="utf-8")
    result = run_cli(*command, "racy.elect", cwd=tmp_path)
    assert result.returncode == 1
    assert NAME in result.stdout + result.stderr


@needs_compiler
@pytest.mark.parametrize(
    "text", [SAFE, SAFE + "faults: pause of worker\n", ACCEPTED], ids=["safe", "faults", "accepted"]
)
def test_right_lease_holds(text: str) -> None:
    assert api.check(api.parse(text))


@pytest.mark.parametrize("language", ["tla", "murphi"])
@pytest.mark.parametrize("addition", ["", f"safety {NAME} at worker: active implies epoch > 0\n"])
def test_exports_have_the_property(language: str, addition: str, tmp_path: Path) -> None:
    (tmp_path / "racy.elect").write_text(RACY + addition, encoding="utf-8")
    result = run_cli("export", "racy.elect", "--to", language, cwd=tmp_path)
    assert result.returncode == 0
    assert ("leader." * bool(addition) + NAME).replace(".", "_" if language == "tla" else ".") in result.stdout


def test_clause_is_formatted_and_keeps_the_identity() -> None:
    assert format_source(Source("", ACCEPTED.replace(", may overlap", ",\n  may   overlap"))) == ACCEPTED
    assert identity(api.parse(ACCEPTED)) == identity(api.parse(RACY))


def test_words_of_the_clause_remain_usable_as_names() -> None:
    text = ACCEPTED.replace("active", "may").replace("epoch", "overlap")
    assert api.parse(text).leader.may_overlap


@pytest.mark.parametrize(
    ("addition", "omitted"), [("", NAME), (f"safety own: {PAIRS}\n", "own"), (f"safety {NAME}: true\n", NAME)]
)
def test_prover_can_leave_it_out(addition: str, omitted: str) -> None:
    smaller = omit_properties(api.parse(RACY + addition), [omitted])
    assert not smaller.properties
    compare_with_text(smaller)


@pytest.mark.parametrize(
    "change",
    [
        {"expression": ir.Constant(True, BOOL)},
        {"without": frozenset({ir.FaultKind.PAUSE, ir.FaultKind.RESTART})},
        {"kind": ir.PropertyKind.REACHABLE},
        {"name": "other"},
    ],
    ids=lambda change: next(iter(change)),
)
def test_source_check_detects_a_wrong_derivation(change: dict[str, object]) -> None:
    protocol = api.parse(RACY)
    with pytest.raises(SourceMismatchError):
        compare_with_text(replace(protocol, properties=(replace(protocol.properties[0], **change),)))


def test_source_check_detects_a_missing_or_too_weak_property() -> None:
    protocol = api.parse(f"{RACY}safety own at worker: true\n")
    omitted = replace(omit_standard_exclusion(protocol), source=protocol.source)
    for wrong in (omitted, replace(omitted, leader=replace(omitted.leader, exclusion="own"))):
        with pytest.raises(SourceMismatchError):
            compare_with_text(wrong)
