"""The commands that compare cluster sizes and choose timeouts."""
