"""The canonical form, by example; that it keeps the meaning is held by tests/properties/test_format.py."""

from pathlib import Path

import pytest

from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.format import _align_comments, format_source
from oneleader.spec.formatting.pretty import Line
from oneleader.spec.source import Source
from tests.golden import assert_golden
from tests.paths import ROOT

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
SHIPPED = sorted([*ROOT.glob("spec/protocols/*.elect"), *ROOT.glob("spec/broken/*.elect")])


def format_text(text: str) -> str:
    return format_source(Source("a.elect", text))


@pytest.mark.parametrize("path", SHIPPED, ids=lambda path: path.name)
def test_builtin_specs_are_formatted(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    assert format_text(text) == text


def test_builtin_spec_list_includes_raft() -> None:
    assert ROOT / "spec" / "protocols" / "raft.elect" in SHIPPED


def test_messy_spec_formats_to_golden() -> None:
    assert_golden(
        HERE.parent / "golden" / "formatted.elect", format_text((HERE / "disorder.elect").read_text(encoding="utf-8"))
    )


def test_format_rejects_syntax_errors() -> None:
    with pytest.raises(SpecError):
        format_text("protocol\n")


def test_inline_block_moves_to_its_own_line() -> None:
    assert format_text("on start: reset a\n") == "on start:\n    reset a\n"


def test_indentation_is_four_spaces() -> None:
    assert format_text("on start:\n  if a:\n   b:=1\n  c:=2\n") == (
        "on start:\n    if a:\n        b := 1\n    c := 2\n"
    )


def test_format_strips_bom_cr_and_trailing_whitespace() -> None:
    assert format_text("\ufeffprotocol a  \r\n\r\n\r\n\r\ntimed\r\n\r\n") == "protocol a\n\ntimed\n"


def test_format_preserves_parentheses() -> None:
    assert format_text("safety a: ((b)) and (c or d)\n") == "safety a: ((b)) and (c or d)\n"


@pytest.mark.parametrize(
    "line",
    [
        "recovers a with one client within 12 s without pause, disk loss: b",
        'recovers a "text" at client with a quorum of client within 500 ms: b',
        "recovers a within 2 min: b",
        "stays a with a quorum within 50 ms: b",
    ],
)
def test_format_preserves_liveness_declarations(line: str) -> None:
    assert format_text(f"{line}\n") == f"{line}\n"


def test_format_preserves_empty_property_description() -> None:
    assert format_text('safety a "" : b\n') == 'safety a "": b\n'


@pytest.mark.parametrize(
    ("text", "same"),
    [
        ("message a()\nmessage b()\n", True),
        ("message a()\n\nmessage b()\n", True),
        ("message a()\n# b\nmessage b()\n", True),
        ("message a()\nnetwork: loss\n", False),
        ("network: loss\nfaults: restart\n", True),
        ("define a(): 1\ndefine b(): 2\n", True),
        ("on start:\n    pass\non timeout a:\n    pass\n", False),
        ("on start:\n    pass\n# next\non timeout a:\n    pass\n", False),
        ("on start:\n    pass\n\n# next\non timeout a:\n    pass\n", True),
        ("on start:\n    pass\n\n# next\n\non timeout a:\n    pass\n", True),
        ("on start:\n\n    pass\n", False),
        ("on start:\n    pass\n\n    pass\n", True),
        ("on start:\n    pass\n\n\n    pass\n", False),
        ("on start:\n    if a:\n        pass\n\n    else:\n        pass\n", False),
        ("on start:\n    if a:\n        pass\n\n    # otherwise\n    else:\n        pass\n", True),
        ("# licence\n\nprotocol a\n", True),
        ("# licence\nprotocol a\n", True),
        ("\nprotocol a\n", False),
        ("protocol a\n# the end\n", True),
        ("on start:\n    pass\n# the end\n", False),
        ("on start:\n    pass\n\n# the end\n", True),
        ("on start:\n    pass\n    # the end\n", True),
    ],
)
def test_format_normalizes_blank_lines(text: str, same: bool) -> None:
    assert (format_text(text) == text) is same


def test_a_comment_keeps_its_block() -> None:
    text = (
        "on start:\n"
        "  # first\n"
        "  if a:\n"
        "      pass\n"
        "      # in the if\n"
        "  # in the handler\n"
        "  pass\n"
        "     # in the handler, too\n"
        "# outside\n"
    )
    assert format_text(text) == (
        "on start:\n"
        "    # first\n"
        "    if a:\n"
        "        pass\n"
        "        # in the if\n"
        "    # in the handler\n"
        "    pass\n"
        "    # in the handler, too\n"
        "\n"
        "# outside\n"
    )


def test_adjacent_trailing_comments_are_aligned() -> None:
    long = "x" * 50
    text = f"on start:  # far\n    a := 1 # one\n    b := 2\n    {long} := 3 # three\n\n    c := 4 # four\n"
    assert format_text(text) == (
        f"{'on start:':<42}# far\n"
        f"{'    a := 1':<61}# one\n"
        "    b := 2\n"
        f"    {long} := 3  # three\n"
        "\n"
        f"{'    c := 4':<42}# four\n"
    )


def test_a_comment_within_an_expression_ends_its_line() -> None:
    text = "safety a:\n  b and ( # why\n # really\n c)\n"
    assert format_text(text) == (f"safety a:\n    b\n{'    and (':<42}# why\n        # really\n        c\n    )\n")


def test_continued_trailing_comment_keeps_its_column() -> None:
    text = "network: loss  # one\n               # two\n               # three\n       # not four\n\nfaults: restart\n"
    assert format_text(text) == (
        f"{'network: loss':<42}# one\n"
        f"{'':<42}# two\n"
        f"{'':<42}# three\n"
        "# not four\n"
        "\n"
        "faults: restart\n"
    )  # fmt: skip


class Width(int):
    """Counts how often it is compared."""

    compared = 0

    def __add__(self, other: int) -> Width:
        return Width(int(self) + other)

    def __gt__(self, other: int) -> bool:
        Width.compared += 1
        return int(self) > int(other)


def test_comment_alignment_takes_linear_time() -> None:
    """And not again for each of its neighbours: of thousands of lines that takes minutes."""
    written = [Line(Width(4), "pass", "# c") for _ in range(500)]
    assert len([*_align_comments(written)]) == 500
    assert 0 < Width.compared <= 1000
