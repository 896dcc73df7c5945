import copy
import json
import re
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from oneleader.modelcheck.replay.run import ReplayError, replay
from oneleader.modelcheck.replay.trace_file import read_trace
from oneleader.modelcheck.replay.trace_writer import TraceError, trace_to_json, write_trace
from oneleader.modelcheck.trace_validation.trace_file import InvalidTraceError
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.docs.schemas import build_exact_schema
from tests.golden import assert_golden
from tests.modelcheck.behaviours import RAFT, forgetful_trace, locks_trace, split_trace, witness_trace
from tests.modelcheck.trace_validation.runs import simulated, validate_files

pytestmark = pytest.mark.slow

SCHEMA = build_exact_schema("trace")
VALIDATOR = jsonschema.Draft202012Validator(SCHEMA)
TRACES = [forgetful_trace(), split_trace(), split_trace(5), locks_trace(), witness_trace()]


def read(trace: Trace, written: Any) -> object:
    return read_trace(json.dumps(written), trace.model.protocol)


def test_trace_schema_is_valid_json_schema() -> None:
    jsonschema.Draft202012Validator.check_schema(SCHEMA)


@pytest.mark.parametrize("trace", TRACES)
def test_written_trace_matches_schema_and_round_trips(trace: Trace) -> None:
    text = write_trace(trace)
    VALIDATOR.validate(json.loads(text))
    saved = read_trace(text, trace.model.protocol)
    assert saved.model == trace.model
    assert saved.start == trace.start
    assert [(s.step, s.state, s.sent) for s in saved.steps] == [(s.step, s.state, s.sent) for s in trace.steps]
    assert replay(saved) == trace


@pytest.mark.parametrize("trace", TRACES)
def test_read_trace_ignores_key_order(trace: Trace) -> None:
    text = json.dumps(trace_to_json(trace), sort_keys=True)
    assert replay(read_trace(text, trace.model.protocol)) == trace


def test_trace_file_matches_golden() -> None:
    short = Trace(locks_trace().model, locks_trace().start, locks_trace().steps[:1])
    assert_golden(Path(__file__).parent / "golden" / "trace_locks.json", write_trace(short))


def paths(whole: Any, path: tuple[Any, ...] = ()) -> list[tuple[Any, ...]]:
    """Every place in a JSON value at which there is an object."""
    found = [path] if isinstance(whole, dict) else []
    items = whole.items() if isinstance(whole, dict) else enumerate(whole) if isinstance(whole, list) else ()
    return found + [inner for key, part in items for inner in paths(part, (*path, key))]


def at(whole: Any, path: tuple[Any, ...]) -> Any:
    for key in path:
        whole = whole[key]
    return whole


@pytest.mark.parametrize("trace", [locks_trace(), witness_trace()])
def test_read_trace_rejects_missing_and_extra_fields(trace: Trace) -> None:
    written = trace_to_json(Trace(trace.model, trace.start, trace.steps[:2], trace.violation))
    for path in paths(written):
        for key in at(written, path):
            if path == ("bounds",):
                continue  # fewer bounds are another model, and may well be one
            without = copy.deepcopy(written)
            del at(without, path)[key]
            with pytest.raises(TraceError):
                read(trace, without)
        more = copy.deepcopy(written)
        at(more, path)["surplus"] = 1
        with pytest.raises(TraceError):
            read(trace, more)


@pytest.mark.parametrize(
    ("path", "value", "problem"),
    [
        (("format",), "else", "expected oneleader-trace version 1"),
        (("version",), 2, "expected oneleader-trace version 1"),
        (("version",), "1", r"Expected `int`, got `str` - at `\$.version`"),
        (("sizes", "node"), 0, "`sizes` must give"),
        (("sizes", "node"), 10**9, "`sizes` must give a number from 1 to 15"),
        (("bounds", "node.epoch"), None, r"Expected `int`, got `null`"),
        (("bounds", "node.age"), 3, "`bounds` names `node.age`"),
        (("bounds", "node.role"), 3, "`bounds` names `node.role`, which is not a `nat`"),
        (("channel",), None, "Expected `int`, got `null`"),
        (("channel",), 0, "Expected `int` >= 1"),
        (("faults", 0, "fault"), "fire", "unknown fault `fire`"),
        (("faults", 0, "of"), "nobody", "unknown process type `nobody`"),
        (("faults", 2, "fault"), "crash", "`faults`: (?s:.)*`crash` is listed twice"),
        (("faults", 3, "of"), "node", "`faults`: (?s:.)*`partition` cannot be limited to one process type"),
        (("steps", 0, "kind"), "sleep", "step 1: unknown step kind `sleep`"),
        (("steps", 0, "process"), "node9", "step 1: unknown process `node9`; expected one of: node1, node2, node3"),
        (("steps", 0, "process"), None, "step 1: a `timeout` step must have a process"),
        (("steps", 1, "message"), None, "step 2: a `lose` step must have a message"),
        (("steps", 0, "arguments"), [1], "step 1: expected 0 arguments, got 1"),
        (("steps", 0, "failure"), "it burns", "step 1: a step must have either a `state` or a `failure`"),
        (("steps", 1, "message", "message"), "fire", "step 2: the spec has no message `fire`"),
        (("steps", 1, "message", "arguments", "epoch"), -1, "step 2: -1 is not a valid `nat`"),
        (("steps", 1, "message", "arguments", "epoch"), True, "step 2: true is not a valid `nat`"),
        (
            ("start", "processes", "node1", "values", "role"),
            "boss",
            'the start: node1.role: "boss" is not a valid `follower',
        ),
        (
            ("start", "processes", "node1", "values", "heard", "node1"),
            "x",
            'the start: node1.heard: "x" is not a valid `nat`',
        ),
        (("start", "processes", "node1", "armed"), ["silence", "silence"], "node1: `armed` may list only"),
        (("start", "spent"), [], "`spent` must count the bounded faults: crash, disk loss, partition"),
        (("start", "led"), [{"process": "node4", "token": 1}], "unknown process `node4`"),
        (("fairness",), "weak sleep", "`fairness`: (?s:.)*there is no fairness assumption `weak sleep`"),
        (("loop_from",), -1, "Expected `int` >= 0"),
        (("loop_from",), 99, "`loop_from` is 99, but the trace has .* steps, so the cycle is empty"),
        (("shows", "result"), "proved", "`violated` or `witnessed`, not .* `proved`"),
        (("shows", "property"), "", "`shows` needs a property"),
    ],
)
def test_read_trace_rejects_invalid_values(path: tuple[Any, ...], value: Any, problem: str) -> None:
    trace = split_trace()
    written = copy.deepcopy(trace_to_json(trace))
    at(written, path[:-1])[path[-1]] = value
    with pytest.raises(TraceError, match=problem):
        read(trace, written)


def test_read_trace_requires_sorted_sets_without_duplicates() -> None:
    trace = forgetful_trace()
    for votes in (["node2", "node1"], ["node1", "node1"], "node1"):
        written = copy.deepcopy(trace_to_json(trace))
        written["steps"][0]["state"]["processes"]["node1"]["values"]["votes"] = votes
        with pytest.raises(TraceError, match=r"step 1: node1.votes: .* is not a valid `set of node`"):
            read(trace, written)


@pytest.mark.parametrize("text", ["", "{", "[]", "null", '{"format": "oneleader-trace"}'])
def test_read_trace_rejects_non_trace_file(text: str) -> None:
    with pytest.raises(TraceError, match="not a valid trace file"):
        read_trace(text, forgetful_trace().model.protocol)


def test_wrong_trace_type_error_suggests_right_command() -> None:
    recorded = next(iter(simulated(2, nodes=1, times=0).values()))
    with pytest.raises(TraceError, match="recorded by a node; use `oneleader validate-trace`"):
        read_trace(recorded.decode(), forgetful_trace().model.protocol)
    with pytest.raises(InvalidTraceError, match="a saved counterexample; use `oneleader replay`"):
        validate_files({"a": write_trace(forgetful_trace()).encode()})


def test_read_trace_rejects_deeply_nested_json() -> None:
    text = write_trace(forgetful_trace()).replace('"arguments": []', '"arguments": ' + "[" * 100_000 + "]" * 100_000, 1)
    with pytest.raises(TraceError, match="not a valid trace file"):
        read_trace(text, forgetful_trace().model.protocol)


def test_trace_of_edited_spec_is_judged_by_its_steps() -> None:
    trace = forgetful_trace()
    again, _ = check(Source("again.elect", f"# Another comment.\n{trace.model.protocol.source.text}"))
    same = read_trace(write_trace(trace), again)
    assert re.search(r"different version of the spec: example.elect had .*, but again.elect has", same.other_text)
    assert replay(same).steps == trace.steps
    right, _ = check(Source("raft.elect", RAFT))
    other = read_trace(write_trace(trace), right)
    assert ", but raft.elect has" in other.other_text
    with pytest.raises(ReplayError, match=r"step . does not match the spec"):
        replay(other)


def test_trace_of_different_spec_is_rejected_with_reason() -> None:
    right, _ = check(Source("raft.elect", RAFT))
    with pytest.raises(TraceError, match=r"(?s)`sizes` must give.*different version of the spec: exam.*but raft.elect"):
        read_trace(write_trace(locks_trace()), right)


@pytest.mark.parametrize(
    ("path", "value"),
    [
        (("version",), 2),
        (("sizes",), {}),
        (("spec", "sha256"), "abc"),
        (("network", "loss"), 1),
        (("steps", 0, "kind"), "sleep"),
        (("steps", 0, "process"), "node0"),
        (("steps", 0, "state"), 5),
        (("start", "processes", "node1", "surplus"), 5),
        (("start", "led"), [{"process": "node1"}]),
    ],
)
def test_schema_rejects_invalid_values(path: tuple[Any, ...], value: Any) -> None:
    written = copy.deepcopy(trace_to_json(split_trace()))
    at(written, path[:-1])[path[-1]] = value
    with pytest.raises(jsonschema.ValidationError):
        VALIDATOR.validate(written)
