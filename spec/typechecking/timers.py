"""Check that a use of a timer has an index exactly if the timer is declared with one."""

from oneleader.spec.protocol import Timer
from oneleader.spec.syntax import Word
from oneleader.spec.typechecking.names import Names
from oneleader.spec.types import ProcessType


def resolve_timer(word: Word, kind: str, names: Names) -> Timer:
    """Return a timer of a process type. Raise `AlreadyReportedError` if it has none of that name."""
    timers = {timer.name: timer for timer in names.kinds[kind].timers}
    if word.text not in timers:
        raise names.report_undeclared("E0214", "timer", word, timers, kind)
    return timers[word.text]


def check_index(timer: Timer, word: Word, usage: str, names: Names, *, has_index: bool) -> ProcessType | None:
    """Return the type of a timer's index, if it has one. `usage` is the code that uses it, with `{}` for the timer."""
    if timer.index is None and has_index:
        hint = f"for one timer for each process of a type, declare `timer {word}: map from PROCESS_TYPE to DURATION`"
        raise names.report("E0218", f"`{word}` is a single timer", word.span, "it takes no index", hint)
    if timer.index is not None and not has_index:
        hint = f"name the {timer.index}, as in `{usage.format(f'{word}[p]')}`"
        raise names.report("E0218", f"`{word}` is a timer for each {timer.index}", word.span, "it needs an index", hint)
    return None if timer.index is None else ProcessType(timer.index)


def require_single_timer(word: Word, kind: str, clause: str, names: Names) -> str:
    """Return the name of a timer in a clause that cannot use an indexed one. Raises `AlreadyReportedError`."""
    if (timer := resolve_timer(word, kind, names)).index is not None:
        problem = f"`{clause}` cannot be used with `{word}`, which is a timer for each {timer.index}"
        raise names.report("E0218", problem, word.span, "expected a single timer")
    return timer.name
