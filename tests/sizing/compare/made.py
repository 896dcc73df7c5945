"""Comparisons made up for tests of what is shown of them."""

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.facts import Fact, Method, Proved, Scope, Searched
from oneleader.modelcheck.evidence.scopes import proves_size
from oneleader.modelcheck.fault_tolerance.scenarios import (
    Answer,
    Scenario,
    ScenarioResult,
    iter_crash_scenarios,
    iter_partition_scenarios,
)
from oneleader.modelcheck.proof.search.recovery.extend import is_election_promising
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.sizing.compare.check_results import Figures
from oneleader.sizing.compare.proofs import Prover
from oneleader.sizing.compare.quorums import Quorum
from oneleader.sizing.compare.result import Assumptions, Comparison, SizeResult
from oneleader.sizing.compare.sizes import sizes_of
from oneleader.sizing.compare.tolerance import Availability, Tolerance
from oneleader.sizing.compare.trials import Elections, IdleStatistics, Plan
from oneleader.sizing.compare.write_latency import Writes
from oneleader.sizing.trials.estimates import Estimate
from oneleader.sizing.trials.world import World
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT

SPECS = ROOT / "spec"
RAFT, _ = load(SPECS / "protocols" / "raft.elect")
LOCKS, _ = load(SPECS / "protocols" / "lock_service.elect")
MADE_UP = "made up"
FIGURES = Figures(1234, True, "over node", "native", "every reachable state", 0.5)


def about(value: float, width: float = 0.01) -> Estimate:
    return Estimate(value, value * (1 - width), value * (1 + width))


def make_scenario_result(scenario: Scenario, answer: Answer) -> ScenarioResult:
    winners = (0,) if answer in (Answer.SURVIVES, Answer.KEEPS) else ()
    return ScenarioResult(scenario, answer, winners, 10, 0.1, MADE_UP)


def tolerance(
    protocol: Protocol, nodes: int, survives: int, apart: int = 0, beyond: Answer = Answer.DOES_NOT
) -> Tolerance:
    """Build a result that tolerates a given number of crashes and the first `apart` partitions. More crashes give
    `beyond`.
    """
    sizes = sizes_of(protocol, nodes)
    split = [one for one in iter_partition_scenarios(protocol, sizes) if len(one.sides) > 1]
    return Tolerance(
        tuple(
            make_scenario_result(one, Answer.SURVIVES if len(one.down) <= survives else beyond)
            for one in iter_crash_scenarios(protocol, sizes)
        ),
        tuple(
            make_scenario_result(one, Answer.SURVIVES if index < apart else beyond) for index, one in enumerate(split)
        ),
    )


def of_size(protocol: Protocol, nodes: int, survived: Tolerance, **scale: float) -> SizeResult:
    """Build the result for a size. `writes`, `elections` and `messages` scale its figures, and are 1 by default."""
    row = protocol.checks[0].rows[0]
    slow, late, many = (scale.get(name, 1.0) for name in ("writes", "elections", "messages"))
    return SizeResult(
        nodes,
        protocol,
        build_model(protocol, row, sizes_of(protocol, nodes), Options()),
        Quorum(protocol.kinds[0].name, nodes // 2 + 1, nodes // 2),
        survived,
        Availability(0.999, 0.999),
        Writes(about(0.002 * slow), about(0.003 * slow), 1000),
        Elections(100, 0, 60.0, about(0.3 * late), about(0.6 * late), 0.9, Estimate(0.02, 0.01, 0.04), about(4 * many)),
        IdleStatistics(200.0, about(40 * many), 0),
        "",
        (Searched("", Scope.of_spec(protocol, sizes_of(protocol, nodes)), Method.SEARCH, detail=FIGURES),),
    )


def comparison(*sizes: SizeResult, protocol: Protocol = RAFT) -> Comparison:
    given = Assumptions("term <= 2", 0.99, World(), {"election": (0.15, 0.3)}, Plan(trials=100), 1000)
    return Comparison(protocol, given, sizes, 12.3)


def prove_sizes(protocol: Protocol, nodes: tuple[int, ...], run: RunContext, *, is_required: bool) -> tuple[Fact, ...]:
    """Return the proofs of a comparison whose checks find no violation."""
    prover = Prover(protocol, nodes, run, is_required=is_required)
    prover.try_stored(run)
    if not prover.is_finished:
        prover.search(run, may_infer=is_required or is_election_promising(protocol, run.jobs))
    return prover.facts


def is_proved(protocol: Protocol, facts: tuple[Fact, ...], nodes: int) -> bool:
    return proves_size(protocol, [fact for fact in facts if isinstance(fact, Proved)], (nodes,))
