"""A page says what its report says, and what specs say in it stays text."""

import hashlib
import re
from collections.abc import Callable

import msgspec
import pytest
from msgspec.structs import replace

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.report.build import report_of
from oneleader.report.collect import collect_inputs
from oneleader.report.evidence import Evidence
from oneleader.report.html import render_page
from oneleader.report.markdown import escape_text, format_inline_code, render_markdown
from oneleader.report.model import (
    Attachment,
    ClaimStatus,
    ComparisonSection,
    QuotableClaim,
    Report,
    Row,
    SimulationSection,
    StepDuration,
)
from oneleader.report.optional_sections import Extras
from oneleader.report.verify import (
    ENGINE_DEPENDENT,
    RELEASED_ASSETS,
    InvalidReportError,
    _hash_assets,
    compare_reports,
    parse_report,
)
from oneleader.report.wording import load_wording
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.report.page_support import HOSTILE, Tags

pytestmark = pytest.mark.slow

SPEC = f'''# {HOSTILE}
protocol forgetful

"{HOSTILE}"

process node:
    leads: bool = false

action lead if not leads:
    leads := true

leader if leads with token 1

safety calm "{HOSTILE}": leads or not leads

check small: 2 nodes
'''
PROTOCOL = check(Source(f"{HOSTILE}.elect", SPEC))[0]
MEASURED = (StepDuration(what=HOSTILE, seconds=1.5),)


@pytest.fixture(scope="module")
def report(quickly_compiled: None) -> Report:
    found = collect_inputs(PROTOCOL, lambda *_: None, lambda _: Extras(), DEFAULT_RUN)
    return report_of(found, frozenset(), {"comparison": HOSTILE}, "1.2.3")[0]


@pytest.fixture
def attached(report: Report) -> Report:
    """With a certificate."""
    return msgspec.structs.replace(
        report, certificate=Attachment(name="a.tar.xz", sha256=hashlib.sha256(b"certificate").hexdigest(), size=11)
    )


def test_html_report_escapes_spec_text(report: Report) -> None:
    made = render_page(report, b"", MEASURED)
    read = Tags()
    read.feed(made)
    assert read.tags.count("script") == 4
    assert "img" not in read.tags
    assert not [name for name in read.attributes if name.startswith("on")]
    assert read.text.count("onerror=alert(2)") > 5
    assert "\N{RIGHT-TO-LEFT OVERRIDE}" not in made.partition('<script type="application/json"')[0]


def test_markdown_report_escapes_spec_text(report: Report) -> None:
    made = render_markdown(report, MEASURED)
    without_blocks = re.sub(r"(?m)^(`{3,})text\n.*?^\1$", "", made, flags=re.DOTALL)
    assert "alert(1)" in made
    assert not re.search(r"<(?!/?(details|summary|code|!--)\b)", re.sub("<!-- -->", "", without_blocks))
    assert "@all" not in without_blocks
    assert "\N{RIGHT-TO-LEFT OVERRIDE}" not in made


@pytest.mark.parametrize(
    ("words", "shown"), [("a | b", "a &#124; b"), ("1. x", "1&#46; x"), ("- x", "&#45; x"), ("0.39 s", "0.39 s")]
)
def test_escape_text_protects_table_cells_and_lists(words: str, shown: str) -> None:
    assert escape_text(words) == shown


def test_inline_code_escapes_pipe_for_tables() -> None:
    assert "|" not in format_inline_code("a | b")
    assert format_inline_code("a <= b") == "`a <= b`"


def test_violated_spec_report_opens_with_violation(report: Report) -> None:
    assert report.standing is ClaimStatus.REFUTED
    made = render_page(report, b"", ())
    assert made.index("Violated by a counterexample of 2 steps: with 2 nodes, ") < made.index("<h2>Properties")
    assert "two nodes can be leader with the same fencing token" in render_markdown(report, ())


def test_timings_appear_only_at_end_of_page(report: Report) -> None:
    one, other = (render_page(report, b"x", (StepDuration(what="check", seconds=seconds),)) for seconds in (1.0, 22.0))
    place = one.index('<details id="times"')
    assert one != other
    assert one[:place] == other[:place]


# What was sent --------------------------------------------------------------------------------------------------------


def test_unmodified_page_round_trips_and_verifies(attached: Report) -> None:
    found = parse_report(render_page(attached, b"certificate", MEASURED))
    assert (found.report, found.certificate, found.measured) == (attached, b"certificate", MEASURED)
    doubts = compare_reports(found, attached, Evidence(PROTOCOL))
    assert not doubts.wrong
    assert not doubts.open


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (
            "two nodes can be leader with the same fencing token",
            "there is at most one leader per fencing token: proved",
        ),
        ("<body>", "<body><p>This election was proved.</p>"),
        ("</style>", ".claim { display: none }</style>"),
        ("</body>", "<script>document.title = 'proved'</script></body>"),
    ],
)
def test_edited_page_is_detected(report: Report, before: str, after: str) -> None:
    made = render_page(report, b"", MEASURED)
    edited = made.replace(before, after, 1)
    assert edited != made
    wrong = compare_reports(parse_report(edited), report, Evidence(PROTOCOL)).wrong
    assert len(wrong) == 1
    assert "of the page says" in wrong[0]


def list_forgery_problems(change: Callable[[Report], Report], report: Report) -> tuple[str, ...]:
    """What is found wrong with a page that was made of changed data."""
    return compare_reports(parse_report(render_page(change(report), b"", ())), report, Evidence(PROTOCOL)).wrong


def test_forged_claim_in_report_data_is_detected(report: Report) -> None:
    claim = QuotableClaim(standing=ClaimStatus.PROVED, text="For any number of nodes, all is well: proved.")
    wrong = list_forgery_problems(lambda one: msgspec.structs.replace(one, claims=(claim,)), report)
    assert any("all is well" in line for line in wrong)
    wrong = list_forgery_problems(lambda one: msgspec.structs.replace(one, not_claimed=()), report)
    assert any(line.startswith("not_claimed") for line in wrong)
    wrong = list_forgery_problems(lambda one: msgspec.structs.replace(one, tools=("z3 0.0",)), report)
    assert not wrong  # another version may find other examples, which the output mentions


def test_report_from_another_build_is_accepted_if_its_claims_agree(report: Report) -> None:
    other = msgspec.structs.replace(report, made_by="Oneleader 1.2.3", runs=(replace(report.runs[0], chart=""),))
    doubts = compare_reports(parse_report(render_page(other, b"", ())), report, Evidence(PROTOCOL))
    assert (doubts.wrong, doubts.open) == ((), ())
    assert doubts.unverified == (ENGINE_DEPENDENT["runs"],)


def test_unknown_build_report_with_other_wording_is_not_confirmed(report: Report) -> None:
    other = msgspec.structs.replace(report, made_by="Oneleader 9.9", not_claimed=())
    doubts = compare_reports(parse_report(render_page(other, b"", ())), report, Evidence(PROTOCOL))
    assert not doubts.wrong
    assert "Oneleader 9.9" in doubts.open[0]


def test_report_from_an_unknown_build_is_rejected_if_its_verdict_differs(report: Report) -> None:
    claim = QuotableClaim(standing=ClaimStatus.PROVED, text=report.claims[0].text)
    assert list_forgery_problems(
        lambda one: msgspec.structs.replace(one, made_by="Oneleader 9.9", claims=(claim,)), report
    )


TOLERATED = Row(title="crashes tolerated", figures=("2",), intervals=("",))
ADDED_SECTIONS = {
    "compared": ComparisonSection(columns=("4 nodes",), rows=(TOLERATED,), remarks=(), notes=(), figure=""),
    "simulated": SimulationSection(summary=("No run failed.",), wrong=""),
}


@pytest.mark.parametrize("section", ADDED_SECTIONS)
def test_section_that_was_not_requested_is_rejected(report: Report, section: str) -> None:
    wrong = list_forgery_problems(
        lambda one: replace(one, made_by="Oneleader 1.2.3", **{section: ADDED_SECTIONS[section]}), report
    )
    assert [line.partition(":")[0] for line in wrong] == [section]


def test_tolerated_crashes_are_compared_across_builds(report: Report) -> None:
    stated = ADDED_SECTIONS["compared"]
    page = render_page(replace(report, made_by="Oneleader 1.2.3", compared=stated), b"", ())
    computed = replace(report, compared=replace(stated, rows=(replace(TOLERATED, figures=("1",)),)))
    assert compare_reports(parse_report(page), computed, Evidence(PROTOCOL)).open[1].startswith("compared")


def test_reworded_report_is_confirmed_only_if_its_wording_was_released(report: Report, monkeypatch) -> None:
    phrases = load_wording().phrases | {"violation.one_leader_per_token": "split brain is possible"}
    wording = replace(load_wording(), phrases=phrases, page=load_wording().page.replace("Not claimed", "Limits"))
    page = render_page(replace(report, made_by="Oneleader 1.2.3"), b"", (), wording=wording)
    assert compare_reports(parse_report(page), report, Evidence(PROTOCOL)).open
    monkeypatch.setitem(RELEASED_ASSETS, "Oneleader 1.2.3", _hash_assets(page))
    result = compare_reports(parse_report(page), report, Evidence(PROTOCOL))
    assert (result.wrong, result.open) == ((), ())
    assert compare_reports(
        parse_report(page.replace("is possible", "is impossible", 1)), report, Evidence(PROTOCOL)
    ).wrong


def test_template_in_a_received_page_is_not_run(report: Report) -> None:
    page = render_page(replace(report, made_by="Oneleader 1.2.3"), b"", ())
    edited = page.replace('"page":"', '"page":"{{ 1 // 0 }}')
    assert edited != page
    assert compare_reports(parse_report(edited), report, Evidence(PROTOCOL)).open


def test_unknown_statement_is_rejected(report: Report) -> None:
    page = render_page(report, b"", ()).replace('"kind":"claim.stamped"', '"kind":"claim.invented"')
    assert compare_reports(parse_report(page), report, Evidence(PROTOCOL)).wrong


@pytest.mark.parametrize("damage", ["", "<html></html>", '"made_by":1', "base64", "claims"])
def test_parse_report_rejects_invalid_input(attached: Report, damage: str) -> None:
    made = render_page(attached, b"certificate", ())
    texts = {
        '"made_by":1': made.replace(f'"made_by":"{attached.made_by}"', damage),
        "claims": made.replace(',"not_claimed":', ',"claims":[],"not_claimed":'),
        "base64": made.replace("base64,", "base64,="),
    }
    with pytest.raises(InvalidReportError):
        parse_report(texts.get(damage, damage))
