"""The shortcuts for a `recovers` with too many states agree with their definitions."""

from itertools import product
from unittest.mock import patch

import pytest
from hypothesis import assume, event, given
from hypothesis import strategies as st

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.liveness.graphs.samples import Reach, open_samples
from oneleader.modelcheck.liveness.models.needs import NO_AIDS
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.recovers_model import build_recovers_model
from oneleader.modelcheck.liveness.models.survivors import list_crash_groups
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.native.generation.emit_context import goals_of
from oneleader.modelcheck.native.partial_order.local_states import iter_combinations
from tests.compiler import needs_compiler
from tests.properties.liveness_support import drawn
from tests.properties.protocols import Explored, lossy_models, models
from tests.properties.test_liveness import claims, is_small

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]


@needs_compiler
@drawn
@given(st.one_of(models(limit=200), lossy_models(limit=200)), st.data())
def test_each_sample_gets_the_answer_of_the_reference(explored: Explored, data: st.DataObject) -> None:
    assume(claims(explored))
    claim = data.draw(st.sampled_from(claims(explored)))
    prepared = build_recovers_model(explored.model, claim, 1)
    assume(is_small(prepared, Phase.CALM))
    groups, phase = list_crash_groups(explored.model, claim)
    classes = reference.classify_recovery(prepared, claim, phase, groups)
    expected = {Reach.GOAL: classes.recoverable, Reach.DEAD_END: classes.dead_ends, Reach.OPEN: classes.undecided}
    with (
        patch.object(budgets, "SAMPLE_COUNT", 20),
        open_samples(prepared, goals_of(claim), phase, DEFAULT_RUN) as drawn_states,
    ):
        for number, gone in product(drawn_states.numbers, groups):
            state = drawn_states.walks.reconstruct_run(number)[1]
            start = reference.begin_stable_phase(prepared, claim, state, gone, phase)
            assert drawn_states.is_covered(number, gone, NO_AIDS) == (start is not None)
            if start is not None:
                reach = drawn_states.search(number, gone, NO_AIDS, lambda _: False)
                event(reach.name)
                assert start in expected[reach]


def draw_local_states(shift: int) -> st.SearchStrategy[frozenset[int]]:
    return st.frozensets(st.integers(0, 3).map(lambda bits: bits << shift), min_size=1)


@given(st.lists(st.tuples(*map(draw_local_states, (0, 2, 4))), max_size=6))
def test_each_combination_of_local_states_is_listed_once(choices) -> None:
    expected = {sum(chosen) for sets in choices for chosen in product(*sets)}
    assert sorted(iter_combinations(choices, DEFAULT_RUN)) == sorted(expected)
