"""The generated code of a random protocol is proved equivalent to it, and behaves as the reference semantics does."""

import random
from collections import Counter

import pytest
from hypothesis import HealthCheck, Phase, given, reject, settings
from hypothesis import strategies as st

from oneleader import api
from oneleader.codegen.python.expressions import UnsupportedConstructError
from oneleader.codegen.python.in_memory import load_modules
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.semantics.explore import list_valid_targets
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from tests.codegen.python.emitted import Beside, found_in, protocol_of, texts_of
from tests.properties.declarations import Tape
from tests.properties.protocols import bounded, founding, text_of
from tests.support.profiles import examples

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.filter_too_much)
WITHOUT_SHRINKING = tuple(phase for phase in Phase if phase is not Phase.shrink)
drawn = settings(max_examples=examples(40), deadline=None, suppress_health_check=SLOW, phases=WITHOUT_SHRINKING)
WALKS, LENGTH = 4, 15


def walked(model: Model, both: Beside, chosen: random.Random) -> None:
    """Random walks, at each state of which all that may happen is compared."""
    begun = take_initial_step(model)
    if begun.state is None or begun.beyond is not None:
        return
    for _ in range(WALKS):
        state: State = begun.state
        for _ in range(LENGTH):
            both.look(state)
            following = list(list_valid_targets(tuple(list_successors(model, state))))
            if not following:
                break
            state = chosen.choice(following)


@drawn
@given(st.binary(min_size=Tape.LENGTH, max_size=Tape.LENGTH), st.integers(0, 1000))
def test_generated_code_matches_reference_semantics(tape: bytes, seed: int) -> None:
    model = bounded(text_of(tape))
    if model is None:
        reject()
    try:
        texts = texts_of(model.protocol)
    except UnsupportedConstructError:
        reject()
    with load_modules(model.protocol, texts) as modules:
        both = Beside(model, modules)
        both.begins()
        walked(model, both, random.Random(seed))


def told(tape: bytes) -> str:
    """What becomes of a protocol."""
    protocol = protocol_of((founding if tape[-1] % 3 == 0 else str)(text_of(tape)))
    try:
        found = found_in(protocol, texts_of(protocol), (2,))
    except UnsupportedConstructError:
        return "refused"
    except UnprovableError:
        return "outside"
    if any("could not be proved" not in one.what for one in found):
        raise AssertionError(f"{found}\n{protocol.source.text}")
    return "open" if found else "shown"


def test_nearly_all_generated_code_is_proved_equivalent() -> None:
    """A fixed draw, so that what is refused or stays open can be counted."""
    chosen = random.Random(7)
    counts = Counter(told(chosen.randbytes(Tape.LENGTH)) for _ in range(50))
    assert counts["shown"] >= 45, counts
    assert counts["open"] <= 1, counts


@drawn
@given(st.binary(min_size=Tape.LENGTH, max_size=Tape.LENGTH))
def test_translation_validation_finds_no_difference(tape: bytes) -> None:
    told(tape)


def test_conditional_map_is_checked_against_its_range() -> None:
    protocol = protocol_of(
        "protocol p\nprocess node:\n    seen: map from node to nat = 0\n    best: map from node to nat = 1\n"
        "action copy: seen := if seen == best then seen else best\n"
    )
    assert not found_in(protocol, texts_of(protocol), (2,))


def test_confirmation_by_a_quorum_that_uses_self_is_refused() -> None:
    text = api.load("production").source.text + "\ndefine quorum(s: set of node): 2 * size(s) > size(node) and "
    assert texts_of(protocol_of(text + "term >= 0\n"))
    with pytest.raises(UnsupportedConstructError, match="`self`"):
        texts_of(protocol_of(text + "self in s\n"))
