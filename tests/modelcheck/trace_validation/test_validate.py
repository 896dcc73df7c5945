"""Recorded runs: those of real nodes are behaviours of the model, and what is changed in one is found."""

import json
import pickle
from codecs import BOM_UTF8
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.semantics.model import Model, Name, State, Step, StepKind
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, process_state, take_initial_step
from oneleader.modelcheck.trace_validation.trace_file import (
    InvalidTraceError,
    Line,
    parse_packet,
    parse_state,
    read_traces,
)
from oneleader.spec.instance import Caps
from oneleader.spec.typechecking.typecheck import load
from tests.modelcheck.trace_validation.runs import (
    RAFT,
    Files,
    edit_line,
    hand_made,
    lines_of,
    locate_rejection,
    protocol_of,
    simulated,
    text_of,
    validate_files,
)
from tests.modelcheck.trace_validation.walks import record_walk
from tests.paths import ROOT
from tests.support.profiles import examples

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seed", range(12))
def test_validate_accepts_traces_of_real_nodes(seed: int) -> None:
    files = simulated(seed, nodes=3 + seed % 3, times=12)
    found = validate_files(files)
    assert found.refusal is None
    assert found.steps == sum("step" in line for lines in lines_of(files).values() for line in lines)
    assert (found.lost, found.cut, found.silent) == ((), (), ())


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(
    ("spec", "sizes"),
    [("raft", (3,)), ("prevote", (3,)), ("ring", (4,)), ("lock_service", (2, 1, 1))],
    ids=["raft", "prevote", "ring", "lock_service"],
)
def test_validate_accepts_reference_random_walks(spec: str, sizes: tuple[int, ...], seed: int) -> None:
    protocol = load(ROOT / "spec" / "protocols" / f"{spec}.elect")[0]
    found = validate_files(record_walk(protocol, sizes, seed, 60), protocol)
    assert found.refusal is None, (found.refusal.place, found.refusal.reason)
    assert found.steps > sum(sizes)


# A change, and where it is found ------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def files() -> Files:
    return simulated(3, times=10)


def where(files: Files, wanted: Any, last: bool = False) -> tuple[str, int]:
    """The first line, or the last, for which something holds."""
    found = [
        (file, number)
        for file, lines in sorted(lines_of(files).items())
        for number, line in enumerate(lines, 1)
        if "step" in line and wanted(line)
    ]
    return found[-1 if last else 0]


def test_validate_rejects_wrong_term(files: Files) -> None:
    file, number = where(files, lambda line: line["state"]["role"] == "leader")
    spoiled = edit_line(files, file, number, lambda line: line["state"].update(term=line["state"]["term"] + 1))
    assert locate_rejection(spoiled) == (file, number, "the step leads to a different state")


def test_validate_rejects_missing_armed_timer(files: Files) -> None:
    file, number = where(files, lambda line: "sent" in line)
    spoiled = edit_line(files, file, number, lambda line: line["state"].update(armed=[]))
    assert locate_rejection(spoiled)[:2] == (file, number)


def test_validate_rejects_second_vote_in_a_term() -> None:
    """A node that has voted for one candidate votes for another in the same term."""
    files = simulated(5, times=1, happenings=())
    votes = "request_vote"
    file, number = where(files, lambda line: line.get("message", [""])[0] == votes and "sent" in line)
    receipt = lines_of(files)[file][number - 1]
    other = next(n for n in range(3) if n not in (receipt["from"][1], int(file[4]) - 1))

    def vote(line: dict[str, Any]) -> None:
        line["state"]["voted_for"] = other
        line["sent"][0][1] = other

    assert locate_rejection(edit_line(files, file, number, vote))[:2] == (file, number)


def test_validate_rejects_message_never_sent(files: Files) -> None:
    file, number = where(files, lambda line: "from" in line)
    line = lines_of(files)[file][number - 1]
    spoiled = edit_line(files, file, number, lambda line: line.update(letter=12345))
    sender = Name(*line["from"])
    assert locate_rejection(spoiled) == (file, number, f"no trace shows {sender} sending message 12345")


def test_validate_rejects_altered_message_payload(files: Files) -> None:
    file, number = where(files, lambda line: line.get("message", [""])[0] == "heartbeat")
    spoiled = edit_line(files, file, number, lambda line: line.update(message=["heartbeat", line["message"][1] + 1]))
    assert locate_rejection(spoiled)[:2] == (file, number)


def test_validate_rejects_wrong_sender(files: Files) -> None:
    file, number = where(files, lambda line: "from" in line)
    me = int(file[4]) - 1
    other = next(n for n in range(3) if n not in (me, lines_of(files)[file][number - 1]["from"][1]))
    assert locate_rejection(edit_line(files, file, number, lambda line: line.update({"from": ["node", other]})))[
        :2
    ] == (
        file,
        number,
    )


def test_validate_rejects_receive_before_send() -> None:
    """The answer to a message is received before the message is sent: by no clock, by what comes after what."""
    two = protocol_of(PING)
    ping: dict[str, Any] = {"event": "go", "state": {"gone": True, "armed": []}, "sent": [["node", 1, 10, ["ping"]]]}
    pong = {
        "event": "receive",
        "from": ["node", 1],
        "letter": 20,
        "message": ["pong"],
        "state": {"gone": False, "armed": []},
    }
    answer = {
        "event": "receive",
        "from": ["node", 0],
        "letter": 10,
        "message": ["ping"],
        "state": {"gone": False, "armed": []},
        "sent": [["node", 0, 20, ["pong"]]],
    }
    starts = [{"event": "start", "letter": number, "state": {"gone": False, "armed": []}} for number in (10, 20)]
    ordered = hand_made(two, "node", {"node": 2}, {0: [starts[0], ping, pong], 1: [starts[1], answer]})
    assert validate_files(ordered, two).refusal is None
    circular = hand_made(two, "node", {"node": 2}, {0: [starts[0], pong, ping], 1: [starts[1], answer]})
    file, line, reason = locate_rejection(circular, two)
    assert (file, line) in (("node1.ndjson", 3), ("node2.ndjson", 3))
    assert "only after it is received here" in reason


PING = """protocol small
process node:
    gone: bool = false
message ping()
message pong()
network: loss, duplication, reordering
faults: none
action go if not gone:
    gone := true
    broadcast ping()
on ping() from other:
    send pong() to other
on pong() from other:
    gone := false
"""


def test_validate_rejects_missing_step(files: Files) -> None:
    file, number = where(files, lambda line: line["step"] == 10)
    lines = lines_of(files)[file]
    del lines[number - 1]
    assert locate_rejection({**files, file: text_of(lines)}) == (
        file,
        number,
        "the line is numbered as step 11 of its run, but it is step 10",
    )


def test_validate_rejects_duplicate_line(files: Files) -> None:
    file, number = where(files, lambda line: line["step"] == 10)
    lines = lines_of(files)[file]
    lines.insert(number, lines[number - 1])
    assert locate_rejection({**files, file: text_of(lines)})[:2] == (file, number + 1)


def test_validate_rejects_reordered_lines(files: Files) -> None:
    file, number = where(files, lambda line: line["step"] == 10)
    lines = lines_of(files)[file]
    lines[number - 1], lines[number] = lines[number], lines[number - 1]
    assert locate_rejection({**files, file: text_of(lines)})[:2] == (file, number)


def test_validate_rejects_restart_that_loses_durable_state() -> None:
    files, file, number = with_a_restart()
    spoiled = edit_line(files, file, number, lambda line: line["state"].update(term=0, voted_for=None))
    assert locate_rejection(spoiled) == (file, number, "the step leads to a different state")


def with_a_restart() -> tuple[Files, str, int]:
    """A run with the line of a start after a restart, of a node that has stored something."""
    files = simulated(8, times=12)
    file, number = where(files, lambda line: line["event"] == "start" and line["state"]["term"] > 1)
    return files, file, number


LEADS = """protocol small
process node:
    durable token: nat = 0
    leads: bool = false
network: loss, duplication, reordering
faults: restart
action claim:
    leads := true
    token := 1
action higher:
    token := token + 1
action reset_it:
    token := 1
leader if leads with token token
"""


def make_leader_events(*steps: tuple[str, int, bool]) -> list[dict[str, Any]]:
    return [
        {"event": event, "state": {"token": token, "leads": leads, "armed": []}}
        | ({"letter": 5} if event == "start" else {})
        for event, token, leads in steps
    ]


def test_validate_rejects_two_leaders_with_same_token() -> None:
    small = protocol_of(LEADS)
    both = make_leader_events(("start", 0, False), ("claim", 1, True))
    files = hand_made(small, "node", {"node": 2}, {0: both, 1: both})
    file, line, reason = locate_rejection(files, small)
    assert (file, line) == ("node2.ndjson", 3)
    assert reason == "node1 also led with token 1: one_leader_per_token is false"


def test_validate_rejects_token_reuse_after_leader_restart() -> None:
    small = protocol_of(LEADS)
    one = make_leader_events(("start", 0, False), ("claim", 1, True), ("start", 1, False))
    other = make_leader_events(("start", 0, False), ("claim", 1, True))
    assert (
        "one_leader_per_token" in locate_rejection(hand_made(small, "node", {"node": 2}, {0: one, 1: other}), small)[2]
    )


def test_validate_rejects_decreasing_token() -> None:
    small = protocol_of(LEADS)
    steps = make_leader_events(("start", 0, False), ("claim", 1, True), ("higher", 2, True), ("reset_it", 1, True))
    files = hand_made(small, "node", {"node": 1}, {0: steps})
    file, line, reason = locate_rejection(files, small)
    assert (file, line) == ("node1.ndjson", 5)
    assert "token_never_goes_backwards" in reason


def test_validate_rejects_restart_not_allowed_by_spec() -> None:
    small = protocol_of(LEADS.replace("faults: restart", "faults: none"))
    steps = make_leader_events(("start", 0, False), ("start", 0, False))
    assert "faults do not allow that" in locate_rejection(hand_made(small, "node", {"node": 1}, {0: steps}), small)[2]


# Networks -----------------------------------------------------------------------------------------------------------


def make_ping_traces(network: str, received: list[int]) -> tuple[Files, Any]:
    """Node 1 sends three pings, and node 2 receives some, by their letters."""
    small = protocol_of(
        "protocol small\nprocess node:\n    at: nat = 0\nmessage ping(at: nat)\n"
        f"network: {network}\nfaults: none\n"
        "action go:\n    at := at + 1\n    broadcast ping(at)\non ping(n) from other:\n    pass\n"
    )
    start = {"event": "start", "letter": 1, "state": {"at": 0, "armed": []}}
    sends = [{"event": "go", "state": {"at": n, "armed": []}, "sent": [["node", 1, n, ["ping", n]]]} for n in (1, 2, 3)]
    receipts = [
        {"event": "receive", "from": ["node", 0], "letter": n, "message": ["ping", n], "state": {"at": 0, "armed": []}}
        for n in received
    ]
    return hand_made(small, "node", {"node": 2}, {0: [start, *sends], 1: [start, *receipts]}), small


@pytest.mark.parametrize(
    ("network", "received", "line"),
    [
        ("reliable", [1, 2, 3], None),
        ("reliable", [1, 2], None),
        ("reliable", [2], 3),
        ("reliable", [1, 1], 4),
        ("loss", [1, 3], None),
        ("loss", [3, 1], 4),
        ("loss, duplication", [1, 1, 3, 3], None),
        ("loss, duplication", [1, 3, 1], 5),
        ("reordering", [3, 1, 2], None),
        ("loss, reordering", [3, 1], None),
        ("loss, reordering", [3, 1, 3], 5),
        ("loss, duplication, reordering", [3, 1, 3], None),
    ],
)
def test_validate_enforces_network_assumptions(network: str, received: list[int], line: int | None) -> None:
    refusal = validate_files(*make_ping_traces(network, received)).refusal
    assert (refusal.place.line if refusal else None) == line


# What a crash leaves -------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("seed", range(30, 42))
def test_step_unlogged_before_restart_is_reconstructed(seed: int) -> None:
    """The last line before any restart may be missing, and only that."""
    files = simulated(seed, times=8)
    for file, lines in lines_of(files).items():
        ends = [at for at, line in enumerate(lines) if "step" not in line and at] + [len(lines)]
        for end in ends:
            if "step" in lines[end - 1]:
                found = validate_files({**files, file: text_of(lines[: end - 1] + lines[end:])})
                assert found.refusal is None, found.refusal.reason
                assert len(found.lost) <= 1


def test_unlogged_step_explains_its_writes_and_sends() -> None:
    files, file, number = with_a_lost_candidacy()
    found = validate_files(files)
    assert found.refusal is None
    (lost,) = found.lost
    assert (lost.after.file, lost.after.line) == (file, number)
    assert lost.description.endswith("timeout election")


def with_a_lost_candidacy() -> tuple[Files, str, int]:
    """A run in which the line of a node that began a term, and was stopped then, is missing: where it would be the
    last one."""
    files = simulated(5, times=1, happenings=())
    file, number = where(files, lambda line: line.get("sent", [[0, 0, 0, [""]]])[0][3][0] == "request_vote")
    lines = lines_of(files)
    kept = lines[file][: number - 1]
    gone = {letter[2] for line in lines[file][number:] for letter in line.get("sent", [])}
    others = {other: _without(some, gone) for other, some in lines.items() if other != file}
    return {file: text_of(kept), **{other: text_of(some) for other, some in others.items()}}, file, number - 1


def _without(lines: list[dict[str, Any]], gone: set[int]) -> list[dict[str, Any]]:
    """The lines before the first that could know of letters that are gone."""
    for at, line in enumerate(lines):
        if line.get("letter") in gone:
            return lines[:at]
    return lines


def test_validate_rejects_message_no_unlogged_step_could_send() -> None:
    files, _, _ = with_a_lost_candidacy()
    file, number = where(files, lambda line: line.get("message", [""])[0] == "request_vote")
    spoiled = edit_line(files, file, number, lambda line: line.update(message=["request_vote", 7]))
    assert locate_rejection(spoiled)[:2] == (file, number)


def test_validate_rejects_two_unlogged_steps() -> None:
    files, file, number = with_a_restart()
    lines = lines_of(files)[file]
    cut = next(
        at
        for at in range(number - 2, 0, -1)
        if lines[at - 1].get("state", {}).get("term", 0) < lines[number - 1]["state"]["term"] - 1
    )
    spoiled = {**files, file: text_of(lines[:cut] + lines[number - 2 :])}
    assert validate_files(spoiled).refusal is not None


def test_truncated_line_is_reported() -> None:
    files, file, number = with_a_restart()
    lines = files[file].splitlines(keepends=True)
    torn = b"".join([*lines[: number - 3], lines[number - 3][:40] + b"\n", *lines[number - 2 :]])
    found = validate_files({**files, file: torn})
    assert found.refusal is None
    assert [(place.file, place.line) for place in found.cut] == [(file, number - 2)]
    found = validate_files({**files, file: files[file][:-20]})
    assert found.refusal is None
    assert [(place.file, place.line) for place in found.cut] == [(file, len(lines))]


def test_last_line_without_newline_is_validated(files: Files) -> None:
    file = next(iter(files))
    whole = validate_files(files)
    bare = validate_files({**files, file: files[file].removesuffix(b"\n")})
    assert (bare.refusal, bare.steps, bare.cut) == (None, whole.steps, ())
    lines = lines_of(files)[file]
    lines[-1]["state"]["term"] += 7
    spoiled = text_of(lines).removesuffix(b"\n")
    assert locate_rejection({**files, file: spoiled})[:2] == (file, len(lines))


def test_blank_lines_and_crlf_are_ignored(files: Files) -> None:
    saved = {name: text.replace(b"\n", b"\r\n") + b"\r\n \r\n" for name, text in files.items()}
    found = validate_files(saved)
    assert (found.refusal, found.steps, found.cut) == (None, validate_files(files).steps, ())


def test_line_numbers_include_blank_lines(files: Files) -> None:
    file = next(iter(files))
    lines = lines_of(files)[file]
    lines[-1]["state"]["term"] += 7
    spoiled = text_of(lines).replace(b"\n", b"\n\n")
    assert locate_rejection({**files, file: spoiled})[:2] == (file, 2 * len(lines) - 1)


def test_bom_before_run_header_is_ignored() -> None:
    files, file, number = with_a_restart()
    lines = files[file].splitlines(keepends=True)
    lines[0], lines[number - 2] = BOM_UTF8 + lines[0], BOM_UTF8 + lines[number - 2]
    joined = validate_files({**files, file: b"".join(lines)})
    assert (joined.refusal, joined.steps, joined.cut) == (None, validate_files(files).steps, ())


def test_invalid_utf8_is_rejected_unless_truncated(files: Files) -> None:
    file = next(iter(files))
    lines = files[file].splitlines(keepends=True)
    for number in (1, 5, len(lines)):
        spoiled = lines[number - 1].replace(b'{"', b'{"\xe9', 1)
        with pytest.raises(InvalidTraceError, match=f"^{file}:{number}: the file is not valid UTF-8"):
            validate_files({**files, file: b"".join([*lines[: number - 1], spoiled, *lines[number:]])})
    for encoding in ("utf-16", "utf-16-le"):
        with pytest.raises(InvalidTraceError, match=f"^{file}:1: the file is not valid UTF-8"):
            validate_files({**files, file: files[file].decode().encode(encoding)})
    found = validate_files({**files, file: files[file] + b'{"step":"\xc3'})
    assert [(place.file, place.line) for place in found.cut] == [(file, len(lines) + 1)]


def test_header_only_run_is_accepted() -> None:
    files, file, number = with_a_restart()
    lines = files[file].splitlines(keepends=True)
    found = validate_files({**files, file: b"".join([*lines[: number - 1], lines[number - 2], *lines[number - 1 :]])})
    assert found.refusal is None


def test_missing_trace_is_allowed_only_for_silent_process(files: Files) -> None:
    small = protocol_of(LEADS)
    found = validate_files(hand_made(small, "node", {"node": 2}, {0: make_leader_events(("start", 0, False))}), small)
    assert found.silent == (Name("node", 1),)
    with pytest.raises(InvalidTraceError, match="no trace of node1 was given"):
        validate_files({file: text for file, text in files.items() if file != "node1.ndjson"})


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        (b"{}", "no header line|invalid header line|invalid step"),
        (b'{"oneleader-trace":7}', "invalid header line"),
        (b"junk", "invalid step"),
    ],
)
def test_read_traces_rejects_malformed_input(line: bytes, reason: str, files: Files) -> None:
    with pytest.raises(InvalidTraceError, match=reason):
        read_traces([("some", line + b"\n" + files["node1.ndjson"])], RAFT)


def test_read_traces_rejects_too_many_processes(files: Files) -> None:
    """Before anything is made for each of them."""
    with pytest.raises(InvalidTraceError, match="`sizes` must give a number from 1 to 999"):
        validate_files(edit_line(files, "node1.ndjson", 1, lambda header: header["sizes"].update(node=10**9)))


# All single changes --------------------------------------------------------------------------------------------------

SMALL = simulated(2, times=2)
SMALL_LINES = lines_of(SMALL)


@settings(max_examples=examples(150), deadline=None, suppress_health_check=[HealthCheck.too_slow])
@given(st.data())
def test_mutated_trace_is_rejected_or_is_valid_behaviour(data: st.DataObject) -> None:
    """What is accepted is taken step by step by the reference semantics, over whole states; or a run lacks its end."""
    file = data.draw(st.sampled_from(sorted(SMALL)))
    lines = json.loads(json.dumps(SMALL_LINES[file]))
    at = data.draw(st.integers(0, len(lines) - 1))
    kind = data.draw(st.sampled_from(["drop", "twice", "swap", "value", "value", "value"]))
    match kind:
        case "drop":
            del lines[at]
        case "twice":
            lines.insert(at, lines[at])
        case "swap":
            lines[at - 1], lines[at] = lines[at], lines[at - 1]
        case _:
            spoil(data, lines[at])
    files = {**SMALL, file: text_of(lines)}
    try:
        found = validate_files(files)
    except InvalidTraceError:
        return
    if found.refusal is None and not found.lost:
        assert_behaviour(files)


def spoil(data: st.DataObject, line: dict[str, Any]) -> None:
    """Changes one value somewhere in a line."""
    places: list[tuple[Any, Any]] = []

    def walk(holder: Any) -> None:
        for key in holder if isinstance(holder, dict) else range(len(holder)):
            places.append((holder, key))
            if isinstance(holder[key], dict | list):
                walk(holder[key])

    walk(line)
    holder, key = data.draw(st.sampled_from(places))
    value = holder[key]
    others: list[Any] = [None]
    if isinstance(value, int):
        others = [value + 1, value - 1, 0, None]
    elif isinstance(value, str):
        others = ["leader", "follower", "candidate", "heartbeat", "election", "start", "receive", "vote", ""]
    elif isinstance(value, list):
        others = [[], value[:-1], [*value, 0], [*value, "election"], value[::-1]]
    elif value is None:
        others = [0, 1, 2]
    if data.draw(st.booleans()) and isinstance(holder, dict):
        del holder[key]
    else:
        holder[key] = data.draw(st.sampled_from(others))


def assert_behaviour(files: Files) -> None:
    """Takes all lines, in some order in which they can be, with the reference semantics alone."""
    traces = read_traces(files.items(), RAFT)
    model = Model(RAFT, traces.sizes, Caps({}, {}, 0), RAFT.network, RAFT.faults, 0)
    state = take_initial_step(model).state
    assert state is not None
    ways: dict[Name, list[Line]] = {}
    for history in traces.histories:
        lines = [line for run in history.runs for line in run.iter_steps()]
        ways[history.process] = lines[1:]
        assert parse_state(model, "node", bytes(lines[0].state)) == process_state(model, state, history.process)
    while any(ways.values()):
        for name, lines in ways.items():
            after = _take_step(model, state, name, lines[0]) if lines else None
            if after is not None:
                state = after
                lines.pop(0)
                break
        else:
            raise AssertionError(
                f"no step of the reference semantics: {[lines[0] for lines in ways.values() if lines]}"
            )


def _take_step(model: Model, state: State, name: Name, line: Line) -> State | None:
    wanted = Step(StepKind.TIMEOUT, name, line.name)
    if line.event == "start":
        wanted = Step(StepKind.RESTART, name)
    elif line.sender is not None:
        packet = parse_packet(model, Name(*line.sender), name, bytes(line.message))
        wanted = Step(StepKind.DELIVER, name, packet=packet)
    for offer in iter_candidate_steps(model, state):
        if offer.step == wanted:
            successor = offer.taken()
            assert successor.state is not None
            assert process_state(model, successor.state, name) == parse_state(model, "node", bytes(line.state))
            sent = tuple(parse_packet(model, name, Name(kind, to), bytes(raw)) for kind, to, _, raw in line.sent)
            assert sent == successor.sent
            return successor.state
    return None


def test_invalid_trace_error_is_picklable() -> None:
    problem = pickle.loads(pickle.dumps(InvalidTraceError("node1.ndjson", 7, "invalid step")))
    assert str(problem) == "node1.ndjson:7: invalid step"


def test_validate_rejects_inferred_step_that_reuses_a_token() -> None:
    protocol = protocol_of(
        "protocol grab\nprocess node:\n    won: bool = false\nmessage hello()\non hello() from peer: pass\n"
        "action grab:\n    won := true\n    broadcast hello()\nleader if won with token 1\n"
    )
    won = {"won": True, "armed": []}
    start = {"event": "start", "letter": 0, "state": {"won": False, "armed": []}}
    grab = {"event": "grab", "state": won, "sent": [["node", 1, 0, ["hello"]]]}
    receipt = {"event": "receive", "from": ["node", 1], "letter": 0, "message": ["hello"], "state": won}
    files = hand_made(protocol, "node", {"node": 2}, {0: [start, grab, receipt], 1: [start]})
    file, line, reason = locate_rejection(files, protocol)
    assert (file, line) == ("node2.ndjson", 2) and "one_leader_per_token" in reason
