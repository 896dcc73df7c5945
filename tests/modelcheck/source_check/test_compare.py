"""The source check accepts correct typed forms, and shows where a wrong one differs."""

import json
import os
import subprocess
import sys
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck.source_check.compare import compare_with_text
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.parsing.parser import parse
from oneleader.spec.source import Source
from oneleader.spec.syntax import HandlerItem
from tests.golden import assert_golden
from tests.paths import ROOT

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
VALUES, CLOCKS = (HERE / "specs" / f"{name}.elect" for name in ("values", "clocks"))
BUILT_IN = list_builtin_specs()


def mistranslate(path, old, new):
    """Return the typed form of an edited spec, with the original as its text."""
    text = path.read_text(encoding="utf-8")
    assert old in text
    return replace(api.parse(text.replace(old, new, 1)), source=Source(path.name, text))


@pytest.mark.parametrize("path", [VALUES, CLOCKS, BUILT_IN["production"]], ids=lambda path: path.stem)
def test_nearly_every_condition_is_both_true_and_false(path):
    compared = compare_with_text(api.load(path))
    assert compared.conditions >= 30 and len(compared.one_way_lines) <= 1
    assert compared.largest_size == (7 if path == CLOCKS else 5)


@pytest.mark.exhaustive_cases("bench/specs/ported", "spec/protocols")
@pytest.mark.parametrize("directory", ["spec/protocols", "spec/broken", "bench/specs/ported"])
def test_shipped_specs_agree_with_their_text(directory):
    assert all(compare_with_text(api.load(path)).states for path in sorted((ROOT / directory).glob("*.elect")))


@pytest.mark.parametrize(
    ("path", "old", "new", "line"),
    [
        (VALUES, "beats[boss] else 0) == 0", "beats[boss] else 1) == 0", "on note(count, who) from sender:"),
        (VALUES, "(window.high, window.low)", "(window.low, window.high)", "on note(count, who) from sender if"),
        (VALUES, "(k: int 1..3): seen[k]", "(k: int 1..3): seen[1]", "on note(count, who)"),
        (VALUES, "limit: int 0..2", "limit: int 0..1", "on note(count, who) from sender if"),
        (VALUES, "if is_low(beats[n] + delta, 2)}", "if is_low(beats[n] + delta, 1)}", "action grow"),
        (VALUES, "with token (ballot.round, self)", "with token (ballot.round, successor(self))", "leader if"),
        (VALUES, "t <= (n.ballot.round,", "t < (n.ballot.round,", "safety tokens"),
        (VALUES, "before note(d, v)", "beside note(d, v)", "invariant ordered_notes"),
        (VALUES, "next(ballot) > ballot", "next(ballot) >= ballot", "step keeps"),
        (VALUES, "up(n) and n.logs", "n.logs", "leads_to ends"),
        (VALUES, "    durable ballot", "    ballot", "process node"),
        (VALUES, "seen <= 3", "seen <= 2", "check small"),
        (CLOCKS, "owner != asker: wait", "owner != asker: pass", "on acquire(who) from asker if"),
        (CLOCKS, "reset lease since request", "reset lease", "on granted"),
        (CLOCKS, "elapsed(lease) <= 6", "elapsed(lease) <= 7", "safety awake"),
        (CLOCKS, "3 * size(s) > 2", "3 * size(s) >= 2", "define quorum"),
        (CLOCKS, "distinct int", "int", "process client"),
        (CLOCKS, "drift 1 in 10", "drift 1 in 20", "timed:"),
        (CLOCKS, "up to 2", "up to 1", "faults:"),
        (CLOCKS, "strong timeout", "weak timeout", "fairness:"),
        (CLOCKS, "within 20 s without drift", "within 20 s", "recovers leads"),
    ],
)
def test_difference_is_reported_on_its_line(path, old, new, line):
    with pytest.raises(SourceMismatchError) as error:
        compare_with_text(mistranslate(path, old, new))
    assert str(error.value).split("\n")[1].partition(" | ")[2].startswith(line)


def test_difference_behind_a_long_guard_is_found(tmp_path):
    """Hardly any random state passes this guard."""
    path = tmp_path / "rare.elect"
    path.write_text(
        "protocol rare\nprocess node:\n    a: nat = 0\n    b: nat = 0\n"
        "    c: int 0..9999 = 0\n    s: set of node = {}\n"
        "action go if a == 1234 and b == a + 77 and c == b + 5 and s == node - {self} and size(s) > 1:\n    a := 1\n"
    )
    with pytest.raises(SourceMismatchError):
        compare_with_text(mistranslate(path, "a := 1", "a := 2"))


UNUSUAL = """protocol unusual
type entry = (rank: int 0..1, is_set: bool)
process client:
    best: bool = false
process node ordered:
    best: entry = (0, false)
    vote: nat = 0
    log: list 0..2 of nat = {}
    index: int 1..2? = none
message poll(answer: vote | veto) from node to node
define pair() at node: (vote, 1)
leader at node if best.is_set with token (vote, self)
"""


@pytest.mark.parametrize(
    "declaration",
    [
        "safety variable_hides_value at node: vote == 0",
        "safety typed_by_owner: forall n in node: (if n.best.is_set then n.best else (0, true)).rank == 0",
        "safety optional_index at node: log[index] == 0",
        "action part_of_tuple at node:\n    let p = pair()\n    vote := p_2",
        "safety nested_token: forall n led with t: (t, 0) <= ((n.vote, n), 1)",
    ],
)
def test_unusual_spec_is_no_false_alarm(declaration):
    assert compare_with_text(api.parse(f"{UNUSUAL}{declaration}\n")).states


TWO_TYPES = """protocol two_types
process client:
    is_busy: bool = false
    asked: nat = 0
    timer pace: 1 s
process server:
    is_busy: bool = false
    newest: nat = 0
    timer pace: 1 s
    timer retry: 1 s
"""


@pytest.mark.parametrize(
    ("declarations", "clause"),
    [
        ("action work{}: is_busy := true", " at client"),
        ("on start{}: pass", " at server"),
        ("on timeout pace{}: pass", " at server"),
        ("procedure rest(){}: is_busy := false", " at client"),
        ("define is_idle(){}: not is_busy", " at client"),
        ("define as_pair(){}: (1, is_busy)", " at client"),
        ("safety idle{}: not is_busy", " at server"),
        ("safety idle{}: is_busy or forall n in server: n.armed(retry)", " at server"),
        ("leader{} if is_busy with token 1", " at server"),
        ("refines other, is_busy{} = true", " at server"),
        ("input set(newest: bool){}: is_busy := newest", " at client"),
        ("message ask(){}\naction go at client: broadcast ask()", " from client to server"),
        ("define two(): 2\naction a: asked := two()\naction b{}: is_busy := two() > 1", " at client"),
    ],
)
def test_ambiguous_process_type_is_reported(declarations, clause):
    written, omitted = (f"{TWO_TYPES}{declarations.format(text)}\n" for text in (clause, ""))
    protocol, source = api.parse(written), Source("omitted.elect", omitted)
    heads = {item.head.line: item.head for item in parse(source).items if isinstance(item, HandlerItem)}
    handlers = tuple(replace(handler, span=heads[handler.span.line]) for handler in protocol.handlers)
    with pytest.raises(SourceMismatchError, match="`client` or `server`"):
        compare_with_text(replace(protocol, source=source, handlers=handlers))


def test_process_type_that_contradicts_a_call_is_reported():
    text = TWO_TYPES + "define is_idle(){}: not is_busy\naction go if is_idle(): asked := 1\n"
    protocol = api.parse(text.format(""))
    definitions = tuple(replace(definition, kind="server") for definition in protocol.definitions)
    with pytest.raises(SourceMismatchError, match="gives: the process type: `client`"):
        compare_with_text(replace(protocol, definitions=definitions))


@pytest.mark.parametrize(
    "declarations",
    [
        "procedure rest(): is_busy := false\naction a:\n    asked := 1\n    rest()\naction b: rest()",
        "define is_new(): newest > 0\ndefine is_old(): not is_new()\nsafety old: is_old()",
        "define me(): self\naction a if me() in client: asked := 1\nreachable busy: me() == self and is_busy",
        "message m()\naction a: broadcast m()\non m() from c: newest := 1\naction b if asked > 0: broadcast m()",
        "define two() at server: 2\naction a: asked := two()\naction b: newest := two()",
        "input set(newest: int 0..1): asked := newest",
        "safety waits: asked == 0 or forall n in server: n.armed(retry)",
        "message poll(answer: yes | newest) from client to client\non poll(a) from c if a == newest: asked := 1",
        "on timeout retry: pass\nwrites with token newest\nleader if asked > 0 with token asked",
    ],
)
def test_inferred_process_type_is_no_false_alarm(declarations):
    assert compare_with_text(api.parse(f"{TWO_TYPES}{declarations}\n")).states


def test_size_that_the_spec_mentions_is_compared(tmp_path):
    path = tmp_path / "large.elect"
    path.write_text("protocol large\nprocess node:\n    a: nat = 0\naction go if size(node) > 8: a := 1\n")
    with pytest.raises(SourceMismatchError):
        compare_with_text(mistranslate(path, "a := 1", "a := 2"))


def test_mismatch_matches_golden(tmp_path):
    path = tmp_path / "vote.elect"
    path.write_text(
        "protocol vote\nprocess node:\n    voted: bool = false\nmessage ask()\nmessage yes()\n"
        "on ask() from candidate if not voted:\n    voted := true\n    send yes() to candidate\n"
    )
    with pytest.raises(SourceMismatchError) as error:
        compare_with_text(mistranslate(path, "voted := true", "voted := false"))
    assert_golden(HERE / "golden" / "mismatch.txt", f"{error.value}\n")


def test_result_does_not_depend_on_hash_randomization():
    """`recheck` compares the figures in a certificate with its own."""
    program = (
        "import dataclasses, json, sys; from oneleader import api;"
        "from oneleader.modelcheck.source_check.compare import compare_with_text;"
        "print(json.dumps(dataclasses.asdict(compare_with_text(api.load(sys.argv[1])))))"
    )
    output = subprocess.check_output(
        [sys.executable, "-c", program, VALUES], cwd=ROOT, env=os.environ | {"PYTHONHASHSEED": "7"}
    )
    assert output.decode().strip() == json.dumps(asdict(compare_with_text(api.load(VALUES))))


def test_deeply_nested_quantifiers_are_compared_with_few_processes():
    names = ", ".join(f"n{number}" for number in range(12))
    text = f"protocol deep\nprocess node:\n    lit: bool = false\nsafety s: forall {names} in node: n0.lit or n11.lit\n"
    assert compare_with_text(api.parse(text)).largest_size == 1
