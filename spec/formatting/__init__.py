"""Print specs, expressions and diagnostics: the formatter, the highlighter and the terminal output of errors."""
