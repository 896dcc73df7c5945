"""Test liveness properties in timely runs.

In a *timely run*, no fault occurs, every message arrives at once, and every timer keeps its declared duration. A
`recovers` only asks for some way to its goal, on which any armed timer may fire. A real cluster takes a timely run, and
*stalls* if such a run never reaches the goal. It also stalls if it keeps losing the condition of a `stays`.

The method is that of MaceMC (Killian and others, "Life, death, and the critical transition", NSDI 2007): take a random
walk with faults, and test whether long runs without faults recover from its states. No number is bounded in those runs.

`stalls` first looks for states from which every run fails. A `survey` then takes single runs with small delays and
unaligned timers, and reads their clock. That yields the times of the outages, the stalls that lucky runs escape,
endless messages, and the test of a deadline. `disturbances` counts the needless elections of a settled cluster in an
`experiment`, and `restarts` tests a `stays` against one of those disturbances. `handovers` measures the time without a
leader after a call of an input, and `slow_events` finds the ordinary events that a long wait follows.
"""
