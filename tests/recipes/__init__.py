"""The recipes of the guide "Change the default election", from the first check to a running cluster."""
