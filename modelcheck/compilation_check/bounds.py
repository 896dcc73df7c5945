"""Check that the bounds which `analysis.number_bounds` has inferred leave out no step of a run."""

from oneleader.modelcheck.analysis.number_bounds import derive_caps
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.source_check.result import report_mismatch
from oneleader.modelcheck.source_check.state_text import describe_state
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Bound


def check_inferred_bounds(model: Model, state: State, step: Successor) -> None:
    """Raise SourceMismatchError if a step from a reachable state exceeds an inferred bound, but no declared one."""
    if (after := step.state) is None:
        return
    has_large_token = any(token > model.caps.token for _, token in after.led)
    bound = step.beyond or (f"token <= {model.caps.token}" if has_large_token else None)
    if bound is not None and not _exceeds_declared(model, after) and _has_inferred_caps(model):
        raise report_mismatch(
            model.protocol.source,
            model.protocol.kinds[0].span.line,
            f"the step `{describe_step(model, step.step)}`",
            f"no such step, because of the inferred bound {bound}",
            describe_state(model, state),
            "the bounded model",
        )


def _exceeds_declared(model: Model, state: State) -> bool:
    for place, limit in model.caps.declared_variables.items():
        for process in state.processes[model.kind_index[place[0]]]:
            value = process.values[model.variable_index[place]]
            if any((number or 0) > limit for number in (value if isinstance(value, tuple) else (value,))):
                return True
    return any(len(link.queue) > model.channel for link in state.links)


def _has_inferred_caps(model: Model) -> bool:
    """Return whether the caps come from the analysis, and were not chosen by the program that built the model."""
    bounds = tuple(Bound(*place, limit) for place, limit in model.caps.declared.items())
    try:
        return derive_caps(model.caps, model.protocol, model.sizes, bounds) == model.caps
    except SpecError:
        return False
