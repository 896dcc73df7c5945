"""Run an application's tests against real nodes whose network, disks and clock are simulated.

`open_node` assembles each node as in production (`nodes`), on a simulated `network` and `disks`. The nodes live in a
thread of their own, whose event loop has a virtual clock (`clocks`). An election reaches its node from the
application's event loop (`elections`), and the test decides when time passes (`cluster`).
"""
