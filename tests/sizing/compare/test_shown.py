"""The table, the JSON, the CSV and the figure of one comparison."""

import csv
import io
import json
import math
import re
from dataclasses import replace
from typing import Any
from xml.etree import ElementTree

import pytest
from jsonschema import Draft202012Validator
from rich.console import Console

from oneleader.api.comparing import CompareResult
from oneleader.modelcheck.evidence.facts import Method, Open, Scope
from oneleader.modelcheck.fault_tolerance.scenarios import Answer, iter_crash_scenarios
from oneleader.modelcheck.proof.explain.facts import Induction
from oneleader.sizing.compare.advice import recommend
from oneleader.sizing.compare.as_csv import comparison_to_csv
from oneleader.sizing.compare.as_json import comparison_to_json
from oneleader.sizing.compare.as_table import render_table
from oneleader.sizing.compare.number_format import (
    format_confidence_interval,
    format_count,
    format_crashes,
    format_percent,
    format_time,
    partition,
)
from oneleader.sizing.compare.result import Comparison
from oneleader.sizing.compare.sizes import sizes_of
from oneleader.sizing.compare.tolerance import Tolerance
from oneleader.sizing.trials.estimates import Estimate
from tests.docs.schemas import build_exact_schema
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.sizing.compare.made import LOCKS, RAFT, comparison, make_scenario_result, of_size, tolerance

pytestmark = pytest.mark.slow

VALIDATOR = Draft202012Validator(build_exact_schema("compare"))
NEVER = Estimate(math.inf, 1.0, math.inf)


def usual() -> Comparison:
    return comparison(of_size(RAFT, 3, tolerance(RAFT, 3, 1, 1)), of_size(RAFT, 4, tolerance(RAFT, 4, 1, 1)))


def bare() -> Comparison:
    """Nothing is known, measured or proved."""
    one = of_size(LOCKS, 2, tolerance(LOCKS, 2, -1, beyond=Answer.UNKNOWN))
    missing = replace(one, quorum=None, writes=None, elections=None, idle=None, problem="nobody led")
    return comparison(missing, protocol=LOCKS)


def endless() -> Comparison:
    one = of_size(RAFT, 2, tolerance(RAFT, 2, 0))
    assert one.elections is not None
    elections = replace(
        one.elections, limited=90, median=NEVER, percentile_99=NEVER, worst=math.inf, split=None, messages=None
    )
    return comparison(replace(one, elections=elections))


CASES = {"usual": usual, "bare": bare, "endless": endless}


@pytest.mark.parametrize("case", CASES)
def test_comparison_json_matches_schema(case: str) -> None:
    printed = json.loads(json.dumps(comparison_to_json(CASES[case]()), allow_nan=False))
    assert not [f"{'/'.join(map(str, p.absolute_path))}: {p.message}" for p in VALIDATOR.iter_errors(printed)]


@pytest.mark.parametrize("path", [(), ("assumptions",), ("sizes", 0), ("sizes", 0, "crashes", "scenarios", 0)])
def test_schema_rejects_extra_or_missing_keys(path: tuple[str | int, ...]) -> None:
    printed = comparison_to_json(usual())
    for without in (False, True):
        spoiled: Any = json.loads(json.dumps(printed))
        part = spoiled
        for key in path:
            part = part[key]
        if without:
            del part[next(iter(part))]
        else:
            part["more"] = 1
        assert not VALIDATOR.is_valid(spoiled)


def conclude(compared):
    return CompareResult(compared).conclude().splitlines()


def test_schema_is_valid_json_schema() -> None:
    Draft202012Validator.check_schema(VALIDATOR.schema)


def test_the_csv_has_a_line_for_each_size() -> None:
    three, four = csv.DictReader(io.StringIO(comparison_to_csv(usual())))
    assert (three["nodes"], four["nodes"]) == ("3", "4")
    assert (four["crashes_survived"], four["acknowledgements"], four["smallest_quorum"]) == ("1", "2", "3")
    assert four["partitions_survived_shapes"] == "[3] | 1"
    assert float(three["write_mean_seconds"]) == 0.002
    assert float(three["write_mean_seconds_low"]) < 0.002 < float(three["write_mean_seconds_high"])
    (nothing,) = csv.DictReader(io.StringIO(comparison_to_csv(bare())))
    assert (nothing["crashes_survived"], nothing["smallest_quorum"], nothing["election_median_seconds"]) == ("", "", "")
    assert nothing["client_processes"] == "2"
    (never,) = csv.DictReader(io.StringIO(comparison_to_csv(endless())))
    assert (never["election_worst_seconds"], never["election_without_leader"]) == ("", "90")


def render_to_text(one: Comparison) -> str:
    console = Console(file=io.StringIO(), width=300)
    with console.capture() as captured:
        console.print(render_table(one, 100))
    return "\n".join(line.rstrip() for line in captured.get().splitlines())


def test_the_table_shows_figures_with_their_intervals() -> None:
    lines = render_to_text(usual()).splitlines()
    assert lines[0].split() == ["raft", "3", "nodes", "4", "nodes"]
    at = next(number for number, line in enumerate(lines) if line.startswith("write latency"))
    assert lines[at].split("  ")[-1].strip() == "2 ms"
    assert lines[at + 1].split("  ")[-1].strip() == "1.98 .. 2.02 ms"
    assert "3 nodes, tolerated: [2] | 1" in lines
    assert "3 nodes, not tolerated: 1 | 1 | 1" in lines
    assert all(len(line) <= 100 for line in lines)


def test_table_marks_unknown_and_unmeasured_values() -> None:
    text = render_to_text(bare())
    assert "2 clients, unknown:" in text
    assert "  Unknown: made up." in text
    assert "failover and message load were not measured: nobody led" in text
    assert re.search(r"^crashes tolerated +unknown$", text, re.MULTILINE)
    assert "if only lock_services crash" in text
    assert "never" in render_to_text(endless())


def test_percentages_counts_and_partitions_are_formatted() -> None:
    assert format_percent(0.99970299) == "99.9703 %"
    assert format_percent(0.9801) == "98.01 %"
    assert format_percent(1.0) == "100.00 %"
    assert format_time(math.inf) == "never"
    assert format_confidence_interval(Estimate(0.3, 0.29, 0.31), "time") == "290 .. 310 ms"
    assert format_confidence_interval(Estimate(0.9, 0.8, 1.5), "time") == "800 ms .. 1.5 s"
    assert format_confidence_interval(Estimate(0.9, 0.8, math.inf), "time") == "over 800 ms"
    assert format_confidence_interval(Estimate(0.02, 0.01, 0.04), "rate") == "1.0 .. 4.0 %"
    assert format_confidence_interval(Estimate(0.01, -0.01, 0.03), "number") == "0.0 .. 0.0"
    assert [
        format_crashes(2, True),
        format_crashes(2, False),
        format_crashes(None, True),
        format_crashes(None, False),
    ] == [
        "2",
        "at least 2",
        "no leader",
        "unknown",
    ]
    assert [format_count(1, "crash"), format_count(2, "crash"), format_count(3, "node")] == [
        "1 crash",
        "2 crashes",
        "3 nodes",
    ]
    assert partition(RAFT, tolerance(RAFT, 3, 1, 1).partitions[0]) == "[2] | 1"


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize(("case", "form"), [("bare", "svg"), ("endless", "png")])
def test_figure_renders_as_svg_and_png(case: str, form: str) -> None:
    """Also where much is missing."""
    from oneleader.sizing.compare.plot import render_figure

    drawn = render_figure(CASES[case](), form)
    if form == "svg":
        assert ElementTree.fromstring(drawn).tag == "{http://www.w3.org/2000/svg}svg"
    else:
        assert drawn.startswith(b"\x89PNG")


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_figure_is_deterministic() -> None:
    from oneleader.sizing.compare.plot import render_figure

    assert render_figure(usual(), "svg") == render_figure(usual(), "svg")
    assert render_figure(usual(), "png") == render_figure(usual(), "png")


def test_summary_explains_a_missing_quorum() -> None:
    assert "`quorum(...)`" in " ".join(conclude(bare()))
    assert "`quorum(...)`" not in " ".join(conclude(usual()))


@pytest.mark.parametrize("is_suggested", [True, False])
def test_unknown_safety_suggests_a_proof_unless_one_has_failed(is_suggested: bool) -> None:
    size = usual().of_sizes[0]
    failure = Open("", Scope.of_model(size.model), Method.INDUCTION, "why", detail=Induction("z3", obstacle="why"))
    facts = () if is_suggested else (failure,)
    unknown = replace(size, searched=(), facts=facts)
    assert ("--prove" in " ".join(conclude(comparison(unknown)))) == is_suggested


def test_each_process_type_has_its_own_figure():
    def of_clients(nodes):
        scenarios = iter_crash_scenarios(LOCKS, sizes_of(LOCKS, nodes))
        results = (
            make_scenario_result(
                one,
                Answer.SURVIVES
                if len(one.down) < nodes and all(name.kind == LOCKS.leader.kind for name in one.down)
                else Answer.DOES_NOT,
            )
            for one in scenarios
        )
        return of_size(LOCKS, nodes, Tolerance(tuple(results), ()))

    text = CompareResult(comparison(of_clients(2), of_clients(5), protocol=LOCKS)).to_text()
    assert_golden(ROOT / "tests" / "cli" / "golden" / "compare_process_types.txt", text)


@pytest.mark.parametrize("answer", [Answer.DOES_NOT, Answer.UNKNOWN])
def test_sizes_are_said_to_tolerate_nothing_only_if_that_is_known(answer):
    def of_clients(nodes):
        def decide(down):
            if any(name.kind != LOCKS.leader.kind for name in down):
                return Answer.DOES_NOT
            return answer if down else Answer.SURVIVES

        scenarios = iter_crash_scenarios(LOCKS, sizes_of(LOCKS, nodes))
        return of_size(LOCKS, nodes, Tolerance(tuple(make_scenario_result(s, decide(s.down)) for s in scenarios), ()))

    advice = recommend(comparison(of_clients(2), of_clients(3), protocol=LOCKS))
    assert bool(advice) is (answer is Answer.DOES_NOT)


def tolerate_clients(nodes, *, is_proved=False):
    """Return a size that tolerates the crashes of all but one client."""

    def decide(scenario):
        is_tolerated = len(scenario.down) < nodes and all(name.kind == LOCKS.leader.kind for name in scenario.down)
        result = make_scenario_result(scenario, Answer.SURVIVES if is_tolerated else Answer.DOES_NOT)
        return replace(result, is_proved=is_proved)

    return Tolerance(tuple(map(decide, iter_crash_scenarios(LOCKS, sizes_of(LOCKS, nodes)))), ())


def test_process_type_must_be_up_only_if_each_crash_of_it_is_fatal():
    tolerance = tolerate_clients(2)
    fatal = next(own for own in tolerance.crashes if len(own.scenario.down) == 1 and own.answer is Answer.DOES_NOT)
    (name,) = fatal.scenario.down
    assert tolerance.needs_every(name.kind)
    assert not tolerance.needs_every(LOCKS.leader.kind)
    other = replace(fatal.scenario, down=frozenset({name._replace(number=1)}))
    mixed = replace(tolerance, crashes=(*tolerance.crashes, make_scenario_result(other, Answer.SURVIVES)))
    assert mixed.largest_of(name.kind) == (0, True)
    assert not mixed.needs_every(name.kind)


@pytest.mark.parametrize(
    ("low", "high", "cell"),
    [
        (0.594, 0.606, "594 .. 606 ms"),
        (0.948, 1.32, "0.94 .. 1.32 s"),
        (0.0953, 1.2, "0.09 .. 1.2 s"),
        (0.948, 60, "0.94 .. 60 s"),
        (1.39, 1.93, "1.39 .. 1.93 s"),
    ],
)
def test_p99_has_one_unit_and_stays_in_its_column(low, high, cell):
    size = of_size(RAFT, 3, tolerance(RAFT, 3, 1, 1))
    size = replace(size, elections=replace(size.elections, percentile_99=Estimate(low, low, high)))
    median_row, tail_row, *_ = conclude(comparison(size))
    assert f" {cell} " in tail_row
    assert tail_row.index("95 % confidence") == median_row.index("simulated")
