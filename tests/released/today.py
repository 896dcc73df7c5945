"""Today's command line, asked as that of a release was."""

from __future__ import annotations

import shlex
import sys
from typing import Any

import click
from click.testing import CliRunner

try:
    from oneleader.cli.main import app
except ModuleNotFoundError:  # The recording scripts use this module with a released version, which has another path.
    from oneleader.__main__ import main

    app = sys.modules[main.__module__].app

KINDS = {"text": "str", "path": "Path", "integer": "int", "float": "float", "parse_seconds": "float", "boolean": "bool"}


def answer(*words: str) -> tuple[int, str]:
    """The status with which a command ends, and what it prints. A single word is a whole line."""
    done = CliRunner().invoke(app, shlex.split(words[0]) if len(words) == 1 else words)
    if done.exception is not None and not isinstance(done.exception, SystemExit):
        raise done.exception
    return done.exit_code, done.stdout


def commands() -> dict[str, Any]:
    """All commands, as `cli.json` has them."""
    found: dict[str, Any] = {}
    for name, command in app.commands.items():
        found[name] = {"arguments": [], "options": {}}
        for one in command.params:
            said = _parameter(one, click.Context(command))
            if isinstance(one, click.Argument):
                found[name]["arguments"].append(said)
            else:
                found[name]["options"][" ".join(sorted([*one.opts, *one.secondary_opts]))] = said
    return found


def _parameter(one: click.Parameter, context: click.Context) -> dict[str, Any]:
    takes = list(one.type.choices) if isinstance(one.type, click.Choice) else [KINDS[one.type.name]]
    several = ["several"] if one.nargs == -1 or one.multiple else []
    default = one.get_default(context)
    return {
        "takes": sorted([*takes, *several]),
        "required": one.required,
        **({} if one.required else {"otherwise": default if isinstance(default, bool | int | float | str) else None}),
    }
