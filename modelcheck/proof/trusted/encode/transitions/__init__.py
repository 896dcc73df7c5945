"""Encode the initial state and each kind of step: handlers, timers, messages, faults and the passing of time.

`steps` lists the steps, and encodes the delivery, duplication and loss of messages as `spec.environment` defines them.
`handler_paths` and `outcomes` encode handlers, `world` the faults of processes and partitions, and `clocks` time.
"""
