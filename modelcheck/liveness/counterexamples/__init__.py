"""Build and describe the counterexamples to liveness properties, and validate saved ones by replaying them."""
