"""The short output of `check`, `prove` and `upgrade`, which must state every assumption and gap of the long one."""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import pytest

from oneleader import api
from oneleader.modelcheck.render.caveats import list_assumptions, list_conditions, list_gaps
from oneleader.modelcheck.render.columns import group_by_column, merge_sizes
from oneleader.modelcheck.render.environment import state_timing
from oneleader.modelcheck.render.facts import Fact
from oneleader.modelcheck.render.proof import caveats as proof_caveats
from oneleader.modelcheck.render.proof.as_text import summarize_proof
from oneleader.modelcheck.render.summary import describe_findings, summarize_findings
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.modelcheck.upgrades.specs import CHOICES, VOTES
from tests.support.commands import HOLDS, UNKNOWN, VIOLATED, run_cli

pytestmark = pytest.mark.slow

GOLDEN = Path(__file__).parent / "golden"
COUNTER = """protocol counter

process node:
    count: nat = 0

faults: restart

action step: count := count + 1

safety natural: count >= 0
step grows without restart: next(count) >= count
recovers counts: count >= 1
reachable counted: count == 1

check quick:
    1, 2 nodes, count <= 2
    3 nodes, count <= 1, without restart
"""
ALARM = """protocol alarm

process node:
    rung: bool = false
    timer bell: 2 s .. 3 s

timed: tick 1 s
network: reliable

on start: reset bell
on timeout bell: rung := true
input silence(): stop bell

stays rings: rung
recovers rings_again within 5 s: rung or not armed(bell)

check quick: 3, 4 nodes
"""
EAGER = """protocol eager

process node:
    ready: bool = false
    leads: bool = false

action prepare: ready := true
action lead if ready: leads := true

leader if leads with token 1

safety minor: not ready

check quick: 2 nodes
"""
DEAD_HANDLER = COUNTER.replace("safety natural", "action wrap if count < 0: count := 0\n\nsafety natural")


def unwrap(lines: Iterable[str]) -> str:
    return " ".join(" ".join(lines).split())


def assert_stated(facts: list[Fact], short: str, long: str) -> None:
    assert facts
    for fact in facts:
        assert fact.summary
        assert all(part in short for part in unwrap([fact.note]).split("; "))
        assert unwrap([fact.long]) in long
        assert (fact.about or fact.scope) in short


@needs_compiler
@pytest.mark.parametrize(
    ("text", "options"),
    [(COUNTER, {}), (COUNTER, {"properties": ["natural"]}), (ALARM, {}), (DEAD_HANDLER, {})],
    ids=["excluded faults", "one property", "timed", "dead handler"],
)
def test_check_states_every_assumption_and_gap_in_both_forms(text: str, options: dict[str, Any]) -> None:
    findings = api.check(api.parse(text), **options).findings
    columns = group_by_column(findings.verdicts)
    facts = [*list_assumptions(columns), *list_conditions(findings.explorations)]
    for width in (80, 100):
        context = summarize_findings(findings, "spec", width).context
        assert max(map(len, context)) <= width
        long = unwrap(describe_findings(findings, width))
        gaps = list_gaps(findings.verdicts, columns, findings.unrun_count, findings.table.proved_sizes)
        assert_stated([*facts, *gaps], unwrap(context), long)


@needs_compiler
def test_prove_states_every_assumption_and_gap_in_both_forms() -> None:
    result = api.prove(api.parse(COUNTER), sizes=[2], search=False)
    facts = [*proof_caveats.list_assumptions(result.proof, None), *proof_caveats.list_gaps(result.proof, None)]
    context = summarize_proof(result.proof, None, (), 0, "spec", 80).context
    assert_stated(facts, unwrap(context), unwrap(result.summarize()))


@pytest.mark.parametrize(
    "sentence",
    [
        "time advances in ticks of 1 s; clocks drift by at most 1 in 20 (5 %); a pause lasts at most 4 s",
        "in real time, the timer `lease` expires after 14 s to 16 s, `retry` after 500 ms to 2 s, `pace` at any time",
    ],
)
def test_short_timing_keeps_every_figure_and_timer(sentence: str) -> None:
    assert re.findall(r"\d+|`\w+`", state_timing(sentence).summary) == re.findall(r"\d+|`\w+`", sentence)


def test_sizes_form_a_range_only_without_a_hole() -> None:
    assert merge_sizes(["3 nodes", "1 node", "2 nodes"]) == ["1 to 3 nodes"]
    assert merge_sizes(["3 nodes", "1 node", "4 nodes"]) == ["1, 3 and 4 nodes"]


@pytest.mark.parametrize(
    ("name", "text", "options", "status"),
    [
        ("holds", COUNTER, (), HOLDS),
        ("holds_verbose", COUNTER, ("--verbose",), HOLDS),
        ("timed", ALARM, (), HOLDS),
        ("unknown", COUNTER, ("--depth", "2"), UNKNOWN),
        ("dead_handler", DEAD_HANDLER, (), VIOLATED),
        ("minor_violation", EAGER, (), VIOLATED),
    ],
    ids=["holds", "verbose", "timed", "unknown", "dead handler", "minor violation"],
)
def test_check_output_matches_golden(
    name: str, text: str, options: tuple[str, ...], status: int, tmp_path: Path
) -> None:
    (tmp_path / "my.elect").write_text(text, encoding="utf-8")
    result = run_cli("check", "my.elect", "--engine", "python", *options, cwd=tmp_path)
    assert result.returncode == status
    without_statistics = result.stdout[re.search(r"(?m)^\w+ \(my.elect", result.stdout).start() :]
    assert_golden(GOLDEN / f"check_{name}.txt", without_statistics)


def test_verdict_names_no_standard_property_that_holds(tmp_path: Path) -> None:
    (tmp_path / "my.elect").write_text(EAGER.replace("2 nodes", "1 node"), encoding="utf-8")
    result = run_cli("check", "my.elect", "--engine", "python", cwd=tmp_path)
    assert (result.returncode, "one_leader_per_token" in result.stdout) == (VIOLATED, False)


def test_dead_code_does_not_hide_an_unknown_check(tmp_path: Path) -> None:
    checks = "check deep: 1 node, count <= 9\ncheck shallow: 1 node, count <= 1\n"
    (tmp_path / "my.elect").write_text(DEAD_HANDLER.partition("check quick")[0] + checks, encoding="utf-8")
    result = run_cli("check", "my.elect", "--engine", "python", "--depth", "4", cwd=tmp_path)
    assert result.returncode == VIOLATED
    assert re.fullmatch(r"counter: violated.* unknown .*", result.stdout.splitlines()[-1])


def test_property_option_accepts_every_name_in_the_table(tmp_path: Path) -> None:
    (tmp_path / "my.elect").write_text(COUNTER, encoding="utf-8")
    command = ("check", "my.elect", "--engine", "python")
    names = re.findall(r"(?m)^  (\w+) +checked ", run_cli(*command, "--verbose", cwd=tmp_path).stdout)
    assert sorted(names) == ["counted", "counts", "grows", "natural", "no_runtime_errors"]
    assert run_cli(*command, *(f"--property={name}" for name in names), cwd=tmp_path).returncode == HOLDS


@pytest.mark.exhaustive_cases("unsafe")
@needs_compiler
@pytest.mark.parametrize(
    ("name", "new", "status"), [("safe", VOTES, HOLDS), ("unsafe", CHOICES, VIOLATED)], ids=["safe", "unsafe"]
)
def test_upgrade_output_matches_golden(name: str, new: str, status: int, tmp_path: Path) -> None:
    (tmp_path / "old.elect").write_text(VOTES, encoding="utf-8")
    (tmp_path / "new.elect").write_text(new, encoding="utf-8")
    result = run_cli("upgrade", "old.elect", "new.elect", cwd=tmp_path)
    assert result.returncode == status
    assert_golden(GOLDEN / f"upgrade_{name}.txt", result.stdout)
