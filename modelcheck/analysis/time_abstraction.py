"""Abstract a timed model by letting every armed timer fire at any moment.

The abstraction keeps the clock variables, but time never passes and no process is paused. It simulates the timed model:
map each running counter and message age to 0, and clear the pause flags. A tick, a pause and a resumption then change
nothing. Every other step is still enabled and has the same effect, because handlers only copy counters and test whether
they run. A safety property that reads no clock and holds in the abstraction therefore holds in the timed model.
"""

from __future__ import annotations

from dataclasses import replace

from oneleader.modelcheck.analysis.dead_variables import clock_variables
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.spec.traversal import find_reads


def abstract_time(model: Model) -> Model | None:
    """Return the untimed abstraction, or None if the model has no clocks or a checked property reads one."""
    protocol = model.protocol
    claims = tuple(item.declared for item in list_checked_properties(model) if item.declared is not None)
    if protocol.clocks is None or find_reads(protocol, claims) & clock_variables(protocol):
        return None
    return replace(model, protocol=replace(protocol, clocks=None, timing=None, written=None, properties=claims))
