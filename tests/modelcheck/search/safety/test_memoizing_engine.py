"""Memoizing the steps of the Python engine changes none of its results."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.safety.memoizing_engine import MemoizingSearch, can_memoize
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.overrides import check_from, parse_faults

pytestmark = pytest.mark.slow

GREETING = """protocol greeting

process node:
    count: int 0..1 = 0

message hello()

network: loss, duplication, reordering

on start:
    broadcast hello()

on hello() from sender:
    count := count + 1

step never_counts: next(count) == count
"""


def build_model(protocol: Protocol, within: str, faults: str) -> Model:
    options = Options(faults=parse_faults(faults, protocol, "<faults>"))
    return build_models(protocol, check_from(within, protocol, "<within>"), options)[0]


@pytest.mark.parametrize("faults", ["restart up to 1", "crash, partition", "disk loss"])
@pytest.mark.parametrize("spec", ["raft", "vote_forgotten", "greeting"])
def test_memoizing_search_matches_plain_search(spec: str, faults: str) -> None:
    if spec == "greeting":
        model = build_model(api.parse(GREETING), "2 nodes", faults)
    else:
        model = build_model(api.load(spec), "2 nodes, term <= 2", faults)
    assert can_memoize(model)
    limits = Limits(stop_at_violation=False)
    plain, memoizing = PythonSearch(model, limits, 400), MemoizingSearch(model, limits, 400)
    expected, actual = plain.run(), memoizing.run()
    assert replace(actual, seconds=0.0, bytes=0) == replace(expected, seconds=0.0, bytes=0)
    assert expected.hits
    assert [memoizing.trace(hit) for hit in actual.hits] == [plain.trace(hit) for hit in expected.hits]


def test_property_about_messages_prevents_memoizing() -> None:
    protocol = api.parse(GREETING + "\nsafety quiet: forall hello() from a to b: a != b\n")
    assert not can_memoize(build_model(protocol, "2 nodes", "none"))
