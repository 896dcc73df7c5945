"""Flooding: start with every possible message of some types in flight.

Sending such a message then changes nothing, so partial-order reduction no longer records who has sent it. The flooded
model has every run of the real one and more. It can show that safety holds within the bounds, and nothing else.

Claim. Let F be any set of messages, and s + F the state s with F in flight too. If the model reaches s within its
bounds, the flooded model reaches s + F. If s or a step from it violates a property, so does s + F or a step from it.

Proof, by induction on the run. The flooded model starts in s0 + F. Let a step lead from s to t.

1. The step is enabled in s + F. The network is a set that only grows, so a message neither fills a link nor stands in
   front of another. There are no clocks, so no message holds up time. Handlers cannot read the network.
2. It reads the same variables and the same message, so it fails in the same way or leads to t + F. There is one
   exception: a restart whose only effect is to send messages of F now changes nothing, and is not counted. The claim
   therefore holds with fault counters that are *at most* those of s. Nothing reads them but the limit on faults, so
   lower ones disable no step.
3. A bound cuts a step short because of the values that it assigns or sends, whether or not the message is new. It
   therefore cuts this step in both models or in neither. The flooded model may reach further bounds, even inferred
   ones, but only in runs that the real one lacks. So it reaches every bound that the real one does.
4. No safety property reads messages, so each has the same value in s and s + F. A `step` property applies only if
   something that it reads changes, so it does not matter that a step which only sends a message of F now stutters.

`can_flood` tests the conditions of 1 and 4. No step of the proof depends on F, so a bad choice of types costs only
time. Each other reduction is then applied to the flooded model, and has to be sound for its initial state:

- Symmetry needs only that renaming maps steps to steps, and not that the initial state is symmetric.
- Dead variables and always-armed timers follow from all paths through the handlers, whichever messages arrive.
- The analysis of dead messages already lets every message within the bounds arrive at any time, from any sender. F
  contains only such messages. The analysis over-approximates the receiver whichever of its variables it keeps.
- Partial-order reduction shows by induction that every reachable state is covered by a stored one, from any initial
  state. If it is abandoned, the flooded search has no result.
- The values of constants are in s0, so each assignment is flooded and searched separately.
- Time abstraction, slicing, hash compaction and the graphs of liveness checks are never combined with flooding.

A violation, a witness or a covered line of the flooded model may rely on a message that nobody has sent, so none of
them is ever reported. `tests/properties/test_flooding.py` tests the claim on random protocols.
"""

from dataclasses import replace

from oneleader.modelcheck.analysis.reductions import steps_commute
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import contains_node, find_reads, walk_with_callees
from oneleader.spec.types import SetType

FLOODING = "flooding"


def can_flood(model: Model) -> bool:
    """Return whether the safety properties of a model hold if they hold with more messages in flight."""
    protocol = keep_only_safety(model).protocol
    parts = walk_with_callees(protocol, (protocol.properties, protocol.leader or ()))
    reads_messages = any(isinstance(part, ir.MessageQuantification) for part in parts)
    return steps_commute(model) and bool(protocol.messages) and not reads_messages


def keep_only_safety(model: Model) -> Model:
    """Remove the properties that flooding cannot decide, so that they keep no variable or message live."""
    claims = tuple(item.declared for item in list_checked_properties(model) if item.declared and item.is_violation)
    return replace(model, protocol=replace(model.protocol, properties=claims))


def carries_data(model: Model, message: str) -> bool:
    """Return whether a handler may store a field or the sender of a message, other than in a set or the token.

    Flooding such a type tends to add states. This is only a guess.
    """
    protocol = model.protocol
    token = {name for _, name in find_reads(protocol, protocol.leader.token)} if protocol.leader else set()
    return any(
        isinstance(part, ir.Assign)
        and part.variable not in token
        and not isinstance(part.value.type, SetType)
        and contains_node(part.value, ir.Local)
        for handler, _ in model.receivers[message]
        for part in walk_with_callees(protocol, handler.body)
    )
