"""Each spec keeps its meaning in the mixed cluster, however it spells its names."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from oneleader.modelcheck.upgrades import merge_specs
from oneleader.modelcheck.upgrades.mixed_cluster import World, build_mixed_cluster
from oneleader.modelcheck.upgrades.renaming import Renaming, apply_renaming
from oneleader.modelcheck.upgrades.transitions import UpgradeMode
from oneleader.spec.analysis.upgrade import IncompatibleSpecsError
from oneleader.spec.protocol import Assign, OnAction, Protocol
from oneleader.spec.traversal import find_nodes, find_reads
from tests.modelcheck.upgrades.specs import protocol
from tests.support.commands import Result, run_cli

pytestmark = pytest.mark.slow

FIRST_LEADS = """protocol p1
type pair = (on: bool, extra: bool)
process node ordered:
    st: pair = (false, false)
define middle(): (exists n in node: n < self) and (exists n in node: n > self)
action go if not st.on and (forall n in node: self <= n):
    st := (true, false)
leader if middle() or st_on with token (if middle() then 1 else 2)
check c: 3 nodes
"""
LAST_LEADS = FIRST_LEADS.replace("p1", "p2").replace("= (false, false)", "= (false, true)").replace("<= n", ">= n")

FIRES_EARLY = """protocol f1
process node ordered:
    early: bool = false
    late: bool = false
    timer guard: 1 s
    timer wait_out: 5 s
on start:
    reset guard
    reset wait_out
on timeout guard:
    early := true
on timeout wait_out if not early:
    late := true
leader if late or (forall n in node: self <= n) with token 1
network: loss
timed: tick 1 s, free wait_out
check c: 2 nodes
"""
HARMLESS = FIRES_EARLY.replace("f1", "f2").replace("5 s", "6 s").replace("late := true", "pass")
PUNCTUAL = FIRES_EARLY.replace("f1", "f2").replace(", free wait_out", "")
PAIR = "type pair = (on: bool, extra: bool)\n"


def upgrade(directory: Path, old: str, new: str, *options: str) -> Result:
    for name, text in (("old", old), ("new", new)):
        (directory / f"{name}.elect").write_text(text, encoding="utf-8")
    return run_cli("upgrade", "old.elect", "new.elect", "--no-back", *options, cwd=directory)


def spec(members: str, rest: str = "", bounds: str = "") -> str:
    """Return a spec whose members are separated by semicolons."""
    lines = "".join(f"    {member}\n" for member in members.split("; "))
    return f"protocol p\nprocess node:\n{lines}{rest}\nleader if false with token 1\ncheck c: 2 nodes{bounds}\n"


def merge(old: str, new: str, mode: UpgradeMode = UpgradeMode.ONCE) -> Protocol:
    return build_mixed_cluster(protocol(old), protocol(new), World(), mode).protocol


def find_accesses(mixed: Protocol, action: str = "go") -> set[str]:
    """Return the variables of the two specs that an action reads or writes."""
    handlers = tuple(handler for handler in mixed.handlers if handler.event == OnAction(action))
    reads = {name for _, name in find_reads(mixed, handlers)}
    return (reads | {statement.variable for statement in find_nodes(handlers, Assign)}) - {"runs"}


@pytest.mark.parametrize(
    ("old", "new"),
    [(FIRST_LEADS, LAST_LEADS), (FIRES_EARLY, HARMLESS), (FIRES_EARLY, PUNCTUAL)],
    ids=["flattened part", "renamed free timer", "timer that is free only in the old spec"],
)
def test_violation_by_old_nodes_is_found(tmp_path: Path, old: str, new: str) -> None:
    result = upgrade(tmp_path, old, new, "--json")
    assert (result.returncode, json.loads(result.stdout)["out"]["answer"]) == (1, "violated")


def test_timer_that_is_free_only_in_new_spec_keeps_its_old_duration() -> None:
    mixed = merge(PUNCTUAL, FIRES_EARLY)
    assert mixed.timing is not None and mixed.timing.free == ("wait_out",)
    assert "f2_wait_out" in {timer.name for timer in mixed.kinds[0].timers}


def test_report_names_limits_on_time_that_are_left_out(tmp_path: Path) -> None:
    old, new = (HARMLESS.replace("tick 1 s", f"tick 1 s, delay {length} s") for length in (2, 1))
    result = upgrade(tmp_path, old, new)
    assert result.returncode == 0
    assert "timing: delay 1 s, as in new; not checked: delay 2 s, as in old" in result.stdout


def test_json_and_generate_name_the_source_of_limits_on_time(tmp_path: Path) -> None:
    for name, length in (("old", 2), ("new", 1)):
        text = spec("lit: bool = false", f"action go: lit := true\nnetwork: loss\ntimed: tick 1 s, delay {length} s")
        text = text.replace("if false", "if lit").replace("2 nodes", "1 node")
        (tmp_path / f"{name}.elect").write_text(text, encoding="utf-8")
    result = json.loads(run_cli("upgrade", "old.elect", "new.elect", "--nodes", "1", "--json", cwd=tmp_path).stdout)
    assert result["out"]["timing"] == {"taken_from": "new", "assumed": ["delay 1 s"], "not_checked": ["delay 2 s"]}
    assert result["back"]["timing"] == {"taken_from": "old", "assumed": ["delay 2 s"], "not_checked": ["delay 1 s"]}
    generated = run_cli(
        "generate", "new.elect", "--upgrades", "old.elect", "--nodes", "1", "--out", "election", cwd=tmp_path
    )
    assert "timing: delay 1 s, as in the new spec; not checked: delay 2 s, as in the old spec" in generated.stdout


@pytest.mark.parametrize(
    ("member", "action", "accessed"),
    [
        ("st: pair = (false, false)", "if not self.st_on:\n    st_extra := true", {"old_st_on", "old_st_extra"}),
        ("st: list 0..2 of int 0..1 = {}", "if st_size == st_2:\n    pass", {"old_st_size", "old_st_2"}),
        ("st: map from 0..1 to bool = false", "if st_0:\n    st_1 := true", {"old_st_0", "old_st_1"}),
        ("st: map from node to pair = (false, false)", "if st_on[self]:\n    pass", {"old_st_on"}),
    ],
)
def test_parts_of_renamed_variable_are_renamed(member: str, action: str, accessed: set[str]) -> None:
    assert find_accesses(merge(spec(member, f"{PAIR}action go {action}"), spec(f"durable {member}", PAIR))) == accessed


def test_variable_is_renamed_apart_from_part_with_same_name() -> None:
    whole, simple = "st: pair = (false, false)", "st_on: bool = false"
    action = f"{PAIR}action go:\n    st_on := true"
    assert find_accesses(merge(spec(whole, action), spec(simple))) == {"old_st_on"}
    assert find_accesses(merge(spec(simple, action), spec(whole, PAIR))) == {"old_st_on"}


def test_variable_is_not_shared_if_its_record_type_differs() -> None:
    member, swapped = "st: pair = (false, false)", "type pair = (extra: bool, on: bool)"
    old = spec(member, f"{PAIR}action go if st.on:\n    pass")
    assert find_accesses(merge(old, spec(member, swapped))) == {"old_st_on"}


@pytest.mark.parametrize("other", ["b: bool = false", "b_on: bool = false", "mode: b_on | b_off = b_on"])
@pytest.mark.parametrize(
    "code",
    [
        "action go:\n    let b = st\n    done := b_on",
        "define get(b: pair): b_on\naction go:\n    done := get(st)",
    ],
)
def test_part_of_local_is_not_captured(other: str, code: str) -> None:
    own = spec("st: pair = (false, false); done: bool = false", PAIR + code)
    for mixed in (merge(own, spec(other)), merge(spec(other), own)):
        assert find_accesses(mixed) == {"st_on", "st_extra", "done"}
        assert "b__on" in mixed.source.text


def test_variable_of_process_parameter_is_renamed_but_field_is_not() -> None:
    code = f"{PAIR}define get(n: node, b: pair): n.on and b.on\ninvariant i: forall n in node: not get(n, n.st)"
    mixed = merge(spec("on: bool = false; st: pair = (false, false)", code), spec("on: bool = true"))
    assert find_reads(mixed, mixed.definition("get").body) == {("node", "old_on")}


def test_timer_is_renamed_in_queries() -> None:
    old = FIRES_EARLY + "define waits(n: node): n.armed(wait_out)\n"
    mixed = merge(old, HARMLESS)
    assert find_reads(mixed, mixed.definition("waits").body) == {("node", "f1_wait_out")}


def test_invented_names_avoid_definitions_of_new_spec() -> None:
    members = "a: bool = false; b: bool = false"
    old = spec(members, "define f(): a\naction go if f():\n    pass")
    assert find_accesses(merge(old, spec(members, "define f(): b\ndefine old_f(): not b"))) == {"a"}


def test_invented_names_avoid_parts_of_new_spec() -> None:
    old = spec("st: pair = (false, false)", f"{PAIR}action go if st.on:\n    pass")
    new = spec("st: bool = false; old_st_on: bool = false")
    assert find_accesses(merge(old, new)) == {"old__st_on"}


def test_spec_may_have_action_named_install() -> None:
    own = spec("a: bool = false", "action install:\n    a := true")
    assert find_accesses(merge(own, spec("a: bool = false")), "install") == {"a"}


def test_name_that_renaming_misses_is_refused(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def rename_wholes[Part](part: Part, by: Renaming) -> Part:
        return apply_renaming(part, replace(by, values={"st": "p1_st"} if by.values else {}))

    monkeypatch.setattr(merge_specs, "apply_renaming", rename_wholes)
    assert upgrade(tmp_path, FIRST_LEADS, LAST_LEADS).returncode == 2


def test_bounds_follow_renamed_variables() -> None:
    record = "type ballot = (round: nat, on: bool)"
    members = "a: ballot = ({0}, false); b: ballot = ({0}, false); c: ballot = (0, false); round: nat = {0}"
    old = spec(members.format(0), record, ", a <= 1, b_round <= 2, c.round <= 3, round <= 4")
    new = spec(members.format(1), record, ", a <= 5, b <= 6, c <= 7, round <= 8")
    assert {bound.variable: bound.limit for bound in merge(old, new).checks[0].rows[0].bounds} == {
        "old_a_round": 1,
        "old_b_round": 2,
        "old_round": 4,
        "a_round": 5,
        "b_round": 6,
        "c_round": 7,
        "round": 8,
    }


def test_switch_resets_durable_map_of_records_that_only_one_spec_has() -> None:
    own, other = spec("durable st: map from node to pair = (false, false)", PAIR), spec("a: bool = false")
    for old, new in ((own, other), (other, own)):
        assert {"st_on", "st_extra"} <= find_accesses(merge(old, new, UpgradeMode.FREELY), "change")


SENDS = "message m(b: pair)\naction go:\n    broadcast m((true, false))\non m(b) from n:\n    a := b.on"


@pytest.mark.parametrize(
    ("old", "new", "named"),
    [
        (PAIR + SENDS, f"type pair = (extra: bool, on: bool)\n{SENDS}", "m"),
        ("action go if last(log) == 0:\n    pass", "define last(l: list 0..1 of int 0..1): 1", "last"),
        ("action change:\n    a := true", "", "change"),
    ],
)
def test_names_that_cannot_be_kept_apart_are_refused(old: str, new: str, named: str) -> None:
    members = "a: bool = false; log: list 0..1 of int 0..1 = {}"
    with pytest.raises(IncompatibleSpecsError, match=f"`{named}`.*; rename"):
        merge(spec(members, old), spec(members, new), UpgradeMode.FREELY)
