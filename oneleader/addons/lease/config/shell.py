"""Split shell text into commands, and note which of them may be skipped or repeated. Nothing is evaluated."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from oneleader.spec.immutable import immutable

# shlex does not report the line of a word, and rejects the unbalanced quotes that configuration files can have.
_TOKEN = re.compile(
    r"""(?P<skip>\\\n|\#[^\n]*)
      | (?P<separator>[;|&\n]+)
      | (?P<word>\w+\+?=\((?:"(?:\\.|[^"\\])*"|'[^']*'|\$\([^()]*\)|\s\#[^\n]*|[^()])*+\)
        | (?:"(?:\\.|[^"\\])*"|'[^']*'|\$\([^()]*\)|`[^`]*`|[<>]&|\\[^\n]|[^\s;|&\\])+)""",
    re.VERBOSE | re.DOTALL,
)
_QUOTED = re.compile(r""""((?:\\.|[^"\\])*)"|'([^']*)'""", re.DOTALL)
_SHELL = re.compile(r"(?:.*/)?(?:a|ba|da|k|z)?sh")
_HERE_DOCUMENT = re.compile(r"""(?<!<)<<-? ?["']?([A-Za-z_]\w*)""")


@immutable
class Word:
    """A piece of text. If `problem` is set, it says why the program may receive something else."""

    text: str
    line: int
    problem: str | None = None


class Construct(Enum):
    CONDITION = auto()
    CASE = auto()
    SUBSHELL = auto()
    LOOP = auto()
    FUNCTION = auto()


@dataclass(frozen=True, eq=False)
class Branch:
    """Commands that run together or not at all, such as one arm of an `if`."""

    construct: Construct


@immutable
class Command:
    """The unquoted words of a command, without keywords such as `then`. `branches` enclose it, outermost first."""

    words: list[Word]
    branches: tuple[Branch, ...]
    number: int


_OPENING_WORDS = {
    "if": Construct.CONDITION,
    "{": Construct.CONDITION,
    "case": Construct.CASE,
    **dict.fromkeys(("while", "until", "for", "select"), Construct.LOOP),
}


@dataclass
class CommandScanner:
    """Finds the commands of a script, which may be passed in several pieces."""

    branches: list[Branch] = field(default_factory=list)
    count: int = 0
    is_chained: bool = False
    """The next command follows `&&`, `||` or `|`."""
    expects_function_body: bool = False
    delimiter: str | None = None
    """Ends the open here-document. Its lines are read too, since they may be a configuration file."""

    def get_branches(self) -> tuple[Branch, ...]:
        """Return the branches that enclose the next command."""
        is_optional = self.is_chained or self.delimiter is not None
        return (*self.branches, Branch(Construct.CONDITION)) if is_optional else tuple(self.branches)

    def scan(self, script: str, first_line: int) -> Iterator[Command]:
        for written, separator in _split_commands(script, first_line):
            self.count += 1
            text = " ".join(word.text for word in written)
            if self.delimiter is not None:
                yield Command([_unquote(word) for word in written], self.get_branches(), self.count)
                self.delimiter = None if text == self.delimiter else self.delimiter
                continue
            words = self._strip_keywords(written)
            self.is_chained |= re.match(r"([|&])(?!\1)", separator) is not None  # a pipeline or a background job
            branches = self.get_branches()
            self.is_chained = separator.startswith(("&&", "|"))
            if start := _HERE_DOCUMENT.search(text):
                self.delimiter = start[1]
            unquoted = _QUOTED.sub("", " ".join(word.text for word in words))
            for _ in range(unquoted.count(")") - unquoted.count("(")):
                if self._is_inside(Construct.SUBSHELL):
                    self.branches.pop()
            if words := [_unquote(word) for word in words if word.text != ")"]:
                yield Command(words, branches, self.count)

    def _is_inside(self, construct: Construct) -> bool:
        return bool(self.branches) and self.branches[-1].construct is construct

    def _open(self, construct: Construct) -> None:
        self.branches.append(Branch(Construct.FUNCTION if self.expects_function_body else construct))
        self.expects_function_body = False

    def _strip_keywords(self, words: list[Word]) -> list[Word]:
        """Update the branches for the keywords that start a command, and return the other words."""
        while words:
            first, rest = words[0].text, words[1:]
            if first == "function" or (rest and rest[0].text.startswith("()")):
                self.expects_function_body = True
                rest = rest if first != "function" or not rest or "()" in rest[0].text else rest[1:]
            elif header := re.fullmatch(r"[\w:.-]*\(\)(.*)", first):
                self.expects_function_body = True
                rest = [replace(words[0], text=header[1]), *rest] if header[1] else rest
            elif first in _OPENING_WORDS:
                self._open(_OPENING_WORDS[first])
                if first in ("for", "select"):
                    return words  # these assign a variable
                rest = rest[2:] if first == "case" else rest
            elif first in ("then", "elif", "else") or (
                self._is_inside(Construct.CASE) and re.fullmatch(r"\(?[^(]*\)", first)
            ):
                self.branches[-1:] = [Branch(branch.construct) for branch in self.branches[-1:]]
            elif first in ("fi", "done", "esac", "}"):
                del self.branches[-1:]
            elif first.startswith("("):
                self._open(Construct.SUBSHELL)
                rest = [replace(words[0], text=first[1:]), *rest] if first[1:] else rest
            elif first not in ("do", "!"):
                break
            words = rest
        return words


def _split_commands(script: str, first_line: int) -> Iterator[tuple[list[Word], str]]:
    """Yield the words of each command as written, with the separator that follows them."""
    words: list[Word] = []
    line, position = first_line, 0
    for token in _TOKEN.finditer(script):
        line += script.count("\n", position, token.start())
        position = token.start()
        if token["word"]:
            words.append(Word(token["word"], line))
        elif token["separator"] and words:
            yield words, token["separator"]
            words = []
    if words:
        yield words, ""


def _unquote(word: Word) -> Word:
    text = word.text.lstrip("[(").rstrip(",]")  # also accept `["a", "b"]`
    text = text.removesuffix(")") if "(" not in text else text
    return Word(_QUOTED.sub(lambda quoted: quoted[1] or quoted[2] or "", text), word.line)


def split_arguments(text: str, first_line: int) -> list[Word]:
    """Split a text into unquoted words, ignoring command separators."""
    return [_unquote(word) for words, _ in _split_commands(text, first_line) for word in words]


def find_inline_script(words: Sequence[Word]) -> int | None:
    """Return the index of the script if the words run `sh -c SCRIPT`."""
    in_options = has_script = False
    for index, word in enumerate(words):
        is_option = re.fullmatch(r"[-+][\w-]+", word.text) or re.fullmatch(r"[-+][a-z]*o", words[index - 1].text)
        if in_options and is_option:
            has_script = has_script or re.fullmatch(r"-[a-z]*c[a-z]*", word.text) is not None
        elif has_script:
            return index
        else:
            in_options = _SHELL.fullmatch(word.text) is not None
    return None


def find_here_documents(lines: Sequence[str]) -> list[slice]:
    """Return the lines of each here-document whose delimiter is not indented, which rules out a script inside YAML."""
    bodies = []
    delimiter = None
    start = 0
    for index, line in enumerate(lines):
        if delimiter is None:
            if opening := _HERE_DOCUMENT.search(line.partition("#")[0]):
                delimiter = opening[1]
                start = index + 1
        elif line.rstrip() == delimiter:
            bodies.append(slice(start, index))
            delimiter = None
    return bodies
