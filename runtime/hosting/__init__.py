"""The ways to run a node inside a program, and the servers that run beside it.

Each builds on the one before: `running` starts a node with its servers, `supervision` keeps it running, and `threads`
and `election` offer that to applications.
"""
