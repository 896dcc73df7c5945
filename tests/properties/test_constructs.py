"""The random specs contain every construct of the language, and every legal pair of constructs."""

from itertools import combinations, product

import pytest

from tests.properties.constructs import find_constructs, list_constructs
from tests.properties.whole_language import FIRST_REAL_INPUT_SEED, draw_protocol

pytestmark = pytest.mark.slow

SAMPLE_SIZE = 600
TIME = {
    *("syntax.TimedItem", "syntax.ClockPart", "Protocol.timing", "ElapsedTicks", "IsPaused", "Reset.since"),
    *(name for name in list_constructs() if name.startswith(("Timing", "ElapsedTicks"))),
}
ILLEGAL = (
    (TIME, {"syntax.RefinesItem", "syntax.MappingPart", "Protocol.refines", "Refines", "MappingEntry"}),
    ({"FaultKind.DISK_LOSS"}, {"Variable.founders", "Row.founders"}),
    ({"Timing.delay"}, {"Wait", "syntax.WaitStatement"}),
)
"""Groups of constructs that the language does not allow in one spec."""


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_sample_has_every_construct_and_every_legal_pair():
    unused = list_constructs()
    illegal = {tuple(sorted(pair)) for groups in ILLEGAL for pair in product(*groups)}
    missing = set(combinations(sorted(unused), 2)) - illegal
    for seed in range(FIRST_REAL_INPUT_SEED, FIRST_REAL_INPUT_SEED + SAMPLE_SIZE):
        found = find_constructs(draw_protocol(seed))
        assert not any(map(found.issuperset, illegal)), seed
        unused -= found
        missing = {pair for pair in missing if not found.issuperset(pair)}
        if not missing:
            break
    assert not unused, "teach whole_language.py to draw these constructs"
    assert not missing, "draw these constructs together more often, or list them in ILLEGAL"
