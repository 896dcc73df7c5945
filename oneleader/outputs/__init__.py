"""The rule that a command replaces or deletes only what Oneleader wrote, and the means to recognize those files."""
