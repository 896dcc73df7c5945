"""Exports of properties that refer to messages in flight or to earlier leaders."""

import re
from dataclasses import replace

import pytest

from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.murphi.program import export_murphi
from oneleader.addons.export.tla.module import export_tla
from oneleader.modelcheck.evidence.outcome import Limits, Outcome
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.semantics.explore import explore_reachable
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.renaming import count_orbits
from oneleader.spec.protocol import PropertyKind
from oneleader.spec.traversal import walk_nodes
from tests.exported import model_of
from tests.modelcheck.native import models
from tests.modelcheck.native.generation.history_variables_support import KINDS, LOOKS, NETWORKS
from tests.support.rumur import run_rumur
from tests.support.tlc import run_tlc

PAST = """
protocol past
process node:
    durable promised: node? = none
    leads: bool = false
    terms: nat = 0
message ask(number: nat)
message promise(by: node)
network: NETWORK
faults: restart up to 1
action stand if promised == none:
    promised := self
    broadcast ask(terms + 1)
on ask(k) from candidate if promised in {none, candidate}:
    promised := candidate
    terms := k
    send promise(self) to candidate
on promise(who) from voter if promised == self:
    leads := true
action resign if leads:
    leads := false
leader if leads with token terms + 1
safety has_promised: forall n led with t: n.promised == n and t == 1
safety nobody_else: forall n led with t: forall m led with u: n == m
safety true_to_its_name: forall promise(p) from v to c: p == v and v.promised == c
reachable led_once: exists n led with t: not n.leads
reachable led_twice: exists n led with t: exists m led with u: t < u
reachable waiting: exists n led with t: exists promise(p) from v to c: c == n and n.leads and size({p, v, c}) > 1
reachable two_asked: exists ask(k) from a to b: exists ask(n) from c to d: a != c and k + n > 1
check small: 2 nodes, terms <= 1, channel <= 2
"""


def without_violations(text: str) -> str:
    """The same claims as witnesses to look for, all of them in one run; without those that need a leader."""
    lines = [line for line in text.split("\n") if "led with" not in line and not line.startswith("leader")]
    return "\n".join(re.sub(r"^(?:safety|invariant) (\w+): (.*)$", r"reachable \1: not (\2)", line) for line in lines)


def looks(network: str) -> Model:
    of_two = without_violations(LOOKS.replace("NETWORK", network)).replace("crash up to 1", "none")
    return models.model(of_two, (2,), {"term": 1}, 2)


def kinds(network: str) -> Model:
    return models.model(without_violations(KINDS.replace("NETWORK", network)), (2, 1), {}, 2)


CASES = {f"past, {network}": model_of(PAST.replace("NETWORK", network)) for network in NETWORKS}
CASES |= {f"kinds, {network}": kinds(network) for network in ("duplication", "loss, reordering", NETWORKS[-1])}
CASES |= {f"looks, {network}": looks(network) for network in ("loss", "reordering", NETWORKS[-1])}


def run_search(model: Model) -> Outcome:
    return PythonSearch(model, Limits()).run()


def find_missing_witnesses(model: Model, outcome: Outcome) -> set[str]:
    """The `reachable` properties without a witness."""
    wanted = {p.name for p in model.protocol.properties if p.kind is PropertyKind.REACHABLE}
    return wanted - {hit.checked.name for hit in outcome.witnesses}


def without_pairs(model: Model) -> Model:
    """What Murphi can say: where messages are counted, nothing of two that are alike."""
    if model.network.is_growing_set or not model.network.reordering:
        return model
    kept = (p for p in model.protocol.properties if not any(getattr(one, "is_beside", False) for one in walk_nodes(p)))
    return replace(model, protocol=replace(model.protocol, properties=tuple(kept)))


def test_murphi_export_rejects_beside() -> None:
    with pytest.raises(InexpressibleError, match="`beside offer` cannot be exported"):
        export_murphi(CASES["kinds, loss, reordering"], symmetry=False)


@pytest.mark.external("rumur")
@pytest.mark.parametrize("name", CASES)
def test_rumur_finds_the_same_witnesses(name: str) -> None:
    model = without_pairs(CASES[name])
    outcome = run_search(model)
    assert not outcome.violations
    in_queues = not model.network.is_growing_set and not model.network.reordering
    for symmetry in (False, True) if in_queues or "past" in name else (False,):
        result = run_rumur(export_murphi(model, symmetry), symmetry)
        assert not result.violated, result.message
        assert result.states == (
            count_orbits(model, explore_reachable(model).successors) if symmetry else outcome.states
        )
        assert set(result.uncovered) == find_missing_witnesses(model, outcome)


@pytest.mark.external("rumur")
def test_rumur_finds_the_same_shortest_violation() -> None:
    model = models.model(LOOKS.replace("NETWORK", "loss"), (2,), {"term": 1}, 2)
    violations = run_search(model).violations
    result = run_rumur(export_murphi(model))
    assert result.length == violations[0].length
    assert result.violated in {hit.checked.name for hit in violations if hit.length == result.length}


@pytest.mark.external("tlc")
@pytest.mark.parametrize("name", [n for n in CASES if n.split(", ", 1)[1] in ("loss", "reordering", NETWORKS[-1])])
def test_tlc_finds_the_same_witnesses(name: str) -> None:
    model = CASES[name]
    outcome = run_search(model)
    module, configuration = export_tla(model)
    assert run_tlc(module, configuration).states == outcome.states
    for hit in outcome.witnesses:
        asked = f"{configuration}INVARIANT never_{hit.checked.name}\n"
        result = run_tlc(module, asked)
        assert (result.violated, result.length) == (f"never_{hit.checked.name}", hit.length), result.output
    for unwitnessed in find_missing_witnesses(model, outcome):
        assert not run_tlc(module, f"{configuration}INVARIANT never_{unwitnessed}\n").violated


def test_message_properties_have_witnesses_except_known_ones() -> None:
    """Else the comparisons would say little."""
    for text, silent in (("past", {"led_twice"}), ("looks", {"asked_by_who_knows", "granted_once", "behind"})):
        cases = [model for name, model in CASES.items() if name.startswith(text)]
        never = set.intersection(*(find_missing_witnesses(model, run_search(model)) for model in cases))
        assert never == silent
