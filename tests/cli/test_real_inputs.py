"""Inputs that take a `nat` or a set: their bounds in checks, and that no command takes a bound for the whole type."""

import json
import subprocess
import sys

import pytest

from oneleader import api
from oneleader.modelcheck.analysis import number_bounds
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.decide import large_literals
from oneleader.modelcheck.proof.prove import ProofOptions
from oneleader.modelcheck.proof.search.attempts import make_unattempted_proof
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.diagnostics import SpecError
from tests.modelcheck.proof.controls_support import assert_refuted_for_any_size, prove_as_written
from tests.modelcheck.trace_validation.runs import hand_made, validate_files
from tests.support.commands import BAD_INPUT, HOLDS, UNKNOWN, VIOLATED, run_cli

pytestmark = pytest.mark.slow

HEAD = """protocol p
type entry = (index: nat, holders: set of node)
process node:
    durable lsn: nat = 0
    durable term: nat = 0
    peers: set of node = {}
    alarm: bool = false
faults: restart
"""
FLUSHED = "input flushed(position: nat) if position > lsn: lsn := position\n"
SENT = "message note(n: nat)\ninput tell(x: nat): broadcast note(x)\n"
COMPARED = "action count: term := term + 1\ninput drained(token: nat?) if token == term: alarm := true\n"
RECORD = "input report(e: entry):\n    lsn := max(lsn, e.index)\n    peers := e.holders\n"
LARGE = "input flushed(position: nat):\n    lsn := position\n    alarm := position > 1000000\nsafety calm: not alarm\n"
LOCKED = "input unlock(code: nat) if code == 50: alarm := true\n"


def write_spec(body, bounds=""):
    return f"{HEAD}{body}\ncheck quick: 2 nodes{bounds and ', '}{bounds}\n"


def build_model(body, bounds):
    protocol = api.parse(write_spec(body, bounds))
    return build_models(protocol, protocol.checks[0], Options())[0]


@pytest.fixture
def run(tmp_path):
    def run_command(command, body, bounds, *options):
        (tmp_path / "p.elect").write_text(write_spec(body, bounds))
        return run_cli(command, "p.elect", *options, cwd=tmp_path)

    return run_command


@pytest.mark.parametrize(
    ("body", "bounds", "expected"),
    [
        (FLUSHED, "lsn <= 1", "flushed.position <= 2"),
        (FLUSHED, "flushed.position <= 4", "flushed.position <= 4"),
        (SENT + "on note(n) from peer: lsn := n", "lsn <= 3", "tell.x <= 4"),
        (COMPARED, "term <= 2", "drained.token <= 3"),
        (RECORD, "lsn <= 1", "report.e_index <= 2"),
        (RECORD, "report.e <= 1", "report.e_index <= 1"),
        (LARGE, "lsn <= 1", "flushed.position <= 2"),
        ("input ring(ignored: nat): alarm := true", "", "ring.ignored <= 0"),
    ],
    ids=["stored", "stated", "sent", "compared", "record", "stated-record", "large-literal", "ignored"],
)
def test_check_bounds_argument(body, bounds, expected):
    assert build_model(body, bounds).caps.input_bounds == (expected,)


@pytest.mark.parametrize(
    ("body", "code", "fix"),
    [
        (FLUSHED, "E0501", "lsn <= 2"),
        (SENT, "E0501", "tell.x <= 2"),
        (LARGE.replace("position >", "position + 1 >"), "E0109", "flushed.position <= 2"),
    ],
    ids=["stored", "sent", "large-literal"],
)
def test_error_shows_a_bound_that_fixes_it(body, code, fix):
    with pytest.raises(SpecError) as raised:
        build_model(body, "")
    (diagnostic,) = raised.value.diagnostics
    assert diagnostic.code == code
    assert f"`{fix}`" in diagnostic.help
    assert build_model(body, fix).caps.inputs


@pytest.mark.parametrize("bound", ["position <= 1", "flushed.place <= 1"])
def test_misspelled_bound_is_rejected(run, bound):
    result = run("check", FLUSHED, bound)
    assert result.returncode == BAD_INPUT
    assert "E0201" in result.stderr


def test_verdict_names_bound_that_no_step_exceeds(run):
    result = run("check", LARGE, "flushed.position <= 1", "--json", "--engine", "python")
    assert result.returncode == HOLDS
    (exploration,) = json.loads(result.stdout)["explorations"]
    assert exploration["assumptions"]["bounds"] == {"node.flushed.position": 1}
    assert "flushed.position <= 1" in json.dumps(exploration)


@pytest.mark.parametrize(
    ("body", "fix"),
    [
        (LARGE, ("> 1000000", "> lsn")),
        (RECORD + "safety alone: peers <= {self}", ("e.holders", "e.holders & {self}")),
        ("input ring(x: nat?) if x == 3: alarm := true\nsafety calm: not alarm", ("true", "x != 3")),
        (FLUSHED.replace(">", "!=") + "step grows: next(lsn) >= lsn", ("!=", ">")),
        ("input see(s: set of node): peers := s\nsafety others: not self in peers", (":= s", ":= s - {self}")),
    ],
    ids=["large", "record", "optional", "growing", "set"],
)
def test_proof_covers_every_argument(body, fix):
    broken, correct = (api.parse(write_spec(text, "lsn <= 1")) for text in (body, body.replace(*fix)))
    assert prove_as_written(correct, 2).proved
    assert_refuted_for_any_size(broken, correct)


def test_counterexample_with_large_argument_is_found_and_replayed(run, tmp_path):
    assert run("bmc", LARGE, "lsn <= 1", "--depth", "1", "--trace", "run.json").returncode == VIOLATED
    assert json.loads((tmp_path / "run.json").read_text())["steps"][0]["arguments"][0] > 1_000_000
    assert run("replay", LARGE, "lsn <= 1", "run.json").returncode == HOLDS


@pytest.mark.parametrize(
    ("body", "bounds", "status"),
    [(LOCKED, "unlock.code <= 1", UNKNOWN), (LOCKED, "", HOLDS), (FLUSHED, "lsn <= 1", VIOLATED)],
    ids=["beyond-bound", "within-bound", "real"],
)
def test_dead_end_is_not_blamed_on_bound(run, body, bounds, status):
    result = run("check", body + "recovers rings: exists n in node: n.alarm", bounds, "--engine", "python")
    assert result.returncode == status


def test_compare_does_not_blame_bound_for_missing_leader(run):
    body = LOCKED + "leader if alarm with token 1"
    options = "--nodes", "2", "--no-prove", "--trials", "1", "--samples", "1", "--jobs", "1", "--json"
    result = run("compare", body, "unlock.code <= 1", *options)
    all_up = json.loads(result.stdout)["sizes"][0]["crashes"]["scenarios"][0]
    assert (all_up["down"], all_up["answer"]) == ([], "unknown")


def test_diff_tries_the_arguments_of_both_specs(run, tmp_path):
    body = "input ring(x: nat){}: alarm := true\nleader if alarm with token 1"
    (tmp_path / "q.elect").write_text(write_spec(body.format("")))
    assert run("diff", body.format(" if x < 5"), "", "q.elect").returncode == VIOLATED


def test_refines_refuses_nat_argument_by_name(run):
    result = run("refines", FLUSHED + "refines p", "lsn <= 1")
    assert result.returncode == BAD_INPUT
    assert "flushed.position" in result.stderr


@pytest.mark.parametrize(("claim", "status"), [("lsn >= 0", HOLDS), ("lsn < 1000000 or peers == {}", VIOLATED)])
def test_simulation_draws_large_numbers_and_sets(run, claim, status):
    result = run("simulate", f"{RECORD}safety small: {claim}", "lsn <= 1", "--runs", "2", "--seconds", "1", "--json")
    assert result.returncode == status, result.stderr


@pytest.mark.parametrize(
    ("value", "is_valid"), [("position", True), ("lsn + position + 7", True), ("min(position, 9)", False)]
)
def test_trace_validation_infers_argument_of_unrecorded_call(value, is_valid):
    protocol = api.parse(write_spec(f"input flushed(position: nat): lsn := {value}", "lsn <= 1"))
    state = {"term": 0, "peers": [], "alarm": False, "armed": []}
    starts = [{"event": "start", "letter": 1 + lsn, "state": {"lsn": lsn, **state}} for lsn in (0, 2**40)]
    result = validate_files(hand_made(protocol, "node", {"node": 1}, {0: starts}), protocol)
    assert (result.refusal is None) == is_valid


def test_generated_tests_pass_numbers_and_sets(run, tmp_path):
    assert run("generate", RECORD, "lsn <= 1", "--out", "elector", "--with-tests", "suite").returncode == HOLDS
    command = [sys.executable, "-m", "pytest", "-q", "suite", "-k", "test_elector_steps"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout


@pytest.mark.parametrize(("condition", "is_real"), [("lsn > 1000000", True), ("lsn >= 1000000 and lsn < 3", False)])
def test_violation_with_smaller_literal_counts_only_if_real_spec_has_it(condition, is_real):
    body = f"{FLUSHED}action ring if {condition}: alarm := true\nsafety calm: not alarm"
    blank = make_unattempted_proof(api.parse(write_spec(body, "lsn <= 1")), ProofOptions())
    failure = large_literals.refute(blank, (2,), DEFAULT_RUN)
    assert (failure is not None) == is_real
    if is_real:
        assert is_behaviour(failure.trace)
        assert failure.trace.steps[0].step.arguments == (1_000_001,)


@pytest.mark.parametrize(
    ("handler", "status", "text"),
    [
        ("f(x: nat, y: nat) if x > y:\n    bad := true", 2, "E0501"),
        ("f(x: nat):\n    if x > 5:\n        bad := true\n    else:\n        pos := x", 1, "f(6)"),
    ],
    ids=["two arguments", "threshold"],
)
def test_comparisons_of_an_argument_affect_its_bound(handler, status, text, tmp_path):
    (spec := tmp_path / "p.elect").write_text(
        f"protocol p\nprocess node:\n    pos: nat = 0\n    bad: bool = false\ninput {handler}\n"
        "safety ok: not bad\ncheck quick: 1 node, pos <= 2\n"
    )
    result = run_cli("check", str(spec))
    assert result.returncode == status and text in result.stdout + result.stderr


THRESHOLD = "input lag(ms: nat): alarm := ms >= {}\n"
CALM = "safety calm: not alarm"


@pytest.mark.parametrize(
    "body",
    [
        THRESHOLD.format(30000),
        THRESHOLD.format("30 * 1000"),
        "input lag(ms: nat?): alarm := ms == 30000\n",
        "define is_late(n: nat, limit: nat): n > limit\ninput lag(ms: nat): alarm := is_late(ms, 30000)\n",
        "input lag(ms: nat): lsn := ms\naction ring if lsn > 30000: alarm := true\n",
    ],
    ids=["literal", "product", "optional", "definition", "stored"],
)
def test_argument_is_tried_around_its_threshold(run, body):
    result = run("check", body + CALM, "", "--json", "--engine", "python")
    assert result.returncode == VIOLATED
    (exploration,) = json.loads(result.stdout)["explorations"]
    assert exploration["assumptions"]["arguments"] == {"node.lag.ms": [0, 29999, 30000, 30001]}


@pytest.mark.parametrize("number", [2**32 + 1, 2**63 - 1])
def test_large_number_is_never_wrapped(run, tmp_path, number):
    body = THRESHOLD.format(number) + CALM
    assert run("check", body, "", "--trace", "run.json").returncode == VIOLATED
    assert json.loads((tmp_path / "run.json").read_text())["steps"][0]["arguments"][0] >= number
    assert run("replay", body, "", "run.json").returncode == HOLDS
    refused = run("export", body, "", "--to", "tla", "--out", "tla")
    assert refused.returncode == BAD_INPUT
    assert str(number) in refused.stderr.replace(",", "")


def test_native_engine_refuses_number_that_it_cannot_represent(run):
    assert run("check", THRESHOLD.format(2**60), "", "--engine", "native").returncode == BAD_INPUT


@pytest.mark.parametrize("sent", ["0", "min(x, 19)"])
def test_diff_tries_every_argument_that_is_sent(tmp_path, sent):
    text = """protocol p
process node:
    seen: bool = false
message m(v: nat)
input put(x: nat): broadcast m({})
on m(v) from p: seen := true
check c: 2 nodes, put.x <= 20, channel <= 1
"""
    (tmp_path / "p.elect").write_text(text.format("x"))
    (tmp_path / "q.elect").write_text(text.format(sent))
    assert run_cli("diff", "p.elect", "q.elect", cwd=tmp_path).returncode == VIOLATED


def test_diff_tries_the_thresholds_of_both_specs(run, tmp_path):
    body = THRESHOLD + "leader if alarm with token 1"
    (tmp_path / "q.elect").write_text(write_spec(body.format(20000)))
    assert run("diff", body.format(30000), "", "q.elect").returncode == VIOLATED


def test_compare_names_inferred_bound_and_idle_input(run):
    body = "input loaded(position: nat) if position > 0: lsn := 1\nleader if alarm with token 1"
    result = run("compare", body, "", "--nodes", "2", "--no-prove", "--trials", "1", "--samples", "1", "--jobs", "1")
    text = " ".join(result.stdout.split())
    assert "loaded.position <= 1" in text
    assert "a call of `loaded`" in text


def test_source_check_notices_bound_that_is_too_low(run, monkeypatch):
    infer = number_bounds._infer_input_cap
    monkeypatch.setattr(number_bounds, "_infer_input_cap", lambda *arguments: infer(*arguments) - 1)
    result = run("check", "input ring(x: nat): alarm := x > 7\n" + CALM, "", "--engine", "python")
    assert result.returncode == UNKNOWN
    assert "ring.x" in result.stderr


def test_bound_finds_process_type_of_its_input():
    text = f"{HEAD}process other:\n    idle: bool = true\n{FLUSHED}check c: 1 node, 1 other, flushed.position <= 2\n"
    assert api.check(api.parse(text)).exit_status == HOLDS


@pytest.mark.parametrize("bounds", ["lsn <= 30", "lag.ms <= 30"])
def test_step_property_sees_change_above_the_last_threshold(run, bounds):
    body = "input lag(ms: nat): lsn := ms\nstep drops: forall n in node: n.lsn > 20 implies next(n.lsn) <= 20"
    assert run("check", body, bounds, "--nodes", "1", "--engine", "python").returncode == VIOLATED


TOLD_APART = {
    "maximum": """    limit: nat = 25
input f(x: nat) if x >= 20: limit := max(limit, x)
step small: next(limit) < 20
check c: 1 node, f.x <= 30""",
    "bound below the threshold": """    limit: nat = 0
input f(x: nat) if x < 20: limit := x
step large: next(limit) > 20
check c: 1 node, f.x <= 30, limit <= 5""",
}


@pytest.mark.parametrize("case", TOLD_APART)
def test_property_can_tell_apart_arguments_between_two_thresholds(case):
    protocol = api.parse(f"protocol p\nprocess node:\n    idle: bool = true\n{TOLD_APART[case]}\n")
    assert api.check(protocol).exit_status == VIOLATED
