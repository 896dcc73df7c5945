"""Build the model in which fault scenarios are evaluated."""

from dataclasses import replace

from oneleader.modelcheck.fault_tolerance.scenarios import is_symmetric
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Protocol, Row


def build_scenario_model(protocol: Protocol, row: Row, sizes: tuple[int, ...], given: Beginning = ()) -> Model:
    """Build the model of one size, in which the processes take the first values of each constant in `given`.

    Processes with constants are marked as ordered, so that no engine renames them: it matters which of them fail.
    """
    model = build_model(protocol, row, sizes, Options())
    if not model.given:
        return model
    kinds = tuple(replace(kind, ordered=not is_symmetric(kind)) for kind in model.protocol.kinds)
    own = tuple(((kind, name), values[: model.size(kind)]) for (kind, name), values in given)
    return replace(model, protocol=replace(model.protocol, kinds=kinds), given=own or model.given)
