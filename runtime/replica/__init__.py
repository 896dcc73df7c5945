"""The steps of one process: messages, timers, actions, expiry and the lease.

The module `replica` alone decides the order in which a step takes effect. This package also runs in simulations, so it
reaches the clock, the disk and the network only through the `World` in `environment`.
"""
