"""What a comparison tries, and in what order. `run` works through the plan from the top.

Every cell gets a cheap answer before any gets an expensive one. The cheap stages run only if somebody receives their
results, so the final results do not depend on them, unless they find a violation that the long searches miss.
A safety violation ends the plan. After the time limit, only the stages that `must_finish` still run.
"""

import math
from collections.abc import Callable
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS
from oneleader.modelcheck.render.conditions import describe_timely_findings
from oneleader.modelcheck.search.schedule.tasks import NO_ANSWER
from oneleader.sizing.compare import stages, trial_job
from oneleader.sizing.compare.check_results import find_figures, find_safety, list_refuted
from oneleader.sizing.compare.interim import describe_safety, describe_tolerance
from oneleader.sizing.compare.record import Cells, Record
from oneleader.spec.immutable import immutable


@immutable
class SizeStage:
    """A method for one size, which returns its cells. `describe` gives the result for the log."""

    name: str
    attempt: Callable[[Record, Cells, RunContext], Cells]
    applies: Callable[[Record, Cells], bool] = lambda *_: True
    describe: Callable[[Record, Cells], str] = describe_safety


@immutable
class SpecStage:
    """A method for all sizes together, which changes the record and returns its result for the log."""

    name: str
    attempt: Callable[[Record, RunContext], str]
    applies: Callable[[Record], bool] = lambda _: True
    must_finish: bool = False


@immutable
class Round:
    """Some stages, all of which are tried on one size before the next larger one, unless the round `is_parallel`."""

    stages: tuple[SizeStage, ...]
    is_parallel: bool = False


type Plan = tuple[Round | SpecStage, ...]

# The conditions of the stages


def _may_trust_cache(record: Record, _: Cells) -> bool:
    return record.request.proofs is None  # The reader of a report has its proofs, but not its author's cache.


def _is_proving(record: Record) -> bool:
    return record.prover is not None and not record.prover.is_finished


def _may_repeat_proof(record: Record) -> bool:
    """Return whether an earlier command has proved every size, so that its invariant only has to be extended."""
    is_proved = all(map(record.is_proved, record.cells.values()))
    return _is_proving(record) and is_proved and not _may_prevent_proof(record, record.smallest)


def _has_unasked_proof(record: Record) -> bool:
    return record.prover is not None and record.prover.has_own_invariant and not record.request.prove


def _is_settled(record: Record, cells: Cells) -> bool:
    """Return whether the proofs leave only brief searches for a size."""
    elects = any(proof.goal in ELECTION_GOALS for proof in record.list_election_proofs(cells))
    return elects and record.is_proved(cells) and not _is_proving(record)


def _needs_estimates(record: Record, _: Cells | None = None) -> bool:
    has_listener = record.listener.on_size is not None or record.listener.on_preview is not None
    return has_listener and not all(_is_settled(record, cells) for cells in record.cells.values())


def _is_violated(record: Record, cells: Cells) -> bool:
    return bool(record.list_violations(cells))


def _needs_first_table(record: Record) -> bool:
    sizes = record.cells.values()
    if record.listener.on_preview is None or any(cells.tolerance is None for cells in sizes):
        return False
    is_slow = _is_proving(record) or not all(cells.is_small for cells in sizes)
    return is_slow and not any(_is_violated(record, cells) for cells in sizes)  # The line of that size has said so.


def _may_prevent_proof(record: Record, cells: Cells) -> bool:
    """Return whether a violation in this size would make a proof pointless.

    A proof shortens the checks, so a stored one must not hide a dead end that would have prevented its search.
    """
    is_known = cells.stored or record.is_fully_proved(cells)
    is_open = not is_known and not list_refuted(cells.best_check)
    return cells is record.smallest and is_open and (record.is_promising or _has_unasked_proof(record))


def _needs_lowest_bounds(record: Record, cells: Cells) -> bool:
    """Return whether a size would have no answer about safety if the time ran out during the long work."""
    safety = find_safety(cells.best_check)
    is_open = (safety is None or safety.steps is not None) and not record.is_proved(cells)
    return record.deadline < math.inf and is_open and not _is_violated(record, cells)


def _needs_model_check(record: Record, cells: Cells) -> bool:
    """Return whether a search could decide more than the proofs, or its number of states is shown."""
    if not record.request.is_brief or not all(map(record.is_proved, record.cells.values())):
        return True
    smaller = record.list_smaller(cells)
    is_hopeless = any(other.checked and not find_figures(other.checked).is_whole for other in smaller)
    return not (is_hopeless or record.is_fully_proved(cells))


def _may_refute(record: Record, cells: Cells) -> bool:
    is_open = not (cells.has_sought_violation or record.is_proved(cells) or _is_violated(record, cells))
    return is_open and record.request.proofs is None  # A report already has the prover's search.


def _may_refute_before_proof(record: Record, cells: Cells) -> bool:
    return cells is record.smallest and _may_refute(record, cells)


def _may_test_timers(record: Record, cells: Cells) -> bool:
    return record.needs_timely_runs and cells.timely is None and not _is_violated(record, cells)


def _may_test_timers_early(record: Record, cells: Cells) -> bool:
    return record.deadline < math.inf and _may_test_timers(record, cells)


# The stages


def _show_first_table(record: Record, _: RunContext) -> str:
    assert record.listener.on_preview is not None
    record.listener.on_preview(record.summarize())
    return "shown"


def _show_tolerance(record: Record, _: RunContext) -> str:
    record.listener.on_tolerance(record.summarize())
    return "done"


def _describe_stored(record: Record, cells: Cells) -> str:
    return describe_safety(record, cells) if cells.stored or cells.earlier_run else NO_ANSWER


def _describe_refutation(record: Record, cells: Cells) -> str:
    return NO_ANSWER if cells.refuting_run is None else describe_safety(record, cells)


def _describe_timely_runs(_: Record, cells: Cells) -> str:
    return ", ".join(describe_timely_findings(cells.timely or ())) or NO_ANSWER


REFUTATION = SizeStage("search for a violation", stages.refute, _may_refute, _describe_refutation)
TIMELY_RUNS = SizeStage("simulation", stages.take_timely_runs, _may_test_timers, _describe_timely_runs)

PLAN: Plan = (
    SpecStage("start of the trials", trial_job.start_trials, must_finish=True),
    SpecStage("front-end test", stages.compare_source, must_finish=True),
    Round((SizeStage("stored result", stages.load_stored_results, _may_trust_cache, _describe_stored),)),
    SpecStage("known invariants", stages.try_stored_proof, _is_proving),
    SpecStage("extension of the earlier proof", stages.search_for_proof, _may_repeat_proof),
    Round(
        (
            SizeStage("initial search", stages.search_small, _needs_estimates),
            SizeStage("estimated tolerance", stages.estimate_tolerance, _needs_estimates, describe_tolerance),
        ),
        is_parallel=True,
    ),
    SpecStage("preliminary table", _show_first_table, _needs_first_table),
    Round((replace(REFUTATION, applies=_may_refute_before_proof),)),
    Round(
        (
            replace(TIMELY_RUNS, applies=_may_test_timers_early),
            SizeStage("search within the lowest bounds", stages.search_lowest_bounds, _needs_lowest_bounds),
        ),
        is_parallel=True,
    ),
    SpecStage(
        "trial of the election proof",
        stages.try_election_proof,
        lambda record: _is_proving(record) and not record.request.prove,
    ),
    Round((SizeStage("search before a proof", stages.search_whole, _may_prevent_proof),)),
    SpecStage("invariant inference", stages.search_for_proof, _is_proving),
    SpecStage(
        "withdrawal of the proofs",
        stages.withdraw_proofs,
        lambda record: _has_unasked_proof(record) and bool(list_refuted(record.smallest.best_check)),
    ),
    Round((REFUTATION, TIMELY_RUNS)),
    Round((SizeStage("model check", stages.check, _needs_model_check),)),
    Round((SizeStage("tolerance", stages.decide_tolerance, describe=describe_tolerance),)),
    SpecStage("fault tolerance table", _show_tolerance, must_finish=True),
    SpecStage("trials", trial_job.finish_trials, must_finish=True),
)
