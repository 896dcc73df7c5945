"""Every trace of a random protocol can be saved, replayed, explained and drawn."""

import json
from dataclasses import replace
from xml.etree import ElementTree

import jsonschema
import pytest
from hypothesis import HealthCheck, given, reject, settings
from hypothesis import strategies as st

from oneleader.modelcheck.render.chart import render_chart
from oneleader.modelcheck.render.itf import render_itf
from oneleader.modelcheck.render.mermaid import render_mermaid
from oneleader.modelcheck.render.state_graph import render_dot, render_graphml, to_state_graph
from oneleader.modelcheck.render.state_graph_svg import render_graph_svg
from oneleader.modelcheck.render.trace_svg import render_trace_svg
from oneleader.modelcheck.replay.run import replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import write_trace
from oneleader.modelcheck.semantics.model import State, Successor
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    CheckedProperty,
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import list_successors
from oneleader.modelcheck.traces.explain import explain, explain_failure, explain_standard, explain_witness
from oneleader.modelcheck.traces.trace import Trace, is_behaviour
from tests.docs.schemas import build_exact_schema
from tests.properties.protocols import Explored, models
from tests.support.profiles import examples

pytestmark = pytest.mark.slow

SCHEMA = build_exact_schema("trace")
VALIDATOR = jsonschema.Draft202012Validator(SCHEMA)
LONGEST = 8

drawn = settings(
    max_examples=examples(40), deadline=None, suppress_health_check=[HealthCheck.too_slow, HealthCheck.data_too_large]
)


def walk(found: Explored, data: st.DataObject) -> Trace:
    """A behaviour of up to `LONGEST` steps; it ends where a step fails."""
    state: State = found.graph.levels[0][0]
    start, way = state, list[Successor]()
    for _ in range(data.draw(st.integers(0, LONGEST))):
        possible = [successor for successor in list_successors(found.model, state) if successor.beyond is None]
        if not possible:
            break
        way.append(data.draw(st.sampled_from(possible)))
        after = way[-1].state
        if after is None:
            break
        state = after
    return Trace(found.model, start, tuple(way))


def is_found(trace: Trace, item: CheckedProperty) -> bool:
    """Whether a property is violated or witnessed at the end of a trace."""
    fails = bool(trace.steps) and trace.steps[-1].failure is not None
    if item.name == FAILURE or fails:
        return item.name == FAILURE and fails
    if item.in_step:
        return len(trace) > 0 and is_hit_in_step(trace.model, item, *trace.states[-2:])
    return is_hit_in_state(trace.model, item, trace.states[-1])


def shown(trace: Trace) -> Trace:
    """The trace with what it shows, if it shows anything."""
    for item in list_checked_properties(trace.model):
        if not is_found(trace, item):
            continue
        if not item.is_violation:
            assert item.declared is not None
            assert explain_witness(trace.model, item.declared, trace.states[-1])
            return replace(trace, witness=item.name)
        if trace.steps and (failure := trace.steps[-1].failure) is not None:
            return replace(trace, violation=explain_failure(trace.model, failure))
        if item.declared is None:
            return replace(trace, violation=explain_standard(trace.model, item.name, trace.states[-1]))
        states = trace.states[-2:] if item.in_step else trace.states[-1:]
        return replace(trace, violation=explain(trace.model, item.declared, *states))
    return trace


@drawn
@given(models(limit=60), st.data())
def test_trace_round_trips_through_file_and_replay(found: Explored, data: st.DataObject) -> None:
    trace = shown(walk(found, data))
    assert is_behaviour(trace)
    text = write_trace(trace)
    VALIDATOR.validate(json.loads(text))
    assert replay(read_trace(text, trace.model.protocol)) == trace


@drawn
@given(models(limit=60), st.data(), st.integers(60, 120), st.booleans())
def test_random_trace_renders_in_every_format(
    found: Explored, data: st.DataObject, width: int, ascii_only: bool
) -> None:
    trace = shown(walk(found, data))
    text = render_chart(trace, width, ascii_only=ascii_only)
    assert max(map(len, text.splitlines())) <= width
    assert not ascii_only or text.isascii()
    ElementTree.fromstring(render_trace_svg(trace))
    assert render_mermaid(trace).count("\n") > len(trace)
    assert len(json.loads(render_itf(trace))["states"]) == len(trace.states)


@drawn
@given(models(limit=60), st.data())
def test_explanation_exists_iff_property_is_hit(found: Explored, data: st.DataObject) -> None:
    trace = walk(found, data)
    if trace.steps and trace.steps[-1].failure is not None:
        reject()
    for item in list_checked_properties(trace.model):
        if item.declared is None or not item.is_violation or (item.in_step and not trace.steps):
            continue
        states = trace.states[-2:] if item.in_step else trace.states[-1:]
        try:
            clauses = explain(trace.model, item.declared, *states).clauses
        except ValueError:
            assert not is_found(trace, item)
        else:
            assert is_found(trace, item)
            assert clauses
            assert all(clauses)


@drawn
@given(models(limit=60))
def test_random_state_graph_renders_in_every_format(found: Explored) -> None:
    graph = to_state_graph(found.model, found.graph)
    assert graph.number_of_nodes() == len(found.graph.successors)
    ElementTree.fromstring(render_graphml(graph))
    ElementTree.fromstring(render_graph_svg(graph))
    assert render_dot(graph).count(" -> ") >= graph.number_of_edges()
