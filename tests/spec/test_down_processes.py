"""The properties of the shipped specs also hold while a process is down, and has lost its timers."""

from collections.abc import Iterator
from itertools import islice
from random import Random

import pytest

from oneleader import api
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.model import Model, State, StepKind, Successor
from oneleader.modelcheck.semantics.properties import is_hit_in_state, is_hit_in_step, list_checked_properties
from oneleader.modelcheck.semantics.random_runs import walk
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step
from oneleader.spec.builtin import PROTOCOLS, list_builtin_specs
from oneleader.spec.protocol import Fault, FaultKind, Protocol
from oneleader.spec.recipe import apply_recipes, list_recipes
from oneleader.spec.template import new_spec
from tests.paths import ROOT

pytestmark = pytest.mark.slow

FILES = [*list_builtin_specs(PROTOCOLS).values(), *sorted(ROOT.glob("docs/examples/*/*.elect"))]
TEXTS = {
    **{path.stem: path.read_text(encoding="utf-8") for path in FILES},
    **{f"recipe {name}": apply_recipes([name]) for name in list_recipes()},
    "template": new_spec("fresh"),
}
WALKS, STEPS = 3, 40


def list_crashes(protocol: Protocol) -> tuple[Fault, ...]:
    """Let all processes crash, except a server that would lose state because the spec takes it to be reliable."""
    leading = protocol.leader and protocol.leader.kind
    return tuple(
        Fault(FaultKind.CRASH, of=kind.name)
        for kind in protocol.kinds
        if leading in (None, kind.name) or all(variable.durable for variable in kind.variables)
    )


def iter_violations(model: Model) -> Iterator[str]:
    """Yield the properties that a crash violates in any state of some runs without faults."""
    rng = Random(1)

    def propose(state: State) -> Iterator[Successor]:
        offers = [offer for offer in iter_candidate_steps(model, state) if offer.step.kind is not StepKind.CRASH]
        return (offer.taken() for offer in rng.sample(offers, len(offers)))

    start = take_initial_step(model).state
    own = [item for item in list_checked_properties(model) if item.is_violation and item.declared is not None]
    for state in (state for _ in range(WALKS) for state in islice(walk(start, propose), STEPS)):
        for offer in iter_candidate_steps(model, state):
            if offer.step.kind is StepKind.CRASH and (after := offer.taken().state) is not None:
                yield from (
                    item.name
                    for item in own
                    if (
                        is_hit_in_step(model, item, state, after)
                        if item.in_step
                        else is_hit_in_state(model, item, after)
                    )
                )


@pytest.mark.exhaustive_cases(
    "clean_handover",
    "failover",
    "freshest",
    "lease",
    "members",
    "priority",
    "production_members",
    "production_register",
    "reboot_slot",
    "recipe up_to_date",
    "recipe witness",
    "recipe zones",
    "template",
)
@pytest.mark.parametrize("name", TEXTS)
def test_no_property_fails_only_because_a_process_is_down(name: str) -> None:
    protocol = api.parse(TEXTS[name])
    model = build_models(protocol, protocol.checks[0], Options(faults=list_crashes(protocol)))[0]
    assert set(iter_violations(model)) == set()
