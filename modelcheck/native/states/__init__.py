"""Define how states and actions are packed into words. The generated C code and Python share these definitions."""
