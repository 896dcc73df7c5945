"""The names, entries and errors of the replicated value in `production_register` and its edits."""
