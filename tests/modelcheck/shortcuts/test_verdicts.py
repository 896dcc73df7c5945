"""A shortcut of the search never changes a verdict.

Each file in `specs` states its verdict in its first line. It stands for one condition in the argument for a shortcut,
such as those in `analysis.flooding` and `stays_abstraction`. `bench/soundness/regressions.toml` has the fault that
it detects.
"""

import re
from pathlib import Path
from random import Random

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

from tests.compiler import needs_compiler
from tests.modelcheck.shortcuts.random_support import draw_gossip, draw_leader
from tests.support.commands import run_cli
from tests.support.profiles import examples

pytestmark = [pytest.mark.slow, needs_compiler]

SPECS = Path(__file__).with_name("specs")
NAMES = sorted(f"{path.parent.name}/{path.stem}" for path in SPECS.glob("*/*.elect"))
NO_SHORTCUTS = ("--engine", "python")
ONLY_STATIC_REDUCTIONS = ("--reduce-after", "1000000")
STATUSES = {"holds within bounds": 0, "violated": 1, "no witness": 1, "not decided": 3}


def read_spec(name):
    return (SPECS / f"{name}.elect").read_text(encoding="utf-8")


def list_results(verdict):
    return [(item["name"], item["result"]) for search in verdict["explorations"] for item in search["properties"]]


def summarize(verdict):
    """Return what a verdict claims. How much a search has covered when it stops at a violation is no claim."""
    if violated := [name for name, result in list_results(verdict) if result == "violated"]:
        return verdict["exit_status"], violated
    liveness = [item for search in verdict["explorations"] for item in search["future"]]
    reasons = [(item["reason"], item.get("omits_input_states")) for item in liveness]
    return verdict["exit_status"], list_results(verdict), verdict["not_decided"], verdict["coverage"], reasons


@pytest.mark.parametrize("name", NAMES)
def test_spec_has_its_verdict(check, tmp_path, name):
    text = read_spec(name)
    claim, result = re.match(r"# Expected: (\w+) (?:is |has )?(.+)", text).groups()
    # To need fewer nodes, these specs may have quorums that do not intersect.
    selection = ("--property", claim) if name.startswith("stays/") else ()
    verdict = check(text, *selection, "--trace", "run.json")
    assert verdict["exit_status"] == STATUSES[result]
    assert (claim, result) in list_results(verdict)
    if result == "violated":
        replayed = run_cli("replay", "spec.elect", "run.json", cwd=tmp_path)
        assert replayed.returncode == 0, replayed.stderr
    for options in (NO_SHORTCUTS, ONLY_STATIC_REDUCTIONS):
        assert summarize(check(text, *selection, *options)) == summarize(verdict)


@pytest.mark.parametrize(
    ("name", "bug", "fix", "shortcut"),
    [
        ("flooding/last_round", "< 4", "< 5", "flooding"),
        ("stays/late_message", "patience: 10", "patience: 20", "clock abstraction"),
        ("abstraction/property_reads_variable", "seen < 40", "count <= 40", "slicing"),
        ("abstraction/reads_clock", "elapsed(wait) < 80", "armed(wait)", "time abstraction"),
    ],
)
def test_corrected_spec_takes_the_shortcut(check, name, bug, fix, shortcut):
    (search,) = check(read_spec(name).replace(bug, fix))["explorations"]
    assert shortcut in (*search["reductions"], *(part.get("method") for part in (search, *search["future"])))


@pytest.mark.parametrize("draw", [draw_gossip, draw_leader])
@settings(max_examples=examples(5), deadline=None, suppress_health_check=HealthCheck, phases=[Phase.generate])
@given(seed=st.integers(0, 2**32))
def test_random_spec_has_one_verdict(check, draw, seed):
    text = draw(Random(seed))
    expected = summarize(check(text, *NO_SHORTCUTS))
    for options in ((), ("--without", "flooding"), ONLY_STATIC_REDUCTIONS):
        assert summarize(check(text, *options)) == expected, text
