"""The parts with which `runtime.replica` takes the steps of a process: messages, timers, actions and expiry.

The replica alone decides the order in which they take effect. They also run in simulations, so they reach the clock,
the disk and the network only through the `World` in `environment`.
"""
