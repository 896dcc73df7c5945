"""Determine whether the steps that a reduction hides could make a run fair.

A *hidden* step only sends dead messages. It changes the real state but not the reduced one, so it has no edge. Taking
it satisfies the fairness of its action, and a hidden delivery makes timers wait under `timers apart`. A real run can
therefore be fair although its image is not.

This matters only if hidden steps stay possible forever:

- A dead message changes the message set only once. There are new ones only if the run shifts an epoch infinitely often.
- A hidden delivery that is never taken holds back the timers forever. If it is fair, the run must also visit another
  state, in which that delivery is disabled or has a visible effect.

The *extended* graph has a self-loop for each hidden step. A state with a hidden delivery also gets a *twin*, in which
the timeouts wait. A hidden timeout is not due there, because its messages may have been sent already. Every fair real
run is a fair run of that graph. The converse does not hold, so a fair run of the extended graph is no counterexample.
"""

from collections.abc import Sequence

import numpy as np

from oneleader.modelcheck.liveness.graphs.fair_scc import (
    BEYOND,
    Edges,
    FairnessSets,
    Flags,
    Numbers,
    compute_components,
    iter_fair_sets,
)
from oneleader.modelcheck.native.states.labels import Action, ActionKind
from oneleader.spec.immutable import immutable


@immutable
class HiddenSteps:
    """The hidden steps of a graph, as parallel arrays of their states and actions.

    Attributes:
        actions: All actions of the model, by index.
        are_timers_apart: Whether timeouts wait for deliveries.
    """

    origin: Numbers
    action: Numbers
    actions: Sequence[Action]
    are_timers_apart: bool

    def can_make_fair_run(self, edges: Edges, inside: Flags, promises: FairnessSets) -> bool:
        """Return whether the extended graph has a fair run within `inside` in which hidden steps stay possible."""
        is_blocking = inside[self.origin] & self._has_kind(self.action, ActionKind.DELIVER) & self.are_timers_apart
        blocked = np.unique(self.origin[is_blocking])
        is_neglected = np.zeros(edges.count, np.bool_)
        is_neglected[self.origin[is_blocking & ~np.isin(self.action, [*promises.weak, *promises.strong])]] = True
        # Most graphs have no suitable SCC, and then need no extension.
        _, component, within = compute_components(edges, inside)
        is_suspect = within & ((edges.shifts > 0) | np.isin(edges.origin, blocked))
        inside = inside & (is_neglected | np.isin(component, component[edges.origin[is_suspect]]))
        if not inside[self.origin].any():
            return False
        extended, original = self._extend(edges, inside, blocked[inside[blocked]])
        is_shift = (extended.shifts > 0) & (extended.target != BEYOND)
        shift_origins, shift_targets = extended.origin[is_shift], extended.target[is_shift]

        def keeps_hidden_steps(members: Flags) -> bool:
            states = np.unique(original[members])
            holds_back = members[edges.count :].any() and (len(states) > 1 or is_neglected[states[0]])
            return bool(holds_back or (members[shift_origins] & members[shift_targets]).any())

        return any(map(keeps_hidden_steps, iter_fair_sets(extended, inside[original], promises)))

    def _extend(self, edges: Edges, inside: Flags, twinned: Numbers) -> tuple[Edges, Numbers]:
        """Return the extended graph with the steps from `inside`, and for each of its states the original one."""
        columns = [
            np.concatenate((real[inside[edges.origin]], hidden[inside[self.origin]]))
            for real, hidden in (
                (edges.origin, self.origin),
                (edges.target, self.origin),
                (edges.action, self.action),
                (edges.shifts, np.zeros_like(self.origin)),
            )
        ]

        def find_twins(states: Numbers) -> Numbers:
            return (edges.count + np.searchsorted(twinned, states)).astype(np.uint32)

        def copy_to_twins(column: int, is_copied: Flags) -> list[Numbers]:
            copies = [values[is_copied] for values in columns]
            copies[column] = find_twins(copies[column])
            return [np.concatenate(parts) for parts in zip(columns, copies, strict=True)]

        columns = copy_to_twins(1, np.isin(columns[1], twinned))
        is_due = np.isin(edges.origin, twinned) & self._has_kind(edges.action, ActionKind.TIMEOUT)
        states, timeouts = edges.waiting
        waited = np.isin(states, twinned)
        waiting = (
            np.concatenate((states, find_twins(states[waited]), find_twins(edges.origin[is_due]))),
            np.concatenate((timeouts, timeouts[waited], edges.action[is_due])),
        )
        is_timeout = self._has_kind(columns[2], ActionKind.TIMEOUT)
        origin, target, action, shifts = copy_to_twins(0, np.isin(columns[0], twinned) & ~is_timeout)
        original = np.concatenate((np.arange(edges.count, dtype=np.uint32), twinned))
        return Edges(len(original), origin, target, action, shifts, waiting), original

    def _has_kind(self, numbers: Numbers, kind: ActionKind) -> Flags:
        return np.isin(numbers, [number for number, action in enumerate(self.actions) if action.sort is kind])
