"""Rewrite the text of a spec so that it has no vote counters.

The result is an ordinary spec that a reviewer can read and compare with the original. A use of a counter that is not
rewritten is a type error, because the variable has become a set.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from itertools import count

from oneleader.modelcheck.proof.counters import analysis
from oneleader.modelcheck.proof.counters.analysis import VoteCounter
from oneleader.modelcheck.proof.inferred_clauses import USER_CLAUSES_HEADING
from oneleader.modelcheck.proof.majorities import rewrite_majorities
from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.own_quorum import QUORUM
from oneleader.spec.parser import parse
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE, Source, Span
from oneleader.spec.traversal import find_nodes, list_statements, walk_nodes, walk_with_callees
from oneleader.spec.typecheck import check
from oneleader.spec.types import IntType

HEADING = "# Declarations that replace the vote counters, added by `oneleader prove`."
_CLAIM_ITEMS = syntax.LeaderItem, syntax.PropertyItem, syntax.WritesItem, syntax.FairnessItem


@immutable
class Rewriting:
    """The counters that become `sets` of senders, and those that are `ignored`, whose tests have any outcome."""

    sets: tuple[VoteCounter, ...]
    ignored: tuple[VoteCounter, ...]


def rewrite_counters(protocol: Protocol, rewriting: Rewriting, *, is_lemma: bool = False) -> Protocol | None:
    """Return the spec without its counters, or None if it uses them in a way that cannot be rewritten.

    With `is_lemma`, the result has no properties, and its only assertions state that no sender is counted twice.
    """
    if not all(analysis.can_be_set(protocol, counter) for counter in rewriting.sets):
        return None
    if not all(analysis.can_be_ignored(protocol, counter) for counter in rewriting.ignored):
        return None
    try:
        without_self = frozenset(counter for counter in rewriting.sets if _omits_own_vote(protocol, counter))
        return _Rewriter(protocol, without_self, is_lemma).rewrite(rewriting)
    except SpecError:
        return None


def _omits_own_vote(protocol: Protocol, counter: VoteCounter) -> bool:
    """Return whether a counter is tested for a majority only after adding one, as in `2 * (votes + 1) > size(node)`."""

    def is_size_needed(without_self: frozenset[VoteCounter]) -> bool:
        rewritten = _Rewriter(protocol, without_self, is_lemma=True).rewrite(Rewriting((counter,), ()))
        sizes = find_nodes(rewrite_majorities(rewritten), ir.Size)
        return any(counter.is_read_by(node) for size in sizes for node in walk_nodes(size))

    assignments = analysis.list_assignments(protocol, counter, analysis.list_routines(protocol, counter))
    is_reset_to_one = any(isinstance(item.value, ir.Constant) and item.value.value == 1 for item in assignments)
    if is_reset_to_one or counter.kind != counter.voters:
        return False
    return is_size_needed(frozenset()) and not is_size_needed(frozenset({counter}))


class _Rewriter:
    """The edits to one spec. The counters in `without_self` do not count their own process."""

    def __init__(self, protocol: Protocol, without_self: frozenset[VoteCounter], is_lemma: bool) -> None:
        self._protocol = protocol
        self._without_self = without_self
        self._is_lemma = is_lemma
        self._items = parse(protocol.source).items
        self._edits: dict[Span, str] = {}
        self._declarations: list[str] = []
        self._words = set(re.findall(r"\w+", _split_clauses(protocol.source.text)[0]))
        self._sender = self._choose_name("counted_sender")

    def rewrite(self, rewriting: Rewriting) -> Protocol:
        """Return the rewritten spec. Raises SpecError."""
        for counter in rewriting.sets:
            self._declare_set(counter)
        self._rewrite_assignments(rewriting.sets)
        self._mention_quorums(rewriting.sets)
        for counter in rewriting.ignored:
            self._ignore(counter)
        self._remove_bounds(rewriting.sets)
        self._remove_claims()
        source = self._protocol.source
        spec, clauses = _split_clauses(_apply_edits(source, self._edits))
        text = "\n\n".join((spec.rstrip("\n"), HEADING, *self._declarations)) + (clauses or "\n")
        return check(Source(source.name, text))[0]

    def _choose_name(self, stem: str) -> str:
        name = next(name for number in count() if (name := stem + "_" * number) not in self._words)
        self._words.add(name)
        return name

    def _find_member(self, counter: VoteCounter) -> syntax.VariableMember:
        (process,) = (item for item in find_nodes(self._items, syntax.ProcessItem) if item.name.text == counter.kind)
        return next(item for item in find_nodes(process, syntax.VariableMember) if item.name.text == counter.variable)

    def _declare_set(self, counter: VoteCounter) -> None:
        member = self._find_member(counter)
        self._edits[member.name.span.to(member.initial.span)] = f"{counter.variable}: set of {counter.voters} = {{}}"
        for read in filter(counter.is_read_by, find_nodes(self._protocol, ir.Read)):
            if read.span == NOWHERE:
                continue
            text = _get_text(self._protocol.source, read.span)
            is_own = counter in self._without_self and isinstance(read.process, ir.Self)
            self._edits[read.span] = f"(size({text} + {{self}}) - 1)" if is_own else f"size({text})"

    def _mention_quorums(self, counters: tuple[VoteCounter, ...]) -> None:
        """Bring in the built-in quorums, without which the prover does not recognize a majority test."""
        if all(item.name.text != QUORUM for item in find_nodes(self._items, syntax.DefinitionItem)):
            for kind in dict.fromkeys(counter.voters for counter in counters):
                self._declarations.append(f"define {self._choose_name(f'has_{kind}_quorum')}(): {QUORUM}({kind})")

    def _declare_increment(self, counter: VoteCounter) -> str:
        """Add the procedure that counts a sender, and return its name."""
        name, variable, sender = self._choose_name(f"add_to_{counter.variable}"), counter.variable, self._sender
        lines = [f"{variable} := {variable} + {{{sender}}}"]
        declared = self._protocol.kind(counter.kind).variable(variable).type
        if self._is_lemma:
            lines.insert(0, f"assert {sender} not in {variable}" + " + {self}" * (counter in self._without_self))
        elif isinstance(declared, IntType):
            lines.append(f"assert size({variable}) <= {declared.high}")
        header = f"procedure {name}({sender}: {counter.voters}) at {counter.kind}:"
        self._declarations.append("\n    ".join((header, *lines)))
        return name

    def _rewrite_assignments(self, counters: tuple[VoteCounter, ...]) -> None:
        """Rewrite resets and increments, and pass the sender to each procedure that increments a counter."""
        protocol = self._protocol
        adders = {counter: self._declare_increment(counter) for counter in counters}
        counting = {
            procedure.name: counter
            for counter in counters
            for procedure in protocol.procedures
            if procedure.kind == counter.kind and analysis.increments(protocol, counter, procedure)
        }
        for item in find_nodes(self._items, syntax.ProcedureItem):
            if counter := counting.get(item.name.text):
                parameter = f"{self._sender}: {counter.voters}"
                self._insert_first(item.name.span, parameter, has_others=bool(item.parameters))
        for routine in protocol.routines:
            own = {counter.variable: counter for counter in counters if counter.kind == routine.kind}
            for statement in list_statements(routine.body):
                if isinstance(statement, ir.Call) and (counter := counting.get(statement.procedure)):
                    sender = self._name_sender(counter, routine, statement)
                    self._insert_first(statement.span, sender, has_others=bool(statement.arguments))
                elif isinstance(statement, ir.Assign) and (counter := own.get(statement.variable)):
                    if isinstance(statement.value, ir.Constant):
                        text = f"{counter.variable} := {'{self}' if statement.value.value else '{}'}"
                    else:
                        text = f"{adders[counter]}({self._name_sender(counter, routine, statement)})"
                    self._edits[statement.span] = text

    def _name_sender(self, counter: VoteCounter, routine: ir.Handler | ir.Procedure, statement: ir.Statement) -> str:
        """Return the process that a statement counts. A wrong guess only makes the counting lemma false."""
        for earlier in _iter_preceding(routine.body, statement):
            assignments = analysis.list_assignments(self._protocol, counter, earlier)
            if isinstance(earlier, ir.Assign) and assignments and isinstance(earlier.value, ir.Constant):
                return "self"
        if isinstance(routine, ir.Procedure):
            return self._sender
        if not isinstance(routine.event, ir.OnMessage):
            return "self"
        if routine.event.sender.name != "_":
            return routine.event.sender.name
        self._edits[routine.event.sender.span] = self._sender
        return self._sender

    def _insert_first(self, start: Span, text: str, *, has_others: bool) -> None:
        """Insert an argument or a parameter after the first parenthesis that follows `start`."""
        column = self._protocol.source.line(start.line).index("(", start.column - 1) + 2
        self._edits[Span(start.line, column, start.line, column)] = text + ", " * has_others

    def _ignore(self, counter: VoteCounter) -> None:
        outcome = self._choose_name(f"enough_{counter.variable}")
        action, parameter = self._choose_name(f"choose_{outcome}"), self._choose_name("outcome")
        for test in analysis.list_tests(self._protocol, counter):
            self._edits[test.span] = f"({outcome})"
        member = self._find_member(counter)
        line = self._protocol.source.line(member.span.line)
        start = Span(member.span.line, 1, member.span.line, 1)
        self._edits[start] = f"{line[: len(line) - len(line.lstrip())]}{outcome}: bool = false\n"
        self._declarations.append(f"input {action}({parameter}: bool) at {counter.kind}:\n    {outcome} := {parameter}")

    def _remove_bounds(self, counters: tuple[VoteCounter, ...]) -> None:
        names = {(kind, counter.variable) for counter in counters for kind in (None, counter.kind)}
        for row in find_nodes(self._items, syntax.CheckRow):
            kept = [
                _get_text(self._protocol.source, part.span)
                for part in row.parts
                if not isinstance(part, syntax.BoundPart)
                or (part.kind.text if part.kind else None, part.variable.text) not in names
            ]
            if len(kept) < len(row.parts):
                self._edits[row.span] = ", ".join(kept)

    def _remove_claims(self) -> None:
        """Remove a refinement claim, which no proof covers, and from a lemma everything but the steps."""
        protocol, source = self._protocol, self._protocol.source
        calls = (node for node in walk_with_callees(protocol, protocol.routines) if isinstance(node, ir.Apply))
        used = {call.definition.partition(":")[0] for call in calls}
        ends = [*(item.span.line for item in self._items[1:]), len(source.lines) + 1]
        for item, end in zip(self._items, ends, strict=True):
            is_unused = isinstance(item, syntax.DefinitionItem) and item.name.text not in used
            is_claim = is_unused or isinstance(item, _CLAIM_ITEMS)
            if isinstance(item, syntax.RefinesItem) or (self._is_lemma and is_claim):
                self._edits[Span(item.span.line, 1, end - 1, len(source.line(end - 1)) + 1)] = ""
        for statement in walk_nodes(self._items) if self._is_lemma else ():
            if isinstance(statement, syntax.AssertStatement | syntax.UnreachableStatement):
                self._edits[statement.span] = "pass"


def _iter_preceding(body: tuple[ir.Statement, ...], target: ir.Statement) -> Iterator[ir.Statement]:
    """Yield the statements that precede `target` in its block and in the blocks that enclose it."""
    for statement in body:
        if any(nested is target for nested in list_statements((statement,))):
            for arm in statement.arms if isinstance(statement, ir.If) else ():
                if any(nested is target for nested in list_statements(arm.body)):
                    yield from _iter_preceding(arm.body, target)
            return
        yield statement


def _split_clauses(text: str) -> tuple[str, str]:
    """Split off the clauses from `--clauses`, which must stay last for a certificate to recognize them."""
    spec, heading, clauses = text.partition(f"\n\n{USER_CLAUSES_HEADING}\n")
    return spec, heading + clauses


def _locate(source: Source, span: Span) -> slice:
    def find_offset(line: int, column: int) -> int:
        return sum(len(text) + 1 for text in source.lines[: line - 1]) + column - 1

    return slice(find_offset(span.line, span.column), find_offset(span.end_line, span.end_column))


def _get_text(source: Source, span: Span) -> str:
    return source.text[_locate(source, span)]


def _apply_edits(source: Source, edits: Mapping[Span, str]) -> str:
    """Return the edited text. An edit within a replaced span is dropped."""
    pieces: list[str] = []
    done = 0
    places = ((_locate(source, span), text) for span, text in edits.items())
    for place, text in sorted(places, key=lambda edit: (edit[0].start, edit[0].stop > edit[0].start, -edit[0].stop)):
        if place.start >= done:
            pieces += [source.text[done : place.start], text]
            done = place.stop
    return "".join(pieces) + source.text[done:]
