"""The methods of a comparison. Each fills some cells of the record, and starts no other."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.inquiry import decide
from oneleader.modelcheck.decide.known_runs import RunFilter, find_run
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.decide.single_models import has_stored_check
from oneleader.modelcheck.decide.timely_plans import TIMELY_FINDINGS
from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.fault_tolerance.engines import Engines, open_engines
from oneleader.modelcheck.fault_tolerance.scenarios import Scenario, describe_scenario
from oneleader.modelcheck.proof.search.recovery.extend import is_election_promising
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.reuse import recall_or_compute
from oneleader.modelcheck.search.schedule.tasks import NO_ANSWER
from oneleader.modelcheck.source_check.background import check_source
from oneleader.sizing.compare import safety
from oneleader.sizing.compare.check_results import (
    Facts,
    check_size,
    find_answer,
    find_figures,
    find_safety,
    list_refuted,
    recall_or_search,
    state_safety,
)
from oneleader.sizing.compare.number_format import join_words
from oneleader.sizing.compare.proofs import find_violation
from oneleader.sizing.compare.record import Cells, Record, ToleranceEvidence
from oneleader.sizing.compare.sizes import check_after
from oneleader.sizing.compare.tolerance import evaluate_tolerance
from oneleader.spec.protocol import Check, Protocol, Row

UNTRIED_PROOF_SHARE = 0.7

# Safety


def load_stored_results(record: Record, cells: Cells, run: RunContext) -> Cells:
    """Look for a complete check and for a violation from earlier commands."""
    protocol, row = record.request.protocol, replace(record.request.row, sizes=(cells.sizes,))
    has_check = has_stored_check(protocol, row, run)
    earlier_run = find_run(protocol, run, RunFilter([cells.sizes], asks_liveness=False))
    return replace(cells, stored=state_safety(protocol, cells.sizes) if has_check else (), earlier_run=earlier_run)


def search_small(record: Record, cells: Cells, run: RunContext) -> Cells:
    return replace(cells, brief=_recall_or_search("initial search", safety.search_briefly, record, cells, run))


def search_lowest_bounds(record: Record, cells: Cells, run: RunContext) -> Cells:
    request, options = record.request, _build_options(record, run)
    facts = safety.add_lowest_safety(cells.brief or (), request.protocol, request.row, cells.sizes, options)
    return replace(cells, brief=facts)


def search_whole(record: Record, cells: Cells, run: RunContext) -> Cells:
    """Check a size with the full limits, which a proof would shorten."""
    request = record.request
    return replace(cells, whole=check_size(request.protocol, request.row, cells.sizes, _build_options(record, run)))


def refute(record: Record, cells: Cells, run: RunContext) -> Cells:
    """Run the model checker's cheap search for a violation. It may also show that the size is safe."""
    protocol, row = record.request.protocol, replace(record.request.row, sizes=(cells.sizes,))
    options = _build_options(record, run.within(record.settings.seconds or None))
    trace, is_safe = safety.refute(protocol, row, options)
    brief = cells.brief + state_safety(protocol, cells.sizes) if is_safe and cells.brief is not None else cells.brief
    return replace(cells, brief=brief, has_sought_violation=True, refuting_run=trace)


def take_timely_runs(record: Record, cells: Cells, run: RunContext) -> Cells:
    """Look for stalls, because the searches and the proofs of a recovery may fire any armed timer."""
    request = record.request
    scope = WalkScope((cells.sizes,), checks=(Check("compare", (request.row,)),))
    limited = run.within(record.settings.seconds or None)
    return replace(cells, timely=decide(Request(request.protocol, timely=scope), TIMELY_FINDINGS, limited).timely)


def check(record: Record, cells: Cells, run: RunContext) -> Cells:
    """Decide the properties of a size with the full limits, or else its safety within lower bounds."""
    smaller = next((other.checked for other in reversed(record.list_smaller(cells))), None)
    is_proved = record.is_proved(cells)
    has_held, floods = bool(cells.stored) and not is_proved, record.request.floods and not is_proved

    def search(protocol: Protocol, row: Row, _: tuple[int, ...], options: Options) -> Facts:
        return check_after(
            smaller,
            protocol,
            row,
            cells.nodes,
            options,
            is_proved=is_proved,
            has_held=has_held,
            whole=cells.whole,
            floods=floods,
        )

    known = smaller and (find_answer(smaller), find_figures(smaller).is_whole, find_safety(smaller))
    question = "compared check", known, is_proved, has_held, floods
    return replace(cells, checked=_recall_or_search(question, search, record, cells, run))


def _build_options(record: Record, run: RunContext) -> Options:
    return record.request.build_options(record.settings, run)


def _recall_or_search(
    question: object,
    search: Callable[[Protocol, Row, tuple[int, ...], Options], Facts],
    record: Record,
    cells: Cells,
    run: RunContext,
) -> Facts:
    settings = record.settings
    return recall_or_search(
        (question, replace(settings, given=()), cells.sizes),
        settings.protocol,
        lambda: search(settings.protocol, settings.row, cells.sizes, _build_options(record, run)),
        lambda _: not settings.seconds,
        run,
    )


# Fault tolerance


def estimate_tolerance(record: Record, cells: Cells, run: RunContext) -> Cells:
    """Search all states of a small model, and test random states of any other."""
    with _open_engines(record, cells, run, is_sampled=not cells.is_small) as engines:
        return replace(cells, tolerance=_evaluate(record, cells, engines, run))


def decide_tolerance(record: Record, cells: Cells, run: RunContext) -> Cells:
    """Use the strongest method that the limits allow. An estimate by the same method is already that result."""
    smaller = record.list_smaller(cells)
    is_sampled = any(other.tolerance is not None and other.tolerance.is_too_large for other in smaller) or any(
        other.checked is not None and find_figures(other.checked).states > record.settings.states > 0
        for other in (*smaller, cells)
    )
    with _open_engines(record, cells, run, is_sampled=is_sampled) as engines:
        known = cells.tolerance
        if known is not None and known.proofs == record.list_election_proofs(cells):
            if known.is_sampled == is_sampled:
                return cells
            if known.is_sampled and _is_beyond_search(known, engines, run.labelled(f"size {cells.nodes}")):
                return replace(cells, tolerance=replace(known, is_too_large=engines.is_too_large))
        return replace(cells, tolerance=_evaluate(record, cells, engines, run))


def _is_beyond_search(sample: ToleranceEvidence, engines: Engines, run: RunContext) -> bool:
    run.report("exploring the reachable states")
    # A sample blames an unknown result on the limit on states, even if this search runs out of memory.
    return engines.stored.exceeds_limits(engines.sizes) and (engines.is_too_large or not sample.tolerance.unknown)


def _open_engines(
    record: Record, cells: Cells, run: RunContext, *, is_sampled: bool
) -> AbstractContextManager[Engines]:
    return open_engines(record.settings, cells.sizes, record.list_election_proofs(cells), run, is_too_large=is_sampled)


def _evaluate(record: Record, cells: Cells, engines: Engines, run: RunContext) -> ToleranceEvidence:
    """Evaluate every scenario. They share one state space and one set of limits, so they are saved as a unit."""
    settings, is_brief, is_sampled = record.settings, record.request.is_brief, engines.is_too_large
    proofs = record.list_election_proofs(cells)

    def report(scenario: Scenario) -> None:
        run.report(f"size {cells.nodes}: {describe_scenario(settings.protocol, scenario)}")

    def evaluate() -> ToleranceEvidence:
        tolerance = evaluate_tolerance(settings.protocol, cells.sizes, engines.survives, report, is_brief=is_brief)
        raise_if_interrupted(*tolerance.unknown)
        return ToleranceEvidence(tolerance, proofs, is_sampled, engines.is_too_large)

    def is_final(found: ToleranceEvidence) -> bool:
        return not (settings.seconds and found.tolerance.without_tests().unknown)

    # A resumed comparison may have more time, and then keeps the results that needed no more.
    limits = replace(settings, seconds=0.0, memory_bytes=0) if settings.seconds else settings
    checkpoint = "what is survived", limits, cells.sizes, [proof.goal for proof in proofs], is_sampled, is_brief
    inputs = "compared tolerance", engines.identity, is_brief
    return run.cache.compute(
        checkpoint, lambda: recall_or_compute(inputs, evaluate, lambda _: engines.is_repeatable, run), is_final
    )


# All sizes together. Each of these returns its result for the log.


def compare_source(record: Record, _: RunContext) -> str:
    """Compare the spec with its text. All results may be stored ones, and they are about the typed form."""
    check_source(record.request.protocol)
    return "passed"


def try_stored_proof(record: Record, run: RunContext) -> str:
    assert record.prover is not None
    run.report("proving safety and fault tolerance")
    record.prover.try_stored(run.quiet())
    return _describe_proofs(record)


def try_election_proof(record: Record, run: RunContext) -> str:
    """Guess whether an invariant would also prove the fault tolerance, and so repay its search."""
    assert record.prover is not None
    record.is_promising = record.prover.is_about_data or is_election_promising(record.request.protocol, run.jobs)
    return "promising" if record.is_promising else NO_ANSWER


def search_for_proof(record: Record, run: RunContext) -> str:
    assert record.prover is not None
    is_refuted = bool(list_refuted(record.smallest.best_check)) or record.smallest.refuting_run is not None
    run.report("proving safety and fault tolerance")
    is_likely = record.is_promising or all(map(record.is_proved, record.cells.values()))
    if not (record.smallest.stored or record.is_proved(record.smallest)):  # The searches may yet find a bug.
        run = run.take_share(UNTRIED_PROOF_SHARE)
    record.prover.search(run.quiet(), may_infer=bool(record.request.prove) or (is_likely and not is_refuted))
    record.is_out_of_time |= run.is_expired
    return _describe_proofs(record)


def withdraw_proofs(record: Record, _: RunContext) -> str:
    assert record.prover is not None
    record.prover.withdraw()
    return "done"


def _describe_proofs(record: Record) -> str:
    if proved := [str(nodes) for nodes, cells in record.cells.items() if record.is_proved(cells)]:
        return f"proved for {join_words(proved)}"
    return NO_ANSWER if find_violation(record.proofs) is None else Answer.VIOLATED.value
