"""Look for a safety violation with a fixed budget of random walks, within and beyond the bounds of the checks.

The walks use a fixed seed and no reductions, whose analyses have time limits. Their result therefore depends only on
the spec, and is cached.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import groupby, islice

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import STOP_ERRORS, RunContext
from oneleader.modelcheck.evidence.outcome import Limits, Outcome, Status, raise_if_stopped
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.survivors import count_max_down
from oneleader.modelcheck.liveness.results import Reason, RecoversResult
from oneleader.modelcheck.native.bindings.random_walk import MEMORY_BYTES, SEED, compile_walker, precompile_walker, walk
from oneleader.modelcheck.native.bindings.trace_reconstruction import reconstruct_trace
from oneleader.modelcheck.native.compilation.precompile import allow_precompilation
from oneleader.modelcheck.native.errors import NATIVE_ERRORS
from oneleader.modelcheck.search.answers import add_liveness_answers, decide_exploration, iter_property_results
from oneleader.modelcheck.search.models import DEFAULT_CHANNEL, describe_sizes
from oneleader.modelcheck.search.no_compiler import has_compiler
from oneleader.modelcheck.search.options import EngineKind, Options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope, WalkTarget, plan_walks
from oneleader.modelcheck.search.reuse import recall, remember
from oneleader.modelcheck.search.safety.exploration import report_bad_initial_state
from oneleader.modelcheck.search.safety.shortening import recover_trace
from oneleader.modelcheck.search.verdict import Exploration, Result
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model, Step
from oneleader.modelcheck.semantics.properties import CheckedProperty, list_checked_properties
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.explain import explain_violation
from oneleader.modelcheck.traces.lower_arguments import lower_arguments
from oneleader.modelcheck.traces.shrink import Shrinker, replay_to_hit
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.configuration import format_restrictions
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Check, Protocol, Row

ORDINARY_STATE_WORDS = 32
"""A model with larger states gets fewer steps, because each takes longer."""

type _Walked = tuple[Outcome, tuple[Step, ...]]
"""The outcome of the walks in one model, and the steps to its violation if it has one."""


@immutable
class WalkViolation:
    """A run that the walks have found. `within` is a row of a check that contains it, and `check` an unused name.

    If the `outcome` has no violation, the run is that of the timely runs, and ends in a dead end or a stall.
    A run from an earlier command may also end in a cycle or miss a deadline.
    """

    outcome: Outcome
    trace: Trace
    check: str
    within: str

    @property
    def check_line(self) -> str:
        return f"check {self.check}: {self.within}"

    @property
    def property_name(self) -> str:
        assert self.trace.violation is not None
        return self.trace.violation.property

    def move_to(self, model: Model) -> WalkViolation | None:
        """Return the same violation in a model with other bounds, or None if that model does not contain it."""
        own = self.trace.model
        if (model.sizes, model.given, model.network, model.faults) != (own.sizes, own.given, own.network, own.faults):
            return None
        if not self.outcome.violations:
            from oneleader.modelcheck.liveness.timely.stalls import move_run  # A safety violation does not need it.

            trace = move_run(self.trace, model)
        elif (checked := self.outcome.violations[0].checked) in list_checked_properties(model):
            trace = repeat_violation([successor.step for successor in self.trace.steps], checked, model)
        else:
            return None
        return None if trace is None else replace(self, trace=trace)

    @property
    def dead_end(self) -> RecoversResult | None:
        """The result of the `recovers` that the run violates, if it does."""
        model, violation = self.trace.model, self.trace.violation
        if violation is None or violation.lasting is None or violation.is_stall:
            return None
        claim = next(claim for claim in model.protocol.properties if claim.name == violation.property)
        result = RecoversResult(claim, Reason.DEAD_END, engine="python", trace=self.trace, is_sampled=True)
        return replace(
            result, start_states=self.outcome.states, failing_states=1, max_down=count_max_down(model, claim)
        )

    def to_exploration(self, options: Options, dead_end: RecoversResult | None = None) -> Exploration:
        """Return a violated result. A `dead_end` with a shorter run takes the place of this one."""
        model, outcome, violation = self.trace.model, self.outcome, self.trace.violation
        liveness = tuple(filter(None, [dead_end or self.dead_end]))
        if outcome.violations:
            answer, reason = decide_exploration(model, outcome, outcome.violations[0], self.trace, False, options.run)
        else:
            assert violation is not None
            verdict = violation.verdict or describe_trace(self.trace).ending.verdict
            stall = f"{violation.property}: {verdict.removeprefix(violation.property).strip()}"
            answer, reason = add_liveness_answers(liveness, Answer.VIOLATED, stall, False)
        properties = (
            replace(entry, result=Result.VIOLATED) if violation and entry.name == violation.property else entry
            for entry in iter_property_results(model, outcome, False, liveness)
        )
        return Exploration(
            model=model,
            engine="native" if outcome.violations and can_walk(options) else "python",
            threads=options.limits.threads,
            symmetric=False,
            symmetry="off: not used by the default random walks",
            reductions=(),
            outcome=outcome,
            answer=answer,
            reason=reason,
            properties=tuple(properties),
            trace=liveness[0].trace if liveness else self.trace,
            liveness=liveness,
        )


def can_walk(options: Options) -> bool:
    """Return whether the native engine is available. Python would take too few steps to find anything."""
    return options.choice.engine is not EngineKind.PYTHON and has_compiler()


def find_walk_violation(
    protocol: Protocol,
    checks: Sequence[Check],
    scope: WalkScope,
    options: Options,
    safe: Sequence[Model] = (),
    on_failure: Callable[[str], None] = lambda _: None,
    on_pass: Callable[[Model], None] = lambda _: None,
) -> WalkViolation | None:
    """Return the first violation that the walks find. They skip the models that are known to be `safe`.

    `on_failure` receives the reason whenever a model cannot be walked, and `on_pass` each model without a violation.

    Raises like `options.run.check`, unless a violation is known by then. Its outcome then has the status of the stop.
    """
    if not checks:
        return None
    if not can_walk(options):
        on_failure("the random walks need the native engine and a C compiler")
        return None
    targets = [
        target
        for target in plan_walks(protocol, checks, scope, options)
        if target.model not in safe and report_bad_initial_state(target.model) is None
    ]
    # With their own lookahead, the compilers of the later models stop at a violation.
    with allow_precompilation(replace(options.run, lookahead=None)) as run:
        for index, target in enumerate(targets):
            sizes = describe_sizes(target.model)
            run.report(f"{sizes}: testing safety in random runs")
            try:
                outcome, steps = recall_or_walk(targets[index:], options.with_run(run))
            except NATIVE_ERRORS as error:
                on_failure(f"the random walks failed with {sizes}: {error}")
                continue
            if outcome.violations:
                repeat = partial(repeat_violation, steps, outcome.violations[0].checked)
                return fit_violation(protocol, target, outcome, repeat)
            on_pass(target.model)
    return None


def recall_or_walk(targets: Sequence[WalkTarget], options: Options) -> _Walked:
    """Walk the first target, and compile the next ones meanwhile. Raises `NATIVE_ERRORS`, or like `run.check`."""
    model, run = targets[0].model, options.run
    limits = Limits(options.limits.threads, MEMORY_BYTES, max_depth=options.limits.max_depth, run=run)
    key = "walks", model, targets[0].steps, limits.max_depth
    walked: _Walked | None = recall(key, run, model.protocol.properties)
    if walked is None:
        run.check()
        _precompile(targets, limits.threads, run)
        walked = _walk(targets[0], limits)
        if walked[0].status in (Status.WALKS, Status.VIOLATION):
            remember(key, walked, run, model.protocol.properties)
    return walked


def _precompile(targets: Sequence[WalkTarget], count: int, run: RunContext) -> None:
    builds = groupby(targets, lambda target: replace(target.model, given=()))
    for _, alike in islice(builds, count if count > 1 else 0):
        with suppress(*NATIVE_ERRORS):
            precompile_walker(next(alike).model, Reductions(), run)


def _walk(target: WalkTarget, limits: Limits) -> _Walked:
    explorer = compile_walker(target.model, Reductions(), limits.run, is_brief=True)
    steps = target.steps * ORDINARY_STATE_WORDS // max(explorer.emitted.layout.words, ORDINARY_STATE_WORDS)
    result = walk(explorer, limits, SEED, steps=max(steps, 1))
    outcome, trace = recover_trace(result.outcome, partial(reconstruct_trace, explorer, result.way))
    if not outcome.violations:
        if outcome.status in (Status.CANCELLED, Status.TIME):
            limits.run.check()
            raise_if_stopped(outcome.status)
        return outcome, ()
    hit, status = outcome.violations[0], outcome.status
    if trace is None:  # Only a second Ctrl-C loses the violation.
        trace = reconstruct_trace(explorer, result.way, hit)
    shrinker = Shrinker(trace, hit.checked, budgets.BRIEF_SHRINKING_STEPS)
    try:
        if status is Status.VIOLATION:
            limits.run.report(f"{hit.checked.name} is violated; shortening the run")
            shrinker.shrink(limits.run.check)
    except STOP_ERRORS as error:
        status = Status.from_error(error)
    trace = lower_arguments(shrinker.get_trace(), hit.checked) if status is Status.VIOLATION else shrinker.get_trace()
    taken = tuple(successor.step for successor in trace.steps)
    return replace(outcome, status=status, hits=(replace(hit, length=len(taken)),)), taken


def repeat_violation(steps: Sequence[Step], checked: CheckedProperty, model: Model) -> Trace | None:
    trace = replay_to_hit(model, steps, checked)
    return None if trace is None else replace(trace, violation=explain_violation(trace, checked))


def fit_violation(
    protocol: Protocol, target: WalkTarget, outcome: Outcome, repeat: Callable[[Model], Trace | None]
) -> WalkViolation:
    """Return a violation in the lowest bounds that contain its run, which `repeat` tries in a model."""
    row, trace = fit_row(protocol, target, repeat)
    name = "deeper"
    while any(check.name == name for check in protocol.checks):
        name += "_still"
    return WalkViolation(outcome, trace, name, describe_row(protocol, row))


def describe_row(protocol: Protocol, row: Row) -> str:
    """Return a row with one size as the text of a check."""
    restrictions = format_restrictions(protocol, _name_fields(protocol, row))
    return ", ".join((describe_cluster(protocol, row.sizes[0]), *restrictions))


def fit_row(protocol: Protocol, target: WalkTarget, repeat: Callable[[Model], Trace | None]) -> tuple[Row, Trace]:
    """Lower the raised bounds for as long as they contain a run. Return them, and the run within them."""

    def replay(row: Row) -> Trace | None:
        try:
            caps = compute_caps(protocol, row.sizes[0], row.bounds)
        except SpecError:  # The declared bounds may exclude the initial state.
            return None
        return repeat(replace(target.model, caps=caps, channel=row.channel or DEFAULT_CHANNEL))

    row = target.row
    while lower := next((item for item in _iter_lower_rows(row, target.declared) if replay(item) is not None), None):
        row = lower
    trace = repeat(target.model) if row == target.row else replay(row)
    assert trace is not None, "the reference semantics has already taken these steps"
    return row, trace


def _name_fields(protocol: Protocol, row: Row) -> Row:
    """Spell the fields of records as the spec does, unless a bound needs its only qualifier for the process type."""
    variables = protocol.kinds[0].variables if len(protocol.kinds) == 1 else ()
    fields = ((item, item.name.removeprefix(f"{item.whole}_")) for item in variables if item.whole)
    names = {item.name: f"{item.whole}.{name}" for item, name in fields if name.isidentifier() and name != item.name}
    bounds = (replace(bound, variable=names.get(bound.variable, bound.variable)) for bound in row.bounds)
    return replace(row, bounds=tuple(bounds))


def _iter_lower_rows(row: Row, declared: Row) -> Iterator[Row]:
    for at, bound in enumerate(row.bounds):
        if bound.limit > declared.bounds[at].limit:
            yield replace(row, bounds=(*row.bounds[:at], replace(bound, limit=bound.limit - 1), *row.bounds[at + 1 :]))
    if row.channel is not None and row.channel > (declared.channel or DEFAULT_CHANNEL):
        yield replace(row, channel=row.channel - 1)
