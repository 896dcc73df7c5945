"""Find a basis under which a spec meets the obligations of the runtime's guarantees."""
