"""No reduction hides a step that changes only an unread part of a variable that a step property watches."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.analysis.abstraction import find_abstraction
from oneleader.modelcheck.analysis.dead_variables import find_dead_variables
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.engine import NativeSearch, build_explorer
from oneleader.spec.protocol import Network
from tests.compiler import needs_compiler
from tests.modelcheck.behaviours import model_of

SPEC = """\
protocol parts
type pair = (x: int 0..1, y: int 0..1)
process node:
    p: pair = (0, 0)
    done: bool = false
message poke()
action go if not done:
    done := true
    broadcast poke()
on poke() from other:
    p_y := 1
step x_grows: next(p.x) > p.x
"""


def test_watched_part_is_not_dead() -> None:
    assert "p_y" not in {rule.variable for rule in find_dead_variables(model_of(SPEC, 2))}


def test_message_that_changes_a_watched_part_is_not_omitted() -> None:
    assert find_abstraction(replace(model_of(SPEC, 2), network=Network(True, False, False))) is None


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
@pytest.mark.parametrize("condition", ["next(p.x) > p.x", "exists n in node: next(n.p.x) > n.p.x"])
def test_partial_order_reduction_checks_a_step_that_changes_a_watched_part(condition: str) -> None:
    model = model_of(SPEC.replace("next(p.x) > p.x", condition), 2)
    with NativeSearch(build_explorer(model, Reductions(partial_order=True)), Limits()) as search:
        assert [hit.checked.name for hit in search.run().violations] == ["x_grows"]
