"""Static analyses that bound numbers and decide which state-space reductions are sound.

Each reduction merges only bisimilar states: they satisfy the same properties, and every step of one is matched by a
step of the other, with the same handler, to states that are bisimilar again. The reduced graph therefore has a
violation at depth n if and only if the full graph has one.

Symmetry. Renaming the processes of an unordered type maps steps to steps and preserves all properties. The engine
stores the smallest state of each orbit, which it computes exactly.

Dead variables (`dead_variables`). A variable is dead while an enumeration or a `bool` of its process has certain
values, if every path through every handler, restart and disk loss assigns it before reading it, or leaves it dead. The
analysis computes the largest such set of values as a greatest fixpoint, and the engine resets a dead variable to its
initial value. A variable that a property, `leader` or `elected by` reads is never dead.

Dead messages (`dead_messages`). A message is dead if no handler executes a statement for it in any state that its
receiver can still reach. The analysis uses an over-approximation of the receiver, in which any message can arrive at
any time and a condition on an unknown value can go either way. No message is dead if a property mentions messages.

Always-armed timers. If `on start` arms a timer on every path, nothing stops it, and its handler always arms it again,
then it is armed whenever its process is up, and the engine does not store its bit.

`abstraction` and `flooding` are not reductions in this sense. They add runs, and have their own arguments.

If an analysis takes too long, the search runs without that reduction. It stores more states and has the same verdict.
"""
