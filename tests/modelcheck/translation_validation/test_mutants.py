"""Changed emitted text is found to be changed, or behaves the same for a reason that is written down."""

from itertools import islice

import pytest

from oneleader.codegen.python.in_memory import load_modules
from oneleader.modelcheck.semantics.explore import list_valid_targets
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from tests.codegen.python.emitted import Beside
from tests.modelcheck.translation_validation.mutants import (
    BY_HAND,
    Mutant,
    by_hand,
    is_killed,
    mutants,
    sample,
    subjects,
)
from tests.modelcheck.translation_validation.mutants_support import reason
from tests.properties.protocols import model_of

pytestmark = pytest.mark.slow


def behaves(mutant: Mutant) -> None:
    """That a mutant does as the reference semantics in many states."""
    protocol = subjects()[mutant.spec][0]
    model = model_of(protocol)
    with load_modules(protocol, mutant.texts) as modules:
        # A step is atomic and the network orders messages only within one link, so a mutant that swaps sends to
        # different receivers is equivalent. The validator makes the same comparison.
        both = Beside(model, modules, order_per_receiver=True)
        both.begins()
        begun = take_initial_step(model).state
        assert begun is not None
        known = {begun}
        waiting = [begun]
        for state in islice(waiting, 150):
            both.look(state)
            for after in list_valid_targets(tuple(list_successors(model, state))):
                if after not in known:
                    known.add(after)
                    waiting.append(after)


def count_killed_mutants(chosen: list[Mutant]) -> int:
    """How many are killed. Those that are not have to have a reason, and to behave."""
    killed = 0
    for mutant in chosen:
        if is_killed(mutant):
            killed += 1
        else:
            assert reason(mutant) is not None, (mutant.spec, mutant.sort, mutant.where)
            behaves(mutant)
    return killed


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
def test_sampled_code_mutants_are_killed_or_equivalent() -> None:
    chosen = [one for one in sample(55) if not is_by_hand(one)]
    assert len(chosen) >= 30
    assert count_killed_mutants(chosen) >= 25


def is_by_hand(mutant: Mutant) -> bool:
    return mutant.sort in {sort for _, sort, _, _ in BY_HAND}


def test_handwritten_code_mutants_are_killed() -> None:
    assert [(one.spec, one.where) for one in by_hand() if not is_killed(one)] == []


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
def test_all_code_mutants_are_killed_or_equivalent() -> None:
    chosen = list(mutants())
    assert count_killed_mutants(chosen) >= len(chosen) * 4 // 5
