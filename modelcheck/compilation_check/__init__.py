"""Check that a compiled, reduced model behaves like the reference semantics, before a search of it says "holds".

The soundness of each reduction rests on an argument about one step, which can be tested in single states. Those states
need not be reachable. That is essential, because no reachable state of a correct spec violates a property.

- `requests` is what the searches call. It chooses the budget and the key of each check.
- `states` draws states, and `comparison` spends the budget on those that show something new.
- `plain`, `partial_order`, `abstraction` and `constants` each compare one kind of model. The graphs of liveness checks
  are compared in `liveness.graphs.comparison` and `liveness.graphs.stays_comparison`.
- `bounds` checks the inferred bounds on the random runs of these comparisons.
- `report` finds the reduction that causes a difference, and describes it.

This is a test and not a proof. It can miss a fault that shows only in a rare state.
"""
