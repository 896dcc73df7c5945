"""The sequence chart shows a real run with an election and a failover."""

from itertools import pairwise
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.traces.trace import Trace, is_behaviour
from oneleader.report import example_runs, scenario
from oneleader.report.markdown import _render_scenario
from oneleader.report.scenario import build_scenario_section
from oneleader.report.subject import Cluster, Subject
from tests.golden import assert_golden
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC
from tests.recipes.recipes_support import edit_production
from tests.report.made import configure, load_built_in


def test_chart_of_production_matches_golden() -> None:
    lines = _render_scenario(build_scenario_section(Subject(load_built_in("production"))))
    assert_golden(Path(__file__).parent / "golden" / "scenario.md", "\n".join(lines) + "\n")


@pytest.mark.parametrize("name", ["raft", "lease", "priority", "members"])
def test_chart_is_a_run_of_the_spec_in_which_another_process_takes_over(name: str) -> None:
    protocol = load_built_in(name)
    model = scenario.build_small_model(protocol)
    _, run = example_runs.find_runs(model)
    changes = tuple(step for before, step in pairwise(run.steps) if step.state != before.state)
    assert is_behaviour(Trace(model, run.steps[0].state, changes))
    rows = build_scenario_section(Subject(protocol)).rows
    (crash,) = (index for index, row in enumerate(rows) if row.kind == "crash")
    assert rows[crash - 1].leaders == (rows[crash].source,)
    assert rows[-1].leaders not in ((), rows[crash - 1].leaders)


def test_spec_without_a_failover_shows_only_the_election() -> None:
    assert build_scenario_section(Subject(api.parse(SPEC))).caption.kind == "chart.election"


def test_spec_that_elects_nobody_has_no_chart() -> None:
    section = build_scenario_section(Subject(api.parse(SPEC.replace("leads := true", "leads := false"))))
    assert (section.caption.kind, section.rows) == ("chart.missing", ())


def test_chart_has_the_constants_of_the_cluster() -> None:
    cluster = Cluster((3,), ((("node", "witness"), (True, False, False)),))
    rows = build_scenario_section(Subject(api.parse(edit_production("witness")), chosen=cluster)).rows
    assert {leader for row in rows for leader in row.leaders} == {1, 2}


def test_chart_takes_only_the_configured_actions() -> None:
    protocol = api.parse(SPEC)
    assert build_scenario_section(
        Subject(protocol, configure(protocol, exclusive=False, actions=Subject(protocol).actions))
    ).rows
    assert not build_scenario_section(Subject(protocol, configure(protocol, exclusive=False))).rows
