"""The commands that look for counterexamples in a spec, and that display them."""
