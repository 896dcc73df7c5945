"""Locks and run-once jobs that need only the URL of a service. `oneleader` exports the public names."""
