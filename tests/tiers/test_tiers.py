"""The choice of tiers, the lists, and the measurement."""

import json
import re
import subprocess
import sys
from random import Random

import pytest

from tests.paths import ROOT
from tests.support.commands import cli_environment
from tests.support.plugin import OUTSIDE_THE_GATE
from tests.tiers.choice import assign_tiers, unite_coverage
from tests.tiers.lists import DIRECTORY, Tier, is_defined, read_exempt_functions, read_tiers, write_tiers
from tests.tiers.measurements import Measurement, load_measurements


def test_every_listed_test_exists():
    """A renamed test would otherwise move to `make test` unnoticed. Rename it in the list too."""
    listed = *read_tiers(ROOT / DIRECTORY), *read_exempt_functions(ROOT / DIRECTORY)
    assert [test for test in listed if not is_defined(ROOT, test)] == []


def test_every_function_has_a_case_in_the_gate_unless_it_is_exempt(pytestconfig):
    """This sees the modules that the run has collected, which in the gate are all of them."""
    assert sorted(pytestconfig.stash[OUTSIDE_THE_GATE] - read_exempt_functions(ROOT / DIRECTORY)) == []


def test_no_test_chooses_its_own_tier():
    paths = (ROOT / "tests").rglob("*.py")
    assert [path for path in paths if re.search(r"mark\.slow\b", path.read_text(encoding="utf-8"))] == []


def test_lists_round_trip(tmp_path):
    tiers = {"a.py::test[x y]": Tier.SLOW, "a.py::test[::]": Tier.EXHAUSTIVE}
    write_tiers(tmp_path, tiers | {"a.py::other": Tier.FAST})
    assert read_tiers(tmp_path) == tiers


def test_expensive_case_runs_by_default_only_if_it_is_needed():
    measurements = [
        Measurement("sweep[cheap]", 0.1, 0b0001),
        Measurement("sweep[needed]", 9.0, 0b0111),
        Measurement("sweep[part of needed]", 2.0, 0b0011),
        Measurement("sweep[same as another test]", 2.0, 0b1000),
        Measurement("sweep[failed]", 2.0, 0, has_passed=False),
        Measurement("alone", 30.0, 0b1000),
        Measurement("redundant[cheaper]", 3.0, 0b0001),
        Measurement("redundant[dearer]", 4.0, 0b0001),
        Measurement("property", 1.5, 0, markers=frozenset({"hypothesis"})),
        Measurement("sweep[marked]", 2.0, 0, markers=frozenset({"all_cases"})),
        Measurement("waits", 0.1, 0, wall_seconds=9.0),
    ]
    assert assign_tiers(measurements) == {
        "sweep[cheap]": Tier.FAST,
        "sweep[needed]": Tier.SLOW,
        "sweep[part of needed]": Tier.EXHAUSTIVE,
        "sweep[same as another test]": Tier.EXHAUSTIVE,
        "sweep[failed]": Tier.SLOW,
        "alone": Tier.SLOW,
        "redundant[cheaper]": Tier.SLOW,
        "redundant[dearer]": Tier.EXHAUSTIVE,
        "property": Tier.FAST,
        "sweep[marked]": Tier.SLOW,
        "waits": Tier.SLOW,
    }


@pytest.mark.parametrize("seed", range(20))
def test_default_suites_keep_every_location_and_every_function(seed):
    rng = Random(seed)
    measurements = [
        Measurement(
            f"test_{rng.randrange(8)}[{number}]", rng.uniform(0.8, 9), rng.getrandbits(40) & rng.getrandbits(40)
        )
        for number in range(30)
    ]
    tiers = assign_tiers(measurements)
    kept = [measurement for measurement in measurements if tiers[measurement.test] is not Tier.EXHAUSTIVE]
    assert len(kept) < len(measurements)
    assert unite_coverage(kept) == unite_coverage(measurements)
    assert {item.function for item in kept} == {item.function for item in measurements}


def test_workers_agree_on_the_bit_of_a_location(tmp_path):
    entry = {"outcome": "passed", "own": 1, "children": 2, "wall": 0, "markers": []}
    (tmp_path / "1.jsonl").write_text(json.dumps(entry | {"test": "one", "new": ["a:1", "a:2"], "covered": "2"}))
    (tmp_path / "2.jsonl").write_text(json.dumps(entry | {"test": "two", "new": ["a:2", "a:3"], "covered": "3"}))
    assert load_measurements(tmp_path, {}) == [Measurement("one", 3, 0b010), Measurement("two", 3, 0b110)]


TRACED = """
import os, signal
from tests.tiers import tracer
tracer.start()
from oneleader.spec.cache import cache_directory
if os.fork() == 0:
    cache_directory()
    os.kill(os.getpid(), signal.SIGKILL)
print(os.wait()[0])
"""


@pytest.mark.skipif(sys.version_info < (3, 14), reason="needs the branch events of Python 3.14")
def test_tracer_records_lines_and_branches_of_a_killed_child(tmp_path):
    environment = cli_environment(ONELEADER_TEST_COVERAGE=str(tmp_path))
    child = subprocess.check_output([sys.executable, "-c", TRACED], cwd=ROOT, env=environment, text=True).strip()
    log = (tmp_path / child).read_bytes().rstrip(b"\0").decode()
    assert re.search(r"^spec/cache\.py:\d+$", log, re.MULTILINE)
    assert re.search(r"^spec/cache\.py:\d+:cache_directory:\d+>\d+$", log, re.MULTILINE)
