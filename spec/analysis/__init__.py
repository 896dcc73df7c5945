"""Answer questions about a `Protocol` without running it, such as its identity or the timers that renew a lease."""
