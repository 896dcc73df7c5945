"""Validate the chosen setting with new seeds, in a slower environment, and with one more process down.

The best of many samples tends to be a lucky one (selection bias). The reported figures therefore come from a new
measurement. If that does not confirm the choice, the next best setting is tried.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.sizing.trials.measurements import Measurement
from oneleader.sizing.trials.pool import Workers
from oneleader.sizing.trials.probe import SweepParameters
from oneleader.sizing.trials.settings import Setting
from oneleader.sizing.tune.recommendation import SettingSelection, choose_setting
from oneleader.sizing.tune.sweep import bound_interruption_rate, measure_setting
from oneleader.spec.immutable import immutable

FAILOVERS, WINDOWS = 1000, 960
ELSEWHERE_FAILOVERS, ELSEWHERE_WINDOWS = 400, 240
STRETCHES = 2
MAX_VALIDATED_SETTINGS = 4
"""The maximum number of settings to measure again."""
FIRST_VALIDATION_PROBE = 100_000
"""The first probe number of the validation runs, which gives them new seeds."""
SLOWDOWN_FACTOR = 2.0


@immutable
class Verdict:
    """The final recommendation, if any.

    `again` is the new measurement of the chosen setting. `dropped` holds the new measurements of settings that failed
    validation.
    """

    choice: SettingSelection
    again: Measurement | None = None
    slower: Measurement | None = None
    """The measurement with all latencies and pauses twice as long."""
    another_down: Measurement | None = None
    """The failovers with one more process down, or None if too few processes would remain."""
    dropped: tuple[Measurement, ...] = ()

    @property
    def exit_status(self) -> int:
        """0 if a setting has passed its validation. Otherwise it is unknown which timers would do."""
        return EXIT_STATUS[Answer.UNKNOWN if self.again is None else Answer.HOLDS]


def measure_again(work: Workers, ground: SweepParameters, setting: Setting) -> Measurement:
    """Measure a setting precisely, with seeds that no sweep uses."""
    return measure_setting(work, ground, setting, FAILOVERS, WINDOWS, STRETCHES, FIRST_VALIDATION_PROBE)


def choose_and_validate(
    work: Workers,
    ground: SweepParameters,
    results: Sequence[Measurement],
    allowed: float,
    leaders: int,
    notify: Callable[[str], None],
) -> Verdict:
    """Choose a setting and validate it. `leaders` is the number of processes of the leader's type."""
    remaining = list(results)
    dropped = list[Measurement]()
    for _ in range(MAX_VALIDATED_SETTINGS):
        chosen = choose_setting(remaining, allowed)
        if chosen.taken is None:
            return Verdict(chosen, dropped=tuple(dropped))
        setting = chosen.taken.setting
        notify(f"measuring again: {setting}")
        again = measure_again(work, ground, setting)
        if not again.is_unstable and bound_interruption_rate(again) <= allowed:
            break
        dropped.append(again)
        remaining = [result for result in remaining if result.setting != setting]
    else:
        return Verdict(choose_setting(remaining, allowed), dropped=tuple(dropped))
    notify("measuring with longer latencies and pauses")
    slow_ground = replace(ground, world=ground.world.slow_down(SLOWDOWN_FACTOR))
    slower = measure_setting(
        work, slow_ground, setting, ELSEWHERE_FAILOVERS, ELSEWHERE_WINDOWS, STRETCHES, 2 * FIRST_VALIDATION_PROBE
    )
    another = None
    if leaders - 2 > leaders // 2:
        notify("measuring with one more node down")
        another = measure_setting(
            work, replace(ground, down=1), setting, ELSEWHERE_FAILOVERS, 0, 0, 3 * FIRST_VALIDATION_PROBE
        )
    return Verdict(chosen, again, slower, another, tuple(dropped))
