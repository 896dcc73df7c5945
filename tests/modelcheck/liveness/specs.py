"""Small protocols about whose future there is something to say."""

from dataclasses import replace

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.results import LeadsToResult, RecoversResult
from oneleader.modelcheck.liveness.searches.leads_to import check_leads_to
from oneleader.modelcheck.liveness.searches.recovers import check_recovers
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Property
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from, parse_fairness, parse_faults, parse_network
from oneleader.spec.typechecking.typecheck import check
from tests.paths import ROOT

RAFT = (ROOT / "spec" / "protocols" / "raft.elect").read_text(encoding="utf-8")

TURNS = """\
protocol turns
process node:
    ready: bool = false
    served: bool = false
    timer tick: 1 s
message go()
on start:
    reset tick
on timeout tick:
    ready := not ready
    reset tick
action serve if ready and not served:
    served := true
    broadcast go()
safety nothing: true
reachable some: served
leads_to all_served: true ~> served
leads_to ready_served: ready ~> served
"""
"""A node is ready now and then, and has to be served when it is."""

CLAIMS = """\
protocol claims
process node:
    durable term: nat = 0
    leads: bool = false
    timer claim: 1 s
message mine(term: nat)
on start:
    reset claim
on timeout claim:
    term := term + 1
    leads := true
    broadcast mine(term)
    reset claim
on mine(t) from other if t > term:
    term := t
    leads := false
safety nothing: true
leads_to one: true ~> exists n in node: n.leads and (forall m in node: m == n or not m.leads)
leads_to nobody: true ~> forall n in node: not n.leads
recovers either: exists n in node: n.leads
"""
"""Whoever claims a greater term leads until it hears of one greater still."""


def model(text: str, row: str, fairness: str = "", network: str = "", faults: str = "") -> Model:
    """A spec at one size. What is not said is the spec's own."""
    protocol, _ = check(Source("p.elect", text))
    options = Options(
        network=parse_network(network, protocol, "test") if network else None,
        faults=parse_faults(faults, protocol, "test") if faults else None,
        fairness=parse_fairness(fairness, protocol, "test") if fairness else None,
    )
    read = check_from(row, protocol, "test").rows[0]
    return build_model(protocol, read, read.sizes[0], options)


def claim_of(of: Model, name: str) -> Property:
    return next(claim for claim in of.protocol.properties if claim.name == name)


def recovered(of: Model, name: str, *, native: bool = True) -> RecoversResult:
    return check_recovers(of, claim_of(of, name), Limits(), ALL, native=native)


def run_leads_to(of: Model, name: str, *, native: bool = True) -> LeadsToResult:
    return check_leads_to(of, claim_of(of, name), Limits(), native=native)


def edit_spec(text: str, *changes: tuple[str, str]) -> str:
    for old, new in changes:
        assert old in text
        text = text.replace(old, new)
    return text


def without_properties(of: Model, *names: str) -> Model:
    kept = tuple(claim for claim in of.protocol.properties if claim.name not in names)
    return replace(of, protocol=replace(of.protocol, properties=kept))
