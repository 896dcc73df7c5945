"""Parse the text of a spec into a syntax tree, and explain syntax errors. The grammar is in `grammar.lark`."""
