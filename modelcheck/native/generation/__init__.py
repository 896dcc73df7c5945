"""Generate the C code of one model: its steps, properties and reductions. `emit` assembles the pieces."""
