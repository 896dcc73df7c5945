"""Find the errors and warnings that concern a whole, well-typed `Protocol`."""
