"""The rules by which the table of properties against sizes combines evidence."""

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.table import Answer, Cell, Mark, Table, join_cases, merge_tables
from oneleader.modelcheck.render.verdict_table import format_differences

SPEC = api.parse("protocol p\nprocess node:\n    x: bool = false\nsafety s: not x\nrecovers r: not x\n")
THREE, FIVE, ANY = (3,), (5,), (None,)
OPEN = Cell("s", FIVE, Mark.UNKNOWN, required=Mark.CHECKED)


def merge(*cells):
    return merge_tables(*(Table(SPEC, (cell,)) for cell in cells))


def test_property_has_the_mark_of_its_weakest_cell():
    table = merge(Cell("s", THREE, Mark.PROVED), OPEN)
    assert (table.grade("s"), table.grade("r"), table.answer) == (Mark.UNKNOWN, None, Answer.UNKNOWN)


@pytest.mark.parametrize(
    ("evidence", "mark", "status"),
    [
        (Cell("s", FIVE, Mark.TESTED), Mark.TESTED, 3),
        (Cell("s", FIVE, Mark.PROVED), Mark.PROVED, 0),
        (Cell("s", ANY, Mark.PROVED), Mark.PROVED, 0),
        (Cell("s", THREE, Mark.PROVED), Mark.UNKNOWN, 3),
        (Cell("s", FIVE, Mark.VIOLATED), Mark.VIOLATED, 1),
    ],
)
def test_only_evidence_of_the_required_grade_decides_a_cell(evidence, mark, status):
    for table in (merge(OPEN, evidence), merge(evidence, OPEN)):
        assert (table.get_cell("s", FIVE).mark, table.exit_status) == (mark, status)


def test_livelock_outweighs_a_recovery_proof_for_any_number():
    table = merge(Cell("r", ANY, Mark.PROVED), Cell("r", THREE, Mark.VIOLATED))
    assert [cell.mark for cell in table.get_row("r")] == [Mark.VIOLATED, Mark.VIOLATED]


def test_recovery_proof_for_any_number_leaves_out_a_single_node():
    table = merge(Cell("r", ANY, Mark.PROVED), Cell("s", (1,), Mark.CHECKED))
    assert table.get_cell("r", (1,)) is None


def test_proof_for_any_number_fills_a_column_that_the_table_lacks():
    table = merge(Cell("s", ANY, Mark.PROVED), Cell("r", ANY, Mark.PROVED))
    assert [table.find_mark(name, size) for name in "sr" for size in (FIVE, (1,))] == [*[Mark.PROVED] * 3, None]


def test_cell_is_as_weak_as_its_weakest_case():
    checked, tested = (Cell("s", FIVE, mark, required=mark) for mark in (Mark.CHECKED, Mark.TESTED))
    assert join_cases(SPEC, [checked, tested]).grade("s") is Mark.TESTED
    assert [join_cases(SPEC, [checked, other]).exit_status for other in (tested, OPEN)] == [0, 3]


def test_table_is_shown_only_if_a_mark_depends_on_the_size():
    agreeing = Cell("s", THREE, Mark.CHECKED), Cell("r", THREE, Mark.TESTED), Cell("s", FIVE, Mark.CHECKED)
    assert not list(format_differences(merge(*agreeing), 80))
    lines = list(format_differences(merge(*agreeing, Cell("r", FIVE, Mark.UNKNOWN)), 80))
    assert [line.split() for line in lines[1:]] == [["s", "checked", "checked"], ["r", "tested", "unknown"]]


def test_compact_table_lists_sizes_with_gaps_in_one_heading():
    cells = [Cell("s", (size,), Mark.CHECKED if size < 9 else Mark.UNKNOWN) for size in (3, 5, 7, 9)]
    heading, row = format_differences(merge(*cells), 80)
    assert "3, 5 and 7 nodes" in heading
    assert row.split() == ["s", "checked", "unknown"]


def test_compact_table_says_that_a_general_recovery_proof_needs_two_nodes():
    cells = Cell("s", ANY, Mark.PROVED), Cell("r", ANY, Mark.PROVED), Cell("r", (1,), Mark.CHECKED)
    _, *rows = format_differences(merge(*cells), 80)
    assert {row.split()[0]: "(2+)" in row for row in rows} == {"s": False, "r": True}
