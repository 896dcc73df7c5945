"""The state file: its format, its lock, its errors, and the writes to it in the background.

`storage` combines the other modules into a store. What the stored fields mean is decided by their owners.
"""
