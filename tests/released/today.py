"""Run a command in this process."""

import shlex

from click.testing import CliRunner

from oneleader.cli.main import app


def answer(*words: str) -> tuple[int, str]:
    """The status with which a command ends, and what it prints. A single word is a whole line."""
    done = CliRunner().invoke(app, shlex.split(words[0]) if len(words) == 1 else words)
    if done.exception is not None and not isinstance(done.exception, SystemExit):
        raise done.exception
    return done.exit_code, done.stdout
