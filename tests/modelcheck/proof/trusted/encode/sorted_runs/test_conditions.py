"""Each spec in `broken` has a false property, which a proof over sorted runs would accept without some condition."""

from dataclasses import replace
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.search.attempts import make_setting
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.setting import base_view
from oneleader.modelcheck.proof.trusted.encode.sorted_runs import conditions, keys, rule
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.keys import Keys
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import parse_order
from oneleader.modelcheck.proof.trusted.encoding_check import sorted_steps
from oneleader.modelcheck.proof.trusted.encoding_check.compare import compare_sorted_steps
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.protocol import IN_EVERY_STATE

pytestmark = pytest.mark.slow

BROKEN = Path(__file__).with_name("broken")
NAMES = sorted(path.stem for path in BROKEN.glob("*.elect"))
CORRECT = """protocol correct
process node:
    durable term: nat = 0
    durable alone: bool = false
message note(term: nat)
action advance:
    term := term + 1
    broadcast note(term)
on note(t) from peer if t > term: term := t
invariant stamped: forall note(t) from a to b: t <= a.term
"""
ENTRY = "sorted-runs clock=node.term stamp=note:0"


def load(name):
    text = (BROKEN / f"{name}.elect").read_text(encoding="utf-8")
    return api.parse(text), text.splitlines()[1].removeprefix("# ")


def prove(protocol, entry, size=None):
    size = size or protocol.checks[0].rows[0].sizes[0][0]
    clauses = (*(claim.name for claim in protocol.properties if claim.kind in IN_EVERY_STATE), entry)
    setting = make_setting(protocol, size, resolve_assumptions(protocol))
    return discharge({size: setting}, clauses, 600.0, RunContext(jobs=1))[0]


@pytest.mark.parametrize("name", NAMES)
def test_false_property_is_not_proved(name):
    result = prove(*load(name))
    assert result.refused or any(answer.answer == "sat" for answer in result.answers)


def test_correct_spec_is_proved():
    assert prove(api.parse(CORRECT), ENTRY, 3).proved


@pytest.mark.parametrize(
    ("addition", "entry"),
    [
        ("network: loss, reordering", ENTRY),
        ("", f"{ENTRY} stamp=note:0"),
        ("", "sorted-runs clock=node.alone"),
        ("", "sorted-runs clock=node.term stamp=note:1"),
        ("", "sorted-runs clock=node.term reply=unknown"),
        ("", "sorted-runs clock=node.term clock=node.term"),
        ("", "sorted-runs "),
    ],
)
def test_unsuitable_order_is_refused(addition, entry):
    assert "sorted runs" in prove(api.parse(f"{CORRECT}{addition}\n"), entry, 3).refused


def skip(owner, name):
    return lambda patch: patch.setattr(owner, name, lambda *_: None)


def drop_goals(suffix):
    build = rule._iter_obligations

    def iter_obligations(*arguments):
        for obligation in build(*arguments):
            if goals := tuple(goal for goal in obligation.goals if not goal.name.endswith(suffix)):
                yield replace(obligation, goals=goals)

    return lambda patch: patch.setattr(rule, "_iter_obligations", iter_obligations)


def allow_two_layers(patch):
    def find_clock(self, unit):
        layers = (layer for layer in self.order.layers if layer.clock.symbol in unit.changes)
        return next((layer.clock for layer in layers), self.order.clocks[0])

    patch.setattr(Keys, "find_clock", find_clock)


def require_sending(_keys, arrival, receiver, _key):
    return base_view(_keys.setting)(f"sent/{arrival.message}", (arrival.sender, receiver, *arrival.columns))


def forbid_early_arrival(patch):
    patch.setattr(rule, "_may_arrive", require_sending)


def call_everything_local(patch):
    patch.setattr(Keys, "is_local", lambda *_: True)


@pytest.mark.parametrize(
    ("name", "remove"),
    [
        ("stamp_and_reply", skip(keys, "_require_one_role_for_each_message")),
        ("unequal_start", drop_goals(conditions.CLOCKS_START_EQUAL)),
        ("unequal_start_by_constant", drop_goals(conditions.CLOCKS_START_EQUAL)),
        ("disk_loss", drop_goals(conditions.CLOCK_DOES_NOT_FALL)),
        ("variable_named_given", allow_two_layers),
        ("crash_with_layer", allow_two_layers),
        ("token_in_layer", skip(Keys, "_require_leader_in_main_layer")),
        ("early_message", forbid_early_arrival),
        ("free_message", forbid_early_arrival),
        ("late_reply", drop_goals(conditions.SENDS_ARE_IN_ORDER)),
        ("reply_to_other_layer", skip(keys, "_require_one_role_for_each_message")),
        ("initial_request", skip(conditions, "refuse_initial_requests")),
        ("global_step", call_everything_local),
        ("step_across_layers", call_everything_local),
        ("step_without_stutter", drop_goals(rule.STUTTER_SUFFIX)),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_false_property_would_be_proved_without_its_condition(name, remove, monkeypatch):
    remove(monkeypatch)
    assert prove(*load(name)).proved


def compare(name):
    protocol, entry = load(name)
    setting = replace(make_setting(protocol, 3, resolve_assumptions(protocol)), quantified=True)
    return compare_sorted_steps(setting, parse_order(entry))


@pytest.mark.parametrize("name", ["early_message", "free_message", "late_reply", "past_leader", "step_across_layers"])
def test_encoding_check_accepts_the_sorted_steps(name):
    assert compare(name) == set()


def test_encoding_check_finds_a_message_that_cannot_be_early(monkeypatch):
    forbid_early_arrival(monkeypatch)
    with pytest.raises(SourceMismatchError):
        compare("free_message")


def test_encoding_check_finds_a_missing_step(monkeypatch):
    monkeypatch.setattr(sorted_steps, "sort_step", lambda _, unit: replace(unit, enabled=logic.FALSE))
    with pytest.raises(SourceMismatchError):
        compare("past_leader")
