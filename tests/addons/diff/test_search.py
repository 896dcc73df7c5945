"""Runs that only one of two protocols has, in small protocols where anybody can see them."""

import pytest

from oneleader.addons.diff import reference
from oneleader.addons.diff.alignment import IncomparableError, align_models, iter_aligned_models
from oneleader.addons.diff.describe import explain_divergence
from oneleader.addons.diff.search import search, search_natively
from oneleader.addons.diff.trace_inclusion import InclusionProblem
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

COUNTING = """protocol counting

process node:
    durable count: int 0..3 = 0
    told: bool = false

message tell(number: int 0..3)

faults: restart

action step if count < 3:
    count := count + 1

action say if count == 3 and not told:
    told := true
    broadcast tell(count)

on tell(number) from other if number > count:
    count := number

leader if told with token 1

check quick: 2 nodes
"""


def protocol(text: str) -> Protocol:
    return check(Source("counting.elect", text))[0]


def edit_spec(old: str, new: str, text: str = COUNTING) -> str:
    assert text.count(old) == 1
    return text.replace(old, new)


def two_of(new: str, *seen: str, old: str = COUNTING) -> InclusionProblem:
    one, other = protocol(new), protocol(old)
    row = one.checks[0].rows[0]
    return align_models(one, other, row, row.sizes[0], Options(), tuple(("node", name) for name in seen))


def lengths(new: str, *seen: str, old: str = COUNTING) -> tuple[int | None, int | None]:
    """Of the shortest run that only the old one has, and that only the new one has, by the reference semantics."""
    problem = two_of(new, *seen, old=old)
    runs = [reference.search(one, Limits()).run for one in (problem.reversed, problem)]
    return tuple(run and run.length for run in runs)  # type: ignore[return-value]


def test_diff_ignores_renamed_variables() -> None:
    renamed = COUNTING.replace("count", "sum").replace("protocol suming", "protocol counting")
    assert lengths(renamed) == (None, None)


def test_hidden_variable_differs_only_once_observable() -> None:
    """It takes one step less to come to 3."""
    quicker = edit_spec("count := count + 1", "count := if count == 1 then 3 else count + 1")
    assert lengths(quicker) == (None, 3)
    assert lengths(quicker, "count") == (2, 2)


def test_spec_with_fewer_behaviours_has_no_extra_run() -> None:
    silent = edit_spec("action say if count == 3 and not told:", "action say if count == 3 and not told and count < 3:")
    assert lengths(silent) == (4, None)
    assert lengths(COUNTING, old=silent) == (None, 4)


def test_lost_durability_differs_only_with_restarts() -> None:
    """A restart is invisible in the spec that keeps its state, until a message reveals the number."""
    volatile = edit_spec("durable count", "count")
    assert lengths(volatile, "count") == (5, 2)
    without = edit_spec("faults: restart", "faults: none", volatile)
    assert lengths(without, "count", old=edit_spec("faults: restart", "faults: none")) == (None, None)


def test_diff_ignores_messages_without_effect() -> None:
    """Nobody has less than 0."""
    chatty = edit_spec("    count := count + 1\n", "    count := count + 1\n    broadcast tell(0)\n")
    assert lengths(chatty) == (None, None)
    telling = edit_spec("    count := count + 1\n", "    count := count + 1\n    broadcast tell(count)\n")
    assert lengths(telling) == (1, 1)


def test_diff_detects_changed_fencing_token() -> None:
    assert lengths(edit_spec("with token 1", "with token 2")) == (4, 4)


def test_diff_detects_different_initial_states() -> None:
    found = reference.search(two_of(edit_spec("told: bool = false", "told: bool = true")), Limits())
    assert found.run is not None and found.run.length == 0
    trace = explain_divergence(found.run, "that", "this")
    assert trace is not None and trace.shows is not None
    assert trace.shows.verdict == "only that has this initial state"


def test_diff_reports_reached_bound_without_a_difference() -> None:
    """The second leaves the bounds where the first does nothing: that may be a difference, or none."""
    text = COUNTING.replace("durable count: int 0..3 = 0", "durable count: nat = 0").replace(
        "2 nodes", "2 nodes, count <= 3"
    )
    text = text.replace("number: int 0..3", "number: nat")
    found = reference.search(two_of(edit_spec("action step if count < 3:", "action step:", text), old=text), Limits())
    assert found.run is None and found.is_complete
    assert found.reached == {"count <= 3"}


def make_unbounded_spec(count: str) -> str:
    text = COUNTING.replace("durable count: int 0..3 = 0", "durable count: nat = 0").replace("int 0..3", "nat")
    return text.replace("count := count + 1", f"count := {count}").replace("2 nodes", "2 nodes, count <= 3")


@needs_compiler
def test_diff_is_incomplete_if_only_one_spec_exceeds_bounds() -> None:
    """It is never seen what the new one does at 4, while the old one comes to 3 and says so."""
    problem = two_of(make_unbounded_spec("count + 4"), old=make_unbounded_spec("count + 1")).reversed
    for found in (reference.search(problem, Limits()), search_natively(problem, Limits())):
        assert found.run is None
        assert found.is_other_cut_off and not found.is_complete
        assert found.why_not == "one spec exceeds the bounds where the other does not; raise the bounds"


@needs_compiler
def test_diff_detects_visible_step_that_exceeds_bounds() -> None:
    text = make_unbounded_spec("count + 1").replace("if count < 3:", "if count < 3:\n    broadcast tell(count + 1)")
    problem = two_of(
        text.replace("count := count + 1", "count := count + 4").replace("tell(count + 1)", "tell(count + 4)"), old=text
    )
    for found in (reference.search(problem.reversed, Limits()), search_natively(problem.reversed, Limits())):
        assert found.run is not None and found.run.length == 1


@needs_compiler
def test_native_diff_matches_reference() -> None:
    for problem in (
        two_of(edit_spec("count := count + 1", "count := if count == 1 then 3 else count + 1")),
        two_of(edit_spec("durable count", "count"), "count"),
        two_of(COUNTING, "count", "told"),
    ):
        expected, found = reference.search(problem, Limits()), search_natively(problem, Limits())
        assert (found.run and found.run.length) == (expected.run and expected.run.length)
        assert found.status is expected.status


@needs_compiler
def test_diff_trace_shows_what_the_other_spec_does() -> None:
    problem = two_of(edit_spec("count := count + 1", "count := if count == 1 then 3 else count + 1"))
    found = search(problem, Limits())
    assert found.run is not None
    trace = explain_divergence(found.run, "that", "this")
    assert trace is not None and trace.shows is not None
    assert is_behaviour(trace)
    assert trace.shows.verdict == "only that has this run"
    assert trace.shows.text == "this behaves the same until step 3, where the same event has this effect instead:"
    assert trace.shows.clauses == ("no change of state, and no message sent",)


def test_diff_run_omits_steps_of_the_other_spec() -> None:
    """The old one may first wait for a timer that the new one has not, and then say something else."""
    text = COUNTING.replace("told: bool = false", "told: bool = false\n    late: bool = false\n    timer patience: 1 s")
    text = text.replace(
        "action step", "on start:\n    reset patience\n\non timeout patience:\n    late := true\n\naction step", 1
    )
    text = text.replace("broadcast tell(count)", "broadcast tell(if late then 2 else count)")
    assert lengths(COUNTING, old=text) == (5, None)


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        ("process node:", "process peer:", "their process types differ: `node` and `peer`"),
        ("process node:", "process node ordered:", "`node` is ordered in only one of them"),
        ("number: int 0..3", "number: int 0..4", "`tell` has different parameter types"),
        ("tell(", "call(", "they have no message in common"),
        ("faults: restart", "timed: tick 1 s\nfaults: restart", "only one of them is timed"),
    ],
)
def test_diff_rejects_incomparable_specs(old: str, new: str, reason: str) -> None:
    text = COUNTING.replace(old, new)
    text = text.replace("2 nodes", "2 peers") if "peer" in new else text
    with pytest.raises(IncomparableError) as refused:
        two_of(text)
    assert str(refused.value) == reason


GIVEN = """protocol given

process node:
    given id: distinct int 1..3
    done: bool = false

action act if not done and id < 3:
    done := true

leader if done with token 1

check quick: 2 nodes
"""


def test_difference_can_depend_on_given_constants() -> None:
    """The first way to begin has no node with the largest number."""
    one, other = protocol(edit_spec(" and id < 3", "", GIVEN)), protocol(GIVEN)
    row = one.checks[0].rows[0]
    runs = [
        reference.search(problem, Limits()).run
        for problem in iter_aligned_models(one, other, row, row.sizes[0], Options())
    ]
    assert [run and run.length for run in runs] == [None, 1, 1]


@needs_compiler
def test_native_diff_uses_same_given_constants_in_both_specs() -> None:
    one, other = protocol(edit_spec("id < 3", "id > 1", GIVEN)), protocol(GIVEN)
    row = one.checks[0].rows[0]
    *_, problem = iter_aligned_models(one, other, row, row.sizes[0], Options())
    runs = [search(each, Limits()).run for each in (problem, problem.reversed)]
    assert [run and run.length for run in runs] == [1, None]


def test_diff_rejects_different_given_declarations() -> None:
    with pytest.raises(IncomparableError, match="`given` constants differ"):
        two_of(edit_spec("1..3", "1..4", GIVEN), old=GIVEN)


WAITING = """protocol waiting

process node:
    asking: bool = false
    late: bool = false
    timer asked: 1 s
    timer pace: 3 s

timed: tick 1 s

on start:
    reset pace

on timeout pace:
    reset pace

input ask() if not asking:
    asking := true
    late := false
    reset asked

on timeout asked:
    late := true

input give_up() if asking:
    asking := false
    late := true
    stop asked

message told()

action tell if asking and late:
    broadcast told()

check quick: 1 node
"""


@needs_compiler
def test_timer_that_sets_unread_variable_does_not_block_time() -> None:
    problem = two_of(WAITING, old=edit_spec("    stop asked\n", "", WAITING))
    assert problem.idle is not None and [one.variable for one in problem.idle[1].variables] == ["late"]
    assert (search_natively(problem, Limits()).run, reference.search(problem, Limits()).run) == (None, None)
