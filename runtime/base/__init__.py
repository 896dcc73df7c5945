"""Helpers that know nothing about elections: clocks, threads, text files and the exit watchdog.

A module here imports nothing from the rest of the runtime.
"""
