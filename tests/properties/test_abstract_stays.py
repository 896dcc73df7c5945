"""If the over-approximation says that a `stays` holds for a random protocol, so does the exact search."""

from dataclasses import replace
from random import Random

import pytest
from hypothesis import HealthCheck, Phase, assume, event, given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.models.model_preparation import reads_leader_history
from oneleader.modelcheck.liveness.searches.stays import check_stays
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import PropertyKind
from tests.compiler import needs_compiler
from tests.modelcheck.liveness.searches.stays_support import approximate, list_cases
from tests.properties.protocols import timed_models
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
drawn = settings(max_examples=examples(6), deadline=None, suppress_health_check=HealthCheck, phases=[Phase.generate])

GUARDS = ("true", "mark", "not mark", "role == leading", "role == following", "count == 1", "count == 0")
EFFECTS = ("mark := true", "mark := false", "count := 1", "reset patience", "stop patience", "pass")
RETIRE = "if role == leading: role := retired"


def draw_election(rng):
    """Return a small election with random handlers. Arbitrary protocols rarely have a leader that faults depose."""

    def draw(head, *effects):
        statements = rng.choice(effects), rng.choice(EFFECTS)
        return f"{head} if {rng.choice(GUARDS)}:" + "".join(f"\n    {line}" for line in statements)

    return f"""protocol drawn
process node:
    durable role: idle | following | leading | retired = idle
    durable count: int 0..1 = 0
    mark: bool = false
    timer beat: {rng.choice(("20 ms", "20 ms", "30 ms"))}
    timer patience: {rng.choice(("30 ms", "40 ms", "50 ms", "40 ms .. 50 ms"))}
message alive()
message reply()
message complain()
faults: {rng.choice(("restart", "crash", "disk loss", "restart up to 1"))}
on start:
    reset patience
    if role != idle and {rng.choice(GUARDS)}: {rng.choice(("broadcast complain()", *EFFECTS))}
on timeout patience if role == idle:
    role := leading
    broadcast alive()
    reset beat
{draw("on timeout patience", "broadcast complain()", "broadcast complain()", RETIRE, "count := 1")}
on timeout beat if role == leading:
    broadcast alive()
    reset beat
on alive() from peer if role != leading:
    role := following
    reset patience
    if {rng.choice(GUARDS)}: send reply() to peer
{draw("on reply() from peer", "reset patience", "pass")}
{draw("on complain() from peer", RETIRE, RETIRE, "send reply() to peer")}
{draw(rng.choice(("input call()", "action act")), "count := 1", "mark := true")}
stays keeps with a quorum within 10 ms: role == leading{rng.choice(("", "", " and not mark", " and count == 0"))}
check quick: 3 nodes
"""


def draw_contest(rng):
    """Return a protocol whose elections may go on at every bound. Timers, actions and messages may end them."""
    guards = ("true", "mark", "not mark", "term >= 2", "term >= 2", "term == 2")
    effects = ("term := term + 1", "mark := not mark", "reset short", "reset long", "stop short", "broadcast ping()")
    heads = ("on timeout short", "on timeout long", "action first", "action second", "on ping() from peer")
    winner, handlers = rng.choice(heads), []
    for head in heads:
        lines = rng.sample(effects[:-1] if "ping" in head else effects, 2)
        lines += [f"if {rng.choice(guards[3:])}: win()"] if head == winner else []
        guard = "true" if "timeout" in head else rng.choice(guards)
        handlers.append(f"{head} if mode == restless and {guard}:" + "".join(f"\n    {line}" for line in lines))
    return f"""protocol drawn
process node:
    mode: fresh | calm | restless = fresh
    mark: bool = false
    term: nat = 0
    timer short: 10 ms
    timer long: {rng.choice(("10 ms", "30 ms"))}
message ping()
procedure win():
    mode := calm
    stop short
    stop long
action settle if mode == fresh: win()
action stir if mode == fresh:
    mode := restless
    reset short
    reset long
{chr(10).join(handlers)}
define quorum(s: set of node): size(s) >= 1
stays keeps with a quorum within 10 ms: mode == calm
check quick: {rng.choice(("1 node", "2 nodes"))}, term <= 1
"""


def compare(model, claim):
    result = approximate(model, claim)
    event("falls back" if result is None else "holds")
    if result is not None:
        exact = check_stays(model, claim, Limits(max_graph_states=200_000))
        assume(exact.stopped is None)
        assert result.holds
        assert exact.holds


@settings(drawn, max_examples=examples(20))
@given(st.integers(0, 2**32))
def test_abstraction_is_sound_for_random_elections(seed):
    compare(*list_cases(draw_election(Random(seed)))[0])


@drawn
@given(st.integers(0, 2**32))
def test_abstraction_is_sound_for_random_contests(seed):
    compare(*list_cases(draw_contest(Random(seed)))[0])


@drawn
@given(timed_models(300))
def test_abstraction_is_sound_for_random_protocols(found):
    written = found.model.protocol.written
    claims = [item for item in written.properties if item.about is not None and item.kind is PropertyKind.SAFETY]
    claims = [item for item in claims if not reads_leader_history(written, item)]
    assume(claims)
    for claim in claims[:2]:
        asked = replace(claim, kind=PropertyKind.STAYS, quorum_of=claim.about, within=written.timing.tick)
        try:
            compare(found.model, asked)
        except SpecError:  # Some constructs cannot be combined with a bounded delay.
            assume(False)
