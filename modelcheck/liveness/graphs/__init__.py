"""Build state graphs with the compiled model, and find their fair strongly connected components."""
