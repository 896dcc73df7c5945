"""A figure that needs an input is also shown without it, and that figure decides the recommendation."""

import csv
import json
import re
from dataclasses import replace

import pytest
from jsonschema import Draft202012Validator

from oneleader import api
from oneleader.api.comparing import CompareResult
from oneleader.modelcheck.liveness.models.needs import OLD_MESSAGES, Need
from oneleader.report.earlier.wordings import restrict_to_wording
from oneleader.report.model import ToleranceRow, ToleranceSection, get_kind, state
from oneleader.report.tolerance import _describe_crashes
from oneleader.report.verify import parse_report
from oneleader.sizing.compare.as_csv import comparison_to_csv
from oneleader.sizing.compare.tolerance import compute_availability
from oneleader.sizing.compare.zones import Layout, analyze_placement
from oneleader.sizing.trials.world import World
from tests.docs.schemas import build_exact_schema
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.released.places import V0_7_0, extract
from tests.sizing.compare import made

WAKE = Need(frozenset({"wake"}))
ALLOWED = made.RAFT.source.text + "\ninput wake(): reset election\n"
FORBIDDEN = ALLOWED + "recovers wakes with a quorum without input wake: exists n in node: n.role == leader\n"


def make_size(protocol, nodes, need):
    """Return a size whose last tolerated crash has a need."""
    tolerance = made.tolerance(protocol, nodes, nodes // 2, apart=nodes // 2)
    crashes = (
        replace(one, needs=(need,)) if len(one.scenario.down) == nodes // 2 else one for one in tolerance.crashes
    )
    size = made.of_size(protocol, nodes, tolerance := replace(tolerance, crashes=tuple(crashes)))
    return replace(size, availability=compute_availability(protocol, size.sizes, tolerance, 0.99))


def compare(text=ALLOWED, need=WAKE):
    protocol = api.parse(text)
    return CompareResult(made.comparison(*(make_size(protocol, n, need) for n in (3, 5)), protocol=protocol))


def test_json_and_csv_add_the_figures_and_keep_the_conditional_ones():
    result = compare()
    document = json.loads(json.dumps(result.to_json()))
    Draft202012Validator(build_exact_schema("compare")).validate(document)
    unaided = [size["without_inputs"] for size in document["sizes"]]
    assert [size["crashes"]["survived"] for size in document["sizes"]] == [1, 2]
    assert [(size["crashes"]["survived"], size["crashes"]["exact"]) for size in unaided] == [(0, True), (1, True)]
    assert (unaided[0]["availability"]["most"], result.exit_status) == (pytest.approx(0.99**3), 0)
    rows = csv.DictReader(comparison_to_csv(result.comparison).splitlines())
    assert [(row["crashes_survived"], row["crashes_survived_without_inputs"]) for row in rows] == [
        ("1", "0"),
        ("2", "1"),
    ]


@pytest.mark.parametrize(
    ("text", "need", "advice"),
    [
        (ALLOWED, WAKE, [("5", "1"), ("3", "1"), ("5", "2")]),
        (FORBIDDEN, WAKE, [("5", "1")]),
        (FORBIDDEN.replace("wakes with a quorum", "wakes"), WAKE, [("5", "1"), ("3", "1"), ("5", "2")]),
        (FORBIDDEN, replace(WAKE, is_certain=False), []),
        (FORBIDDEN, Need(frozenset({OLD_MESSAGES})), [("3", "1"), ("5", "2")]),
    ],
    ids=["allowed", "forbidden", "forbidden for other failures", "uncertain", "not an input"],
)
def test_recommendation_starts_without_inputs(text, need, advice):
    assert re.findall(r"(\d) nodes to tolerate (\d)", compare(text, need).to_json()["recommendation"]) == advice


def test_uncertain_need_leaves_the_figure_open():
    size = compare(need=replace(WAKE, is_certain=False)).to_json()["sizes"][0]["without_inputs"]
    assert (size["crashes"]["survived"], size["crashes"]["exact"]) == (0, False)
    assert size["availability"]["least"] < size["availability"]["most"]


def test_zones_are_judged_without_inputs_too():
    comparison = compare().comparison
    size, layout = comparison.of_sizes[0], Layout((1, 1, 1), 0.999, (0.002,) * 3)
    placements = (analyze_placement(size.model, size.tolerance, layout, 0.99, World(), 10, 1),)
    (placement,) = CompareResult(replace(comparison, placements=placements)).to_json()["placements"]
    assert (placement["tolerates_any_zone"], placement["without_inputs"]["tolerates_any_zone"]) == (True, False)


def test_tables_match_golden():
    text = "\n".join((compare().to_text(), compare(FORBIDDEN).to_text(), compare().to_text(verbose=True)))
    assert_golden(ROOT / "tests" / "cli" / "golden" / "compare_inputs.txt", re.sub(r"spec \w{12};", "spec;", text))


def test_report_has_a_row_that_an_earlier_wording_omits():
    comparison = compare().comparison
    rows = tuple(_describe_crashes(comparison.protocol, [size.tolerance for size in comparison.of_sizes], ""))
    assert rows[-1] == ToleranceRow(title=state("tolerance.crashes_without_inputs"), cells=("0", "1"))
    page = extract(V0_7_0 / "errata.tar.xz") / "napping.html"
    earlier = parse_report(page.read_text(encoding="utf-8")).wording
    kept = restrict_to_wording(ToleranceSection(columns=("3", "5"), rows=rows, remarks=()), earlier).rows
    assert [get_kind(row.title) for row in kept] == ["tolerance.crashes", "tolerance.evidence"]
