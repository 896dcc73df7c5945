"""On random specs whose order is accepted, the sorted runs reach every state that the reference semantics reaches."""

from collections import Counter
from dataclasses import replace
from itertools import product
from random import Random

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.search.attempts import make_setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import parse_order
from oneleader.modelcheck.proof.trusted.encoding_check.compare import compare_sorted_steps
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.modelcheck.semantics.model import Packet
from oneleader.modelcheck.semantics.reference import iter_deliveries, list_successors, take_initial_step

pytestmark = pytest.mark.slow

MAX_STATES = 1500
VARIABLES = ("term", "epoch", "x", "y")
FAULTS = ("", "", "faults: restart up to 1", "faults: crash up to 1", "faults: partition", "faults: disk loss up to 1")


def make_spec(rng):
    """Return the text of a spec, and an order that is often valid for it."""

    def pick(*items):
        return rng.choice(items)

    def rarely(text, usual="pass"):
        return text if rng.random() < 0.15 else usual

    def change(name):
        return pick(f"{name} := true", f"{name} := not {name}", "pass")

    def guard(clock, name):
        return pick(name, f"not {name}", f"not {name}", f"{clock} == 0", f"{clock} == 1", f"{clock} <= 1")

    def compare(clock):
        return f"t {pick('<', '<=', '==', '>=', '>', '!=')} {clock}"

    is_layered = rng.random() < 0.35
    clock, flag = ("epoch", "y") if is_layered else ("term", pick("x", "y"))
    text = f"""protocol sample
process node:
    durable term: nat = 0
    durable epoch: nat = 0
    {pick("", "durable ")}x: bool = false
    durable y: bool = false
message a(t: nat)
message b({"t: nat" if is_layered else ""})
network: loss, duplication, reordering
{pick(*FAULTS)}
on start:
    {rarely("broadcast a(1)", pick("pass", "pass", "x := true"))}
action advance if term < 1 and {guard("term", "x")}:
    term := term + 1
    {change("x")}
    broadcast a({rarely("0", "term")})
on a(t) from peer if {compare("term")} and {guard("term", "x")}:
    {pick("term := max(term, t)", "pass")}
    {change("x")}
    {rarely("y := true") if is_layered else "send b() to peer"}
on b({"t" if is_layered else ""}) from peer if {compare(clock) if is_layered else "true"} and {guard(clock, flag)}:
    {pick("epoch := max(epoch, t)", "pass") if is_layered else "pass"}
    {flag} := true
action other if {guard(clock, "y")} and {clock} < 1:
    {pick(f"{clock} := {clock} + 1", "pass")}
    {"broadcast b(epoch)" if is_layered else change("y")}
"""
    rest = "layer=node.epoch:epoch,y stamp=b:0" if is_layered else pick("reply=b", "reply=b", "")
    return text, f"sorted-runs clock=node.term stamp=a:0 {rest}".strip()


def explore(start, step):
    """Return the reachable states, or None if there are too many."""
    seen, waiting = {start}, [start]
    while waiting and len(seen) <= MAX_STATES:
        fresh = set(step(waiting.pop())) - seen
        seen |= fresh
        waiting += fresh
    return None if waiting else seen


def iter_sorted_successors(model, order, state):
    """Yield the states after the steps of a sorted run, as the argument for the rule defines them."""
    clocks = [VARIABLES.index(clock.variable) for clock in order.all_clocks]
    highest = max(process.values[at] for process in state.processes[0] for at in clocks)

    def read_key(successor):
        step = successor.step
        name = step.name if step.packet is None else step.packet.message
        return successor.state.processes[0][step.process.number].values[bool(order.layers) and name in ("b", "other")]

    for successor in list_successors(model, state):
        if successor.step.process is not None and read_key(successor) >= highest:
            yield successor.state
    for message in model.protocol.messages:
        payloads = [] if message.name in order.replies else product((0, 1), repeat=len(message.parameters))
        for payload, sender, receiver in product(payloads, *[model.names[0]] * 2):
            packet = Packet(message.name, sender, receiver, payload)
            for _, take in iter_deliveries(model, state._replace(packets=frozenset([packet]))):
                after = take()
                key = read_key(after)
                if key >= highest and (order.find_stamp(message.name) is None or payload[0] > key):
                    yield after.state._replace(packets=state.packets | set(after.sent))


def judge(seed):
    """Return whether the conditions accept the order of a random spec, and whether it loses a state."""
    text, entry = make_spec(Random(seed))
    protocol, order = api.parse(text), parse_order(entry)
    setting = make_setting(protocol, 2, resolve_assumptions(protocol))
    model = setting.model
    start = take_initial_step(model).state
    every = explore(start, lambda state: (item.state for item in list_successors(model, state)))
    in_order = every and explore(start, lambda state: iter_sorted_successors(model, order, state))
    if not in_order:
        return None
    is_accepted = discharge({2: setting}, (entry,), 600.0, RunContext(jobs=1))[0].proved
    if is_accepted:
        compare_sorted_steps(replace(setting, quantified=True), order)
    return is_accepted, not {state._replace(sides=()) for state in every} <= in_order


@pytest.mark.parametrize(
    "seeds", [range(40), pytest.param(range(40, 600), marks=pytest.mark.exhaustive)], ids=["few", "many"]
)
def test_accepted_order_loses_no_state(seeds):
    outcomes = {seed: judge(seed) for seed in seeds}
    assert [seed for seed, outcome in outcomes.items() if outcome == (True, True)] == []
    counts = Counter(outcomes.values())
    assert counts[True, False] >= len(seeds) // 4
    assert counts[False, True] > 0
