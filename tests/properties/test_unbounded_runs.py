"""No liveness property holds unconditionally if a run without bounds or reductions contradicts it."""

from pathlib import Path

import pytest
from hypothesis import HealthCheck, Phase, assume, event, given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.check import check_liveness, liveness_properties
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.properties.unbounded_runs import DoubtError, ViolationError, refute
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
TESTS = Path(__file__).parent.parent
FAULTS = ("restart up to 1", "crash up to 1", "partition up to 1", "pause up to 1")
PROMISES = ("weak delivery", "weak timeout", "weak recovery", "weak action")
STEPS = 3_000


def draw_spec(rng):
    """Return a spec in which a client asks a server, so that its property depends on messages and timers."""

    def maybe(text, share=0.5):
        return text if rng.random() < share else ""

    def draw_lines(*options):
        return "".join(f"    {line}\n" for line in options if rng.random() < 0.25)

    kind = rng.choice(("leads_to", "deadline", "stays", "quorum"))
    is_timed = kind == "deadline" or rng.random() < 0.75
    faults = [fault for fault in FAULTS if rng.random() < 0.25]
    fairness = ["eventually calm"] * (rng.random() < 0.85) + [item for item in PROMISES if rng.random() < 0.75]
    premise = rng.choice(("true", "exists c in client: c.odd"))
    claim = {
        "leads_to": f"leads_to p: {premise} ~> exists c in client: c.holds",
        "deadline": f"recovers p within {rng.randint(3, 12)} s: exists c in client: c.holds",
        "stays": "stays p: holds",
        "quorum": "stays p at client with a quorum of server within 1 s: holds",
    }[kind]
    return f"""protocol drawn
process client:
    holds: bool = false
    odd: bool = false
    timer poll: {rng.choice(("1 s", "1 s", "2 s", "1 s .. 2 s"))}
    timer limit: {rng.randint(2, 7)} s
process server:
    {maybe("durable ")}busy: bool = false
    timer rest: {rng.randint(1, 3)} s
message ask(tag: bool) from client to server
message reply(tag: bool) from server to client
message note() from server to client
network: {rng.choice(("loss", "reliable", "reordering", "loss, reordering"))}
{f"faults: {', '.join(faults)}" if faults else ""}
{f"timed: tick 1 s, delay {rng.choice((1, 1, 2, 2, 3, 4))} s" if is_timed else ""}
{f"fairness: {', '.join(fairness)}" if fairness else ""}
on start at client:
    reset poll
    reset limit
on timeout poll:
    broadcast ask(odd)
    reset poll
{draw_lines("odd := not odd", "if not holds: broadcast ask(not odd)")}on timeout limit:
    holds := false
    reset limit
{draw_lines("odd := not odd", "broadcast ask(odd)")}on ask(t) from c{maybe(" if not busy", 0.3)}:
    send reply(t) to c
{draw_lines("busy := true", "reset rest", "send note() to c")}on timeout rest:
    busy := false
{draw_lines("broadcast note()")}on reply(t) from s{maybe(" if t == odd")}:
    holds := true
    reset limit
{draw_lines("reset poll", "odd := not odd")}on note() from s:
    pass
{draw_lines("reset limit", "odd := not odd", "if not holds: broadcast ask(odd)")}
{maybe("action wake at server if busy: busy := false", 0.6)}
{claim}
check small: 1 client, 1 server
"""


def build_model(text):
    protocol, _ = check(Source("p.elect", text))
    return build_models(protocol, protocol.checks[0], Options())[0]


@settings(max_examples=examples(12), deadline=None, suppress_health_check=list(HealthCheck), phases=[Phase.generate])
@given(st.randoms(use_true_random=True).map(draw_spec))
def test_no_unbounded_run_contradicts_a_positive_verdict(text):
    model = build_model(text)
    (claim,) = liveness_properties(model)
    (result,) = check_liveness(model, Limits(memory_bytes=2**27), ALL, native=True, may_abstract=True)
    assume(result.stopped is None)
    event(f"{claim.kind.value}: {result.holds}")
    if result.holds and not result.full_link:
        assert refute(model, claim, STEPS) is None


@pytest.mark.parametrize(
    ("path", "expected"),
    [
        ("properties/arguments/untried_calls/fair_copy.elect", ViolationError),
        ("modelcheck/shortcuts/specs/stays/late_message.elect", ViolationError),
        ("modelcheck/shortcuts/specs/stays/fails_without_quorum.elect", DoubtError),
    ],
)
def test_oracle_refutes_a_property_that_held_wrongly(path, expected):
    model = build_model((TESTS / path).read_text(encoding="utf-8"))
    (claim,) = liveness_properties(model)
    assert isinstance(refute(model, claim, 10_000), expected)
