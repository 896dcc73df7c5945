"""Format the results of `bench.nodes.failover` as tables, and evaluate its goals."""

import re
import statistics
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from bench.nodes.members import NO_CLEANUP
from bench.nodes.trials import ALONE, CUT_OFF, END, FLAP, FLAP_SECONDS, KILL, STOP, Trial
from bench.support.tables import markdown_table

OURS = "oneleader"
KINDS = (KILL, STOP, END)
ETCD_RATIOS = {KILL: 1.25, STOP: 1.25}
"""The goals for three nodes with the timers of etcd, as multiples of its median. A hand-over lasts only one or two
polls, so `bench.nodes.handover` compares that."""


@dataclass(frozen=True)
class Results:
    machine: str
    etcd: str | None
    """The version of etcd, or None if it was not measured."""
    flap_seconds: float
    trials: tuple[Trial, ...]


@dataclass(frozen=True)
class Goal:
    """A performance goal, the measured value and whether the goal is met."""

    goal: str
    measured: str
    holds: bool


def nearest_rank_quantile(values: Sequence[float], of: float) -> float:
    """Return the quantile `of` (between 0 and 1) by the nearest-rank method."""
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(of * len(ordered)))]


def group_trials(trials: Sequence[Trial], *kinds: str) -> Iterator[tuple[tuple[str, int, str], list[Trial]]]:
    """Group the trials of the given kinds by system, cluster size and kind."""
    grouped: dict[tuple[str, int, str], list[Trial]] = {}
    for trial in trials:
        grouped.setdefault((trial.system, trial.nodes, trial.how), []).append(trial)
    wanted = [key for key in grouped if key[2] in kinds]
    for key in sorted(wanted, key=lambda key: (key[1], not key[0].startswith(OURS), key[0], kinds.index(key[2]))):
        yield key, grouped[key]


def list_failover_times(results: Sequence[Trial]) -> list[float]:
    return [trial.after for trial in results if trial.after is not None]


def _format_quantiles(values: Sequence[float]) -> tuple[str, str, str]:
    if not values:
        return "-", "-", "-"
    return f"{statistics.median(values):.0f}", f"{nearest_rank_quantile(values, 0.95):.0f}", f"{max(values):.0f}"


def shown(results: Results) -> str:
    """Format the results as Markdown."""
    peer = f" etcd {results.etcd}." if results.etcd is not None else " etcd was not measured."
    pieces = [f"Milliseconds. {results.machine}.{peer}\n", _format_failovers(results.trials)]
    if cut := _format_step_downs(results.trials):
        pieces += ["Time until a leader stops claiming leadership after all its followers are paused:\n", cut]
    if flaps := _format_flaps(results.trials):
        every = f"{FLAP_SECONDS * 1000:g} ms"
        text = f"All connections to and from the leader break every {every} for {results.flap_seconds:g} s:\n"
        pieces += [text, flaps]
    rows = [(goal.goal, goal.measured, "yes" if goal.holds else "**no**") for goal in evaluate_goals(results.trials)]
    return "\n".join([*pieces, markdown_table(("goal", "measured", "holds"), rows)])


def headline(results: Results) -> str:
    """Format only the medians, with a row per cluster and a column per signal."""
    medians: dict[tuple[str, int], dict[str, str]] = {}
    for (system, nodes, how), group in group_trials(results.trials, *KINDS):
        medians.setdefault((system, nodes), {})[how] = _format_quantiles(list_failover_times(group))[0]
    rows = [(system, str(nodes), *(of.get(how, "-") for how in KINDS)) for (system, nodes), of in medians.items()]
    return f"{results.machine}.\n\n{markdown_table(('timers', 'nodes', *KINDS), rows)}"


def _format_failovers(trials: Sequence[Trial]) -> str:
    """Format the time until a survivor is named leader, and its ratio to etcd's time."""
    medians = {
        (nodes, how): statistics.median(list_failover_times(group))
        for (system, nodes, how), group in group_trials(trials, *ETCD_RATIOS)
        if system.startswith("etcd") and list_failover_times(group)
    }
    rows = []
    for (system, nodes, how), group in group_trials(trials, *KINDS):
        measured, peer = list_failover_times(group), medians.get((nodes, how))
        ratio = f"{statistics.median(measured) / peer:.2f}" if peer is not None and measured else ""
        stale = f"{sum(trial.stale > 0 for trial in group)} of {len(group)}" if how == STOP else ""
        lag = f"{statistics.median(trial.lag for trial in group):.0f}"
        failures = str(len(group) - len(measured))
        rows.append(
            (system, str(nodes), how, str(len(group)), *_format_quantiles(measured), failures, ratio, stale, lag)
        )
    titles = ("timers", "nodes", "leader", "trials", "median", "95 %", "worst", "never", "vs. etcd", "stale", "lag")
    return markdown_table(titles, rows)


def _format_step_downs(trials: Sequence[Trial]) -> str:
    rows = [
        (
            system,
            str(nodes),
            str(len(group)),
            *_format_quantiles(list_failover_times(group)),
            str(len(group) - len(list_failover_times(group))),
        )
        for (system, nodes, _), group in group_trials(trials, CUT_OFF)
    ]
    return markdown_table(("timers", "nodes", "trials", "median", "95 %", "worst", "never"), rows) if rows else ""


def _format_flaps(trials: Sequence[Trial]) -> str:
    rows = []
    for (system, nodes, how), group in group_trials(trials, FLAP, ALONE):
        terms, led = sum(trial.terms for trial in group), min(trial.led for trial in group)
        rows.append((system, str(nodes), how, str(len(group)), str(terms), f"{led:.1%}"))
    titles = ("timers", "nodes", "leader", "runs", "total elections", "lowest leader availability")
    return markdown_table(titles, rows) if rows else ""


def parse_longest_timeout(system: str) -> int:
    """Parse the longest election timeout, in milliseconds, from a label such as `oneleader 150-300/50`."""
    match = re.search(r"-(\d+)/", system)
    assert match is not None
    return int(match[1])


def evaluate_goals(trials: Sequence[Trial]) -> tuple[Goal, ...]:
    """Check the documented guarantees against the measurements."""
    ours = [trial for trial in trials if trial.system.startswith(OURS)]
    verdicts = []
    if ended := [trial for trial in ours if trial.how in KINDS]:
        failures = sum(trial.after is None for trial in ended)
        verdicts.append(Goal("a new leader is elected after every signal", f"{failures} failed", failures == 0))
    if stopped := [trial for trial in ours if trial.how == STOP]:
        stale = sum(trial.stale > 0 for trial in stopped)
        verdicts.append(Goal("no paused node claims leadership after it resumes", f"{stale} did", stale == 0))
    for (system, nodes, _), cut in group_trials(ours, CUT_OFF):
        longest = parse_longest_timeout(system)
        worst = max(trial.after if trial.after is not None else float("inf") for trial in cut)
        what = f"{system}, {nodes} nodes: an isolated leader stops claiming leadership within {longest} ms"
        verdicts.append(Goal(what, f"{worst:.0f} ms", worst <= longest))
    if flaps := [trial for trial in ours if trial.how == FLAP]:
        terms, alone = sum(trial.terms for trial in flaps), sum(trial.terms for trial in ours if trial.how == ALONE)
        text = f"{terms}; {alone} in the control runs"
        verdicts.append(Goal("broken connections to a live leader cause no election", text, terms == 0))
    return (*verdicts, *_compare_with_etcd(trials))


def _compare_with_etcd(trials: Sequence[Trial]) -> Iterator[Goal]:
    for how, limit in ETCD_RATIOS.items():
        measured = [trial for trial in trials if (trial.nodes, trial.how) == (3, how)]
        ours = list_failover_times([trial for trial in measured if trial.system.endswith(NO_CLEANUP)])
        theirs = list_failover_times([trial for trial in measured if trial.system.startswith("etcd")])
        if ours and theirs:
            ratio = statistics.median(ours) / statistics.median(theirs)
            yield Goal(f"{how}, 3 nodes, equal timers: at most {limit:g} times etcd", f"{ratio:.2f}", ratio <= limit)
