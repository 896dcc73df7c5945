"""Make sure that the safety searches of a comparison contain a change of leader, in the same way as `check`."""

import math
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.inquiry import open_ledger
from oneleader.modelcheck.evidence.facts import Method, Open, Scope
from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.advice.leader_change import search_safety, seek_leader_change
from oneleader.modelcheck.search.facts import state_violations
from oneleader.modelcheck.search.options import Options, build_default_options
from oneleader.modelcheck.search.random_runs.walks import describe_row
from oneleader.modelcheck.semantics.model import Model
from oneleader.sizing.compare.check_results import build_size_models
from oneleader.sizing.compare.request import Request
from oneleader.sizing.compare.result import Comparison
from oneleader.sizing.compare.safety import find_searched_row
from oneleader.spec.protocol import Check, Row
from oneleader.spec.shell import quote_path


def add_leader_change(comparison: Comparison, request: Request, run: RunContext, *, may_raise: bool) -> Comparison:
    """Search higher bounds if those of the sizes exclude every second leader. Raises KeyboardInterrupt."""
    protocol = request.protocol
    options = build_default_options(ScheduleProver(), run.jobs).with_run(run.quiet())
    options = options.with_limits(memory_bytes=request.memory_bytes or 0, seconds=request.seconds or 0.0)
    has_proof = any(size.is_proved for size in comparison.of_sizes)
    rows: list[Row] = []
    bounded: list[Model] = []
    proved: list[Model] = []
    for size in comparison.of_sizes:
        row = replace(request.row, sizes=(size.sizes,))
        if size.is_proved:
            proved += build_size_models(protocol, row, size.sizes, Options())
        elif size.safety is not None and size.safety.steps is None:
            # A proved size says no less than one that is searched in full, which would excuse the lower bounds.
            row = row if has_proof else find_searched_row(protocol, row, size.safety)
            bounded += build_size_models(protocol, row, size.sizes, Options())
        rows.append(row)
    seconds = math.inf if request.seconds else budgets.COMPARISON_LEADER_CHANGE_SECONDS
    search = partial(search_safety, options=options, model_seconds=seconds) if may_raise else None
    unhurried = options.with_run(options.run.without_deadline())  # The walks have a fixed number of steps.
    change = seek_leader_change(protocol, [Check("compare", tuple(rows))], bounded, proved, unhurried, search)
    raise_if_interrupted(*change.searches)
    if violations := [fact for item in change.searches for fact in state_violations(item)]:
        assert change.raised is not None
        open_ledger(protocol, run).add(*violations)
        name = protocol.source.name
        command = f"oneleader check {quote_path(name)} --within '{describe_row(protocol, change.raised)}'"
        problem = f"{change.remark} {name} is violated there ({violations[0].reason}); run `{command}` for details"
        return comparison.add_failed_check(violations, problem)
    if change.problem:
        scope = Scope.of_spec(protocol, (None,) * len(protocol.kinds))
        remark = f"Safety is unknown, because {change.problem}"
        return replace(comparison, leader_change=remark, unfinished=(Open("", scope, Method.SEARCH, change.problem),))
    return replace(comparison, leader_change=change.remark.removesuffix("."))
