"""Elections with vote counters are proved without hints, and only on a network that their counters tolerate."""

import json
import shutil
from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof import prove as driver
from oneleader.modelcheck.proof import prove_counters as counter_proofs
from oneleader.modelcheck.proof.prove_counters import prove_with_counters
from oneleader.modelcheck.proof.trusted.certificate.layout import digest
from oneleader.modelcheck.proof.trusted.certificate.report import render_report
from oneleader.modelcheck.proof.trusted.rewrites.counter_sets import Rewriting, rewrite_counters
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import find_counters
from tests.modelcheck.proof.controls_support import assert_refuted, assert_rewriting_refuted, prove_as_written
from tests.modelcheck.proof.invariants.counters import specs
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow


def prove(text, **options):
    return api.prove(api.parse(text), **{"sizes": ["any"], "use_stored": False, "search_seconds": 1800, **options})


def list_rewritten(result):
    rewriting = result.proof.counters.rewriting
    return [[counter.variable for counter in counters] for counters in (rewriting.sets, rewriting.ignored)]


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize(
    "name",
    [
        "ONE_VOTE",
        "WITHOUT_OWN_VOTE",
        "REMEMBERED",
        "PEER_STATES",
        "EXACT_MAJORITY",
        "EARLY_RESET",
        "NAMED_PEERS",
        "COUNTDOWN",
        "PENDING",
    ],
)
def test_a_counter_is_proved_for_any_number_of_nodes(name):
    result = prove(getattr(specs, name))
    assert result.answer == "proved"
    assert list_rewritten(result) == [["votes"], []]
    assert result.to_json()["network"]["duplication"] == (name in ("REMEMBERED", "PEER_STATES"))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_a_counter_that_safety_does_not_need_is_ignored():
    result = prove(specs.PRE_VOTE)
    assert result.answer == "proved"
    assert list_rewritten(result) == [["votes"], ["willing"]]
    assert result.to_json()["recovery"] == []


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize(
    ("name", "expected"),
    [("REJECTIONS", [["votes"], ["rejected"]]), ("BALLOTS", [["votes"], ["willing"]]), ("SHARED", [["votes"], []])],
)
def test_two_counts_are_proved_and_rechecked(name, expected, tmp_path):
    result = prove(getattr(specs, name), recovery_seconds=0.01)
    assert result.answer == "proved"
    assert list_rewritten(result) == expected
    result.write_certificate(tmp_path / "certificate")
    assert api.recheck(tmp_path / "certificate", api.parse(getattr(specs, name))).exit_status == 0


@pytest.mark.exhaustive_cases("COUNTDOWN-change0", "PENDING-change1", "SHARED-change4")
@pytest.mark.parametrize(
    ("name", "change"),
    [
        ("COUNTDOWN", ("votes == 0", "votes <= 1")),
        ("PENDING", ("2 * votes < size(node)", "2 * votes <= size(node)")),
        ("BALLOTS", (" and v not in heard", "")),
        pytest.param("REJECTIONS", ("follower\nleader if", "leader\nleader if"), marks=pytest.mark.exhaustive),
        ("SHARED", ("from v if role == hopeful:", "from v if role in {hopeful, candidate}:")),
    ],
)
def test_a_broken_count_is_not_proved_even_without_a_check(name, change):
    text = specs.edit(getattr(specs, name), change).partition("check small")[0]
    size = {"COUNTDOWN": 2, "PENDING": 2, "REJECTIONS": 3, "BALLOTS": 4, "SHARED": 4}[name]
    assert_rewriting_refuted(api.parse(text), size)


@pytest.mark.parametrize(
    "change",
    [
        ("peer[n] := greeted", "peer[n] := asked"),
        ("and peer[v] == asked", "and peer[v] != answered"),
        ("leader if", "input ask_again(n: node) if peer[n] == greeted: peer[n] := asked\nleader if"),
    ],
    ids=["returns at once", "counts a greeted voter", "returns later"],
)
def test_a_voter_whose_state_lets_it_count_twice_has_no_counting_lemma(change, monkeypatch):
    monkeypatch.setattr(counter_proofs, "_is_violated", lambda *_: False)  # The lemma must fail without this shortcut.
    protocol = api.parse(specs.edit(specs.PEER_STATES, change))
    rewriting = Rewriting(find_counters(protocol), ())
    options = driver.ProofOptions((None,), search_seconds=1800.0).start_clock()
    monkeypatch.setattr(counter_proofs, "Attempts", lambda *_: pytest.fail("the search has proposed an invariant"))
    assert counter_proofs._prove_lemma(protocol, rewriting, options, RunContext()) is None
    assert_refuted(prove_as_written(rewrite_counters(protocol, rewriting, is_lemma=True), 3))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_an_unsupported_counter_is_named_in_the_result():
    text = specs.edit(specs.ONE_REQUEST, ("votes := 0", "votes := term - term"))
    assert "The counter `votes`" in prove(text, search_seconds=20).to_text()


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_a_counter_with_a_range_is_proved_for_the_sizes_that_fit():
    result = prove(
        specs.edit(specs.MINIMAL, ("votes: nat", "votes: int 0..5")), sizes=[3, "any"], recovery_seconds=0.01
    )
    assert [size["proved"] for size in result.to_json()["sizes"]] == [True, False]
    assert "`nat`" in result.to_text()
    assert "(line " not in result.to_json()["sizes"][1]["refused"]


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_a_deciding_counter_with_a_range_is_rewritten_only_once():
    lines = []
    text = specs.edit(specs.REJECTIONS, ("votes: nat", "votes: int 0..5"), (", votes <= 3", ""))
    result = prove(text, sizes=[3, "any"], recovery_seconds=0.01, progress=lines.append)
    assert [size["proved"] for size in result.to_json()["sizes"]] == [True, False]
    assert sum(line.startswith("3 nodes: ") and "obligations" in line for line in lines) == 1


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_a_count_of_rejections_in_the_same_handler_does_not_shorten_the_search():
    given = []

    def record(protocol, options, run):
        given.append(options.search_seconds)
        return driver.prove(protocol, options, run)

    second_handler = "on reply(t, granted) from v if role == candidate and t == term and not granted:\n"
    first_handler = " and granted:\n    count_vote()\n"
    text = specs.edit(specs.REJECTIONS, (second_handler, ""), (first_handler, ":\n    if granted: count_vote()\n"))
    text = specs.edit(text, ("    rejected := rejected + 1", "    else: rejected := rejected + 1"))
    options = driver.ProofOptions((None,), seconds=120.0, search_seconds=1800.0).start_clock()
    assert prove_with_counters(api.parse(text), options, RunContext(), record, lambda _: None).proved
    assert given == [options.search_seconds]


def test_a_partial_proof_of_the_rewritten_spec_is_not_claimed_for_the_original():
    """The proof that no sender is counted twice may not cover its sizes."""

    def prove_partly(protocol, options, run):
        proof = driver.prove(protocol, options, run)
        return replace(proof, reduced=proof)

    options = driver.ProofOptions((3,), seconds=120.0, search_seconds=1800.0).start_clock()
    proof = prove_with_counters(api.parse(specs.MINIMAL), options, RunContext(), prove_partly, pytest.fail)
    assert proof.proved
    assert proof.reduced is None


@pytest.mark.exhaustive_cases("COUNTED_TWICE")
@pytest.mark.parametrize("name", ["COUNTED_TWICE", "DUPLICATED"])
def test_a_vote_that_counts_twice_is_a_violation(name, monkeypatch):
    monkeypatch.setattr(budgets, "BRIEF_SEARCH_SECONDS", 600.0)
    monkeypatch.setattr(budgets, "PREFLIGHT_CHECK_SECONDS", 600.0)
    assert prove(getattr(specs, name)).answer == "violated"


def test_a_delay_is_accepted_on_a_network_that_duplicates_in_order():
    network = "loss, duplication, reordering", "loss, duplication\ntimed: tick 1 s, delay 1 s"
    result = prove(specs.edit(specs.REMEMBERED, network).partition("check small")[0], sizes=[2], search_seconds=1)
    assert result.answer in ("proved", "unknown")


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_an_invariant_about_sets_is_not_offered_for_the_spec_with_its_counter(tmp_path):
    spec, saved = tmp_path / "counted.elect", tmp_path / "counted.invariant"
    spec.write_text(specs.ONE_REQUEST)
    done = run_cli("prove", str(spec), "--sizes", "any", "--recovery-time", "0.01", "--invariant", str(saved))
    assert done.returncode == 0, done.stderr
    assert not saved.exists()
    assert str(saved) in done.stderr


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_a_report_says_that_its_invariant_is_about_the_rewritten_spec(tmp_path):
    spec, report = tmp_path / "counted.elect", tmp_path / "counted.html"
    spec.write_text(specs.ONE_REQUEST)
    assert run_cli("report", str(spec), "--out", str(report)).returncode == 0
    assert "Vote counters" in report.read_text()
    assert run_cli("report", str(spec), "--check", str(report)).returncode == 0


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    folder = tmp_path_factory.mktemp("counters") / "certificate"
    prove(specs.MINIMAL, recovery_seconds=1e-9).write_certificate(folder)
    return folder


def test_the_certificate_is_about_the_spec_with_its_counter(certificate):
    assert api.recheck(certificate, api.parse(specs.MINIMAL)).exit_status == 0
    assert not json.loads((certificate / "manifest.json").read_text())["network"]["duplication"]


def claim_duplication(manifest, folder):
    manifest["network"]["duplication"] = True


def remove_lemma(manifest, folder):
    shutil.rmtree(folder / "counters")
    manifest["files"] = {name: value for name, value in manifest["files"].items() if not name.startswith("counters/")}


def hide_rewriting(manifest, folder):
    manifest["network"] = manifest.pop("counters")["network"]


def call_it_ignored(manifest, folder):
    manifest["counters"] |= {"sets": [], "ignored": ["node.votes"]}


@pytest.mark.exhaustive_cases("claim_duplication", "hide_rewriting")
@pytest.mark.parametrize("forge", [claim_duplication, remove_lemma, hide_rewriting, call_it_ignored])
def test_a_certificate_that_claims_more_than_its_lemma_is_rejected(certificate, tmp_path, forge):
    folder = shutil.copytree(certificate, tmp_path / "forged")
    manifest = json.loads((folder / "manifest.json").read_text())
    forge(manifest, folder)
    (folder / "report.md").write_text(render_report(manifest))
    manifest["files"]["report.md"] = digest((folder / "report.md").read_bytes())
    (folder / "manifest.json").write_text(json.dumps(manifest))
    assert api.recheck(folder).exit_status == 1
