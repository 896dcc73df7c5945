"""Run the over-approximation of `stays` and the exact search separately."""

from oneleader import api
from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.results import StaysResult
from oneleader.modelcheck.liveness.searches.abstract_stays import try_abstraction
from oneleader.modelcheck.liveness.searches.pipeline import LivenessTask
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.spec.protocol import PropertyKind


def list_cases(text):
    """Return each model of a spec's first check, with its `stays` property."""
    protocol = api.parse(text)
    models = build_models(protocol, protocol.checks[0], Options())
    return [(each, claim) for each in models for claim in each.protocol.properties if claim.kind is PropertyKind.STAYS]


def approximate(model, claim, limits=None, input_budget=100_000):
    return try_abstraction(LivenessTask(model, StaysResult(claim), limits or Limits(), ALL, native=True), input_budget)
