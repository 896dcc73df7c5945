"""Prove the guarantees that the runtime adds below a spec: one leader at a time, and rejoining after a lost disk.

Each guarantee has two parts. A *model* of the runtime's protocol over an abstract election is proved once, for any
number of nodes, with a hand-written invariant. One-step *obligations* show that a particular spec is an instance of
that abstract election. All of this package is trusted, and the runtime's tests replay its code against the models.
"""
