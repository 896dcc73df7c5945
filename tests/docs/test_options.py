"""The docs and `--help` agree on commands and options."""

import re

import pytest

from oneleader.cli.main import app
from tests.docs.cli_reference import render_cli_reference
from tests.docs.markdown import PAGES
from tests.golden import assert_golden
from tests.paths import ROOT

COMMANDS = app.commands
TEXT = "\n".join(page.read_text(encoding="utf-8") for page in PAGES)


def options(command: str) -> set[str]:
    """All spellings of a command's options, but for --help."""
    return {
        word
        for parameter in COMMANDS[command].params
        for word in (*parameter.opts, *parameter.secondary_opts)
        if word.startswith("-") and word not in ("-h", "--help")
    }


def test_command_list_includes_core_commands() -> None:
    assert {"check", "replay", "fmt", "new", "show", "graph", "export"} <= set(COMMANDS)


def test_cli_reference_is_current() -> None:
    assert_golden(ROOT / "docs" / "reference" / "cli.md", render_cli_reference())


@pytest.mark.parametrize("command", sorted(COMMANDS))
def test_cli_reference_lists_every_option(command: str) -> None:
    section = render_cli_reference().partition(f"## `oneleader {command}`\n")[2].partition("\n## ")[0]
    assert section
    for option in options(command):
        assert option in section


def test_documented_options_exist() -> None:
    known = {option for command in COMMANDS for option in options(command)} | {"--help", "--version"}
    for line in re.findall(r"oneleader [^`\n]*", TEXT):
        for option in re.findall(r"(?<![\w-])(--[a-z][a-z-]*)", line.partition(" -- ")[0]):
            assert option in known, f"no command has {option}: {line}"
    for option in re.findall(r"`(--[a-z][a-z-]*)[ `=]", TEXT):
        assert option in known | _OTHERS, f"no command has {option}"


_OTHERS = {
    "--authority-key",
    "--days",
    "--grace",
    "--interval",
    "--prefer-binary",
    "--tokens-above",
    "--node",
    "--listen-client-http-urls",
}
"""Options of other tools, and of nodes, that the docs name in the running text."""
