"""Refinement between a random protocol and a copy that lacks one statement.

A proved refinement holds for whole runs of the reference semantics. Otherwise, the reference can take the reported
step.
"""

import re
from collections import Counter
from random import Random

import pytest

from oneleader.addons.refines.as_text import describe_unmatched_step
from oneleader.addons.refines.pair import build_refinement_mapping
from oneleader.addons.refines.reference import ModelPair, build_model_pair, find_unmatched_step
from oneleader.addons.refines.smt_check import check_refinement_at_size
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from tests.properties.declarations import Tape
from tests.properties.protocols import bounded, choosing, founding, text_of, waiting
from tests.support.profiles import examples

pytestmark = pytest.mark.slow

SIZE, WALKS, LENGTH = 2, 3, 8
STATEMENT = re.compile(r"^( +)(\w+ :=|send |broadcast |reset |stop ).*$", re.MULTILINE)


def with_less(text: str, random: Random) -> str:
    found = list(STATEMENT.finditer(text))
    if not found:
        return text
    one = random.choice(found)
    return f"{text[: one.start()]}{one[1]}pass{text[one.end() :]}"


def follows(both: ModelPair, random: Random) -> None:
    """Beside a walk of the full spec, all states that the core may be in: there is always one."""
    state, first = take_initial_step(both.full).state, take_initial_step(both.core).state
    assert (state is None) == (first is None)
    possible = {first} - {None}
    for _ in range(LENGTH):
        if state is None or not (ways := list_successors(both.full, state)):
            return
        state = random.choice(ways).state
        following = possible | {
            one.state for before in possible if before for one in list_successors(both.core, before)
        }
        if state is None:
            assert None in following
            return
        possible = {one for one in following if one and (one.processes, one.led) == (state.processes, state.led)}
        assert possible


def told(seed: int) -> str:
    random = Random(seed)
    text = random.choice([str, waiting, choosing, founding])(text_of(random.randbytes(Tape.LENGTH)))
    full, core = random.choice([(text, text), (with_less(text, random), text), (text, with_less(text, random))])
    is_same = full == core
    core = re.sub(r"^network:.*$", "network: loss, duplication, reordering", core, flags=re.MULTILINE)
    one, other = bounded(full), bounded(re.sub(r", channel <= \d+", "", core))
    if one is None or other is None:
        return "no spec"
    pair = build_refinement_mapping(one.protocol, other.protocol)
    try:
        found = check_refinement_at_size(pair, SIZE, 600)
    except UnprovableError:
        return "not covered"
    assert not found.undecided
    if found.unmatched is not None:
        assert not is_same, full
        assert list(describe_unmatched_step(found.unmatched))
        return "another step"
    both = build_model_pair(pair, SIZE)
    assert find_unmatched_step(both, 20) is None, (full, core)
    for _ in range(WALKS):
        follows(both, random)
    return "the same" if is_same else "refines"


def test_refinement_solver_matches_reference() -> None:
    found = Counter(map(told, range(max(24, examples(100)))))
    assert min(found[answer] for answer in ("the same", "refines", "another step")) >= 3, found
