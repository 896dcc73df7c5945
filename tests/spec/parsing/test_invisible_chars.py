"""What cannot be seen in a text, and what only seems to be there."""

import pytest

from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

SPEC = "protocol p\nprocess node:\n    x: nat = 0\nsafety low: x < 2\n"


@pytest.mark.parametrize("end", ["\x85", "\u2028", "\u2029", "\v", "\f"])
def test_fake_line_break_in_comment_gives_warning(end: str) -> None:
    _, (warning,) = check(Source("p.elect", f"{SPEC}  # why{end}safety even: x != 1\n"))
    assert (warning.code, warning.span.line, warning.span.column) == ("W0614", 5, 8)
    assert check(Source("p.elect", f"{SPEC}  # why{end} \n"))[1] == ()
