"""Build and describe the counterexamples to liveness properties, and validate saved ones by replaying them.

`violations` words the explanation of a counterexample, and `modelcheck.traces.describe` its headline.
"""
