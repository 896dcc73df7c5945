"""A generated node starts only in a cluster for which its spec was proved or checked."""

import json
from dataclasses import replace
from itertools import product
from random import Random
from unittest.mock import Mock

import pytest

from oneleader import api
from oneleader.api import scoping, vetting
from oneleader.api.real_faults import add_real_faults, ignore_time, list_lease_claims, omit_claims, remove_delay_limit
from oneleader.api.safe_sizes import prove_sizes
from oneleader.generated.lease import _PROCESSES as LEASE
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import make_plain_run
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.runtime.configuration.reading import ConfigError, load_settings
from oneleader.runtime.protocol.scope import PackageScope
from oneleader.spec.builtin import PROVED, PROVED_IN_PART, PROVED_WITHOUT_TIME
from tests.cli.nodes.scope_support import (
    explain_refusal,
    write_grant,
    write_lease,
    write_repeated_lease,
    write_token_invariants,
    write_vote,
)
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

RUNTIME = "oneleader.runtime"
QUORUMS = {
    "2 * size(s) > size(node)": (),
    "2 * size(s) >= size(node)": (2, 4, 6),
    "size(s) >= 2": (4, 5, 6, 7),
    "size(s) >= 3 or size(s) == size(node)": (6, 7),
}
"""Each quorum with the sizes at which two are disjoint."""


@pytest.fixture
def without_proofs(monkeypatch):
    monkeypatch.setattr(scoping, "prove_sizes", lambda *_, **__: set())


def generate(text, tmp_path, **options):
    protocol = api.parse(text)
    api.generate(protocol, tmp_path / "elector", runtime_from=RUNTIME, **options)
    return lambda counts, node, **keys: explain_refusal(protocol, tmp_path / "elector", counts, node, **keys)


def draw_broken_spec(seed):
    """Return a spec, and the configurations in which its bug can occur: the sizes, a node and `exclusive`."""
    random = Random(seed)
    match seed % 4:
        case 0 | 1:
            quorum = random.choice(list(QUORUMS)[1:])
            text = write_vote(quorum, is_timed=seed % 4 == 1)
            return text, [((size,), "node1", flag) for size, flag in product(QUORUMS[quorum], (True, False))]
        case 2 if random.random() < 0.5:
            text = write_vote(is_durable=False, is_timed=random.random() < 0.5, faults="none")
            return text, [((size,), "node1", flag) for size, flag in product((3, 4, 5), (True, False))]
        case 2:
            text = write_grant(is_durable=False, faults=random.choice(["none", "restart of worker"]))
            return text, [((1, size), "server1", flag) for size, flag in product((2, 3, 7), (True, False))]
        case _:
            return write_lease(counts_from_request=False), [((1, size), "worker1", True) for size in (2, 3, 7)]


@pytest.mark.parametrize("seed", [*range(7), *(pytest.param(n, marks=pytest.mark.exhaustive) for n in range(7, 24))])
def test_no_node_starts_where_a_bug_can_occur(seed, tmp_path, monkeypatch):
    for budget in ("CHECK", "PROOF"):  # Less time can only make the scope smaller.
        monkeypatch.setattr(budgets, f"GENERATION_{budget}_SECONDS", 1.0)
    text, dangerous = draw_broken_spec(seed)
    assert api.check(api.parse(text)), "the bug lies outside the spec's own check"
    try:
        refusal = generate(text, tmp_path)
    except api.UnsafeSpecError, api.UndecidedSpecError:
        assert not (tmp_path / "elector").exists()
        return
    assert all(refusal(counts, node, exclusive=exclusive) for counts, node, exclusive in dangerous)


@pytest.mark.usefixtures("without_proofs")
def test_checked_spec_starts_only_at_the_sizes_that_were_tried(tmp_path):
    refusal = generate(write_grant(), tmp_path)
    assert [n for n in range(1, 8) if not refusal((1, n), "worker1", exclusive=False)] == [2, 3, 4, 5]
    assert "--nodes 2,3,4,5,6" in refusal((1, 6), "worker1", exclusive=False)
    assert "--nodes" not in refusal((2, 3), "worker1", exclusive=False) != ""
    assert not refusal((1, 3), "server1", exclusive=False)


@pytest.mark.usefixtures("without_proofs")
def test_nodes_selects_other_sizes(tmp_path):
    refusal = generate(write_grant(), tmp_path, nodes=[6])
    assert [n for n in range(1, 8) if not refusal((1, n), "worker1", exclusive=False)] == [2, 6]


def test_proved_spec_starts_at_any_size(tmp_path):
    refusal = generate(write_grant(), tmp_path)
    assert not refusal((1, 40), "worker1", exclusive=False)


def test_outside_service_does_not_start_but_its_clients_do(tmp_path):
    refusal = generate(write_grant(is_durable=False), tmp_path)
    assert refusal((1, 2), "server1", exclusive=False).startswith("node: ")
    assert not refusal((1, 2), "worker1", exclusive=False)


def test_limit_on_restarts_is_lifted(tmp_path):
    text = """protocol starts
process counter:
    durable starts: int 0..3 = 0
on start:
    if starts < 3:
        starts := starts + 1
faults: restart up to 1
safety few: starts < 3
check quick: 1 counter
"""
    assert not api.check(api.parse(text), strict=False).counterexample
    with pytest.raises(api.UnsafeSpecError) as refusal:
        generate(text, tmp_path)
    assert refusal.value.counterexample.violated_property == "few"


@pytest.mark.usefixtures("without_proofs")
@pytest.mark.parametrize("counts_from_request", [True, False])
def test_lease_is_exclusive_only_if_it_needs_no_limit_on_delays(counts_from_request, tmp_path):
    refusal = generate(write_lease(counts_from_request=counts_from_request), tmp_path, nodes=[2])
    assert refusal((1, 2), "worker1").startswith("exclusive: ") is not counts_from_request
    assert not refusal((1, 2), "worker1", exclusive=False)


@pytest.mark.parametrize("excuse", ["", "without pause"])
def test_own_property_that_needs_the_limit_on_delays_gives_no_node(excuse, tmp_path):
    claim = f"safety fresh {excuse}: forall w in worker: forall s in server: w.leads implies w.token == s.last"
    text = write_lease(counts_from_request=False, more=claim)
    assert api.check(api.parse(text))
    with pytest.raises(api.UnsafeSpecError) as refusal:
        generate(text, tmp_path)
    assert refusal.value.counterexample.violated_property == "fresh"


@pytest.mark.usefixtures("without_proofs")
@pytest.mark.parametrize("command", ["generate", "bundle"])
def test_undecided_spec_gives_no_node(command, tmp_path, monkeypatch):
    for budget in ("CHECK", "TOTAL", "GLANCE", "REQUIRED"):
        monkeypatch.setattr(budgets, f"GENERATION_{budget}_SECONDS", 0.0)
    (tmp_path / "mine.elect").write_text(write_vote())
    assert run_cli(command, "mine.elect", "--out", "elector", cwd=tmp_path).returncode == 3
    assert not (tmp_path / "elector").exists()


def test_missing_solver_raises_the_documented_error(tmp_path, monkeypatch):
    monkeypatch.setattr(scoping, "prove_guarantees", Mock(side_effect=MissingSolverError("z3-solver")))
    with pytest.raises(api.MissingDependencyError):
        generate(write_grant(), tmp_path)


@pytest.mark.parametrize("is_advised", [False, True])
def test_overlap_is_not_advised_if_two_leaders_share_a_token(is_advised):
    text = write_lease(counts_from_request=False).replace(", delay 1 s", "")
    if not is_advised:
        text = text.replace("    token := t\n", "    token := 1\n")
    result = api.check(api.parse(text), properties=["one_leader_at_a_time"])
    assert (result.exit_status, "may overlap" in " ".join(result.to_text().split())) == (1, is_advised)


def test_unchecked_node_starts_at_any_size_and_says_so(tmp_path):
    assert not generate(write_vote("size(s) >= 2", is_timed=True), tmp_path, allow_unsafe=True)((6,), "node1")
    kinds = {kind: replace(item, scope=PackageScope("", is_unchecked=True)) for kind, item in LEASE.items()}
    assert any("--allow-unsafe" in warning for warning in configure_client(kinds, 1).warnings)


def configure_client(kinds, number):
    keys = {"cluster": "test", "state": "/nowhere/state", "coordination": "etcd://127.0.0.1/lock"}
    return load_settings(keys, kinds, f"client{number}")


def test_client_of_a_lock_service_has_no_higher_number_than_was_checked():
    scope = PackageScope("mine.elect", "client", checked=((3, 1, 1),))
    kinds = {kind: replace(process, scope=scope) for kind, process in LEASE.items()}
    assert all(configure_client(kinds, number).evidence for number in (1, 2, 3))
    assert configure_client(LEASE, 99).evidence
    with pytest.raises(ConfigError, match="--nodes 3,4"):
        configure_client(kinds, 4)


@pytest.mark.parametrize("nodes", ["16", "4"])
def test_impossible_size_is_bad_input(nodes, tmp_path):
    (tmp_path / "mine.elect").write_text(write_vote(more="assume odd: size(node) != 4"))
    assert run_cli("generate", "mine.elect", "--nodes", nodes, "--out", "elector", cwd=tmp_path).returncode == 2


@pytest.mark.parametrize("name", PROVED)
def test_built_in_specs_that_skip_the_proof_are_proved(name):
    protocol = api.load(name)
    subject = remove_delay_limit(add_real_faults(protocol))
    assert prove_sizes(subject, [3], make_plain_run(1), 600.0) == {expand_size(protocol, None)}


@pytest.mark.parametrize(
    "name", [*PROVED_IN_PART, *(pytest.param(name, marks=pytest.mark.exhaustive) for name in PROVED_WITHOUT_TIME)]
)
def test_built_in_specs_that_skip_the_proof_have_one_leader_per_term(name):
    protocol = api.load(name)
    if name in PROVED_IN_PART:
        assert add_real_faults(protocol) is protocol
        subject = scoping.omit_own_claims(protocol)
    else:
        slow = remove_delay_limit(add_real_faults(protocol))
        reduced = scoping.omit_own_claims(ignore_time(omit_claims(slow, list_lease_claims(slow, protocol))))
        subject = api.parse(reduced.source.text + write_token_invariants(name))
    assert prove_sizes(subject, [], make_plain_run(1), 600.0) == {expand_size(protocol, None)}


def test_only_a_built_in_model_gives_up_a_further_property_with_its_lease():
    built_in = api.load("kubernetes_lease")
    edited = api.parse(built_in.source.text.replace("s.holder == c\n", "c == s.holder\n"))
    assert ["the_leader_is_in_the_object" in list_lease_claims(spec, spec) for spec in (built_in, edited)] == [
        True,
        False,
    ]


@pytest.mark.usefixtures("without_proofs")
def test_upgrade_to_a_spec_that_bundle_leaves_undecided_is_not_safe(tmp_path, monkeypatch):
    text = api.load("raft").source.text
    (tmp_path / "new.elect").write_text(text[: text.index("check quick")] + "check quick: 3 nodes, term <= 2\n")
    command = "upgrade", "raft", "new.elect", "--no-back", "--within", "2 nodes, term <= 1", "--json"
    assert run_cli(*command, cwd=tmp_path).returncode == 0
    monkeypatch.setattr(vetting, "list_safe_clusters", lambda _: set())
    monkeypatch.setattr(scoping, "search_cluster", lambda *_: False)
    result = run_cli(*command, cwd=tmp_path)
    assert (result.returncode, "3 nodes" in json.loads(result.stdout)["not_generated"]) == (3, True)


@pytest.mark.usefixtures("without_proofs")
@pytest.mark.parametrize(("line", "status"), [("", 2), ("exclusive = false", 0)])
def test_report_refuses_a_configuration_that_the_package_would_refuse(line, status, tmp_path):
    (tmp_path / "mine.elect").write_text(write_lease(counts_from_request=False))
    members = 'members = ["server1=127.0.0.1:1", "worker1=127.0.0.1:2", "worker2=127.0.0.1:3"]'
    (tmp_path / "node.toml").write_text(f'cluster = "c"\nstate = "{{node}}.db"\n{line}\n{members}\n')
    options = "--config", "node.toml", "--nodes", "2", "--search-time", "1e-9", "--out", "report.html"
    assert run_cli("report", "mine.elect", *options, cwd=tmp_path).returncode == status
    assert (tmp_path / "report.html").exists() == (status == 0)


def test_one_leader_at_a_time_in_the_words_of_the_spec_counts_as_standard():
    claims = "safety alone: size({w in worker if w.leads}) <= 1\nsafety few at server: last <= 2"
    subject = remove_delay_limit(api.parse(write_lease(counts_from_request=True, more=claims)))
    assert [claim.name for claim in scoping.omit_own_claims(subject).properties] == ["alone"]


def write_upgrade(folder, old, new):
    (folder / "old.elect").write_text(old)
    (folder / "new.elect").write_text(new)
    return run_cli(
        "generate",
        "new.elect",
        "--upgrades",
        "old.elect",
        "--nodes",
        "2",
        "--out",
        "elector",
        "--runtime-from",
        RUNTIME,
        cwd=folder,
    )


@pytest.mark.usefixtures("without_proofs")
def test_upgrade_that_is_safe_only_within_the_delay_gives_no_node(tmp_path):
    """A new worker trusts an old server's grant however late it is."""
    old = write_repeated_lease("r == round", is_old_server=True)
    result = write_upgrade(tmp_path, old, write_repeated_lease("r == round or is_old", is_old_server=False))
    assert (result.returncode, "one_leader_at_a_time" in result.stderr) == (1, True)


@pytest.mark.usefixtures("without_proofs")
@pytest.mark.parametrize("is_fixed", [True, False])
def test_lease_that_needs_its_delay_can_be_upgraded(is_fixed, tmp_path):
    old = write_repeated_lease("r <= round", is_old_server=True)
    new = write_repeated_lease("r == round" if is_fixed else "r <= round", is_old_server=False)
    assert write_upgrade(tmp_path, old, new).returncode == 0
    refusals = [explain_refusal(api.parse(new), tmp_path / "elector", (1, size), "worker1") for size in (2, 3)]
    assert [refusal.partition(":")[0] for refusal in refusals] == ["" if is_fixed else "exclusive", "members"]


@pytest.mark.parametrize("keeps_any", [True, False])
def test_upgrade_narrows_the_scope(keeps_any):
    scope = PackageScope("mine.elect", "node", proved=((None,),))
    narrowed = scope.narrow([(3,), (5,)], {(5,): "quorums are disjoint"}, "tested", keeps_any=keeps_any)
    assert [size for size in range(3, 7) if narrowed.grade((size,))] == ([3, 4, 6] if keeps_any else [3])
