"""Encode a spec and an invariant as SMT proof obligations: initiation, consecution for each step, and the properties.

A state is a set of functions, one for each variable, timer and fault status. The relation `led(p, t)` records that
process p has led with token t. A network that never removes messages has one relation per message type; queues and bags
give each message a position on its link, and have no capacity. Everything that the encoding assumes about a state,
such as the ranges of types, is a named clause of the invariant and is proved with it.

At a fixed size, numbers are integers and the minimal quorums are enumerated. Two more obligations show that the
enumeration matches the spec's definition and that any two quorums intersect.

For any number of nodes, processes are an uninterpreted sort. Numbers are a total order with a least element and a
successor, which the natural numbers satisfy. A ballot such as `round * size(node) + rank` is a function that increases
with the round and then with the process. Quorums are a sort with a membership relation and an intersection axiom.
Obligations over integers prove from the spec's definition that quorums intersect, that a superset of a quorum is a
quorum, and that all nodes together form one. Groups of nodes with extra weight are counted separately.

The `given` constants are unconstrained symbols, apart from their types and the spec's assumptions. A quorum that reads
them is expanded to its definition at a fixed size. For any number, the nodes with equal constants are counted together.

In a timed spec, `elapsed(T)` counts the ticks since timer T was reset. A timer can fire only after its shortest
duration, and a tick is disabled while a running timer, a pause or a deliverable message is at its limit.
"""
