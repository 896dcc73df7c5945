"""The supervision of the leader's work: child processes, workers on standby, and pauses after failures.

`guardian` and `exec_with_parent` are run as scripts, so they import only the standard library.
"""
