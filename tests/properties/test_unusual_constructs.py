"""Every engine and rewrite agrees with the reference semantics on random protocols with unusual constructs.

`FEATURES` in `declarations.py` lists those constructs. An engine may refuse one, but must never misread it.
"""

import re
from contextlib import suppress
from dataclasses import replace
from itertools import product
from random import Random

import pytest

from oneleader import api
from oneleader.modelcheck.analysis.reductions import ALL, Reductions, compute_reductions
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.engine import NumberOverflowError, build_explorer
from oneleader.modelcheck.native.states.state_layout import UnsupportedModelError
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.transitions.initial import initial_view
from oneleader.modelcheck.proof.trusted.rewrites.counter_sets import Rewriting, rewrite_counters
from oneleader.modelcheck.proof.trusted.rewrites.majorities import declare_majorities
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import find_counters
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.semantics.properties import is_hit_in_state, is_hit_in_step, list_checked_properties
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.lowering.clock_limits import UnsupportedTimingError
from oneleader.spec.protocol import OnStart
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import NAT
from tests.compiler import needs_compiler
from tests.modelcheck.proof.bmc.test_search import compare_violations
from tests.modelcheck.proof.controls_support import has_refuted_instance, prove_as_written
from tests.modelcheck.proof.invariants.counters import specs
from tests.modelcheck.proof.trusted.rewrites.test_counter_sets import walk_together
from tests.properties import protocols, relation_support
from tests.properties.declarations import Tape
from tests.properties.engines_support import everything, lengths
from tests.properties.expressions import Around, Expressions, Spot
from tests.properties.relation_support import Encoded, for_any_number, states_of

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

DEPTH = 3


def draw_tape(seed: int) -> bytes:
    return Random(seed).randbytes(4 * Tape.LENGTH)


def draw_text(seed: int) -> str:
    return protocols.text_of(draw_tape(seed), timed=seed % 5 == 0, wide=True)


def draw(seed: int) -> Encoded | None:
    """Return a protocol in the setting that the prover uses, or None if it is not well typed."""
    found = relation_support.encoded(draw_tape(seed), seed, wide=True)
    if found is None:
        return None
    setting = replace(found.setting, spells_out=True)
    return Encoded(setting, seed, setting)


def replace_parts(found: Encoded, **parts) -> Encoded:
    setting = replace(found.setting, protocol=replace(found.setting.protocol, **parts))
    return Encoded(setting, found.seed, setting)


# Each comparison returns whether it has compared anything -------------------------------------------------------------


def compare_native_search(seed: int) -> bool:
    with suppress(SpecError, UnsupportedTimingError, UnsupportedModelError, NumberOverflowError):
        model = protocols.bounded(text := draw_text(seed))
        if model is None or (start := take_initial_step(model)).state is None or start.beyond:
            return False
        expected = PythonSearch(model, Limits(max_depth=DEPTH, stop_at_violation=False)).run()
        for reductions in (Reductions(), compute_reductions(model, ALL)):
            outcome = everything(build_explorer(model, reductions), max_depth=DEPTH)
            assert (lengths(outcome), outcome.covered) == (lengths(expected), expected.covered), text
            if not reductions.names:
                assert (outcome.levels, outcome.steps) == (expected.levels, expected.steps), text
                assert outcome.reached == expected.reached, text
        return True
    return False


def compare_formulas(found: Encoded) -> bool:
    with suppress(UnprovableError):
        relation_support.compare_initial_state(found)
        for state in states_of(found, 2):
            relation_support.compared(found, state)
        relation_support.compare_state_properties(found)
        relation_support.compare_step_properties(found)
        return True
    return False


def compare_formulas_for_fixed_size(seed: int) -> bool:
    return (found := draw(seed)) is not None and compare_formulas(found)


def compare_formulas_for_any_size(seed: int) -> bool:
    """Leave out the parts that the encoding refuses, of which most protocols have some."""

    def is_supported(**parts) -> bool:
        anyone = for_any_number(replace_parts(found, **{"handlers": (), "leader": None, **parts}))
        with suppress(UnprovableError):
            return bool(initial_view(anyone.meant)) and anyone.units is not None
        return False

    if (found := draw(seed)) is None:
        return False
    protocol = found.setting.protocol
    handlers = tuple(handler for handler in protocol.handlers if is_supported(handlers=(handler,)))
    if not is_supported(handlers=handlers, leader=protocol.leader):
        found = replace_parts(found, leader=None, properties=())
    return compare_formulas(for_any_number(replace_parts(found, handlers=handlers)))


def compare_bounded_search(seed: int) -> bool:
    with suppress(SpecError, UnsupportedTimingError, UnprovableError):
        compare_violations(check(Source("drawn.elect", draw_text(seed)))[0], DEPTH, 100)
        return True
    return False


def compare_rewritten_majorities(seed: int) -> bool:
    if (found := draw(seed)) is None:
        return False
    protocol = found.setting.protocol
    if (rewritten := declare_majorities(protocol)) is protocol:
        return False
    for size in (1, 2, 3, 4):
        sizes = (size,) * len(protocol.kinds)
        old, new = (Setting(spec, sizes, spec.network, ()) for spec in (protocol, rewritten))
        states = states_of(Encoded(old, seed, old), 2)
        assert describe_states(old.model, states, protocol) == describe_states(new.model, states, protocol), found
    return True


def describe_states(model, states, protocol):
    """Return the successors of some states, and the declared properties that they and their pairs violate."""
    claims = [item for item in list_checked_properties(model) if item.declared is not None]
    return (
        [[(item.step, item.state) for item in list_successors(model, state)] for state in states],
        [is_hit_in_state(model, item, state) for item, state in product(claims, states) if not item.in_step],
        [is_hit_in_step(model, item, *pair) for item in claims if item.in_step for pair in product(states, repeat=2)],
    )


def compare_proofs_of_handlers(seed: int) -> bool:
    """Check that a handler that fails in some well-typed state is not proved, which also tests the printed formulas."""
    if (found := draw(seed)) is None:
        return False
    is_compared = False
    # Without checks, a proof for a fixed size gives every process type that size.
    size = max(found.model.sizes)
    setting = replace(found.setting, sizes=(size,) * len(found.model.sizes))
    found = Encoded(setting, seed, setting)
    states = states_of(found, 6)
    for handler in found.setting.protocol.handlers:
        alone = replace_parts(found, handlers=(handler,), leader=None, properties=(), checks=(), faults=())
        steps = (step for state in states for step in list_successors(alone.model, state))
        if not isinstance(handler.event, OnStart) and any(step.state is None for step in steps):
            proof = prove(alone.setting.protocol, ProofOptions((None,), search=False, seconds=0.1))
            assert not proof.proved, (found, handler.span.line)
            assert not prove_as_written(alone.setting.protocol, size, 5.0).proved, (found, handler.span.line)
            is_compared = is_compared or has_refuted_instance(proof, size)
    return is_compared


def compare_rewritten_counter(seed: int) -> bool:
    """Add random tests of the counter to an election, either in an action or right after the increment."""
    choose = Tape(draw_tape(seed), wide=True)
    text = choose.pick([specs.ONE_REQUEST, specs.WITHOUT_OWN_VOTE, specs.SMALL_RANGE, specs.COUNTDOWN, specs.PENDING])
    spot = Spot(Around({"node": {"votes": NAT, "term": NAT}}, frozenset(), {"node": ()}), "node")
    conditions = (Expressions(choose).condition(spot, choose.number(0, 2)).text for _ in range(12))
    probe = "".join(f"    if {test}: seen := not seen\n" for test in conditions if "votes" in test) or "    pass\n"
    text = specs.edit(text, ("    votes: ", "    seen: bool = false\n    votes: "))
    if choose.chance(50):
        text = re.sub(r"(?<=count_vote\(\):\n)(.*\n)", rf"\1{probe}", text)
    protocol = api.parse(text := f"{text}action probe:\n{probe}")
    counters = find_counters(protocol)
    if len(counters) != 1 or rewrite_counters(protocol, Rewriting(counters, ())) is None:
        return False
    assert walk_together(text, choose.number(2, 3), is_lemma=False)[1] == 0, text
    return True


# The tests ------------------------------------------------------------------------------------------------------------

SEED_COUNTS = {
    compare_native_search: (4, 60),
    compare_formulas_for_fixed_size: (8, 60),
    compare_formulas_for_any_size: (12, 100),
    compare_bounded_search: (4, 50),
    compare_rewritten_majorities: (12, 60),
    compare_proofs_of_handlers: (3, 12),
    compare_rewritten_counter: (3, 10),
}
"""The number of seeds for each comparison in the fast tests, and the number of further ones in the slow tests."""


def iter_cases():
    for compare, (fast, slow) in SEED_COUNTS.items():
        name = compare.__name__.removeprefix("compare_")
        marks = [needs_compiler] if compare is compare_native_search else []
        yield pytest.param(compare, range(fast), id=name, marks=marks)
        yield pytest.param(compare, range(fast, fast + slow), id=f"{name}-many", marks=marks)


@pytest.mark.gate_cases("native_search", "bounded_search", "rewritten_majorities-many", "proofs_of_handlers")
@pytest.mark.parametrize(("compare", "seeds"), list(iter_cases()))
def test_result_matches_reference(compare, seeds):
    compared = sum(map(compare, seeds))
    assert 5 * compared >= len(seeds), "too many protocols were refused"
