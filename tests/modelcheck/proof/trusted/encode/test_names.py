"""The name of a process type changes no verdict, even if the encoding uses the same word for its own symbols."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.bmc.search import BmcStatus, Limits, search
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.grounding.matching import instantiate_quantifiers
from oneleader.modelcheck.proof.trusted.encode.setting import fresh_variable
from oneleader.modelcheck.proof.trusted.scope import make_proof_setting, resolve_assumptions
from oneleader.modelcheck.traces.trace import is_behaviour

GREETING = """protocol names
process {kind}:
    durable is_greeted: bool = false
    timer retry: 1 s
message greet(is_polite: bool)
on start: reset retry
on timeout retry:
    choose other in {kind}
    send greet(true) to other
on greet(is_polite) from sender: is_greeted := is_polite
network: loss
faults: crash, partition
invariant polite: forall greet(is_polite) from a to b: is_polite
step stays_greeted: is_greeted implies next(is_greeted)
"""


def build_setting(text):
    protocol = api.parse(text)
    return make_proof_setting(protocol, (2,), resolve_assumptions(protocol))


@pytest.mark.parametrize("kind", ["chosen", "sent", "end"])
def test_safety_is_proved(kind):
    assert prove(api.parse(GREETING.format(kind=kind)), ProofOptions((2, None), search=False)).proved


@pytest.mark.parametrize("kind", ["chosen", "sent", "end", "with", "value"])
def test_bounded_search_finds_the_shortest_violation(kind):
    text = GREETING.format(kind=kind) + "safety claim: is_greeted implies up(self) or armed(retry)\n"
    outcome = search(build_setting(text), Limits(depth=4))
    assert outcome.ended is BmcStatus.VIOLATED
    assert len(outcome.trace) == 3
    assert is_behaviour(outcome.trace)


def test_witness_is_not_named_like_a_process():
    setting = build_setting(GREETING.format(kind="some"))
    tokens = fresh_variable("x", logic.NUMBER), fresh_variable("y", logic.NUMBER)
    first = setting.processes["some"][0]
    formula = logic.exists(tokens, logic.conjunction(logic.apply("led", logic.BOOL, first, token) for token in tokens))
    ((instance,), _) = instantiate_quantifiers(setting, [formula], [])
    assert len({argument.name for part in instance.arguments for argument in part.arguments}) == 3
