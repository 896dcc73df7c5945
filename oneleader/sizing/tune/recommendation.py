"""Choose the setting to recommend from the measured ones."""

from collections.abc import Sequence

from oneleader.sizing.trials.measurements import Measurement
from oneleader.sizing.tune.sweep import is_acceptable
from oneleader.spec.immutable import immutable

MESSAGE_RATE_FRACTION = 0.9
"""Among equally fast settings, one is preferred if its message rate is at most this fraction of the fastest's."""


@immutable
class SettingSelection:
    """The chosen setting, or None if no setting is acceptable.

    `acceptable` holds the settings whose whole confidence interval is within the limit on interruptions. `alike`
    holds those of them that are not significantly slower than the fastest.
    """

    taken: Measurement | None
    acceptable: tuple[Measurement, ...]
    alike: tuple[Measurement, ...]


def choose_setting(results: Sequence[Measurement], allowed: float) -> SettingSelection:
    """Choose the fastest setting that has at most `allowed` interruptions per day.

    Speed is judged by the upper bound of the p99 failover time. A setting that is not significantly slower is preferred
    if it sends clearly fewer messages. The spec's own setting is kept unless the change is clearly an improvement.
    """
    acceptable = tuple(result for result in results if is_acceptable(result, allowed))
    if not acceptable:
        return SettingSelection(None, (), ())
    fastest = min(acceptable, key=lambda result: result.slow.high)
    alike = tuple(
        result
        for result in acceptable
        if result.slow.low <= fastest.slow.high and result.slow.value <= fastest.slow.high
    )
    taken = min(alike, key=lambda result: (result.messages_per_second, result.slow.high))
    if taken.messages_per_second > MESSAGE_RATE_FRACTION * fastest.messages_per_second:
        taken = fastest
    own = next((result for result in acceptable if result.setting.own), None)
    if own is not None and not _is_clearly_better(taken, own):
        taken = fastest if _is_clearly_better(fastest, own) else own
    return SettingSelection(taken, acceptable, alike)


def _is_clearly_better(result: Measurement, own: Measurement) -> bool:
    """Return whether a setting is faster beyond the margin of error, or sends clearly fewer messages."""
    is_quieter = result.messages_per_second <= MESSAGE_RATE_FRACTION * own.messages_per_second
    return result.slow.high < own.slow.low or is_quieter
