"""The replicated value of `production_register` and its edits: reading it, writing it, and restoring it."""
