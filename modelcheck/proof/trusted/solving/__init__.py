"""Pass the obligations of an invariant to the solver, and record which goals it has proved.

The choice of hypotheses for a goal is a heuristic, since omitting one can only make the goal harder to prove. It is in
this package because the same code records the answers. `discharge` is the entry point.
"""
