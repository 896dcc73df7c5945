"""An assumption that is translated too strictly would narrow every verdict, so its rare layouts are compared too."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.source_check.compare import compare_with_text
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

SPEC = """protocol layout
process node:
    given weight: int 1..3
    given zone: east | west | north
    given witness: bool
    given id: distinct int 1..9
    ready: bool = false
action go: ready := true
assume layout:
    size({n in node if n.zone == east}) >= 2 and size({n in node if n.zone == west}) >= 2 and THIRD
check quick: 5 nodes
"""
ONE_WITNESS = "size({n in node if n.witness}) == 1"
IN_NORTH = "size({n in node if n.zone == north}) >= "


@pytest.mark.parametrize(
    ("third", "written", "translated"),
    [
        (ONE_WITNESS, "east}) >= 2", "east}) == 2"),
        (ONE_WITNESS, "west}) >= 2", "west}) == 2"),
        (IN_NORTH + "1", "east}) >= 2", "east}) == 2"),
        (IN_NORTH + "1", "north}) >= 1", "north}) > 1"),
        (IN_NORTH + "2", "north}) >= 2", "north}) > 2"),
        (IN_NORTH + "2", "north}) >= 2", "north}) == 2"),
    ],
)
def test_mistranslated_count_is_found(third, written, translated):
    source = Source("layout.elect", SPEC.replace("THIRD", third))
    compare_with_text(check(source)[0])
    mutant, _ = check(Source(source.name, source.text.replace(written, translated)))
    with pytest.raises(SourceMismatchError):
        compare_with_text(replace(mutant, source=source))
