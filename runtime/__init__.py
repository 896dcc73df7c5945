"""The runtime library of generated nodes. It does not depend on the model checker.

The names that the manual shows are public. Everything else is internal, and belongs in the package whose docstring
describes it.
"""
