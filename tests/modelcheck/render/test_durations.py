"""Whether a run of an untimed spec contradicts the declared durations."""

import pytest

from oneleader import api
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.reference import attempt_all_steps, take_initial_step
from oneleader.modelcheck.traces.durations import find_contradiction
from oneleader.modelcheck.traces.trace import Trace

ALARMS = """protocol alarms
process node:
    timer short: {short}
    timer long: 10 s
on start:
    reset short
    reset long
on timeout short: reset short
on timeout long: pass
action snooze: reset short
action cancel: stop short
action idle: pass
faults: {faults}
check quick: 1 node
"""


def play(names: str, short: str, faults: str) -> Trace:
    protocol = api.parse(ALARMS.format(short=short, faults=faults))
    (model,) = build_models(protocol, protocol.checks[0], Options())
    start = state = take_initial_step(model).state
    steps = []
    for name in names.split():
        steps.append(next(s for s in attempt_all_steps(model, state) if name in (s.step.name, s.step.kind.value)))
        state = steps[-1].state
    return Trace(model, start, tuple(steps))


@pytest.mark.parametrize(
    ("names", "short", "faults", "expected"),
    [
        ("long", "4 s", "crash", (1, "long", "short")),
        ("short long", "4 s", "crash", (2, "long", "short")),
        ("short short long", "4 s", "crash", None),
        ("short short short", "4 s", "crash", (3, "short", "long")),
        ("short short short", "3 s .. 4 s", "crash", None),
        ("long", "4 s .. 10 s", "crash", None),
        ("snooze snooze long", "4 s", "crash", None),
        ("idle idle long", "4 s", "crash", (3, "long", "short")),
        ("cancel long", "4 s", "crash", None),
        ("short short crash recover short short", "4 s", "crash", None),
        ("short short crash recover long", "4 s", "crash", (5, "long", "short")),
        ("long", "4 s", "pause", None),
    ],
)
def test_first_impossible_timeout_is_found(
    names: str, short: str, faults: str, expected: tuple[int, str, str] | None
) -> None:
    found = find_contradiction(play(names, short, faults))
    assert (found and (found.step, found.early[1].label, found.overdue[1].label)) == expected
