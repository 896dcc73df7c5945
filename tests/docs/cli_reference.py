"""Generate `docs/reference/cli.md` from the commands' help."""

import re
from collections import Counter
from collections.abc import Iterator

import click

from oneleader.cli.main import SECTIONS, app

INTRODUCTION = """\
<!-- Generated from the commands' help. Update it with: UPDATE_GOLDEN=1 pytest tests/docs/test_options.py -->
# Command reference

This page has the same information as `oneleader COMMAND --help`. [Conventions and file formats](formats.md) describes
durations and JSON output. [Exit statuses](exit-statuses.md) have a page of their own.
An option without a default has no effect unless you pass it.
"""
COMMON_OPTION_COUNT = 3
"""An option is described only once if this many commands share it."""

Row = tuple[str, str, str]


def render_cli_reference() -> str:
    parts = [INTRODUCTION, "| Task | Commands |\n|---|---|"]
    for title, names in SECTIONS.items():
        parts.append(f"| {title} | {', '.join(f'[`{name}`](#oneleader-{name})' for name in names)} |")
    commands = {name: app.commands[name] for names in SECTIONS.values() for name in names}
    counts = Counter(row for command in commands.values() for row in _list_rows(command))
    common = sorted(row for row, count in counts.items() if count >= COMMON_OPTION_COUNT and row[0].startswith("`-"))
    parts += ["\n## Common options\n\nEach command lists those of these options that it accepts.\n"]
    parts.extend(_render_options(common))
    for name, command in commands.items():
        parts.extend(_render_command(name, command, common))
    return "\n".join(parts) + "\n"


def _list_rows(command: click.Command) -> Iterator[Row]:
    context = click.Context(command, **app.context_settings)
    for parameter in command.params:
        spelling, text = parameter.line if isinstance(parameter, click.Argument) else parameter.get_help_record(context)
        description, default = re.fullmatch(r"(.*?)(?:  \[(?:default: )?(.*)\])?", text, re.DOTALL).groups("")
        yield f"`{spelling}`", description, default


def _render_options(rows: list[Row]) -> Iterator[str]:
    for spelling, description, default in rows:
        is_obvious = default in ("", "off", "none", "no limit", "not saved")
        note = " This option is required." if default == "required" else f" Default: {default}."
        yield f"- {spelling}: {description}" + ("" if is_obvious else note)


def _name_option(spelling: str) -> str:
    """Return the spellings of an option without the name of its value, unless two options differ only in that."""
    return spelling if spelling.startswith("`--nodes ") else re.sub(r" [A-Z=]+`", "`", spelling)


def _render_command(name: str, command: click.Command, common: list[Row]) -> Iterator[str]:
    usage = " ".join(command.collect_usage_pieces(click.Context(command, **app.context_settings)))
    yield f"\n## `oneleader {name}`\n\n```text\noneleader {name} {usage}\n```\n"
    for paragraph in command.help.split("\n\n"):
        yield f"```text\n{paragraph[2:]}\n```\n" if paragraph.startswith("\b") else f"{paragraph}\n"
    rows = list(_list_rows(command))
    yield from _render_options([row for row in rows if row not in common])
    if spellings := [_name_option(row[0]) for row in rows if row in common]:
        yield f"\n[Common options](#common-options): {', '.join(spellings)}."
    if command.epilog:
        examples = [line.removeprefix("  ") for line in command.epilog.splitlines()[2:]]
        yield "\n".join(["\n```sh", *examples, "```"])
