"""The `report` command, which writes and verifies a report for a design review."""
