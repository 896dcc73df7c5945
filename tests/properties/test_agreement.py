"""The commands never contradict each other on random specs. `soak.py` makes the same comparisons with new seeds."""

import re
from collections import Counter
from functools import cache

import pytest

from oneleader import api
from oneleader.spec.lowering.indexed_timers import find_reset_timers
from tests.paths import ROOT
from tests.properties.agreement import COMPARISONS, LIMITS_SECONDS, REFUSALS, REFUSED, UNDECIDED
from tests.properties.cases import Case, iter_cases
from tests.properties.whole_language import draw_protocol

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

SEEDS = (16, 19)
"""A command gets two cases of each of these specs, and of further ones until it has given `MIN_VERDICTS`."""
SELECTED_CASES = {
    "prove": {16: range(2, 7), 19: range(2, 9), 31: range(2, 6)},
    "bmc": {16: range(1, 7), 19: [0], 31: range(2, 6)},
    "upgrade": {16: [7], 19: [8], 31: [4], 43: [7]},
}
"""The expensive commands instead get these cases of each seed, which are so small that all must be decided."""
REAL_INPUT_SEED = 1038
INDEXED_TIMER_SEEDS = (1003, 1036)
"""An untimed and a timed spec."""
MIN_VERDICTS = 3
TOOLS = ("tlc", "rumur")


@cache
def list_cases(seed):
    return list(iter_cases(draw_protocol(seed)))


def count_verdicts(outcomes):
    return outcomes.total() - outcomes[REFUSED] - outcomes[UNDECIDED]


def compare(command, seed, case):
    try:
        return COMPARISONS[command](case)
    except Exception as error:
        error.add_note(f"seed {seed}:\n{case.protocol.source.text}")
        raise


@pytest.mark.exhaustive_cases("compare")
@pytest.mark.parametrize(
    "command",
    [pytest.param(name, marks=[pytest.mark.external(name)] if name in TOOLS else []) for name in COMPARISONS],
)
def test_command_agrees_with_reference(command, monkeypatch):
    outcomes = Counter()
    if command in SELECTED_CASES:
        monkeypatch.setitem(LIMITS_SECONDS, command, 600)
        for seed, indexes in SELECTED_CASES[command].items():
            for index in indexes:
                outcomes[compare(command, seed, list_cases(seed)[index])] += 1
                assert not outcomes[UNDECIDED], (seed, index)
    else:
        for seed in (*SEEDS, *range(20, 80)):
            if seed not in SEEDS and count_verdicts(outcomes) >= MIN_VERDICTS:
                break
            cases = list_cases(seed)
            outcomes.update(compare(command, seed, case) for case in (*cases[1:2], *cases[-1:]))
    assert count_verdicts(outcomes) >= MIN_VERDICTS


@pytest.mark.parametrize("command", [name for name in COMPARISONS if name not in TOOLS])
def test_command_agrees_with_reference_on_nat_and_set_inputs(command):
    case = list_cases(REAL_INPUT_SEED)[-1]
    assert case.models[0].caps.inputs
    assert COMPARISONS[command](case) != REFUSED


@pytest.mark.parametrize("seed", INDEXED_TIMER_SEEDS)
@pytest.mark.parametrize("command", [name for name in COMPARISONS if name not in TOOLS])
def test_command_agrees_with_reference_on_indexed_timers(command, seed):
    specs = (
        case for case in list_cases(seed) if "watch" in find_reset_timers(case.protocol, "node", case.protocol.routines)
    )
    compare(command, seed, next(specs))


@pytest.mark.parametrize(
    "overlooked",
    [r", \d founders", r"\ba\.(?=\w+ [!=]= (?:zone|rank|weight|is_witness))"],
    ids=["founders", "owner-of-constant"],
)
def test_sample_has_a_violation_that_depends_on(overlooked):
    texts = (case.protocol.source.text for seed in SEEDS for case in list_cases(seed) if case.violations)
    misread = (re.sub(overlooked, "", text) for text in texts if re.search(overlooked, text))
    assert any(not Case(api.parse(text)).violations for text in misread), "choose other SEEDS"


def test_reference_lists_every_allowed_refusal():
    section = (ROOT / "docs/reference/limits.md").read_text().split("## What each command supports")[1]
    rows = re.findall(r"(?m)^\| (.+) \| (.+) \|$", section.partition("\n#")[0])
    for _, command, construct, _ in REFUSALS:
        assert any(command in left and construct in right for left, right in rows), (command, construct)
