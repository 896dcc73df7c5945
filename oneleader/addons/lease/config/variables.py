"""Track the variables of a container or script, and mark the values that depend on how a script runs."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace

from oneleader.addons.lease.config.shell import Branch, Command, Construct, Word

_REFERENCE = re.compile(r"\$(?:\((\w+)\)|\{(\w+|[@*])(?::?-[^}]*|\[[@*]\])?\}|(\w+|[@*]))")
_SEPARATE_REFERENCE = re.compile(rf"(?<!\S){_REFERENCE.pattern}(?!\S)")
_ASSIGNMENT = re.compile(r"([A-Za-z_][\w.-]*)(\+?)=(.*)", re.DOTALL)
_DECLARATIONS = ("export", "local", "readonly", "declare", "typeset", "ENV")
_MAX_VALUE_LENGTH = 100_000
"""Stops a variable that refers to itself from growing exponentially."""


@dataclass(eq=False)
class Assignment:
    """One assignment. If it `appends`, `parts` are the words that it adds to the previous value."""

    name: str
    line: int
    parts: list[Word]
    branches: tuple[Branch, ...] = ()
    appends: bool = False
    is_referenced: bool = False


def list_assignments(command: Command) -> list[Assignment]:
    """Return the unexpanded assignments of a command that does nothing else."""
    first, *rest = words = command.words
    if first.text.startswith("IFS=") and rest:
        return list_assignments(replace(command, words=rest))
    if first.text in ("read", "unset", "for", "select"):
        assignments = []
        for name in (word.text for word in (rest if first.text in ("read", "unset") else rest[:1])):
            problem = f"depends on `${name}`, which `{first.text}` changes on line {first.line}"
            if name.isidentifier():
                assignments.append(
                    Assignment(name, first.line, [Word(f"${name}", first.line, problem)], command.branches)
                )
        return assignments
    if first.text in _DECLARATIONS:
        words = [word for word in rest if "=" in word.text]
    matches = [(match, word.line) for word in words if (match := _ASSIGNMENT.fullmatch(word.text))]
    return [_parse_assignment(*item, command.branches) for item in matches] if len(matches) == len(words) else []


def _parse_assignment(match: re.Match[str], line: int, branches: tuple[Branch, ...]) -> Assignment:
    name, plus, text = match.groups()
    if text.startswith("(") and text.endswith(")"):
        text = " " * len(plus) + text[1:-1]
    if plus:
        text = f"${{{name}}}{text}"
    start = _SEPARATE_REFERENCE.match(text)
    if start is not None and _get_name(start) == name and ":-" not in start[0]:
        return Assignment(name, line, [Word(text[start.end() :], line)], branches, appends=True)
    return Assignment(name, line, [Word(text, line)], branches)


def _get_name(reference: re.Match[str]) -> str:
    return reference[1] or reference[2] or reference[3]


def join_words(words: Sequence[Word], line: int) -> Word:
    """Join words into one, which has the line of the last, or `line` if there is none."""
    problem = next((word.problem for word in words if word.problem), None)
    return Word(" ".join(word.text for word in words), words[-1].line if words else line, problem)


@dataclass
class Environment:
    """The variables that arguments can refer to.

    Attributes:
        assignments: The assignments so far for each name, including inherited ones.
        own: The assignments that are not inherited.
        upcoming: The assignments later in the script, which can still affect a function or a loop.
        branches: The branches that enclose the current command.
    """

    assignments: dict[str, list[Assignment]] = field(default_factory=dict)
    own: list[Assignment] = field(default_factory=list)
    upcoming: dict[str, list[Assignment]] = field(default_factory=dict)
    branches: tuple[Branch, ...] = ()

    def fork(self) -> Environment:
        """Return the environment of a child process."""
        assignments, upcoming = (
            {name: list(items) for name, items in table.items()} for table in (self.assignments, self.upcoming)
        )
        return Environment(assignments, [], upcoming, self.branches)

    def define(self, name: str, *parts: Word) -> Assignment:
        """Set a variable outside a script, where the last definition wins."""
        assignment = Assignment(name, parts[0].line if parts else 0, list(parts), self.branches)
        self._mark_referenced(name)
        self.assign(assignment)
        return assignment

    def assign(self, assignment: Assignment) -> None:
        name = assignment.name
        assignment.parts = [part for word in assignment.parts for part in self.expand(word)]
        if assignment in self.upcoming.get(name, ()):
            self.upcoming[name].remove(assignment)
        if assignment.appends:
            self._mark_referenced(name)
        self.assignments.setdefault(name, []).append(assignment)
        self.own.append(assignment)

    def expand(self, word: Word) -> list[Word]:
        """Substitute the known variables. One that stands by itself yields separate words, which keep their lines."""
        if word.problem is not None:
            return [word]
        parts: list[Word] = []
        position = 0

        def add_text(end: int | None) -> None:
            if (text := word.text[position:end]).strip():
                parts.append(self._substitute(Word(text, word.line + word.text.count("\n", 0, position))))

        for reference in _SEPARATE_REFERENCE.finditer(word.text):
            add_text(reference.start())
            position = reference.start()
            value = self._look_up(_get_name(reference))
            if value is None:
                add_text(reference.end())
            parts += value or []
            position = reference.end()
        add_text(None)
        return parts if position or parts else [word]

    def _substitute(self, word: Word) -> Word:
        used: list[Word] = []

        def substitute(reference: re.Match[str]) -> str:
            if (value := self._look_up(_get_name(reference))) is None:
                return reference[0]
            used.extend(value)
            return join_words(value, word.line).text

        text = _REFERENCE.sub(substitute, word.text)
        return replace(join_words(used, word.line), text=text)

    def _look_up(self, name: str) -> list[Word] | None:
        is_repeated = any(branch.construct in (Construct.LOOP, Construct.FUNCTION) for branch in self.branches)
        earlier = self.assignments.get(name, [])
        later = self.upcoming.get(name, []) if is_repeated else []
        if not earlier and not later:
            return None
        value = self._resolve(earlier, later)
        if sum(len(part.text) + 1 for part in value) > _MAX_VALUE_LENGTH:
            return None
        self._mark_referenced(name)
        return value

    def _mark_referenced(self, name: str) -> None:
        """Mark the assignments back to the last one that certainly replaced the value."""
        for assignment in reversed(self.assignments.get(name, [])):
            assignment.is_referenced = True
            if self._has_run(assignment) and not assignment.appends:
                break

    def _has_run(self, assignment: Assignment) -> bool:
        return assignment.branches == self.branches[: len(assignment.branches)]

    def _resolve(self, earlier: list[Assignment], later: list[Assignment]) -> list[Word]:
        """Return every word that a variable may contain. Those that it may also lack have a problem."""
        first = (earlier or later)[0]
        *others, last = sorted({item.line for item in (*self.assignments.get(first.name, ()), *later)})
        lines = f"lines {', '.join(map(str, others))} and {last}" if others else f"line {last}"
        problem = f"depends on `${first.name}`, whose value depends on how the script runs (assigned on {lines})"

        def is_in_other_function(assignment: Assignment) -> bool:
            return any(
                item.construct is Construct.FUNCTION and item not in self.branches for item in assignment.branches
            )

        def doubt(words: list[Word]) -> list[Word]:
            return [word if word.problem else replace(word, problem=problem) for word in words]

        value = [Word(f"${first.name}", first.line)]  # inherited from the caller
        # A function can be called at any time, so its assignments may come last.
        for assignment in [*sorted(earlier, key=is_in_other_function), *later]:
            if self._has_run(assignment) and assignment not in later:
                value = [*value, *assignment.parts] if assignment.appends else assignment.parts
            elif assignment.appends:
                value = value + doubt(assignment.parts)
            elif [word.text for word in value] != [word.text for word in assignment.parts]:
                value = doubt(value + assignment.parts)
        return value

    def list_unreferenced(self) -> Iterator[tuple[Assignment, list[Word]]]:
        """Yield the variables that no argument uses, with their values, since the program may read those itself."""
        for assignment in self.own:
            if not assignment.is_referenced:
                history = self.assignments[assignment.name]
                relevant = history[: history.index(assignment) + 1] if assignment.appends else [assignment]
                yield assignment, self._resolve(relevant, [])
