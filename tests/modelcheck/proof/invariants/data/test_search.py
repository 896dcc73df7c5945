"""The search for clauses about data proves a correct election unaided, and nothing about a broken one."""

import json
import re
import shutil
import threading
from pathlib import Path

import pytest

from oneleader import __version__, api
from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.lean_export import build_unbounded_instance, export_theory
from oneleader.modelcheck.base.run import RunCancelledError, RunContext
from oneleader.modelcheck.proof import data_proofs, induction
from oneleader.modelcheck.proof.data_proofs import prove_data_properties
from oneleader.modelcheck.proof.explain.findings import Findings
from oneleader.modelcheck.proof.explain.write_certificate import CertificateOptions, save_certificate
from oneleader.modelcheck.proof.invariants.data.clause import Group
from oneleader.modelcheck.proof.invariants.data.facts import Facts
from oneleader.modelcheck.proof.invariants.data.hypotheses import derive_needs
from oneleader.modelcheck.proof.invariants.data.learner import Learner
from oneleader.modelcheck.proof.invariants.data.messages import DataFlow
from oneleader.modelcheck.proof.invariants.data.order import find_sorting
from oneleader.modelcheck.proof.invariants.data.search import DataSearch, StuckError
from oneleader.modelcheck.proof.invariants.data.world.cluster import Cluster
from oneleader.modelcheck.proof.search.attempts import Attempts, ProofOptions, make_setting
from oneleader.modelcheck.proof.search.stored_invariants import save_invariant
from oneleader.modelcheck.proof.trusted.accounting import safety
from oneleader.modelcheck.proof.trusted.clauses import format_clauses
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.semantics.properties import FAILURE
from tests.modelcheck.proof.invariants.data.support import ACKED, EDITS, OWN, RUN, search
from tests.paths import ROOT

pytestmark = pytest.mark.slow

MATCHING = Path(__file__).with_name("matching.elect").read_text(encoding="utf-8")
ANNOUNCEMENTS = """
message announce(position: nat)
action publish: broadcast announce(safe)
on announce(position) from sender: safe := max(safe, min(position, lsn))
"""


@pytest.fixture(scope="module")
def proofs():
    return search(api.parse(ACKED), (3, 4))[0]


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_each_size_is_proved_in_turn(proofs):
    assert [[size.proved for size in proof.sizes] for proof in proofs] == [[True, False], [True, True]]
    assert [OWN in proof.not_decided for proof in proofs] == [True, False]


def test_proof_of_every_requested_size_outlasts_the_end_of_its_search(proofs, monkeypatch):
    def finish_at_once(_attempts, emit, run):
        emit(proofs[-1])
        run.check()

    monkeypatch.setattr(data_proofs, "prove_data_properties", finish_at_once)
    options = ProofOptions((3, 4), proves_parts=False).start_clock()
    assert induction.prove_about_data(api.parse(ACKED), options, RUN).proved


@pytest.mark.parametrize(("edit", "is_named"), [(("", ""), True), (EDITS[1], False)], ids=["correct", "broken"])
def test_message_without_a_term_is_named_if_it_is_the_obstacle(edit, is_named, monkeypatch):
    def give_up(*_):
        raise StuckError

    monkeypatch.setattr(DataSearch, "prove", give_up)
    monkeypatch.setattr(data_proofs, "_find_open_step", lambda *_: None)
    protocol = api.parse((ACKED + ANNOUNCEMENTS).replace(*edit))
    findings = Findings(protocol, ProofOptions((3,)), lambda _: None)
    for proof in search(protocol, (3,))[0]:
        findings.add(proof)
    limits = findings.summarize().proof.search_limits
    assert [re.findall("`(.+?)`", limit) for limit in limits] == ([["announce"]] if is_named else [])


def test_saved_clauses_are_proved_again_with_derived_hypotheses(proofs):
    protocol, lines = api.parse(f"{ACKED}\n{format_clauses(proofs[-1].inferred)}"), []
    options = ProofOptions((4,), search=False, seconds=600.0)
    assert induction.prove(protocol, options, RunContext(jobs=1, report=lines.append)).proved
    assert any("which clauses each goal needs" in line for line in lines)


def test_clauses_do_not_rely_on_the_small_sizes_that_were_requested(proofs):
    protocol = api.parse(f"{ACKED}\n{format_clauses(proofs[-1].inferred)}")
    assert proofs[-1].proved
    assert induction.prove(protocol, ProofOptions((5,), search=False, seconds=600.0), RUN).proved


@pytest.mark.parametrize("edit", EDITS, ids=["stale vote", "no quorum"])
def test_broken_election_is_not_proved_with_the_clauses_of_its_fix(proofs, edit):
    protocol = api.parse(f"{ACKED.replace(*edit)}\n{format_clauses(proofs[-1].inferred)}")
    assert not induction.prove(protocol, ProofOptions((3,), search=False, seconds=600.0), RUN).proved


def test_edit_starts_from_the_clauses_of_the_last_search(proofs, reused_results, monkeypatch):
    save_invariant(api.parse(ACKED), format_clauses(proofs[-1].inferred), data_proofs.DATA_CLAUSES)
    monkeypatch.setattr(data_proofs, "_find_invariant", lambda *_: None)
    edited = ACKED.replace("action stand:", "action stand if role != leader:")
    assert search(api.parse(edited), (3,), reuses_invariant=True)[0][-1].proved
    assert search(api.parse(edited), (3,))[0] == []
    for edit in EDITS:
        assert search(api.parse(ACKED.replace(*edit)), (3,), reuses_invariant=True)[0] == []


@pytest.fixture(scope="module")
def certificate(proofs, tmp_path_factory):
    folder = tmp_path_factory.mktemp("sorted") / "certificate"
    save_certificate(proofs[0], folder, __version__, RUN, CertificateOptions())
    return folder


def test_certificate_records_the_order_and_is_confirmed(certificate):
    assert has_order_entry(json.loads((certificate / "manifest.json").read_text())["invariant"])
    assert api.recheck(certificate, query_seconds=600.0).exit_status == 0


@pytest.mark.parametrize("edit", [("clock=node.term", "clock=node.role"), ("stamp=", "reply=")])
def test_certificate_with_another_order_is_rejected(certificate, edit, tmp_path):
    manifest = shutil.copytree(certificate, tmp_path / "copy") / "manifest.json"
    assert edit[0] in manifest.read_text()
    manifest.write_text(manifest.read_text().replace(*edit))
    assert api.recheck(manifest.parent, query_seconds=0.1).exit_status == 1


def test_accounting_finds_a_runtime_error_that_is_excluded_only_for_sorted_steps(proofs):
    (size, *_), proof = proofs[0].sizes, proofs[0]
    sorted_step = next(answer.file for answer in size.answers if answer.file.name.startswith("sorted-step-"))
    outline = sorted_step.outline._replace(goals={**sorted_step.outline.goals, FAILURE: frozenset()})
    assert list(safety._find_misplaced_claims({sorted_step.name: sorted_step.outline}, proof.clauses)) == []
    assert len(list(safety._find_misplaced_claims({sorted_step.name: outline}, proof.clauses))) == 1


def test_certificate_of_version_9_is_confirmed(tmp_path):
    shutil.unpack_archive(Path(__file__).with_name("certificate-9.tar.xz"), tmp_path)
    result = api.recheck(tmp_path / "certificate", query_seconds=600.0)
    assert result.exit_status == 0, result.to_text()


def test_lean_export_refuses_the_clauses_by_name(certificate):
    with pytest.raises(InexpressibleError, match="`latest`"):
        export_theory(build_unbounded_instance(api.load(certificate / "proof.elect"), None))


def test_no_hypotheses_are_derived_for_clauses_that_are_not_inductive():
    protocol = api.parse(ACKED)
    assert derive_needs(make_setting(protocol, 3, resolve_assumptions(protocol)), [3], (OWN,), RUN) is None


@pytest.fixture
def search_without_data(monkeypatch):
    """Leave out the atoms about `lsn`. Dropping the clauses that have one would hide the others of the same CTI."""

    def forget_the_data(atoms, members):
        return Group([atom for atom in atoms if "lsn" not in repr(atom.expression)], members)

    monkeypatch.setattr("oneleader.modelcheck.proof.invariants.data.frames.Group", forget_the_data)


def test_stuck_search_shows_one_state_and_what_is_settled(search_without_data):
    (proof,), _ = search(api.parse(ACKED), (3,))
    step = proof.open_step
    assert (step.goal, "one_leader_per_token" in step.settled, proof.proved_sizes) == (OWN, True, frozenset())
    assert 4 <= len(step.lines) <= 10


def test_clauses_of_the_user_supply_what_the_search_cannot_find(proofs, search_without_data):
    own = [clause for clause in proofs[-1].inferred if "lsn" in format_clauses([clause])]
    proof = search(api.parse(f"{ACKED}\n{format_clauses(own)}"), (3,))[0][-1]
    assert proof.proved and proof.inferred


def test_ctrl_c_ends_the_search():
    def report(_):
        cancellation.set()

    cancellation, protocol = threading.Event(), api.parse(ACKED)
    attempts = Attempts(protocol, ProofOptions((3, 5)), resolve_assumptions(protocol))
    with pytest.raises(RunCancelledError):
        prove_data_properties(attempts, pytest.fail, RunContext(jobs=1, report=report, cancellation=cancellation))


@pytest.mark.parametrize("edit", EDITS, ids=["stale vote", "no quorum"])
def test_broken_election_is_not_proved(edit):
    assert edit[0] in ACKED
    assert search(api.parse(ACKED.replace(*edit)), (3,))[0] == []


def test_election_is_also_proved_without_sorting(monkeypatch):
    monkeypatch.setattr("oneleader.modelcheck.proof.data_proofs.find_sorting", lambda _: None)
    proof = search(api.parse(ACKED), (3,))[0][-1]
    assert (proof.proved, has_order_entry(proof.clauses)) == (True, False)


def test_logs_match_only_if_followers_ignore_old_leaders():
    assert search(api.parse(MATCHING), (3,))[0][-1].proved
    assert search(api.parse(MATCHING.replace("sender if t == term and", "sender if")), (3,))[0] == []


@pytest.mark.parametrize(
    "name",
    ["in_sync_replicas", "journal_replay", "nightly_invoices"],
    ids=["sets of a controller", "quantifier in a property", "quorum of replies without a term"],
)
def test_election_that_needs_a_rare_kind_of_atom_is_proved(name):
    assert search(api.load(ROOT / f"bench/specs/application_data/further/{name}.elect"), (3,))[0][-1].proved


def test_length_of_a_log_is_not_a_term():
    flow = DataFlow(protocol := api.parse(MATCHING), [message.name for message in protocol.messages])
    assert {("node", "log_1"), ("node", "log_size")} & flow.terms == {("node", "log_1")}


def test_missing_compiler_only_skips_the_search(monkeypatch):
    monkeypatch.setenv("ONELEADER_CC", "no-such-compiler")
    found, lines = search(api.parse(ACKED), (3,))
    assert (found, "native engine" in lines[-1]) == ([], True)


def test_messages_of_the_pre_vote_are_left_out():
    sorting = find_sorting(api.load(ROOT / "docs/examples/consumer/clean_handover.elect"))
    names = set(sorting.kept)
    assert names >= {"request_vote", "vote", "take_over"}
    assert names.isdisjoint(("ask", "yes"))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("name", ["postgresql/failover", "log_store/freshest", "consumer/clean_handover"])
def test_example_is_proved_without_its_clauses(name):
    assert search(api.load(ROOT / f"docs/examples/{name}.elect"), (3, 4, 5))[0][-1].proved


def test_large_literal_is_no_obstacle():
    text = ACKED.replace("process node:\n", "process node:\n    ttl: int 1..3 = 1\n")
    assert search(api.parse(f"{text}\naction raise_ttl if ttl < 3 and ttl < 60000: ttl := ttl + 1\n"), (3,))[0][
        -1
    ].proved


def test_size_that_is_only_sampled_may_be_unsupported(monkeypatch):
    def refuse_five(protocol, size, *arguments):
        if size == 5:
            raise UnprovableError("a state of this size")
        return Cluster(protocol, size, *arguments)

    monkeypatch.setattr("oneleader.modelcheck.proof.invariants.data.learner.Cluster", refuse_five)
    protocol = api.parse(ACKED)
    facts = Facts(protocol, find_sorting(protocol))
    assert [world.cluster.size for world in Learner(facts, (3, 5), (3,), 0, RUN).worlds] == [3]
    with pytest.raises(UnprovableError):
        Learner(facts, (5,), (5,), 0, RUN)


def test_unsupported_spec_is_refused_before_any_search():
    text = ACKED.replace("process node:\n", "process node:\n    ttl: int 500..600? = none\n")
    found, lines = search(api.parse(f"{text}\naction raise_ttl if ttl == none: ttl := 500\n"), (3,))
    assert (found, "does not support" in lines[-1]) == ([], True)
