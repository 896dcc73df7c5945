"""Check the `timed` declaration, which sets the tick and limits clock error, message delays and pauses."""

from dataclasses import replace
from math import gcd

from oneleader.spec import syntax
from oneleader.spec.protocol import ProcessKind, Timing
from oneleader.spec.typechecking.names import AlreadyReportedError, Names, to_milliseconds

CLOCK_WORDS = ("tick", "drift", "offset", "delay", "pause", "free")
MAX_TICKS = 10_000
"""The maximum length of a duration in ticks. Anything longer suggests that the tick was chosen by mistake."""


def check_timing(file: syntax.File, names: Names) -> Timing | None:
    """Return the timing assumptions of a spec, or None if it is not `timed` or the declaration is invalid."""
    items = [item for item in file.items if isinstance(item, syntax.TimedItem)]
    for duplicate in items[1:]:
        names.report("E0209", "`timed` is declared twice", duplicate.span, "remove this duplicate")
    try:
        return read_timing(items[0], names, None) if items else None
    except AlreadyReportedError:
        return None


def read_timing(item: syntax.TimedItem, names: Names, spec: Timing | None) -> Timing:
    """Convert a `timed` declaration into a `Timing`. Raise `AlreadyReportedError` if it is invalid.

    If `spec` is given, the settings come from the command line. They then override those of `spec` and can also change
    timer durations.
    """
    settings: dict[str, syntax.ClockPart] = {}
    base = spec or Timing(0)
    known = [timer.name for kind in names.kinds.values() for timer in kind.timers]
    for part in item.parts:
        word = part.word.text
        if word in settings and word != "free":
            raise names.report("E0209", f"`{word}` is listed twice", part.span, "remove this duplicate")
        settings[word] = part
        base = _apply_setting(base, part, known, names, overriding=spec is not None)
    kinds = tuple(names.kinds.values())
    if not base.tick:
        base = replace(base, tick=gcd(*_list_durations(base, kinds)) or 1)
    longest = max(_list_durations(base, kinds), default=0)
    if longest > MAX_TICKS * base.tick:
        span = settings["tick"].span if "tick" in settings else item.span
        label = f"the longest duration is {longest // base.tick} ticks of {base.tick} ms"
        raise names.report(
            "E0508", "the tick is too short", span, label, "use a longer tick, such as `timed: tick 100 ms`"
        )
    return replace(base, span=item.span)


def _list_durations(timing: Timing, kinds: tuple[ProcessKind, ...]) -> list[int]:
    """Return all durations that the model counts in ticks, in milliseconds."""
    timers = (timing.duration(timer) for kind in kinds for timer in kind.timers if timer.name not in timing.free)
    limits = (timing.offset, timing.delay or 0, timing.pause or 0)
    return [length for lengths in (*timers, limits) for length in lengths]


def _apply_setting(base: Timing, part: syntax.ClockPart, known: list[str], names: Names, *, overriding: bool) -> Timing:
    word, value = part.word.text, part.value
    if word not in CLOCK_WORDS:
        if overriding and word in known and isinstance(value, syntax.Duration):
            return _override_timer(base, part, value, names)
        if word in known:
            raise names.report(
                "E0508", f"`{word}` is a timer", part.word.span, "set its duration in the timer's declaration"
            )
        raise names.report_undeclared(
            "E0508", "`timed` setting", part.word, (*CLOCK_WORDS, *(known if overriding else ()))
        )
    example = {"drift": "drift 1 in 10", "free": "free TIMER"}.get(word, f"{word} 1 s")
    value_type = {"drift": tuple, "free": syntax.Word}.get(word, syntax.Duration)
    if not isinstance(value, value_type) or part.high is not None:
        raise names.report("E0508", f"invalid value for `{word}`", part.span, f"expected `{example}`")
    match value:
        case syntax.Word():
            if value.text not in known:
                raise names.report_undeclared("E0214", "timer", value, known)
            return replace(base, free=tuple(dict.fromkeys((*base.free, value.text))))
        case syntax.Duration():
            length = to_milliseconds(value, names)
            if length == 0 and word != "offset":
                raise names.report("E0508", f"`{word}` cannot be zero", part.span, "expected more than 0")
            return replace(base, **{word: length})  # type: ignore[arg-type]
        case (numerator, denominator):
            if not 0 < numerator < denominator:
                raise names.report(
                    "E0508", "clock drift must be greater than 0 and less than 100%", part.span, "out of range"
                )
            return replace(base, drift=(numerator, denominator))


def _override_timer(base: Timing, part: syntax.ClockPart, value: syntax.Duration, names: Names) -> Timing:
    low = to_milliseconds(value, names)
    high = to_milliseconds(part.high, names) if part.high is not None else low
    if low > high:
        raise names.report(
            "E0210", "the minimum duration exceeds the maximum", part.span, "expected the shorter duration first"
        )
    others = tuple(override for override in base.timers if override[0] != part.word.text)
    free = tuple(name for name in base.free if name != part.word.text)
    return replace(base, timers=(*others, (part.word.text, low, high)), free=free)
