"""Decide each kind of liveness property. `pipeline` runs the searches of any kind within their limits."""
