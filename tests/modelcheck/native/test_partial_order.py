"""Partial order reduction: what only shows where several processes have taken invisible steps, and what it saves."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.analysis.reductions import ALL, steps_commute
from oneleader.modelcheck.native.bindings.engine import build_explorer
from oneleader.spec.protocol import Fault, FaultKind
from tests.compiler import needs_compiler
from tests.modelcheck.native import models
from tests.modelcheck.native.partial_order_support import COUNTING
from tests.properties.engines_support import everything
from tests.properties.partial_order_support import hold_against, reduced_explorer

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

LOOKING = """
reachable unanswered: count == 2 and (exists ask() from a to b: b == self) and forall answer() from a to b: false
reachable answered: count == 0 and exists answer() from a to b: a == self
"""


@pytest.mark.exhaustive_cases("processes")
@pytest.mark.parametrize("more", ["", LOOKING], ids=["processes", "messages"])
def test_por_finds_hits_in_unstored_states(more: str) -> None:
    model = models.model(COUNTING + more, (3,))
    full = everything(build_explorer(model))
    assert {one.name for one in model.protocol.properties} - {hit.checked.name for hit in full.hits} == {"never"}
    assert hold_against(model, full, ALL) < full.states / 10


PARTING = """
protocol parting

process node:
    way: nowhere | left | right = nowhere

process watcher:
    saw: int 0..3 = 0

message went(is_left: bool) from node to watcher

network: loss, duplication, reordering
faults: none

action go_left at node if way == nowhere:
    way := left
    broadcast went(true)

action go_right at node if way == nowhere:
    way := right
    broadcast went(false)

on went(is_left) from somebody if saw == 0 or (saw == 1 and not is_left):
    saw := saw + (if is_left then 1 else 2)

action stumble at watcher if saw == 2:
    assert false

leader at node if way == left with token 0

safety one_way at watcher: saw != 3
step who_is_alone_moves at watcher: next(saw) != saw
"""


def test_por_does_not_mistake_branching_paths_for_cycles() -> None:
    """And a failure that is met on a cycle is found where it is; nobody else's step is judged where there is none."""
    model = models.model(PARTING, (1, 1))
    full = everything(build_explorer(model))
    assert [hit.checked.name for hit in full.hits] == ["failure"]
    hold_against(model, full, ALL)


CLIMBING = """
protocol climbing

process climber:
    height: int 0..4 = 0

process watcher:
    saw: int 0..4 = 0

message stood(height: int 0..4) from climber to watcher

network: loss, duplication, reordering
faults: none

input climb(goal: int 0..4) at climber if goal > height:
    height := goal
    broadcast stood(goal)

on stood(height) from somebody if height == saw + 1:
    saw := height

reachable all_were_stood_on at watcher: saw == 4
safety nobody_is_seen_too_early at watcher: forall c in climber: saw <= c.height
"""


def test_por_keeps_only_path_that_sends_most_messages() -> None:
    """One state for each height, not one for each set of heights on the way."""
    model = models.model(CLIMBING, (1, 1))
    assert hold_against(model, everything(build_explorer(model)), ALL) == 5


WANDERING = """
protocol wandering

process hearer:
    deaf: bool = false
    got: bool = false

process walker:
    x: int 0..4 = 0
    y: int 0..2500 = 0

message noise() from walker to hearer
message early() from walker to hearer
message late() from walker to hearer

network: loss, duplication, reordering
faults: none

action say at walker if x == 0:
    x := 1
    broadcast noise()

action slow at walker if x == 1:
    x := 2
    broadcast early()

input wander(k: int 1..2500) at walker if x == 2:
    x := 3
    y := k
    broadcast noise()

action arrive at walker if x == 1 or y > 0:
    x := 4
    y := 0
    broadcast late()

on noise() from w if not deaf:
    deaf := true

on early() from w:
    got := true

on late() from w:
    got := true

leader at hearer if deaf with token 0

safety never at hearer: not (deaf and exists w in walker: w.x == 4)
"""


def test_subsuming_paths_ignore_dead_or_duplicate_messages() -> None:
    """The walker's graph has room for its ways, but not for a second copy of each with `noise`."""
    model = models.model(WANDERING, (1, 1))
    hold_against(model, everything(build_explorer(model)), ALL)


RESTARTING = """
protocol restarting

faults: restart up to 1

process node:
    durable count: int 0..2 = 0

message hello()

on start:
    broadcast hello()

action tick if count < 2:
    count := count + 1
"""


def test_fault_that_sends_only_dead_messages_is_not_counted() -> None:
    """The reference still has the messages, so the fault does not change its state."""
    assert everything(reduced_explorer(models.model(RESTARTING, (2,)))).states == 1


def test_steps_do_not_commute_with_partitions_or_consumption() -> None:
    model = models.model(COUNTING, (3,))
    assert steps_commute(model)
    assert not steps_commute(replace(model, faults=(Fault(FaultKind.PARTITION),)))
    assert not steps_commute(replace(model, network=replace(model.network, duplication=False)))


UNASKED = """
protocol unasked

process node ordered:
    is_ready: bool = false
    is_leading: bool = false

message ask()

network: loss, duplication, reordering
faults: none

define is_first(): forall n in node: self <= n

action announce if is_first() and not is_leading:
    is_leading := true
    broadcast ask()

action prepare if not is_first():
    is_ready := true

on ask() from sender:
    is_ready := true

leader if is_leading with token 0
"""


@pytest.mark.parametrize("witness", ["exists ask() from a to b: b == self", "exists n led with k: true"])
def test_por_does_not_show_one_process_the_next_step_of_another(witness):
    model = models.model(f"{UNASKED}safety was_asked: is_ready implies {witness}\n", (3,))
    full = everything(build_explorer(model))
    assert [hit.checked.name for hit in full.hits] == ["was_asked"]
    hold_against(model, full, ALL)


ONE_RESTART = """
protocol one_restart

process node ordered:
    durable phase: int 0..2 = 0

network: loss, duplication, reordering
faults: restart up to 1

on start:
    phase := min(phase + 1, 2)

leader if phase == 2 with token 0

reachable two_have_led: phase == 1 and exists a led with k: exists b led with j: a != b
"""


def test_por_does_not_combine_steps_that_need_the_same_counted_fault():
    model = models.model(ONE_RESTART, (3,))
    full = everything(build_explorer(model))
    assert not full.hits
    hold_against(model, full, ALL)
