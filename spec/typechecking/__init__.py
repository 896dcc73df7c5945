"""Resolve the names and check the types of a syntax tree, and build the `Protocol`. `typecheck` is the entry point.

Sugar that needs types, such as a record, a list or a pair, is removed here as the tree is translated.
"""
