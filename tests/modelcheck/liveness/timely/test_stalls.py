"""Timely runs find the clusters that only an impossible timeout would save, and no others."""

import pytest

from oneleader.modelcheck.liveness.models.needs import UNTIMELY_TIMEOUTS
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.modelcheck.liveness.timely.timely_support import FIXED_WATCHDOG, USURPERS, WATCHDOG, run_timely
from tests.support.budgets import set_budgets

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _few_steps(monkeypatch):
    set_budgets(monkeypatch, timely_steps=12_000)


def add(text, declarations, primary=""):
    return text.replace("    timer beat", f"{primary}    timer beat", 1) + declarations


def assert_passes(text):
    results = run_timely(text)
    assert results
    assert all(result.start_states and result.trace is None for result in results)
    return results


def assert_excused(text):
    (result,) = run_timely(text)
    assert result.is_stall
    assert result.excuses == {"repair"}
    return result


@pytest.mark.parametrize(
    "settings",
    [
        "",
        "network: reliable\n",
        "network: loss\n",
        "network: reordering\n",
        "network: duplication, reordering\n",
        "network: loss\ntimed: tick 100 ms, delay 100 ms, free silence\n",
    ],
)
def test_useless_primary_stalls_on_every_network(settings):
    (result,) = run_timely(WATCHDOG + settings)
    assert result.is_stall
    assert result.is_certain
    assert result.has_untimely_escape
    assert is_behaviour(result.trace)
    assert [step.step.name for step in result.trace.steps] == ["jam"]
    assert [(need.aids, need.is_certain) for need in result.needs] == [({UNTIMELY_TIMEOUTS}, True)]
    assert result.trace.violation.critical_step == 1
    assert not any(result.needs for result in assert_passes(FIXED_WATCHDOG + settings))


LOCKED = """protocol locked
process node:
    is_unlocked: bool = false
    is_done: bool = false
    timer fast: 10 ms
    timer slow: 10 s
define threshold(): 2 + 3
on start:
    reset fast
    reset slow
on timeout fast:
    reset fast
    reset slow
on timeout slow:
    is_done := is_unlocked
    reset slow
input unlock(key: nat) if key >= threshold():
    is_unlocked := true
recovers finishes: exists n in node: n.is_done
check small: 1 node, unlock.key <= 1
"""


def test_larger_argument_ends_a_stall_only_if_the_timers_then_allow_a_recovery():
    assert [result.is_stall for result in run_timely(LOCKED)] == [True]
    assert_passes(LOCKED.replace("is_unlocked := true", "is_done := true"))


def test_stall_depends_on_the_constants():
    text = add(FIXED_WATCHDOG, "", "    given chatty: bool\n").replace("if not jammed:\n", "if chatty or not jammed:\n")
    (result,) = (result for result in run_timely(text) if result.trace)
    assert dict(result.model.given) == {("primary", "chatty"): (True,)}


def test_stall_with_a_choice_and_a_deferred_message():
    text = WATCHDOG.replace("    broadcast alive()", "    choose target in standby\n    send alive() to target")
    text = text.replace("on alive()", "on alive() from sender if active: wait\non alive()") + "network: reliable\n"
    (result,) = run_timely(text)
    assert result.is_certain


def test_allowed_input_is_a_need_and_excuses_the_stall():
    text = add(WATCHDOG, "input repair() at primary: jammed := false\n")
    result = assert_excused(text)
    assert [step.step.name for step in result.trace.steps] == ["jam"]
    assert [need.aids for need in result.needs] == [{"repair", UNTIMELY_TIMEOUTS}]
    (result,) = run_timely(text.replace("somebody_serves:", "somebody_serves without input repair:"))
    assert result.is_certain


def test_stall_is_only_tested_if_an_input_has_untried_arguments():
    text = add(WATCHDOG, "input report(load: nat) at primary: jammed := jammed or load > 3\n")
    (result,) = run_timely(text)
    assert result.is_stall
    assert not result.is_certain


@pytest.mark.parametrize(
    ("primary", "declarations"),
    [
        ("    timer audit: 3600 s\n", "on timeout audit: jammed := false\n"),
        ("    count: nat = 0\n    timer audit: 100 ms\n", "LOOP if count >= 900:\n    jammed := false\n"),
        ("    timer audit: 1 s\n", "on timeout audit: pass\naction fix at primary: jammed := false\n"),
    ],
    ids=["long timer", "many retries", "action"],
)
def test_patient_cluster_does_not_stall(primary, declarations):
    declarations = declarations.replace("LOOP", "on timeout audit")
    if "count" in primary:
        declarations += "on timeout audit:\n    count := count + 1\n    reset audit\n"
    text = add(WATCHDOG, declarations, primary).replace(
        "jammed: jammed := true", "jammed:\n    jammed := true\n    reset audit"
    )
    assert_passes(text.replace("1 standby", "1 standby, count <= 1") if "count" in primary else text)


@pytest.mark.parametrize(
    ("primary", "declarations", "bounds"),
    [
        ("    most: nat = 900\n", "on timeout audit if count >= most: jammed := false\n", ""),
        (
            "    given most: nat\n",
            "on timeout audit if count >= most + 900: jammed := false\n",
            ", most <= 0",
        ),
        (
            "",
            (
                "message told(n: nat) from primary to primary\non told(n) from sender if n >= 900: jammed := false\n"
                "on timeout audit if count > 0:\n    count := count + 1\n"
                "    send told(count) to self\n    reset audit\n"
            ),
            "",
        ),
    ],
    ids=["variable", "constant", "message"],
)
def test_counter_with_an_indirect_limit_is_progress(primary, declarations, bounds):
    declarations += "on timeout audit:\n    count := count + 1\n    reset audit\n"
    text = add(WATCHDOG, declarations, f"{primary}    count: nat = 0\n    timer audit: 100 ms .. 110 ms\n")
    text = text.replace("jammed: jammed := true", "jammed:\n    jammed := true\n    reset audit")
    assert_passes(text.replace("1 standby", f"1 standby, count <= 1{bounds}"))


def test_long_lease_that_a_counter_renews_never_expires():
    text = (
        "protocol renewal\nprocess node:\n    leads: bool = true\n    count: int 0..150 = 0\n"
        "    timer beat: 100 ms\n    timer lease: 60 s\non start:\n    reset beat\n    reset lease\n"
        "on timeout beat if count == 150:\n    count := 0\n    leads := true\n    reset lease\n    reset beat\n"
        "on timeout beat:\n    count := count + 1\n    reset beat\n"
        "on timeout lease: leads := false\nstays leader: leads\ncheck quick: 1 node\n"
    )
    assert_passes(text)
    assert run_timely(text.replace("60 s", "10 s"))[0].is_stall


@pytest.mark.parametrize("own", ["input repair()", "action repair"])
def test_types_of_process_may_share_the_name_of_an_input(own):
    (result,) = run_timely(WATCHDOG + f"{own} at primary: jammed := false\ninput repair() at standby: pass\n")
    assert not result.fails_strictly
    assert result.is_stall == own.startswith("input")


@pytest.mark.parametrize("guard", ["level > 50", "level == count and count > 20"])
def test_input_may_need_an_argument_beyond_the_bounds(guard):
    declarations = f"input repair(level: nat) at primary if {guard}: jammed := false\n"
    text = add(WATCHDOG, declarations, "    count: nat = 0\n").replace(
        "    broadcast alive()", "    count := min(count + 1, 30)\n    broadcast alive()"
    )
    result = assert_excused(text.replace("1 standby", "1 standby, count <= 1, repair.level <= 2"))
    assert [need.aids for need in result.needs] == [{"repair", UNTIMELY_TIMEOUTS}]


@pytest.mark.parametrize(
    ("duration", "body"), [("50 ms", "choose other in primary - {self}\n    pass"), ("0 ms", "reset idle")]
)
def test_timer_that_is_always_due_does_not_stop_time(duration, body):
    def add_timer(text):
        text = text.replace("primary: reset beat", "primary:\n    reset beat\n    reset idle")
        return add(text, f"on timeout idle:\n    {body}\n", f"    timer idle: {duration}\n")

    assert run_timely(add_timer(WATCHDOG))[0].is_certain
    retries = "on timeout silence if tries < 40:\n    tries := tries + 1\n    reset silence\non timeout silence"
    text = FIXED_WATCHDOG.replace("on timeout silence", retries)
    assert_passes(add_timer(text.replace("    timer silence", "    tries: int 0..40 = 0\n    timer silence")))


def test_message_that_can_be_lost_excuses_no_dead_end():
    text = WATCHDOG.replace("    timer silence", "    greeted: bool = false\n    timer silence")
    text = text.replace("primary: reset beat", "primary:\n    reset beat\n    broadcast hello()")
    text = text.replace("somebody_serves: (", "somebody_serves: (forall s in standby: s.greeted) and ((")
    text = text.replace("s.active\n", "s.active)\n")
    (result,) = run_timely(text + "message hello() from primary to standby\non hello() from sender: greeted := true\n")
    assert result.trace is not None and not result.is_stall


def test_input_that_starts_a_long_recovery_excuses_the_stall():
    declarations = (
        "input repair(level: nat) at primary:\n    count := 0\n    reset audit\n"
        "on timeout audit if count >= 900: jammed := false\n"
        "on timeout audit:\n    count := count + 1\n    reset audit\n"
    )
    text = add(WATCHDOG, declarations, "    count: nat = 0\n    timer audit: 100 ms\n")
    assert_excused(text.replace("1 standby", "1 standby, count <= 1"))


def test_stays_with_a_fair_input_is_left_untested():
    text = (
        "protocol fed\nprocess node:\n    is_fed: bool = false\n    timer hunger: 2 s\n    timer hunt: 1 s\n"
        "timed: tick 1 s\nnetwork: loss\non start: reset hunt\n"
        "on timeout hunt:\n    is_fed := true\n    reset hunger\n"
        "on timeout hunger:\n    is_fed := false\n    reset hunt\n"
        "input feed() if is_fed: reset hunger\nstays fed: is_fed\ncheck quick: 1 node\n"
    )
    assert run_timely(text)[0].is_stall
    (result,) = run_timely(text + "fairness: weak input feed\n")
    assert (result.start_states, result.trace) == (0, None)


def test_escape_that_needs_a_tie_leaves_a_tested_stall():
    (result,) = run_timely(WATCHDOG.replace("beat: 100 ms", "beat: 300 ms"))
    assert result.fails_strictly
    assert not result.is_certain


@pytest.mark.parametrize("escape", ["active := true", "pass"])
def test_transfer_excuses_no_stall(escape):
    text = WATCHDOG.replace("silence: active := true", f"silence: {escape}")
    (result,) = run_timely(text + "input transfer() at primary: jammed := false\n")
    assert result.is_stall
    assert result.fails_strictly
    assert [need.aids for need in result.needs] == [{"transfer", UNTIMELY_TIMEOUTS}]


def test_inputs_excuse_a_stall_even_if_random_calls_miss_their_sequence():
    text = WATCHDOG.replace("    timer beat", "    code: int 0..5 = 0\n    timer beat") + (
        "input dial(digit: int 0..9) at primary if jammed and code < 5: code := if digit == 7 then code + 1 else 0\n"
        "input restart_service() at primary if code == 5:\n    jammed := false\n    code := 0\n"
    )
    (result,) = run_timely(text)
    assert not result.fails_strictly
    assert {"dial", "restart_service"} <= result.excuses


def test_dead_end_is_no_stall():
    (result,) = run_timely(WATCHDOG.replace("active := true", "active := false"))
    assert not result.is_stall
    assert result.trace.violation.lasting is not None
    assert not result.needs


def test_runtime_error_in_the_future_decides_nothing():
    text = WATCHDOG.replace("    broadcast alive()", "    assert not jammed\n    broadcast alive()")
    assert all(result.trace is None for result in run_timely(text))


def test_leader_is_lost_if_a_link_stays_broken():
    (result,) = run_timely(USURPERS)
    assert len(result.trace.violation.lasting.cut) == 1
    assert not result.is_certain
    assert not result.needs


def test_leaders_that_never_settle():
    (result,) = run_timely(USURPERS.replace("beat: 100 ms", "beat: 600 ms").replace(" with a quorum within 100 ms", ""))
    assert result.is_stall
    assert not result.trace.violation.lasting.cut


def test_leader_stays_without_a_quorum_clause():
    assert_passes(USURPERS.replace(" with a quorum within 100 ms", ""))
