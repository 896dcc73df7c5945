"""Read flags and variables from argument lists and shell commands."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from oneleader.addons.lease.config.entries import Entry, Origin
from oneleader.addons.lease.config.names import Role, classify, is_config_option
from oneleader.addons.lease.config.shell import Command, CommandScanner, Word, find_inline_script, split_arguments
from oneleader.addons.lease.config.variables import Environment, join_words, list_assignments

_FLAG = re.compile(r"(--?[A-Za-z][\w.-]*)(?:=(.*))?", re.DOTALL)
ASSIGNMENT = re.compile(r"([A-Za-z_][\w.-]*)=(.*)", re.DOTALL)
CONTAINS_FLAG = re.compile(r"""(?:^|[\s"'(\[])--?[A-Za-z]""")
_UNRESOLVED = re.compile(r"\$(?:\w+|[@*]|\{[^}]*\}?|\(.*\))|`.*`", re.DOTALL)
_NAMES_ARGUMENTS = re.compile(r"(?i)arg|opt|flag|param|extra|[@*]")
_COMMAND_PREFIX = re.compile(r"exec$|sudo$|env$|\w+=")
_WRITES_SETTING = re.compile(r"--[A-Za-z]|\w=")
_UTILITIES = frozenset(("", ":", "test", "echo", "printf", "cat", "cd", "cp", "mkdir", "rm", "sleep", "exit", "wait"))
"""Commands that are not the elector, but may write its settings to a file. `[` is unquoted to an empty word."""


def read_value(name: str, value: Word, origin: Origin, path: tuple[str, ...]) -> Iterator[Entry]:
    """Yield the entry for a named value, or the flags in it if it is like `JAVA_OPTS`."""
    return _read_parts(name, [value], value.line, origin, path)


def _read_parts(name: str, parts: list[Word], line: int, origin: Origin, path: tuple[str, ...]) -> Iterator[Entry]:
    value = join_words(parts, line)
    if CONTAINS_FLAG.search(value.text):
        for entry in _read_words([word for part in parts for word in _split(part)], (*path, name), None):
            yield replace(entry, origin=origin) if origin is Origin.VARIABLE and entry.origin is Origin.FLAG else entry
    else:
        *parents, leaf = name.split(".")
        yield Entry(leaf, value.text, value.line, origin, (*path, *parents), problem=value.problem)


def read_variables(environment: Environment, path: tuple[str, ...]) -> Iterator[Entry]:
    """Yield the entries for the variables that no argument uses."""
    for assignment, parts in environment.list_unreferenced():
        yield from _read_parts(assignment.name, parts, assignment.line, Origin.VARIABLE, path)


def _split(word: Word) -> list[Word]:
    return [replace(item, problem=word.problem) for item in split_arguments(word.text, word.line)]


def read_arguments(
    words: Sequence[Word], environment: Environment, path: tuple[str, ...], command: str | None = None
) -> Iterator[Entry]:
    """Yield the flags, `NAME=value` words and unresolved arguments of one command."""
    if (index := find_inline_script(words)) is not None:
        yield from _read_inline_script(words, index, environment, path, command)
        return
    expanded: list[Word] = []
    for word in words:
        parts = environment.expand(word)
        if re.match(r"[\w.]+[\w.-]*=", word.text):
            expanded.append(join_words(parts, word.line))
        else:
            expanded += (
                item for part in parts for item in (_split(part) if CONTAINS_FLAG.search(part.text) else [part])
            )
    yield from _read_words(expanded, path, command)


def _read_words(words: list[Word], path: tuple[str, ...], command: str | None) -> Iterator[Entry]:
    expects_operand = command is not None  # a command starts with the program
    for word, following in zip(words, [*words[1:], Word("", 0)], strict=False):
        is_operand = expects_operand
        expects_operand = re.fullmatch(r"[0-9&]?[<>]+", word.text) is not None
        if flag := _FLAG.fullmatch(word.text):
            # A Java system property, such as `-Dleader.lease-duration`.
            *parents, leaf = re.sub(r"^-D(?=.*\.)", "", flag[1]).split(".")
            value = flag[2] and flag[2].strip("\"'")
            entry = Entry(leaf, value, word.line, Origin.FLAG, (*path, *parents), command, word.problem)
            if value is None:
                candidate = classify(entry)
                expects_operand = candidate is None or candidate.role is not Role.SWITCH
                pattern = r"[^-]" if is_config_option(entry) else r"[0-9.$`\ue000]|PT[0-9]"
                if re.match(pattern, following.text):
                    problem = word.problem or following.problem
                    entry = replace(entry, value=following.text.strip("\"'"), line=following.line, problem=problem)
            yield entry
        elif _UNRESOLVED.fullmatch(word.text):
            if not is_operand or _NAMES_ARGUMENTS.search(word.text):
                yield Entry(f"`{word.text}`", None, word.line, Origin.UNREAD, path, command)
        else:
            expects_operand |= is_operand and _COMMAND_PREFIX.match(word.text) is not None
            if assignment := ASSIGNMENT.fullmatch(word.text):
                entries = read_value(assignment[1], replace(word, text=assignment[2]), Origin.VARIABLE, path)
                yield from (replace(entry, command=command) for entry in entries)


def _read_inline_script(
    words: Sequence[Word], index: int, environment: Environment, path: tuple[str, ...], command: str | None
) -> Iterator[Entry]:
    """Read `sh -c SCRIPT NAME ARGUMENTS`. The words after the script reach a program only through `$0` and `$@`."""
    script = words[index]
    rest = list(words[index + 1 :])
    positional = environment.fork()
    passed = []
    if re.search(r"\bshift\b|\bset --", script.text):
        problem = f"is an argument of the script on line {script.line}, which changes its arguments"
        rest = [replace(word, problem=problem) for word in rest]
    if rest:
        passed = [positional.define("0", rest[0]), *(positional.define(name, *rest[1:]) for name in "@*")]
    entries = [
        replace(entry, command=entry.command and f"{entry.command}#{command}")
        for entry in read_script(script.text, script.line, positional, path)
    ]
    # Variables that precede the shell, as in `env NAME=value sh -c`, apply to each command of the script.
    for label in dict.fromkeys(entry.command for entry in entries if entry.command) or [command]:
        yield from read_arguments(words[:index], environment, path, label)
    yield from entries
    if rest:
        name, *arguments = (assignment.is_referenced for assignment in passed)
        unused = rest[: 0 if name else 1] + ([] if any(arguments) else rest[1:])
        yield from (replace(entry, origin=Origin.DISCARDED) for entry in _read_words(unused, path, None))


def read_script(script: str, first_line: int, environment: Environment, path: tuple[str, ...]) -> Iterator[Entry]:
    """Yield the entries of a script, which inherits `environment`."""
    child = environment.fork()
    for entries in read_commands(((command, path) for command in CommandScanner().scan(script, first_line)), child):
        yield from entries
    yield from read_variables(child, path)


def read_commands(commands: Iterable[tuple[Command, tuple[str, ...]]], environment: Environment) -> list[list[Entry]]:
    """Return the entries of each command of a script, given with its path. Assignments go to `environment`."""
    outer = environment.branches
    nested = [(replace(command, branches=(*outer, *command.branches)), path) for command, path in commands]
    assignments = [list_assignments(command) for command, _ in nested]
    for assignment in (assignment for own in assignments for assignment in own):
        environment.upcoming.setdefault(assignment.name, []).append(assignment)
    entries = []
    for (command, path), own in zip(nested, assignments, strict=True):
        environment.branches = command.branches
        for assignment in own:
            environment.assign(assignment)
        entries.append([] if own else list(_read_command(command, environment, path)))
    environment.branches = outer
    return entries


def _read_command(command: Command, environment: Environment, path: tuple[str, ...]) -> Iterator[Entry]:
    words = command.words
    texts = [word.text for word in words]
    if len(words) > 1 and (texts[0] in (".", "source") or (texts[0] == "eval" and texts[1].startswith(("$(", "`")))):
        yield Entry(f"`{texts[0]} {texts[1]}`", None, words[0].line, Origin.UNREAD, path)
        return
    program = next((text for text in texts if not _COMMAND_PREFIX.match(text)), "").rpartition("/")[2]
    if program not in _UTILITIES or any(_WRITES_SETTING.search(text) for text in texts):
        yield from read_arguments(
            words, environment, path, f"command {program} (line {words[0].line})#{command.number}"
        )
