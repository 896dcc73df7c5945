"""The options and subcommands of a generated package's command line, whose entry point is `main`."""
