"""The recipes of `specs --with`, from the command to a running cluster."""
