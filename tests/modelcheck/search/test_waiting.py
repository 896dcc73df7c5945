"""A message that waits stays where it is, and what is behind it in a queue with it."""

import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

TEXT = """protocol p
process client:
    sent: bool = false
process server:
    ready: bool = false
    first: int 0..2 = 0
    second: int 0..2 = 0
message ask(i: int 1..2) from client to server
network: reliable
action begin at client if not sent:
    sent := true
    for s in server:
        send ask(1) to s
    for s in server:
        send ask(2) to s
action get_ready at server if not ready: ready := true
on ask(i) from c if not ready and i == 1: wait
on ask(i) from c if first == 0: first := i
on ask(i) from c: second := i
safety in_order at server: first != 2
safety not_before at server: first != 0 implies ready
reachable both: exists s in server: s.second == 2
check small: 1 client, 1 server, channel <= 2
"""


def verdict(text: str, engine: EngineKind) -> Verdict:
    protocol = check(Source("p", text))[0]
    return run_check(protocol, protocol.checks[0], Options(choice=EngineOptions(engine=engine)))


@pytest.mark.parametrize("engine", [EngineKind.NATIVE, EngineKind.PYTHON])
def test_waiting_message_blocks_fifo_queue(engine: EngineKind) -> None:
    assert verdict(TEXT, engine).answer is Answer.HOLDS


@pytest.mark.parametrize("engine", [EngineKind.NATIVE, EngineKind.PYTHON])
def test_waiting_message_is_overtaken_with_reordering(engine: EngineKind) -> None:
    found = verdict(TEXT.replace("reliable", "reordering"), engine)
    assert found.answer is Answer.VIOLATED


@pytest.mark.parametrize("network", ["reliable", "loss", "duplication", "reordering", "loss, duplication, reordering"])
def test_engines_count_same_states_and_steps(network: str) -> None:
    text = TEXT.replace("reliable", network).replace("safety", "reachable")
    counts = []
    for engine in (EngineKind.NATIVE, EngineKind.PYTHON):
        outcome = verdict(text, engine).explorations[0].outcome
        assert outcome is not None
        counts.append((outcome.states, outcome.steps))
    assert counts[0] == counts[1]


@pytest.mark.parametrize(
    "wrong",
    [
        "action a at server: wait",
        "on ask(i) from c:\n    if ready:\n        wait",
        "on ask(i) from c:\n    ready := true\n    wait",
        "procedure p() at server: wait",
    ],
)
def test_wait_must_be_sole_statement_of_message_handler(wrong: str) -> None:
    with pytest.raises(SpecError, match="`wait` must be the only statement of a message handler"):
        check(Source("p", f"{TEXT}{wrong}\n"))
