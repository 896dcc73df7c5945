"""The commands that list, create, show, format and export specs, and the language server."""
