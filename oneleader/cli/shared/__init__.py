"""Implement the options that several commands share, such as `--nodes`, `--resume` and `--on`."""
