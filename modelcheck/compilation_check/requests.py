"""Request the compilation check of a model on which a verdict may rely. `source_check.pending` decides when it runs."""

import hashlib
from collections.abc import Callable, Hashable, Sequence
from dataclasses import replace
from functools import lru_cache, partial
from itertools import groupby

from oneleader.modelcheck.analysis.abstraction import Abstraction
from oneleader.modelcheck.analysis.compared_constants import find_thresholds
from oneleader.modelcheck.analysis.flooding import FLOODING
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.compilation_check.abstraction import AbstractionComparison
from oneleader.modelcheck.compilation_check.comparison import Comparison, DifferenceError
from oneleader.modelcheck.compilation_check.compiled import CompiledComparison
from oneleader.modelcheck.compilation_check.constants import compare_assignments
from oneleader.modelcheck.compilation_check.flooding import FloodingComparison
from oneleader.modelcheck.compilation_check.partial_order import PartialOrderComparison
from oneleader.modelcheck.compilation_check.plain import PlainComparison
from oneleader.modelcheck.compilation_check.report import OPTIONS, find_avoiding_option, report_difference
from oneleader.modelcheck.evidence.outcome import Outcome, Status
from oneleader.modelcheck.native.bindings.engine import Explorer, build_explorer
from oneleader.modelcheck.native.compilation.build import CompilationError, identify_compilers
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.modelcheck.source_check.pending import require_check

BUDGET_STEPS = DEFAULT_BUDGET_STEPS = 8_000
"""The work for the first model of a spec with some set of reductions, in steps of the reference semantics."""
LARGE_SPEC_PARTS = 24
"""A spec with fewer branches and properties gets a smaller share of it, but at least half."""
LIVENESS_DIVISOR = 3
"""A liveness check gets less, because a safety search has used the same handlers before."""
REPEAT_DIVISOR = 6
"""A further model with the same reductions gets less, because it differs mainly in the layout of its states."""
MIN_FORKED_STEPS = 500
"""A smaller check takes less time than starting a process."""
TYPICAL_PROCESSES = 3
"""A model with fewer processes does not stand for the larger ones."""


def request_search_check(explorer: Explorer, outcome: Outcome, run: RunContext) -> None:
    """Request the check of a safety search, unless it has found a violation or was cut short."""
    has_all_short_runs = outcome.status is Status.DEPTH and not explorer.reductions.partial_order
    if (outcome.status is Status.EXHAUSTED or has_all_short_runs) and not outcome.violations:
        request_safety_check(explorer, run)


def request_safety_check(explorer: Explorer, run: RunContext) -> None:
    """Request the check of a model that was compiled without goals."""

    def make_comparison(compiled: Explorer) -> CompiledComparison:
        return (PartialOrderComparison if compiled.reductions.partial_order else PlainComparison)(compiled)

    request_check(explorer, make_comparison, partial(build_explorer, explorer.model), run)


def request_flooding_check(model: Model, explorer: Explorer, run: RunContext) -> None:
    """Request the check that a flooded build has all runs and violations of `model`. Raises like `request_check`."""

    def check(budget: int) -> None:
        try:
            comparison = FloodingComparison(explorer)
            safety = {item.name for item in list_checked_properties(model) if item.is_violation}
            if missing := safety - {item.name for item in explorer.emitted.checked}:
                raise DifferenceError(comparison.start, f"the property {min(missing)}", "no such property")
            comparison.check(budget)
        except DifferenceError as difference:
            raise report_difference(model, difference, "the flooded model", "--without flooding") from None

    check(0)  # All choices of types and constants share one check, but each has its own initial state.
    key = _identify_build(explorer)
    budget = _choose_budget(model, FLOODING, key)
    require_check(f"flooding {key} {budget}", partial(check, budget), run, is_long=budget >= MIN_FORKED_STEPS)


def request_check(
    explorer: Explorer,
    make_comparison: Callable[[Explorer], CompiledComparison],
    compile_with: Callable[[Reductions, RunContext], Explorer],
    run: RunContext,
) -> None:
    """Request the check of a compiled model. After a difference, `compile_with` is used to try fewer reductions.

    Raises:
        SourceMismatchError: The initial state differs, or the check has run at once and found a difference.
    """
    model, program = explorer.model, explorer.emitted.program

    def agrees_with(difference: DifferenceError, reductions: Reductions) -> bool:
        try:
            compiled = compile_with(reductions, replace(DEFAULT_RUN, cancellation=run.cancellation))
            make_comparison(compiled).check(BUDGET_STEPS, [difference.state])
        except DifferenceError, CompilationError:
            return False
        return True

    def check(budget: int) -> None:
        try:
            make_comparison(explorer).check(budget)
        except DifferenceError as difference:
            option = find_avoiding_option(explorer.reductions, partial(agrees_with, difference))
            raise report_difference(model, difference, "the compiled model", option) from None

    if model.given:  # All assignments of the constants share one check, but each has its own initial state.
        check(0)
    key = _identify_build(explorer)
    budget = _choose_budget(model, (explorer.reductions.names, program.has_liveness), key)
    budget //= LIVENESS_DIVISOR if program.has_liveness or model.lower is not None else 1
    require_check(f"compilation {key} {budget}", partial(check, budget), run, is_long=budget >= MIN_FORKED_STEPS)


def request_abstraction_check(model: Model, abstraction: Abstraction, run: RunContext) -> None:
    """Request the check that an abstraction has all runs of its model. Raises like `request_check`."""

    def check() -> None:
        try:
            AbstractionComparison(model, abstraction.model).run(budget)
        except DifferenceError as difference:
            form = f"the model after {' and '.join(abstraction.names)}"
            raise report_difference(model, difference, form, OPTIONS["partial_order"]) from None

    key = digest((_identify(model), abstraction.model.protocol))
    budget = _choose_budget(model, abstraction.names, key)
    require_check(f"abstraction {key} {budget}", check, run, is_long=budget >= MIN_FORKED_STEPS)


def request_stays_check(
    model: Model, explorer: Explorer, make_comparison: Callable[[], Comparison], run: RunContext
) -> None:
    """Request the check that the over-approximation of a `stays` has all steps. Raises like `request_check`."""

    def check() -> None:
        try:
            make_comparison().run(budget)
        except DifferenceError as difference:
            raise report_difference(model, difference, "the model with fewer clocks", "--without flooding") from None

    key, budget = digest((_identify(model), _identify_build(explorer))), BUDGET_STEPS // LIVENESS_DIVISOR
    require_check(f"stays {key} {budget}", check, run, is_long=budget >= MIN_FORKED_STEPS)


def request_constants_check(models: Sequence[Model], run: RunContext) -> None:
    """Request the check that the models of a `check` cover all values of the constants. Raises like `request_check`."""

    def check(group: Sequence[Model]) -> None:
        first = group[0]
        try:
            compare_assignments(group, find_thresholds(first.protocol, first.caps), budget)
        except DifferenceError as difference:
            raise report_difference(first, difference, "the choice of constants", "--given NAME=VALUES") from None

    budget = BUDGET_STEPS // REPEAT_DIVISOR
    with_constants = (model for model in models if model.given and not model.for_proofs)
    for shared, members in groupby(with_constants, lambda model: replace(model, given=())):
        group = list(members)
        key = digest((_identify(shared), shared.fixed, [model.given for model in group]))
        require_check(f"constants {key} {budget}", partial(check, group), run, is_long=budget >= MIN_FORKED_STEPS)


def _identify_build(explorer: Explorer) -> str:
    program = explorer.emitted.program
    code = hashlib.sha256((program.macros + program.model).encode()).hexdigest()
    return digest((code, identify_compilers(), _identify(explorer.model)))


def _identify(model: Model) -> object:
    """Return what determines a model, apart from the values of its constants."""
    protocol = model.protocol
    limits = model.sizes, model.caps, model.lower, model.channel, model.lower_channel
    claims = [claim.name for claim in protocol.properties], model.only
    return protocol.source.text, protocol.clocks, model.network, model.faults, model.spared, limits, claims


def _choose_budget(model: Model, techniques: Hashable, key: str) -> int:
    is_typical = sum(model.sizes) >= TYPICAL_PROCESSES
    faults = tuple(fault for fault in model.faults if fault.up_to != 0)
    first = _get_first_key((model.protocol.source.text, techniques, model.network, faults, is_typical))
    # One or two processes have few states, so the first typical model stands for them.
    typical = _get_first_key((model.protocol.source.text, model.network))
    if is_typical:
        typical[:] = typical or [key]
    first[:] = first or ([] if is_typical else typical) or [key]
    parts = min(len(model.protocol.points) + len(model.protocol.properties), LARGE_SPEC_PARTS)
    budget = max(BUDGET_STEPS * parts // LARGE_SPEC_PARTS, BUDGET_STEPS // 2)
    return budget if first == [key] else budget // REPEAT_DIVISOR


@lru_cache(maxsize=1_000)
def _get_first_key(_family: Hashable) -> list[str]:
    """Return the cell for the key of the first model that this process has met in a family of similar ones."""
    return []
