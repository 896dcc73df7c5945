"""Encode the initial state and each kind of step: handlers, timers, messages, faults and the passing of time."""
