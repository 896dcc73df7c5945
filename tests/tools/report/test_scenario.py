"""The sequence chart shows a real run with an election and a failover."""

from __future__ import annotations

from itertools import pairwise
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.traces.trace import Trace, is_behaviour
from oneleader.tools.report import scenario
from oneleader.tools.report.markdown import _render_scenario
from oneleader.tools.report.scenario import build_scenario_section
from tests.golden import assert_golden
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC
from tests.tools.report.made import load_built_in


def test_chart_of_production_matches_golden() -> None:
    lines = _render_scenario(build_scenario_section(load_built_in("production")))
    assert_golden(Path(__file__).parent / "golden" / "scenario.md", "\n".join(lines) + "\n")


@pytest.mark.parametrize("name", ["raft", "lease", "priority", "members"])
def test_chart_is_a_run_of_the_spec_in_which_another_process_takes_over(name: str) -> None:
    protocol = load_built_in(name)
    model = scenario._build_small_model(protocol, protocol.leader.kind)
    _, run = scenario._find_runs(model)
    changes = tuple(step for before, step in pairwise(run.steps) if step.state != before.state)
    assert is_behaviour(Trace(model, run.steps[0].state, changes))
    rows = build_scenario_section(protocol).rows
    (crash,) = (index for index, row in enumerate(rows) if row.kind == "crash")
    assert rows[crash - 1].leaders == (rows[crash].source,)
    assert rows[-1].leaders not in ((), rows[crash - 1].leaders)


def test_spec_without_a_failover_shows_only_the_election() -> None:
    assert build_scenario_section(api.parse(SPEC)).caption.kind == "chart.election"


def test_spec_that_elects_nobody_has_no_chart() -> None:
    section = build_scenario_section(api.parse(SPEC.replace("leads := true", "leads := false")))
    assert (section.caption.kind, section.rows) == ("chart.missing", ())
