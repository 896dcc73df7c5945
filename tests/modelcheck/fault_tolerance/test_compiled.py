"""What a cluster survives: the compiled model against the reference semantics, on shipped and broken specs."""

from dataclasses import replace
from itertools import pairwise
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.reference import ReferenceEngine
from oneleader.modelcheck.fault_tolerance.scenarios import (
    Answer,
    describe_scenario,
    iter_crash_scenarios,
    iter_partition_scenarios,
    permute_sides,
)
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec.typechecking.overrides import parse_faults
from tests.cli.elections import BROKEN
from tests.compiler import needs_compiler
from tests.modelcheck.fault_tolerance.reference_support import spec

pytestmark = [pytest.mark.slow, needs_compiler]

CASES = [
    ("protocols/raft", "2 nodes, term <= 2"),
    ("protocols/raft", "3 nodes, term <= 1"),
    ("protocols/ring", "3 nodes, channel <= 1"),
    ("broken/half_is_enough", "2 nodes, term <= 1"),
    ("broken/bully", "2 nodes, term <= 1"),
    pytest.param("broken/takeover", "2 nodes, term <= 1"),
    ("protocols/raft", "4 nodes, term <= 1"),
    ("broken/wiped_disk", "3 nodes, term <= 1"),
    pytest.param("protocols/lock_service", "2 clients, 1 lock_service, 1 storage, last_token <= 1, channel <= 1"),
]


@pytest.mark.exhaustive_cases(
    "broken/wiped_disk-3 nodes, term <= 1",
    "protocols/lock_service-2 clients, 1 lock_service, 1 storage, last_token <= 1, channel <= 1",
    "protocols/raft-4 nodes, term <= 1",
)
@pytest.mark.parametrize(("name", "row"), CASES)
def test_native_engine_matches_reference(name: str, row: str) -> None:
    protocol, bounds = spec(name, row)
    sizes = bounds.sizes[0]
    reference = ReferenceEngine(protocol, bounds)
    seen = set()
    with NativeEngine(protocol, bounds) as native:
        for scenario in dict.fromkeys(
            [*iter_crash_scenarios(protocol, sizes), *iter_partition_scenarios(protocol, sizes)]
        ):
            expected, found = reference(protocol, sizes, scenario), native(protocol, sizes, scenario)
            said = describe_scenario(protocol, scenario)
            assert (said, found.answer, found.winners) == (said, expected.answer, expected.winners)
            seen.add(found.answer)
    assert len(seen) > 1


def test_time_limit_gives_unknown() -> None:
    protocol, bounds = spec("protocols/raft", "5 nodes, term <= 3")
    scenario = next(iter_crash_scenarios(protocol, (5,)))
    with NativeEngine(protocol, bounds, seconds=0.01) as native:
        found = native(protocol, (5,), scenario)
        again = native(protocol, (5,), scenario)
    assert (found.answer, found.reason) == (Answer.UNKNOWN, "the time limit of 0.01 s was reached")
    assert (again.answer, again.reason) == (Answer.UNKNOWN, "the time limit of 0.01 s was reached")


def test_state_limit_gives_unknown_deterministically() -> None:
    protocol, bounds = spec("protocols/raft", "3 nodes, term <= 1")
    with NativeEngine(protocol, bounds, states=100) as native:
        found = [native(protocol, (3,), scenario) for scenario in iter_crash_scenarios(protocol, (3,))]
    assert [one.answer for one in found] == [Answer.SURVIVES, Answer.UNKNOWN, Answer.DOES_NOT, Answer.DOES_NOT]
    assert found[1].reason == "the limit of 100 states was reached"


def test_permute_sides_permutes_only_symmetric_processes() -> None:
    protocol, bounds = spec("protocols/raft", "3 nodes, term <= 1")
    names = (tuple(Name("node", n) for n in range(3)),)
    two, one = frozenset(names[0][:2]), frozenset(names[0][2:])
    found = set(permute_sides(protocol, names, (two, one)))
    assert len(found) == 3
    assert all(a | b == set(names[0]) for a, b in found)
    ordered, _ = spec("protocols/ring", "3 nodes, channel <= 1")
    assert list(permute_sides(ordered, names, (two, one))) == [(two, one)]
    assert bounds.sizes == ((3,),)


def test_fault_tolerance_is_monotonic_in_live_nodes() -> None:
    protocol, bounds = spec("protocols/raft", "5 nodes, term <= 1")
    order = [Answer.DOES_NOT, Answer.UNKNOWN, Answer.KEEPS, Answer.SURVIVES]
    with NativeEngine(protocol, bounds) as native:
        found = [
            order.index(native(protocol, (5,), scenario).answer) for scenario in iter_crash_scenarios(protocol, (5,))
        ]
    assert all(one >= other for one, other in pairwise(found))
    assert [order[i] for i in found] == [*[Answer.SURVIVES] * 3, *[Answer.DOES_NOT] * 3]


def test_native_engine_matches_reference_with_crash_faults() -> None:
    protocol, bounds = spec("protocols/raft", "3 nodes, term <= 1")
    crashing = replace(protocol, faults=parse_faults("crash up to 1", protocol, "test"))
    reference = ReferenceEngine(crashing, bounds)
    with NativeEngine(crashing, bounds) as native:
        for scenario in [*iter_crash_scenarios(crashing, (3,))][:2]:
            assert native(crashing, (3,), scenario).answer is reference(crashing, (3,), scenario).answer


def test_crashed_node_keeps_its_weight() -> None:
    protocol = api.load(Path(__file__).with_name("heavy.elect"))
    single = [scenario for scenario in iter_crash_scenarios(protocol, (3,)) if len(scenario.down) == 1]
    with NativeEngine(protocol, protocol.checks[0].rows[0], given=((("node", "weight"), (2, 1, 1)),)) as native:
        assert [native(protocol, (3,), case).answer is Answer.SURVIVES for case in single] == [False, True, True]


@pytest.mark.parametrize("loss", ["loss, ", ""])
def test_election_needs_no_message_that_can_be_lost(loss):
    protocol = api.parse(BROKEN["lost-message"].replace("network: loss, ", f"network: {loss}"))
    row = replace(protocol.checks[0].rows[0], sizes=((2,),))
    scenario = next(iter_crash_scenarios(protocol, (2,)))
    with NativeEngine(protocol, row) as native:
        answers = [engine(protocol, (2,), scenario).answer for engine in (native, ReferenceEngine(protocol, row))]
    assert [answer is Answer.DOES_NOT for answer in answers] == [bool(loss)] * 2
