"""Rewrite parts of a `Protocol` into the simpler forms that the engines need, such as timers into clocks."""
