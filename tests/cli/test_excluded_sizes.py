"""The line that excludes a cluster size makes a spec pass every command."""

import json
import os
from dataclasses import replace
from pathlib import Path

import pytest

from oneleader import api
from oneleader.api.vetting import vet
from oneleader.modelcheck.base.run import make_plain_run
from oneleader.modelcheck.decide.derived_checks import list_shallow_checks
from oneleader.modelcheck.proof.search.default_sizes import choose_proof_sizes
from oneleader.modelcheck.render.next_steps import format_size_assumption
from oneleader.modelcheck.search.models import list_sizes
from oneleader.modelcheck.semantics.initial_states import is_size_allowed
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler]

PAIR = """\
protocol pair

process node:
    durable term: nat = 0
    leads: bool = false
    timer election: 150 ms .. 300 ms

message ask(term: nat)
message vote(term: nat)

network: loss
faults: restart

on start:
    reset election

on timeout election:
    term := term + 1
    leads := false
    broadcast ask(term)
    reset election

on ask(t) from candidate if t > term or t == term and size(node) > 2:
    term := t
    leads := false
    send vote(t) to candidate
    reset election

on vote(t) from voter if t == term:
    leads := true

leader if leads with token term

check quick: 2 nodes, term <= 2, channel <= 1
"""
"""An election that is safe only for two nodes, and not for the three that most commands start with."""
LINE = "assume cluster_size: size(node) == 2"
FOUNDED = PAIR.replace("    leads: bool", "    durable members: set of node = founders\n    leads: bool").replace(
    "if t == term:", "if t == term and voter in members:"
)
UNORDERED = (
    PAIR.replace("network: loss", "network: loss, duplication, reordering")
    .replace(", channel <= 1", "")
    .replace(" or t == term and size(node) > 2", "")
)
TWO_KINDS = "protocol p\nprocess a:\n    x: bool = false\nprocess b:\n    y: bool = false\n"


def run(tmp_path: Path, text: str, command: str) -> tuple[int, str]:
    (tmp_path / "pair.elect").write_text(text, encoding="utf-8")
    (tmp_path / "next.elect").write_text(text.replace("300 ms", "400 ms"), encoding="utf-8")
    name, *options = command.split()
    result = run_cli(name, "pair.elect", *options, cwd=tmp_path)
    return result.returncode, result.stdout + result.stderr


@pytest.mark.parametrize("command", ["check --nodes 3", "generate --out node"])
@pytest.mark.usefixtures("default_walks")
def test_violation_at_another_size_prints_the_line(command: str, tmp_path: Path) -> None:
    status, output = run(tmp_path, PAIR, command)
    assert status == 1
    assert LINE in output


@pytest.mark.exhaustive_cases("prove")
@pytest.mark.parametrize(
    "command",
    [
        "check",
        "prove",
        "bmc --depth 5",
        pytest.param("report --out report.html", marks=pytest.mark.exhaustive),
        "generate --out node --with-tests tests",
        "bundle --out dist --with-deployment deploy",
        "simulate --runs 2",
        "upgrade next.elect",
        "diff next.elect",
        pytest.param("compare", marks=pytest.mark.exhaustive),
        "export --to tla",
        "export --to murphi",
    ],
)
@pytest.mark.usefixtures("default_walks")
def test_spec_with_the_line_passes(command: str, tmp_path: Path) -> None:
    status, output = run(tmp_path, f"{PAIR}{LINE}\n", command)
    assert status == 0, output


@pytest.mark.parametrize("command", ["check", "generate --out node", "simulate --runs 2"])
@pytest.mark.usefixtures("default_walks")
def test_spec_with_founders_and_the_line_passes(command: str, tmp_path: Path) -> None:
    status, output = run(tmp_path, f"{FOUNDED}{LINE}\n", command)
    assert status == 0, output


@pytest.mark.usefixtures("default_walks")
def test_run_tests_the_size_of_the_configured_cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The spec is checked with two nodes, and has two leaders only with seven."""
    monkeypatch.setattr(os, "execve", lambda *_: None)
    text = PAIR.replace(
        "on vote(t) from voter if t == term:", "on vote(t) from voter if t == term and size(node) in {2, 7}:"
    )
    (tmp_path / "pair.elect").write_text(text, encoding="utf-8")
    statuses = []
    for count in (2, 7):
        members = "".join(f'node{number} = "127.0.0.1:{7000 + number}"\n' for number in range(1, count + 1))
        (tmp_path / "node.toml").write_text(f"[members]\n{members}", encoding="utf-8")
        statuses.append(run_cli("run", "node.toml", "--spec", "pair.elect", "--", "true", cwd=tmp_path).returncode)
    assert statuses == [0, 1]


def test_spec_without_a_check_is_searched_with_an_allowed_size() -> None:
    protocol = api.parse(f"{PAIR.partition('check quick')[0]}{LINE}\n")
    assert vet(protocol, "pair.elect", make_plain_run(1), is_quick=True).is_safe
    assert list_sizes(list_shallow_checks(protocol, [None])) == [(2,)]


def test_proof_with_founders_uses_the_line() -> None:
    text = FOUNDED.replace("leader if leads with token term", "safety few: leads implies size(members) <= 2")
    assert api.prove(api.parse(f"{text}{LINE}\n"), search=False)


@pytest.mark.parametrize("command", ["check", "prove", "bmc", "simulate", "compare", "export --to tla"])
def test_excluded_size_is_refused(command: str, tmp_path: Path) -> None:
    status, output = run(tmp_path, f"{PAIR}{LINE}\n", f"{command} --nodes 3")
    assert status == 2
    assert "E0319" in output


def test_lean_export_claims_no_less_with_the_line(tmp_path: Path) -> None:
    (_, plain), (status, sized) = (
        run(tmp_path, text, "export --to lean") for text in (UNORDERED, f"{UNORDERED}{LINE}\n")
    )
    assert status == 0
    (added,) = (line for line in sized.splitlines() if line not in plain.splitlines())
    assert "cluster_size" in added


@pytest.mark.parametrize(
    ("own", "abstract", "options", "sizes"),
    [(LINE, "", "", [2]), (LINE, LINE, "", [2]), (LINE, "", "--nodes 3", None), ("", LINE, "", None)],
)
def test_refinement_takes_only_sizes_that_both_specs_allow(own, abstract, options, sizes, tmp_path: Path) -> None:
    text = UNORDERED.replace("    timer election: 150 ms .. 300 ms\n", "").replace("    reset election\n", "    pass\n")
    text = text.replace("on timeout election:", "action stand:")
    (tmp_path / "core.elect").write_text(f"{text}{abstract}\n", encoding="utf-8")
    status, output = run(tmp_path, f"{text}{own}\n", f"refines --core core.elect --json --no-progress {options}")
    if sizes is None:
        assert (status, "E0319" in output) == (2, True)
    else:
        assert (status, json.loads(output)["proved"]) == (0, sizes)


@pytest.mark.parametrize(
    ("condition", "sizes"),
    [
        ("true", (3, 4, 5, None)),
        ("size(node) in {3, 7}", (3, 7)),
        ("size(node) != 4", (3, 5, None)),
        ("size(node) >= 7", (7, None)),
        ("size(node) >= 14", (14, 15, None)),
    ],
)
def test_default_sizes_of_a_proof_are_allowed_ones(condition: str, sizes: tuple[int | None, ...]) -> None:
    assert choose_proof_sizes(replace(api.parse(f"{PAIR}assume sized: {condition}\n"), checks=())) == sizes


@pytest.mark.parametrize(
    ("intended", "violated", "condition"),
    [
        ([(3, 1), (5, 1)], (4, 1), "size(a) in {3, 5}"),
        ([(3, 1)], (3, 2), "size(a) == 3 and size(b) == 1"),
        ([(2, 3), (3, 2)], (2, 2), "size(a) == 2 and size(b) == 3 or size(a) == 3 and size(b) == 2"),
    ],
)
def test_line_is_short_and_exact(intended: list[tuple[int, int]], violated: tuple[int, int], condition: str) -> None:
    line = format_size_assumption(api.parse(TWO_KINDS), intended, violated)
    assert line == f"assume cluster_size: {condition}"
    protocol = api.parse(f"{TWO_KINDS}{line}\n")
    assert [is_size_allowed(protocol, sizes) for sizes in (*intended, violated)] == [*(True for _ in intended), False]


def test_proof_covers_a_cluster_with_different_numbers_of_each_type() -> None:
    text = f"{TWO_KINDS}safety s at a: not x\ncheck c: 2 a, 3 b\nassume sized: size(a) == 2 and size(b) == 3\n"
    assert api.prove(api.parse(text))
