"""Read the program that the final stage of a Dockerfile runs."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.addons.lease.config.commands import ASSIGNMENT, read_arguments, read_variables
from oneleader.addons.lease.config.entries import Entry, Origin
from oneleader.addons.lease.config.names import MENTIONS_ELECTION
from oneleader.addons.lease.config.shell import Word, find_inline_script, split_arguments
from oneleader.addons.lease.config.variables import Environment, join_words
from oneleader.spec.immutable import immutable

_FROM = re.compile(r"(?i)FROM\s+(?:--\S+\s+)*(\S+)(?:\s+AS\s+(\S+))?")
_INSTRUCTION = re.compile(r"(\w+)[ \t]*(.*)", re.DOTALL)
_JSON_STRING = re.compile(r'"((?:\\.|[^"\\])*)"', re.DOTALL)


@immutable
class _Stage:
    """The image configuration that a build stage has so far."""

    variables: tuple[tuple[str, Word], ...] = ()
    entrypoint: tuple[Word, ...] = ()
    command: tuple[Word, ...] = ()
    inherits_command: bool = False
    unread: tuple[Entry, ...] = ()


def is_dockerfile(statements: Sequence[Word]) -> bool:
    first = next((item.text for item in statements if not re.match(r"(?i)ARG\s", item.text)), "")
    return _FROM.fullmatch(first.replace("\\\n", " ")) is not None


def read_dockerfile(statements: Sequence[Word], path: tuple[str, ...]) -> Iterator[Entry]:
    """Yield the entries of the final image. `ENTRYPOINT` and `CMD` form one command."""
    stages: dict[str, _Stage] = {}
    stage = _Stage()
    name = ""
    for statement in statements:
        if start := _FROM.fullmatch(statement.text.replace("\\\n", " ")):
            stages[name] = stage
            stage = replace(stages.get(start[1].lower(), _Stage()), inherits_command=True)
            name = (start[2] or "").lower()
        elif instruction := _INSTRUCTION.fullmatch(statement.text):
            stage = _apply(stage, instruction[1].upper(), Word(instruction[2], statement.line), path)
    environment = Environment()
    for variable, value in stage.variables:
        environment.define(variable, value)
    words = [*stage.entrypoint, *stage.command]
    # Only a shell expands variables.
    yield from read_arguments(words, Environment() if find_inline_script(words) is None else environment, path)
    yield from read_variables(environment, path)
    yield from stage.unread


def _apply(stage: _Stage, instruction: str, argument: Word, path: tuple[str, ...]) -> _Stage:
    if instruction == "ENV":
        words = split_arguments(argument.text, argument.line)
        if words and "=" not in words[0].text:  # the form `ENV NAME value`
            variables = [(words[0].text, join_words(words[1:], argument.line))]
        else:
            matches = ((ASSIGNMENT.fullmatch(word.text), word.line) for word in words)
            variables = [(match[1], Word(match[2], line)) for match, line in matches if match]
        return replace(stage, variables=(*stage.variables, *variables))
    if instruction == "ENTRYPOINT":
        return replace(
            stage, entrypoint=_parse_command(argument), command=() if stage.inherits_command else stage.command
        )
    if instruction == "CMD":
        return replace(stage, command=_parse_command(argument), inherits_command=False)
    if MENTIONS_ELECTION.search(argument.text) and instruction == "RUN":
        return replace(
            stage, unread=(*stage.unread, Entry("the result of `RUN`", None, argument.line, Origin.UNREAD, path))
        )
    return stage


def _parse_command(argument: Word) -> tuple[Word, ...]:
    text, line = argument.text, argument.line
    if not re.match(r'[\s\\]*\[[\s\\]*["\]]', text):
        return Word("/bin/sh", line), Word("-c", line), argument
    return tuple(
        Word(re.sub(r'\\(["\\])', r"\1", item[1]), line + text.count("\n", 0, item.start()))
        for item in _JSON_STRING.finditer(text)
    )
