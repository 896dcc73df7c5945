"""The command-line interface, with one thin module for each command.

`main` lists the commands, and `options` declares their options. The commands are grouped by the user's task, and
`output` and `shared` hold what several groups need. The work itself belongs in `api`, `tools` or the core packages.
"""
