"""A report shows only the allowed keys of a node configuration, and calls them covered only if they are."""

from dataclasses import replace
from pathlib import Path

import msgspec
import pytest

from oneleader import api
from oneleader.cli.nodes.simulate import build_world
from oneleader.cli.options.nodes import SimulateOptions
from oneleader.cli.reporting.sections import try_generate_node
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.liveness.results import OutageTimes, TimelyResult
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.search.verdict import Result
from oneleader.report.applicability import find_status
from oneleader.report.deployment import build_deployment_section
from oneleader.report.earlier.first_start import restore_defaults, restore_first_start
from oneleader.report.evidence import Evidence
from oneleader.report.guarantees import claim_exclusivity, list_lease_terms, list_runtime_assumptions
from oneleader.report.model import ClaimStatus, Coverage, NodeSettings
from oneleader.report.node_settings import IRRELEVANT_KEYS, RELEVANT_KEYS, read_node_settings, resolve_deployment
from oneleader.report.optional_sections import build_simulation_section
from oneleader.report.subject import Cluster
from oneleader.report.wording import load_wording
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.schema import KEYS
from oneleader.spec.protocol import FaultKind, PropertyKind
from oneleader.tools.simulate.campaign import run_campaign
from tests.recipes.recipes_support import edit_production
from tests.report.made import (
    LEADS,
    LEASE,
    RAFT,
    configure,
    load_built_in,
    make_exploration,
    make_proofs,
    make_settings,
    verdict,
)

pytestmark = pytest.mark.slow

SECRETS = """
cluster = "SECRET"
state = "/SECRET/{node}.db"
listen = "SECRET:1"
http = "SECRET:2"
trace = "/SECRET.trace"
locks = "SECRET:3"
coordination = "redis://user:SECRET@SECRET/0"
lock = "SECRET"
previous-spec = "SECRET"
cleanup = "1 s"
members = { node1 = "SECRET:4" }
tls = { certificate = "SECRET", key = "SECRET", authority = "SECRET" }
"""
REJOINS = RuntimeSupport("", ("term", "voted_for"), shifts_terms=True)
ALL_PROPERTIES = (LEADS, *(claim.name for claim in RAFT.properties))
PROVED_RAFT = Evidence(RAFT, proved=make_proofs(RAFT, (None,), names=ALL_PROPERTIES), guarantees=(Guarantee.EXCLUSIVE,))


def list_coverage(evidence: Evidence, *, holds: bool = True, **settings: object) -> dict[str, Coverage]:
    section = build_deployment_section(
        replace(evidence, deployment=configure(evidence.protocol, **settings)), holds=holds
    )
    return {load_wording().format(row.name).replace("`", ""): row.coverage for row in section.rows}


def test_only_allowed_keys_are_read(tmp_path: Path) -> None:
    (tmp_path / "node.toml").write_text(SECRETS)
    settings = read_node_settings(tmp_path / "node.toml")
    assert (settings.members, settings.cleanup, settings.uses_lock_service) == (("node1",), "1 s", True)
    assert b"SECRET" not in msgspec.json.encode(settings)


@pytest.mark.parametrize(
    "settings",
    [
        {"timers": {"election": "a password"}},
        {"timers": {"password": "1 s"}},
        {"cleanup": "a password"},
        {"clock_drift": "a password"},
        {"actions": ("a password",)},
        {"wanted_members": ("a password",)},
        {"founders": ("a password",)},
        {"given": {"password": {"node1": "secret"}}},
        {"members": ("user:password",)},
        {"members": ("node1", "node1")},
    ],
    ids=str,
)
def test_allowed_key_with_an_invalid_value_is_rejected(settings: dict[str, object]) -> None:
    with pytest.raises(ConfigError):
        configure(RAFT, **settings)


def test_proved_spec_covers_other_timers_and_bounds() -> None:
    coverage = list_coverage(PROVED_RAFT, timers={"election": "1 s .. 2 s"}, clock_drift="5 %")
    assert set(coverage.values()) == {Coverage.FULL}
    assert {"members", "timer election", "clock-drift", "cleanup"} <= set(coverage)


def test_measured_recovery_times_do_not_cover_other_timers() -> None:
    goal = next(claim for claim in RAFT.properties if claim.kind is PropertyKind.RECOVERS)
    times = OutageTimes((400,), (700,), "", None)
    evidence = replace(PROVED_RAFT, timely=(TimelyResult(make_exploration(RAFT, (3,)).model, goal, times=times),))
    assert list_coverage(evidence)["timer election"] is Coverage.FULL
    assert list_coverage(evidence, timers={"election": "1 s .. 2 s"})["timer election"] is Coverage.PARTIAL


def test_nothing_is_covered_unless_the_verdict_holds() -> None:
    assert set(list_coverage(PROVED_RAFT, holds=False).values()) == {Coverage.NONE}


def test_size_without_a_proof_or_a_search_is_not_covered() -> None:
    evidence = Evidence(RAFT, (verdict(RAFT, make_exploration(RAFT, (3,))),), make_proofs(RAFT, (4,)))
    coverage = [list_coverage(evidence, nodes=nodes)["members"] for nodes in (3, 4, 5)]
    assert coverage == [Coverage.PARTIAL, Coverage.PARTIAL, Coverage.NONE]


def test_search_without_a_fault_of_the_spec_covers_no_cluster() -> None:
    search = make_exploration(RAFT, (3,), without=frozenset({FaultKind.RESTART}))
    assert find_status(Evidence(RAFT, (verdict(RAFT, search),)), LEADS, Cluster((3,))) is ClaimStatus.UNKNOWN


def test_undecided_search_covers_no_cluster() -> None:
    search = make_exploration(RAFT, (3,), {LEADS: Result.UNDECIDED})
    assert find_status(Evidence(RAFT, (verdict(RAFT, search),)), LEADS, Cluster((3,))) is ClaimStatus.UNKNOWN


def test_search_covers_only_its_own_constants() -> None:
    protocol = load_built_in("priority")
    search = make_exploration(protocol, (3,))
    ((key, values),) = search.model.given
    evidence = Evidence(protocol, (verdict(protocol, search),))
    statuses = [find_status(evidence, LEADS, Cluster((3,), ((key, own),))) for own in (values[::-1], (7, 8, 9))]
    assert statuses == [ClaimStatus.CHECKED, ClaimStatus.UNKNOWN]


def test_lease_bounds_are_not_covered_without_the_guarantee() -> None:
    limited = replace(PROVED_RAFT, largest_sizes=((Guarantee.EXCLUSIVE, 3),))
    for coverage in (list_coverage(PROVED_RAFT, exclusive=False), list_coverage(limited, nodes=5)):
        assert {coverage[name] for name in ("exclusive", "clock-drift", "cleanup")} == {Coverage.NONE}


def test_timed_spec_covers_only_its_own_durations() -> None:
    evidence = Evidence(LEASE, proved=make_proofs(LEASE, (None, 1, 1)[: len(LEASE.kinds)]))
    client = {"members": (), "uses_lock_service": True}
    assert list_coverage(evidence, **client)["timer lease"] is Coverage.FULL
    coverage = list_coverage(evidence, **client, timers={"lease": "1 min"})
    assert (coverage["timer lease"], coverage["members"]) == (Coverage.NONE, Coverage.NONE)


def test_property_with_a_deadline_is_not_covered_for_another_duration() -> None:
    evidence = Evidence(load_built_in("production"))
    assert list_coverage(evidence, timers={"election": "1 s .. 2 s"})["timer election"] is Coverage.PARTIAL


def test_claim_and_failover_estimate_use_the_configured_bounds() -> None:
    timers = {"election": "1 s .. 2 s", "heartbeat": "200 ms"}
    evidence = replace(PROVED_RAFT, deployment=configure(RAFT, timers=timers, clock_drift="5 ppm", cleanup="250 ms"))
    (claim,) = claim_exclusivity(evidence)
    assert (claim.values["drift_percent"], claim.values["cleanup_ms"]) == ("0.0005", 250)
    assert list(list_lease_terms(evidence))[-1].text.values == {"failover_ms": 1150, "promise_ms": 1250}


def test_every_configuration_key_is_either_relevant_or_irrelevant() -> None:
    assert sorted((*RELEVANT_KEYS, *IRRELEVANT_KEYS)) == sorted(KEYS)
    assert set(RELEVANT_KEYS.values()) == set(NodeSettings.__struct_fields__)


def test_action_that_no_node_runs_is_not_covered() -> None:
    evidence = Evidence(api.parse(edit_production("action")))
    assert list_coverage(evidence)["actions"] is Coverage.NONE
    assert list_coverage(evidence, actions=("campaign",))["actions"] is Coverage.FULL


@pytest.mark.parametrize("setting", ["grants_locks", "is_unauthenticated"])
def test_setting_beyond_the_claims_is_only_partly_covered(setting: str) -> None:
    evidence = replace(PROVED_RAFT, deployment=configure(RAFT, **{setting: True}))
    assert build_deployment_section(evidence, holds=True).coverage is Coverage.PARTIAL


@pytest.mark.parametrize(
    ("shifts_terms", "tokens_above", "coverage"),
    [(True, None, Coverage.FULL), (True, 7, Coverage.PARTIAL), (False, "clock", Coverage.PARTIAL), (False, None, None)],
)
def test_clock_is_covered_only_if_the_spec_just_compares_terms(shifts_terms, tokens_above, coverage) -> None:
    settings = {"support": replace(REJOINS, shifts_terms=shifts_terms), "tokens_above": tokens_above}
    assert list_coverage(PROVED_RAFT, **settings).get("tokens-above") is coverage
    facts = list_runtime_assumptions(replace(PROVED_RAFT, deployment=configure(RAFT, **settings)))
    assert ("assumption.clock_tokens" in {fact.text.kind for fact in facts}) == (coverage is Coverage.FULL)


def test_earlier_report_keeps_the_first_start_of_its_release() -> None:
    ordered = replace(REJOINS, shifts_terms=False, orders_terms=True)
    assert list_coverage(PROVED_RAFT, support=ordered, tokens_above=None)["tokens-above"] is Coverage.PARTIAL
    for support, grants_locks in ((ordered, False), (REJOINS, True)):
        deployment = configure(RAFT, support, bootstrap=None, tokens_above=None, grants_locks=grants_locks)
        earlier = restore_defaults(deployment)
        assert (deployment.tokens_above, earlier.tokens_above, earlier.bootstrap) == ("clock", 0, "command")


def test_absent_keys_get_the_defaults_of_a_node(tmp_path: Path) -> None:
    (tmp_path / "node.toml").write_text('cluster = "c"\nstate = "s"\nmembers = { node1 = "a:1", node2 = "b:1" }')
    deployment = configure(RAFT, REJOINS, **msgspec.structs.asdict(read_node_settings(tmp_path / "node.toml")))
    assert (deployment.bootstrap, deployment.tokens_above) == ("all", "clock")


@pytest.mark.parametrize(
    ("bootstrap", "assumption"), [("quorum", "first_start"), ("all", "founding"), ("command", "founding_by_command")]
)
def test_earlier_report_keeps_the_statements_of_its_bootstrap(bootstrap: str, assumption: str) -> None:
    deployment = configure(RAFT, REJOINS, bootstrap=bootstrap, tokens_above="clock")
    evidence = replace(PROVED_RAFT, guarantees=(Guarantee.REJOIN,), deployment=deployment)
    section = build_deployment_section(evidence, holds=True)
    facts, section = restore_first_start(tuple(list_runtime_assumptions(evidence)), section, has_command=True)
    assert [fact.text.kind for fact in facts] == [
        f"assumption.{kind}" for kind in (assumption, "backup", "one_process")
    ]
    assert [(row.value, row.coverage, row.reason.kind) for row in section.rows[-2:]] == [
        (bootstrap, Coverage.FULL, f"covered.bootstrap_{bootstrap}"),
        ("clock", Coverage.PARTIAL, "covered.tokens_above"),
    ]


def test_earlier_report_may_have_settings_that_a_node_now_refuses() -> None:
    files = {module.name: module.text for module in generate_package(RAFT)}
    with pytest.raises(ConfigError, match="exclusive"):
        resolve_deployment(make_settings(), RAFT, files)
    assert resolve_deployment(make_settings(), RAFT, files, is_strict=False).settings.exclusive is None


def test_section_has_the_warnings_of_a_node() -> None:
    evidence = replace(PROVED_RAFT, deployment=configure(RAFT, nodes=4))
    assert len(build_deployment_section(evidence, holds=True).warnings) == 1
    assert not configure(LEASE, members=(), uses_lock_service=True).warnings


def test_simulation_names_the_actions_that_the_nodes_do_not_run() -> None:
    world = build_world(RAFT, SimulateOptions(spec=Path("raft"), seconds=0.1))
    result = run_campaign(RAFT, try_generate_node(RAFT).files, world, range(1), DEFAULT_RUN)
    plain, noted = (build_simulation_section(RAFT, result, idle).summary for idle in ((), ("stand",)))
    assert noted[:-1] == plain and "`stand`" in noted[-1]
