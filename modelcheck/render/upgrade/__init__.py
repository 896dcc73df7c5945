"""Format the result of `upgrade`."""
