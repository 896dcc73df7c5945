"""Interpret the syntax tree of a spec directly. This is the executable definition of what a spec's text means.

Nothing is translated first: records, lists and options are values, names are looked up when they are used, and a
runtime error is an exception. The package imports only the syntax tree, so it shares nothing with the type checker.

Read `values`, `declarations`, `expressions`, `statements` and `settings`, in this order. They define one process's
reaction to an event, and the value of a condition. `modelcheck.semantics` defines how the network, faults and time
combine these reactions into runs. `process_types` defines the process type of a declaration that names none.
"""
