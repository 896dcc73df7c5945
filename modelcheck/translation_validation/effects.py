"""The symbolic side effects of a generated step function: sent messages, timer operations and runtime errors."""

import ast
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from oneleader.modelcheck.proof.trusted.encode.logic import (
    FALSE,
    TRUE,
    Term,
    choice,
    conjunction,
    disjunction,
    equal,
    negation,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.values import Members
from oneleader.modelcheck.translation_validation.source import UnsupportedSourceError
from oneleader.modelcheck.translation_validation.values import (
    MessageValue,
    ObjectValue,
    StringValue,
    TimerElement,
    TimerSet,
    Value,
    set_of,
    to_optional,
)
from oneleader.spec.immutable import immutable


@immutable
class SymbolicSend:
    """A message that is sent to the processes `to` under the path condition `path`."""

    path: Term
    kind: str
    to: Members
    message: MessageValue


@dataclass
class Effects:
    """The effects accumulated so far by a symbolic execution."""

    sent: list[SymbolicSend] = field(default_factory=list)
    fails: Term = FALSE
    timers: dict[str, tuple[Term, Term]] = field(default_factory=dict)
    """For each timer, the conditions under which its last operation was a reset, and a stop."""
    since: dict[str, dict[str, Term]] = field(default_factory=dict)
    """For each reset timer, the condition for each origin that it may count from: now (the empty name), or the
    origin that a named timer had before the step. Missing entries are false.
    """
    elements: dict[tuple[str, Term], tuple[Term, Term]] = field(default_factory=dict)
    """Like `timers`, for each element of an indexed timer."""
    indices: Mapping[str, str] = field(default_factory=dict)
    """The process type of the index of each timer that has one."""
    fired: TimerElement | None = None
    changes: int = 0
    """The number of side effects so far. It detects effects in code whose evaluation order or count is unspecified."""
    begun: bool = False
    ended: bool = False

    def get_timer_origins(self, timer: str, timers: Sequence[str]) -> tuple[Term, ...]:
        """Return the conditions under which a timer counts from now, and from the origin of each of `timers`."""
        return tuple(self._get_origin(timer).get(origin, FALSE) for origin in ("", *timers))

    def _get_origin(self, timer: str) -> dict[str, Term]:
        return self.since.get(timer, {timer: TRUE})

    def change(self, node: ast.AST) -> None:
        if self.ended:
            raise UnsupportedSourceError("a statement after the end of the step", node)
        self.changes += 1

    def fail(self, when: Term) -> None:
        self.fails = disjunction((self.fails, when))

    def apply_method(
        self, setting: Setting, now: ObjectValue, method: str, given: Sequence[Value], path: Term, node: ast.AST
    ) -> Term:
        """Apply a method of the runtime's `Turn` under a path condition, and return the condition for continuing."""
        match method, given:
            case "send", [StringValue(kind), to, MessageValue() as message] if kind in setting.processes:
                self.change(node)
                self.sent.append(SymbolicSend(path, kind, to_optional(setting, to, kind, node), message))
            case "broadcast", [StringValue(kind), to, MessageValue() as message] if kind in setting.processes:
                self.change(node)
                receivers = set_of(to, node)
                if receivers.kind not in (kind, ""):
                    raise UnsupportedSourceError(f"a message for a {kind} that is sent to a {receivers.kind}", node)
                self.sent.append(SymbolicSend(path, kind, receivers, message))
            case "reset", [StringValue(timer), *since]:
                timers = _get_timers(now, timer, node)
                self._set_timer(now, timer, TRUE, path, node)
                path = self._record_origin(timer, since, timers, path, node)
            case "stop", [StringValue(timer)]:
                self._set_timer(now, timer, FALSE, path, node)
            case "reset" | "stop", [TimerElement() as element]:
                self._set_element(setting, element, TRUE if method == "reset" else FALSE, path, node)
            case _:
                raise UnsupportedSourceError(f"a call of `{method}`", node)
        return path

    def _set_element(self, setting: Setting, element: TimerElement, on: Term, path: Term, node: ast.AST) -> None:
        index = self.indices.get(element.timer)
        if index is None or element.key.sort != process_sort(index):
            raise UnsupportedSourceError(f"an unknown element of the timer `{element.timer}`", node)
        self.change(node)
        for process in setting.processes[index]:
            when = conjunction((path, equal(element.key, process)))
            was_reset, was_stopped = self.elements.get((element.timer, process), (FALSE, FALSE))
            self.elements[element.timer, process] = choice(when, on, was_reset), choice(when, negation(on), was_stopped)

    def _set_timer(self, now: ObjectValue, timer: str, on: Term, path: Term, node: ast.AST) -> None:
        """Record that a timer is reset or stopped."""
        timers = _get_timers(now, timer, node)
        self.change(node)
        was_reset, was_stopped = self.timers.get(timer, (FALSE, FALSE))
        self.timers[timer] = choice(path, on, was_reset), choice(path, negation(on), was_stopped)
        now.attributes["armed"] = TimerSet({**timers.armed, timer: choice(path, on, timers.armed[timer])})

    def _record_origin(self, timer: str, since: Sequence[Value], timers: TimerSet, path: Term, node: ast.AST) -> Term:
        """Record a reset timer's origin: now, or that of another timer, which must be armed."""
        origin: dict[str, Term] = {"": TRUE}
        match since:
            case []:
                pass
            case [StringValue(other)] if other in timers.armed:
                self.fail(conjunction((path, negation(timers.armed[other]))))
                path = conjunction((path, timers.armed[other]))
                origin = self._get_origin(other)
            case _:
                raise UnsupportedSourceError("an invalid `since` timer", node)
        before = self._get_origin(timer)
        self.since[timer] = {
            name: choice(path, origin.get(name, FALSE), before.get(name, FALSE)) for name in {*origin, *before}
        }
        return path


def _get_timers(now: ObjectValue, timer: str, node: ast.AST) -> TimerSet:
    timers = now.attributes.get("armed")
    if not isinstance(timers, TimerSet) or timer not in timers.armed:
        raise UnsupportedSourceError(f"an unknown timer `{timer}`", node)
    return timers
