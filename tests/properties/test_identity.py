"""A random protocol keeps its identity if it is written differently, and changes it if it takes different steps."""

import re

import pytest
from hypothesis import HealthCheck, assume, given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.semantics.explore import Graph
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.analysis.identity import identity
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.format import format_source
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.properties.protocols import Explored, in_full, models, texts
from tests.support.profiles import examples

pytestmark = pytest.mark.slow

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.filter_too_much)
CLAIM = re.compile(r"^(safety|reachable|step|invariant|recovers) claim", re.MULTILINE)
CHANGES = (
    *(("==", "!="), ("!=", "=="), ("<=", "<"), (">=", ">"), (" < ", " <= "), (" > ", " >= "), (" and ", " or ")),
    *((" or ", " and "), ("true", "false"), ("false", "true"), ("not ", ""), (" + 1", ""), (" 0", " 1"), (" 1", " 0")),
    *(("durable ", ""), ("exists ", "forall "), ("forall ", "exists "), ("reset ", "stop "), ("stop ", "reset ")),
    *(("broadcast ", "# "), ("send ", "# "), ("min(", "max("), ("max(", "min("), ("successor", "predecessor")),
)


def identity_of(text: str) -> str:
    return identity(check(Source("drawn.elect", text))[0])


@settings(max_examples=examples(60), deadline=None, suppress_health_check=SLOW)
@given(texts())
def test_identity_ignores_layout_property_names_and_checks(text: str) -> None:
    known = identity_of(text)
    assert identity_of(format_source(Source("drawn.elect", text))) == known
    assert identity_of(CLAIM.sub(r"\1 another_claim", text)) == known
    assert identity_of(text.replace("\n", "  # said\n")) == known
    start = text.index("\ncheck all:")
    assert identity_of(text[:start] + text[start:].replace("check all:", "check some:") + text[start:]) == known


@settings(max_examples=examples(60), deadline=None, suppress_health_check=SLOW)
@given(models(limit=300), st.data())
def test_identity_changes_when_behaviour_changes(found: Explored, data: st.DataObject) -> None:
    """One word is changed somewhere, be it in a handler or in what is claimed."""
    text = found.model.protocol.source.text
    end = text.index("\ncheck all:")
    places = [(at, old, new) for old, new in CHANGES for at in _places(text[:end], old)]
    assume(places)
    at, old, new = data.draw(st.sampled_from(places))
    try:
        other = in_full(text[:at] + new + text[at + len(old) :], 2000)
    except SpecError:
        other = None
    assume(other is not None)
    assert other is not None
    if steps_of(found) != steps_of(other):
        assert identity(found.model.protocol) != identity(other.model.protocol)


def _places(text: str, word: str) -> list[int]:
    return [found.start() for found in re.finditer(re.escape(word), text)]


def steps_of(found: Explored) -> object:
    """All that can happen, without what a spec alone has names for."""
    graph: Graph = found.graph
    return take_initial_step(found.model).state, {
        state: {(one.step, one.state, one.failure is None, one.sent) for one in successors}
        for state, successors in graph.successors.items()
    }
