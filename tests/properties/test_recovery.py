"""Recovery proofs, compared with the reference semantics on random protocols."""

from dataclasses import replace
from functools import cache
from itertools import product

import pytest
from hypothesis import HealthCheck, Phase, assume, event, given, settings
from hypothesis import strategies as st

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.reference.recovers import crash_and_heal
from oneleader.modelcheck.liveness.searches.recovers import check_recovers
from oneleader.modelcheck.proof.search.recovery.bounded import prove_recovers
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import raw_to_term, state_to_cells
from oneleader.modelcheck.proof.trusted.encode.logic import conjunction, equal, negation, truth
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.recovery.concrete_rounds import ConcreteRounds
from oneleader.modelcheck.proof.trusted.recovery.rounds import SymbolicRounds
from oneleader.modelcheck.proof.trusted.recovery.schedule import find_unsupported, list_callable_inputs
from oneleader.modelcheck.proof.trusted.recovery.smtlib import write_query
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, z3_values
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.spec.protocol import Property, PropertyKind
from tests.properties.protocols import in_full, texts
from tests.support.profiles import examples

pytestmark = pytest.mark.slow

random_cases = settings(
    max_examples=examples(60), suppress_health_check=list(HealthCheck), phases=[Phase.explicit, Phase.generate]
)


load = cache(api.load)


def is_supported(explored):
    return explored is not None and not find_unsupported(explored.model.protocol, explored.model.network)


supported_models = (
    texts().filter(lambda text: text.count("\nprocess ") == 1).map(lambda text: in_full(text, 300)).filter(is_supported)
)


@random_cases
@given(supported_models, st.data())
def test_symbolic_rounds_match_the_reference_on_random_protocols(explored, data):
    compare_random_schedule(explored.model, data.draw(st.sampled_from(list(explored.graph.successors))), data)


@random_cases
@given(st.sampled_from(["raft", "production", "prevote", "paxos", "witness"]), st.integers(3, 4), st.data())
def test_symbolic_rounds_match_the_reference_on_built_in_specs(name, size, data):
    protocol = load(name)
    model = build_model(protocol, protocol.checks[0].rows[0], (size,), Options())
    state = take_initial_step(model).state
    for _ in range(data.draw(st.integers(0, 15))):
        state = data.draw(
            st.sampled_from([step.state for step in list_successors(model, state) if step.state is not None])
        )
    compare_random_schedule(model, state, data)


def compare_random_schedule(model, state, data):
    (size,) = model.sizes
    up = [number for number, process in enumerate(state.processes[0]) if process.up]
    assume(up)
    side = sorted(data.draw(st.sets(st.sampled_from(up), min_size=1)))
    coordinator = data.draw(st.sampled_from(side))
    setting = Setting(model.protocol, model.sizes, model.network, model.faults)
    processes = setting.processes[model.protocol.kinds[0].name]
    try:
        symbolic = SymbolicRounds(setting, lambda process: truth(processes.index(process) in side))
    except UnprovableError:
        assume(False)

    def describe(view, concrete):
        cells = state_to_cells(symbolic.setting, concrete._replace(spent=(), sides=()))
        for symbol in symbolic.process_symbols:
            declared = symbolic.setting.symbols[symbol]
            for numbers in product(range(size), repeat=len(declared.arguments)):
                if cells.get((f"{symbol}.given", numbers), True):  # an empty option can hold anything
                    value = raw_to_term(setting, cells[symbol, numbers], declared.result)
                    yield equal(view(symbol, tuple(processes[number] for number in numbers)), value)

    concrete = ConcreteRounds(model, side, list_callable_inputs(model.protocol))
    start = crash_and_heal(model, state, [name for name in model.names[0] if name.number not in side])
    current, mail, schedule = start.processes[0], frozenset(), ()
    for _ in range(7):
        rounds = list(concrete.list_rounds(mail, coordinator))
        effective = [step for step in rounds if concrete.run(current, mail, step, coordinator) != (current, mail)]
        if rounds := rounds + 5 * effective:
            schedule += (data.draw(st.sampled_from(rounds)),)
            current, mail = concrete.run(current, mail, schedule[-1], coordinator)
    event(f"changed: {current != start.processes[0]}")
    after = describe(symbolic.run(schedule, processes[coordinator]), start._replace(processes=(current,)))
    formulas = [*describe(symbolic.before, state), negation(conjunction(after))]
    assert z3_values(write_query(symbolic.setting, "", formulas), 120)[0] == UNSAT, schedule


def test_proved_goal_has_no_dead_end():
    outcomes = set()
    compare_random_goal(outcomes)
    assert outcomes == {True, False}


@random_cases
@given(supported_models, st.data())
def compare_random_goal(outcomes, explored, data):
    protocol = explored.model.protocol
    conditions = [claim for claim in protocol.properties if claim.kind is not PropertyKind.STEP]
    assume(conditions)
    condition = data.draw(st.sampled_from(conditions))
    kind = data.draw(st.sampled_from([None, protocol.kinds[0].name]))
    claim = Property(
        PropertyKind.RECOVERS,
        "goal",
        "",
        condition.about,
        condition.expression,
        quorum_of=kind,
        one_is_enough=bool(kind),
    )
    model = replace(explored.model, protocol=replace(protocol, properties=(claim,)))
    is_proved = prove_recovers(model, claim, assumes_bounds=data.draw(st.booleans()))
    event(f"proved: {is_proved}")
    outcomes.add(is_proved)
    if is_proved:
        assert not check_recovers(model, claim, Limits(), native=False).is_violated
