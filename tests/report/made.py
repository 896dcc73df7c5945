"""Verdicts and proofs made up for tests of what is claimed of them."""

from collections.abc import Mapping
from dataclasses import replace
from functools import cache

from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.modelcheck.evidence.facts import Method, Proved, Scope
from oneleader.modelcheck.evidence.outcome import Outcome, Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.explain.facts import describe_exclusion
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.search.verdict import Coverage, Exploration, PropertyResult, Result, Verdict
from oneleader.modelcheck.semantics.properties import STANDARD_TEXTS
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.trace import Trace
from oneleader.report import properties
from oneleader.report.earlier import format_9
from oneleader.report.evidence import Evidence
from oneleader.report.model import NodeSettings, PropertyRow, QuotableClaim
from oneleader.report.node_settings import Deployment, resolve_deployment
from oneleader.spec.protocol import FaultKind, Protocol
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT

SPECS = ROOT / "spec"
RAFT, _ = load(SPECS / "protocols" / "raft.elect")
LEASE, _ = load(SPECS / "protocols" / "lease.elect")
RING, _ = load(SPECS / "protocols" / "ring.elect")
LEADS = "one_leader_per_token"
HOLDS = {LEADS: Result.HOLDS}


@cache
def load_built_in(name: str) -> Protocol:
    return load(SPECS / "protocols" / f"{name}.elect")[0]


def make_settings(nodes: int = 3, **settings: object) -> NodeSettings:
    defaults = {
        "members": tuple(f"node{number}" for number in range(1, nodes + 1)),
        "founders": (),
        "timers": {},
        "given": {},
        "uses_lock_service": False,
    }
    absent = ("cleanup", "clock_drift", "exclusive", "bootstrap", "tokens_above")
    return NodeSettings(**dict.fromkeys(absent) | defaults | settings)


def configure(protocol: Protocol, support: RuntimeSupport = RuntimeSupport(""), **settings: object) -> Deployment:
    files = {module.name: module.text for module in generate_package(protocol, support=support)}
    return resolve_deployment(make_settings(**settings), protocol, files)


def make_exploration(
    protocol: Protocol,
    sizes: tuple[int, ...],
    results: Mapping[str, Result] = HOLDS,
    *,
    reached: frozenset[str] = frozenset({"term <= 2"}),
    without: frozenset[FaultKind] = frozenset(),
    status: Status = Status.EXHAUSTED,
) -> Exploration:
    """Of the first row of the first check, without some faults."""
    row = protocol.checks[0].rows[0]
    faults = tuple(fault for fault in protocol.faults if fault.kind not in without)
    model = build_model(protocol, row, sizes, Options(faults=faults))
    wrong = Result.VIOLATED in results.values()
    answer = Answer.VIOLATED if wrong else Answer.HOLDS if status is Status.EXHAUSTED else Answer.UNKNOWN
    start = take_initial_step(model).state
    assert start is not None
    outcome = Outcome(status, 10, 20, (1, 9), (), frozenset(), reached, 0.5, 100)
    known = {claim.name: (claim.kind.value, claim.description) for claim in protocol.properties}
    found = tuple(
        PropertyResult(name, *known.get(name, ("standard", STANDARD_TEXTS.get(name, ""))), result)
        for name, result in results.items()
    )
    trace = Trace(model, start, ()) if wrong else None
    return Exploration(model, "native", 1, True, "over node", (), outcome, answer, "made up", found, trace)


def verdict(protocol: Protocol, *explorations: Exploration, never: tuple[str, ...] = ()) -> Verdict:
    answers = [one.answer for one in explorations]
    worst = next((one for one in (Answer.VIOLATED, Answer.UNKNOWN) if one in answers), Answer.HOLDS)
    coverage = Coverage(1, 1, (), never, worst is Answer.HOLDS)
    return Verdict(protocol, protocol.checks[0].name, explorations, coverage, (), worst, "made up")


def make_proofs(
    protocol: Protocol, *sizes: tuple[int | None, ...], names: tuple[str, ...] = (LEADS,)
) -> tuple[Proved, ...]:
    return tuple(Proved(name, Scope.of_spec(protocol, size), Method.INDUCTION) for name in names for size in sizes)


def without(proofs: tuple[Proved, ...], *kinds: FaultKind) -> tuple[Proved, ...]:
    faults = tuple(fault for fault in proofs[0].scope.faults if fault.kind not in kinds)
    changes = {"conditions": describe_exclusion(frozenset(kinds)), "detail": frozenset(kinds)}
    return tuple(replace(proof, scope=replace(proof.scope, faults=faults), **changes) for proof in proofs)


def build_claims(evidence: Evidence, version: str) -> tuple[QuotableClaim, ...]:
    return format_9.build_claims(evidence, evidence.table, version)


def list_property_results(evidence: Evidence) -> tuple[PropertyRow, ...]:
    return properties.list_property_results(evidence, evidence.table)
