"""Prepare the models in which a `recovers` property is checked and its counterexamples are replayed."""

from dataclasses import replace

from oneleader.modelcheck.liveness.models.model_preparation import prepare_model
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Property

BOUND_INCREMENTS = (1, 2)
"""The amounts by which bounds are raised after faults stop. The second is used if the first blocks relevant steps."""
MAX_EXTRA_CAPACITY = 2
"""By how much channel capacities may be raised after stabilization, if full channels block the way to the goal."""


def list_bound_increments(model: Model) -> tuple[int, ...]:
    """Return the successive amounts by which to raise the model's bounds after faults stop."""
    return BOUND_INCREMENTS if model.caps.declared else (0,)


def build_recovers_model(model: Model, claim: Property, raised_by: int, extra_capacity: int = 0) -> Model:
    """Return the model in which a `recovers` is checked. After stabilization, the bounds on numbers are raised by
    `raised_by`, and those on channels by `extra_capacity`."""
    prepared = prepare_model(model, claim, raised_by, may_be_down=claim.quorum_of is not None)
    prepared = replace(prepared, withheld=claim.without_inputs)
    if not extra_capacity:
        return prepared
    return replace(prepared, channel=model.channel + extra_capacity, lower_channel=model.channel)
