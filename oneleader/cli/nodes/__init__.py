"""The commands that generate, run, upgrade and simulate nodes, and that validate their traces and logs."""
