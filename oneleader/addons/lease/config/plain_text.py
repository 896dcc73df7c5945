"""Read line-oriented formats: properties, TOML, INI, environment files, systemd units, scripts and Dockerfiles."""

import re
from collections.abc import Iterator

from oneleader.addons.lease.config.commands import read_commands, read_value, read_variables
from oneleader.addons.lease.config.dockerfile import is_dockerfile, read_dockerfile
from oneleader.addons.lease.config.entries import Block, Entry, Origin, join_labels
from oneleader.addons.lease.config.shell import Command, CommandScanner, Word, split_arguments
from oneleader.addons.lease.config.variables import Environment

_COMMENT = re.compile(r"^\s*(?:[;!]|//).*|(?:^|(?<=\s))#.*")
_SECTION = re.compile(r"(\[\[?)\s*([\w.\"' -]+?)\s*\]\]?")
_SYSTEMD = re.compile(r"(?:Exec\w+=[-@+!:]*|Environment=)")
_KEY = re.compile(r"""["']?([A-Za-z_][\w.-]*)["']?(?:\s*:|\s+=|=(?=\s))\s*(.*)""", re.DOTALL)
_SHELL_NOT_KEY = re.compile(r"IFS=|(?:if|then|elif|else|while|until|do)\s+:")
_PROPERTY = re.compile(r"(\w+[.-][\w.-]*|[a-z]\w*)=([^\s\"'(;&|]*)")
_BLOCK_START = re.compile(r"""(?!function\s)[\w"'][^()&|;]*\{""")
_OPEN_VALUE = re.compile(r"""(?:export\s+)?[\w.-]+\s*\+?=\s*(?:\[[^\]]*|\([^)]*|"[^"]*|'[^']*)""")


def read_plain_text(text: str, first_line: int, block: Block, path: tuple[str, ...]) -> Iterator[Block]:
    """Add the entries of `text` to `block`, and yield a new block for each repeated table or `name { ... }`."""
    statements = _join_lines(text, first_line)
    if is_dockerfile(statements):
        block.entries += read_dockerfile(statements, path)
        return
    scanner = CommandScanner()
    environment = Environment()
    commands: list[tuple[Command, tuple[str, ...]]] = []
    owners: list[Block] = []
    key_lines: set[int] = set()
    section = path
    stack = [block]
    # systemd applies Environment= wherever it appears in the unit.
    lines = sorted(statements, key=lambda item: not item.text.startswith("Environment="))
    for statement in lines:
        line, content = statement.line, statement.text
        if header := _SECTION.fullmatch(content):
            section = path if header[2] in ("Unit", "Service", "Install") else (*path, *header[2].split("."))
            if header[1] == "[[":
                stack = [Block(join_labels(block.label, f"table at line {line}"))]
                yield stack[0]
        elif _BLOCK_START.fullmatch(content):
            stack.append(Block(join_labels(block.label, f"block at line {line}")))
            section = (*section, content.rstrip("{=: "))
            yield stack[-1]
        elif content.startswith("}") and len(stack) > 1:
            stack.pop()
            section = section[:-1]
        elif content.startswith("EnvironmentFile="):
            stack[-1].entries.append(Entry(f"`{content}`", None, line, Origin.UNREAD, section))
        else:
            if directive := _SYSTEMD.match(content):
                content = content[directive.end() :]
            elif key := _match_key(content, scanner):
                words = split_arguments(key[2], line)
                value = Word(words[0].text if len(words) == 1 else key[2], line)
                stack[-1].entries += read_value(key[1], value, Origin.KEY, section)
                # It may also be a shell variable.
                commands.append((Command([Word(f"{key[1]}={value.text}", line)], scanner.get_branches(), 0), section))
                owners.append(Block(""))
                key_lines.add(line)
                continue
            for command in scanner.scan(content, line):
                commands.append((command, section))
                owners.append(stack[-1])
    for owner, entries in zip(owners, read_commands(commands, environment), strict=True):
        owner.entries += entries
    environment.own = [assignment for assignment in environment.own if assignment.line not in key_lines]
    block.entries += read_variables(environment, path)


def _match_key(statement: str, scanner: CommandScanner) -> re.Match[str] | None:
    """Match a key and its value, unless the statement is shell code that only looks like one."""
    if _SHELL_NOT_KEY.match(statement):
        return None
    return _KEY.fullmatch(statement) or (None if scanner.get_branches() else _PROPERTY.fullmatch(statement))


def _join_lines(text: str, first_line: int) -> list[Word]:
    """Return the statements of a text without comments. A statement keeps the line breaks within it."""
    statements: list[Word] = []
    last_line = first_line
    for line, raw in enumerate(text.split("\n"), first_line):
        content = _COMMENT.sub("", raw).strip()
        if not content:
            continue
        previous = statements[-1].text if statements else ""
        is_next_flag = content.startswith("-") and previous.startswith("-")  # a file with one flag per line
        if previous.endswith("\\") or is_next_flag or _OPEN_VALUE.fullmatch(previous):
            joined = previous.removesuffix("\\") + " \\\n" * (line - last_line) + content
            statements[-1] = Word(joined, statements[-1].line)
        else:
            statements.append(Word(content, line))
        last_line = line
    return statements
