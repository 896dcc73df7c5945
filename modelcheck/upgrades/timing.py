"""Name the limits on clocks, delays and pauses that an upgrade check takes from the spec being switched to."""

from oneleader.spec.analysis.upgrade import SpecChange
from oneleader.spec.formatting.show import show_duration
from oneleader.spec.protocol import Timing


def list_differing_limits(change: SpecChange) -> tuple[list[str], list[str]]:
    """Return the limits that the check assumes, and those that the old spec has instead. Equal ones are omitted."""
    if change.old.timing is None or change.new.timing is None:
        return [], []
    before, after = _format_limits(change.old.timing), _format_limits(change.new.timing)
    differing = [word for word in before if before[word] != after[word]]
    return [after[word] for word in differing], [before[word] for word in differing]


def describe_timing(change: SpecChange, old: str, new: str, *, checks_rollback: bool) -> list[str]:
    """Return a line that names the differing limits, if there are any. `old` and `new` name the specs."""
    used, unused = map(", ".join, list_differing_limits(change))
    where = "checked only in the rollback" if checks_rollback else "not checked"
    return [f"  timing: {used}, as in {new}; {where}: {unused}, as in {old}"] if used else []


def _format_limits(timing: Timing) -> dict[str, str]:
    lengths = {"delay": timing.delay, "pause": timing.pause}
    return {
        "drift": "no drift" if timing.drift is None else "drift {} in {}".format(*timing.drift),
        "offset": f"offset {show_duration(timing.offset)}" if timing.offset else "no offset",
        **{
            word: f"any {word}" if length is None else f"{word} {show_duration(length)}"
            for word, length in lengths.items()
        },
    }
