"""Find the schedules and the lemmas of a recovery proof. `trusted.recovery` explains the method."""
