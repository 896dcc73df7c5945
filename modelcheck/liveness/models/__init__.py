"""Prepare the model in which a liveness property is checked: its phases, its survivors and its fairness assumptions."""
