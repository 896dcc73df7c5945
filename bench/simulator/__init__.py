"""Checks of the statistics of the simulator behind `tune` and `compare`."""
