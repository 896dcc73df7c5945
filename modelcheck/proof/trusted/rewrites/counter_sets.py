"""Rewrite the text of a spec so that it has no vote counters.

The result is an ordinary spec that a reviewer can read and compare with the original. A use of a counter that is not
rewritten is a type error, because the variable has become a set.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from itertools import count

from oneleader.modelcheck.proof.trusted.clauses import USER_CLAUSES_HEADING
from oneleader.modelcheck.proof.trusted.rewrites import countdowns, vote_counters
from oneleader.modelcheck.proof.trusted.rewrites.countdowns import Countdown
from oneleader.modelcheck.proof.trusted.rewrites.majorities import rewrite_majorities
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import VoteCounter
from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE, Source, Span
from oneleader.spec.traversal import find_nodes, list_statements, walk_nodes, walk_with_callees
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import IntType

HEADING = "# Declarations that replace the vote counters, added by `oneleader prove`."
_CLAIM_ITEMS = syntax.LeaderItem, syntax.PropertyItem, syntax.WritesItem, syntax.FairnessItem


@immutable
class Rewriting:
    """The counters that become `sets` of senders, and those that are `ignored`, whose tests have any outcome."""

    sets: tuple[VoteCounter, ...]
    ignored: tuple[VoteCounter, ...]

    @property
    def approximated(self) -> tuple[VoteCounter, ...]:
        """The counters whose tests have any outcome, always or outside their phase."""
        return (*(counter for counter in self.sets if counter.phase), *self.ignored)


def rewrite_counters(protocol: Protocol, rewriting: Rewriting, *, is_lemma: bool = False) -> Protocol | None:
    """Return the spec without its counters, or None if it uses them in a way that cannot be rewritten.

    With `is_lemma`, the result has no properties, and its only assertions state that no sender is counted twice.
    """
    if not all(vote_counters.can_be_set(protocol, counter) for counter in rewriting.sets):
        return None
    if not all(vote_counters.can_be_ignored(protocol, counter) for counter in rewriting.ignored):
        return None
    if sum(counter.phase is not None for counter in rewriting.sets) > 1:
        return None  # One condition may test both counters, and can be guarded by only one phase.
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

    assignments = vote_counters.list_assignments(protocol, counter, vote_counters.list_routines(protocol, counter))
    is_reset_to_one = any(isinstance(item.value, ir.Constant) and item.value.value == 1 for item in assignments)
    if is_reset_to_one or counter.countdown or counter.kind != counter.voters:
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
        self._started: dict[VoteCounter, str] = {}

    def rewrite(self, rewriting: Rewriting) -> Protocol:
        """Return the rewritten spec. Raises SpecError."""
        for counter in rewriting.sets:
            self._declare_set(counter)
        self._rewrite_assignments(rewriting.sets)
        self._mention_quorums(rewriting.sets)
        for counter in rewriting.approximated:
            self._ignore(counter)
        self._remove_bounds(rewriting.sets)
        self._remove_claims()
        source = self._protocol.source
        spec, clauses = _split_clauses(_apply_edits(source, self._edits))
        text = "\n\n".join((spec.rstrip("\n"), HEADING, *self._declarations)) + (clauses or "\n")
        return check(replace(source, text=text))[0]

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
        if counter.countdown is not None:
            self._rewrite_countdown(counter, counter.countdown)
            return
        for read in filter(counter.is_read_by, find_nodes(self._protocol, ir.Read)):
            if read.span == NOWHERE:
                continue
            text = _get_text(self._protocol.source, read.span)
            is_own = counter in self._without_self and isinstance(read.process, ir.Self)
            self._edits[read.span] = f"(size({text} + {{self}}) - 1)" if is_own else f"size({text})"

    def _declare_flag(self, counter: VoteCounter, stem: str, *, is_durable: bool = False) -> str:
        """Add a boolean variable in front of a counter, and return its name."""
        name, number = self._choose_name(stem), self._find_member(counter).span.line
        line = self._protocol.source.line(number)
        indent = line[: len(line) - len(line.lstrip())]
        self._edits[Span(number, 1, number, 1)] = f"{indent}{'durable ' if is_durable else ''}{name}: bool = false\n"
        return name

    def _rewrite_countdown(self, counter: VoteCounter, countdown: Countdown) -> None:
        """Rewrite the reads of a countdown. It is 0 until it is started, which a flag records."""
        protocol, source = self._protocol, self._protocol.source
        is_durable = self._find_member(counter).durable
        flag = self._started[counter] = self._declare_flag(
            counter, f"{counter.variable}_started", is_durable=is_durable
        )
        # The counting lemma shows that a countdown has been started whenever it is decremented.
        decremented = tuple(vote_counters.list_conditions_after_increment(protocol, counter))
        known = {read.span for read in find_nodes(decremented, ir.Read)}

        def guard(read: ir.Read, started: str, otherwise: str) -> str:
            owner = _get_text(source, read.span).removesuffix(counter.variable)
            return started if read.span in known else f"(if {owner}{flag} then {started} else {otherwise})"

        for read in filter(counter.is_read_by, find_nodes(protocol, ir.Read)):
            if read.span != NOWHERE:
                self._edits[read.span] = guard(
                    read, countdowns.format_value(countdown, _get_text(source, read.span)), "0"
                )
        # A comparison of tuples expands into several, which all have its span. None of them may replace its text.
        written = {(item.span, item.left.span, item.right.span) for item in find_nodes(self._items, syntax.Binary)}
        for test in find_nodes(protocol, ir.Compare):
            if (test.span, test.left.span, test.right.span) not in written:
                continue
            reads = list(find_nodes(test, ir.Read))
            if len(reads) != 1 or not counter.is_read_by(read := reads[0]) or read.span == NOWHERE:
                continue
            counted = _get_text(source, read.span)
            if limit := countdowns.read_limit(test):
                text = guard(read, countdowns.format_at_most(countdown, counted, limit[0]), "true")
                self._edits[test.span] = f"(not {text})" if limit[1] else text
            elif vote_counters.is_test(protocol, counter, test):
                # A majority test is recognized only if the choice is outside the comparison.
                whole, part = _locate(source, test.span), _locate(source, read.span)
                before, after = source.text[whole.start : part.start], source.text[part.stop : whole.stop]
                values = countdowns.format_value(countdown, counted), "0"
                self._edits[test.span] = guard(read, *(f"({before}{value}{after})" for value in values))

    def _declare_reset(self, counter: VoteCounter, countdown: Countdown) -> str:
        """Add the procedure that starts a countdown or sets it to 0, and return its name."""
        name, parameter = self._choose_name(f"reset_{counter.variable}"), self._choose_name("is_started")
        self._declarations.append(
            f"procedure {name}({parameter}: bool) at {counter.kind}:\n"
            f"    {self._started[counter]} := {parameter}\n"
            f"    {counter.variable} := {'{self}' if countdown.counts_self else '{}'}"
        )
        return name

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
            is_new = f"{sender} not in {variable}" + (" + {self}" if counter in self._without_self else "")
            premise = f"({counter.phase.text}) implies " if counter.phase else ""
            lines.insert(
                0, f"assert {premise}{is_new}" + (f" and {self._started[counter]}" if counter.countdown else "")
            )
        elif counter.countdown and (in_range := countdowns.format_range_check(counter.countdown, variable)):
            lines.append(f"assert {in_range}")
        elif isinstance(declared, IntType):
            lines.append(f"assert size({variable}) <= {declared.high}")
        header = f"procedure {name}({sender}: {counter.voters}) at {counter.kind}:"
        self._declarations.append("\n    ".join((header, *lines)))
        return name

    def _rewrite_assignments(self, counters: tuple[VoteCounter, ...]) -> None:
        """Rewrite resets and increments, and pass the sender to each procedure that increments a counter."""
        protocol = self._protocol
        adders = {counter: self._declare_increment(counter) for counter in counters}
        resets = {counter: self._declare_reset(counter, counter.countdown) for counter in counters if counter.countdown}
        counting = {
            procedure.name: counter
            for counter in counters
            for procedure in protocol.procedures
            if procedure.kind == counter.kind and vote_counters.increments(protocol, counter, procedure)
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
                    if counter in resets and vote_counters.is_reset(counter, statement):
                        text = f"{resets[counter]}({'false' if isinstance(statement.value, ir.Constant) else 'true'})"
                    elif isinstance(statement.value, ir.Constant):
                        text = f"{counter.variable} := {'{self}' if statement.value.value else '{}'}"
                    else:
                        text = f"{adders[counter]}({self._name_sender(counter, routine, statement)})"
                    self._edits[statement.span] = text

    def _name_sender(self, counter: VoteCounter, routine: ir.Handler | ir.Procedure, statement: ir.Statement) -> str:
        """Return the process that a statement counts. A wrong guess only makes the counting lemma false."""
        if any(vote_counters.is_reset(counter, earlier) for earlier in _iter_preceding(routine.body, statement)):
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
        self._edits[Span(start.line, column, start.line, column)] = f"{text}, " if has_others else text

    def _ignore(self, counter: VoteCounter) -> None:
        """Let an input decide the tests of a counter, except in its phase."""
        protocol = self._protocol
        outcome = self._declare_flag(counter, f"enough_{counter.variable}")
        action, parameter = self._choose_name(f"choose_{outcome}"), self._choose_name("outcome")
        for span in (test.span for test in vote_counters.list_tests(protocol, counter)):
            if counter.phase is None:
                self._edits[span] = f"({outcome})"
            else:
                phase = f"({counter.phase.text})"
                self._edits[Span(span.line, span.column, span.line, span.column)] = f"(({phase} and ("
                end = Span(span.end_line, span.end_column, span.end_line, span.end_column)
                self._edits[end] = f")) or (not {phase} and {outcome}))"
        # The assignments of such a countdown cannot fail, and a proof for any number of processes cannot encode them.
        if counter.countdown and counter.countdown.is_floored and vote_counters.is_only_tested(protocol, counter):
            for assignment in vote_counters.list_assignments(
                protocol, counter, vote_counters.list_routines(protocol, counter)
            ):
                self._edits[assignment.span] = "pass"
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
        if self._is_lemma:
            for statement in walk_nodes(self._items):
                if isinstance(statement, syntax.AssertStatement | syntax.UnreachableStatement):
                    self._edits[statement.span] = "pass"


def _iter_preceding(body: tuple[ir.Statement, ...], target: ir.Statement) -> Iterator[ir.Statement]:
    """Yield the statements that precede `target` in its block and in the blocks that enclose it."""
    for statement in body:
        if any(nested is target for nested in list_statements((statement,))):
            if isinstance(statement, ir.If):
                for arm in statement.arms:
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
