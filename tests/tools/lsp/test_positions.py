"""Places as editors count them."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from lsprotocol.types import Position

from oneleader.spec.source import Span
from oneleader.tools.lsp.positions import Positions

LINE = 'safety a "ß\N{GRINNING FACE}": b'


@pytest.mark.parametrize(("encoding", "units"), [("utf-8", 19), ("utf-16", 16), ("utf-32", 15)])
def test_positions_use_editor_encoding_units(encoding: str, units: int) -> None:
    positions = Positions(("", LINE), encoding)
    column = LINE.index("b") + 1
    assert positions.position(2, column) == Position(1, units)
    assert positions.place(Position(1, units)) == (2, column)


def test_out_of_range_positions_are_clamped() -> None:
    positions = Positions(("ab", "c"))
    assert positions.place(Position(0, 9)) == (1, 3)
    assert positions.place(Position(7, 0)) == (2, 2)
    assert positions.position(9, 9) == Position(1, 1)


def test_end_of_line_span_gets_visible_range() -> None:
    found = Positions(("ab", "")).visible_range(Span(1, 3, 1, 4))
    assert (found.start, found.end) == (Position(0, 1), Position(0, 2))


@given(st.lists(st.text(st.characters(exclude_characters="\n")), min_size=1), st.data())
def test_positions_round_trip(lines: list[str], data: st.DataObject) -> None:
    encoding = data.draw(st.sampled_from(("utf-8", "utf-16", "utf-32")))
    positions = Positions(tuple(lines), encoding)
    line = data.draw(st.integers(1, len(lines)))
    column = data.draw(st.integers(1, len(lines[line - 1]) + 1))
    assert positions.place(positions.position(line, column)) == (line, column)
