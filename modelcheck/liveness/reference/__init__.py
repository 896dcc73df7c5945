"""Define each kind of liveness property on the reference semantics, simply and slowly."""
