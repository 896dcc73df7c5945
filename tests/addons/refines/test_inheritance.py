"""A property is inherited only if everything that it observes means the same in both specs."""

import json
from pathlib import Path
from typing import Any

import pytest

from oneleader.addons.refines.inheritance import find_inherited_properties, list_shared_invariants
from oneleader.addons.refines.pair import build_refinement_mapping
from oneleader.spec.builtin import list_builtin_specs
from tests.modelcheck.upgrades.specs import protocol
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

QUORUM = "leader_holds_quorum"
VOTES = """process node ordered:
    leads: bool = false
    votes: set of node = {{}}
action go if not leads and (forall n in node: self <= n):
    leads := true
    votes := {votes}
leader if leads with token 1, elected by {by}
"""
ELECTED = VOTES.format(votes="node", by="votes")
SELF_ELECTED = VOTES.format(votes="{self}", by="votes")
ALL_VOTE = "refines core, votes = (if leads then node else {})\n"
BY_DEFINITION = (
    VOTES.format(votes="node", by="voters(node, {})") + "define voters(a: set of node, b: set of node): a - b\n"
)
SWAPPED = BY_DEFINITION.replace("a: set of node, b:", "b: set of node, a:")
FLAG = "process node:\n    durable x: bool = false\naction go if not x:\n    x := true\n"
ALWAYS_UP = FLAG + "safety p: up(self)\n"
CRASH = "faults: crash\n"
TWO_KINDS = "process node:\n    durable x: bool = false\nprocess store:\n    durable x: bool = false\n"
MODES = "process node:\n    mode: idle | busy = idle\naction go if mode == idle:\n    mode := busy\n"
MORE_MODES = """process node:
    mode: idle | ready | busy = idle
action prepare if mode == idle:
    mode := ready
action go if mode == ready:
    mode := busy
refines core, mode = (if mode == ready then idle else mode)
"""
RECORD = "type stamp = (a: bool, b: bool{field})\nprocess node:\n    s: stamp = (false, {initial})\n"


def write_specs(folder: Path, core: str, full: str) -> Path:
    for name, text in (("core", core), ("full", full if "refines" in full else f"{full}refines core\n")):
        (folder / f"{name}.elect").write_text(f"protocol {name}\n{text}check c: 3 nodes\n", encoding="utf-8")
    return folder / "full.elect"


def prove_refinement(spec: Path, sizes: str = "3") -> Any:
    done = run_cli("refines", spec, "--sizes", sizes, "--json")
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads(done.stdout)


def with_property(text: str, core: str, full: str) -> tuple[str, str, str]:
    return f"{core}{text}\n", f"{full}{text}\n", "p"


FALSE_IN_FULL = {
    "remapped voters": (ELECTED, SELF_ELECTED + ALL_VOTE, QUORUM),
    "swapped parameters": (BY_DEFINITION, SWAPPED, QUORUM),
    "other quorum": (ELECTED, ELECTED + "define quorum(s: set of node): size(s) > 3\n", QUORUM),
    "up": (ALWAYS_UP, ALWAYS_UP + CRASH, "p"),
    "up with no crash allowed": (ALWAYS_UP + "faults: crash up to 0\n", ALWAYS_UP + CRASH, "p"),
    "up in a step": with_property("step p: next(up(self))", FLAG, FLAG + CRASH),
    "remapped variable": with_property("safety p: mode in {idle, busy}", MODES, MORE_MODES),
    "hidden step": with_property("step p: next(mode) == busy", MODES, MORE_MODES),
    "other definition": with_property("safety p: ok()", FLAG + "define ok(): true\n", FLAG + "define ok(): x\n"),
    "other property": (FLAG + "safety p: x or not x\n", FLAG + "safety p: not x\n", "p"),
    "other kind of property": (FLAG + "step p: not x\n", FLAG + "safety p: not x\n", "p"),
}


@pytest.mark.parametrize(("core", "full", "name"), FALSE_IN_FULL.values(), ids=FALSE_IN_FULL)
def test_violated_property_is_not_inherited(tmp_path: Path, core: str, full: str, name: str) -> None:
    spec = write_specs(tmp_path, core, full)
    said = prove_refinement(spec)
    assert (name in said["follow"], name in said["left"], name in said["not_decided"]) == (False, True, True)


@pytest.mark.parametrize("case", [case for case, (_, _, name) in FALSE_IN_FULL.items() if name == "p"])
def test_property_is_not_inherited_where_only_abstract_spec_states_it(tmp_path: Path, case: str) -> None:
    core, full, _ = FALSE_IN_FULL[case]
    full = "".join(line for line in full.splitlines(keepends=True) if " p: " not in line)
    said = prove_refinement(write_specs(tmp_path, core, full))
    assert ("p" in said["follow"]) is case.endswith("property")


TRUE_IN_FULL = {
    "same voters": (ELECTED, ELECTED, QUORUM),
    "renamed voters": (ELECTED, ELECTED.replace("votes", "acks") + "refines core, votes = acks\n", QUORUM),
    "renamed parameters": (BY_DEFINITION, SWAPPED.replace("a - b", "b - a"), QUORUM),
    "both crash": with_property("safety p: up(self) or not up(self)", FLAG + CRASH, FLAG + CRASH),
    "neither crashes": (ALWAYS_UP, ALWAYS_UP + "faults: restart\n", "p"),
    "past leaders": with_property("safety p: forall n led with t: t == 1", ELECTED, SELF_ELECTED + ALL_VOTE),
    "unaffected step": with_property("step p: mode == busy implies next(mode) == busy", MODES, MORE_MODES),
    "renamed variable": (
        FLAG + "step p: next(x)\n",
        FLAG.replace("x", "y") + "refines core, x = y\n",
        "p",
    ),
}


@pytest.mark.parametrize(("core", "full", "name"), TRUE_IN_FULL.values(), ids=TRUE_IN_FULL)
def test_property_with_same_meaning_is_inherited(tmp_path: Path, core: str, full: str, name: str) -> None:
    said = prove_refinement(write_specs(tmp_path, core, full))
    assert (name in said["follow"], name in said["not_decided"]) == (True, False)


def test_step_property_is_not_inherited_if_its_record_has_more_fields() -> None:
    claim = "step p: next(s.a)\n"
    core = protocol("protocol core\n" + RECORD.format(field="", initial="false") + claim)
    full = protocol("protocol full\n" + RECORD.format(field=", c: bool", initial="false, false") + claim)
    assert "p" in find_inherited_properties(build_refinement_mapping(full, core))[1]


def test_invariant_of_only_some_sizes_is_not_decided(tmp_path: Path) -> None:
    spec = write_specs(tmp_path, FLAG, FLAG + "invariant p: not x or size(node) < 3\n")
    assert [prove_refinement(spec, sizes)["not_decided"] for sizes in ("2", "2,3")] == [[], ["p"]]


def test_recovery_tells_variables_of_different_process_types_apart() -> None:
    claims = "invariant p at node: not x\ninvariant q at store: not x\n"
    core = protocol(f"protocol core\n{TWO_KINDS}{claims}")
    full = protocol(f"protocol full\n{TWO_KINDS}{claims}refines core, x at node = false\n")
    assert [claim.name for claim in list_shared_invariants(build_refinement_mapping(full, core))] == ["q"]


def test_production_members_inherits_all_safety_properties_that_hold_of_it() -> None:
    full, core = (protocol(list_builtin_specs()[name].read_text("utf-8")) for name in ("production_members", "members"))
    pair = build_refinement_mapping(full, core)
    # A node in the role `asking` is no follower, and need not have voted for itself.
    left = {"only_members_stand", "it_grew", "one_was_replaced", "somebody_leads"}
    assert set(find_inherited_properties(pair)[1]) == left
    assert [claim.name for claim in list_shared_invariants(pair)] == ["one_config", "quorums_overlap"]
