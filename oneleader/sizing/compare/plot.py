"""Plot a comparison with matplotlib: six panels, each with the cluster sizes on the x-axis."""

import io
import math
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from oneleader.sizing.compare.number_format import UNKNOWN, format_crashes, format_size
from oneleader.sizing.compare.result import Comparison, SizeResult
from oneleader.sizing.compare.unaided import withhold_inputs
from oneleader.sizing.trials.estimates import Estimate

if TYPE_CHECKING:
    from matplotlib.axes import Axes

BLUE, RED, GREEN = "#4477aa", "#ee6677", "#228833"
"""Colours from Paul Tol's `bright` scheme, which is safe for colour-blind readers."""
FIGURE_INCHES = (10.5, 6.4)
MILLISECONDS_PER_SECOND = 1000.0
LOG_AXIS_MINIMUM = 1e-16
"""The smallest value drawn on a logarithmic axis."""

type Of = Callable[[SizeResult], Estimate | None]


def render_figure(comparison: Comparison, form: str) -> bytes:
    """Render the plot as `svg` or `png`. The output is reproducible for a given version of matplotlib."""
    import matplotlib as mpl
    from matplotlib.figure import Figure

    settings: Any = {"svg.hashsalt": comparison.protocol.name, "font.size": 9.0}
    settings |= {"axes.spines.top": False, "axes.spines.right": False}
    with mpl.rc_context(settings):
        canvas = Figure(figsize=FIGURE_INCHES, layout="constrained")
        axes: list[Axes] = list(canvas.subplots(2, 3).flat)
        inputs = comparison.assumptions
        canvas.suptitle(
            f"{comparison.protocol.title}: fault tolerance and cost by cluster size{_describe_inputs(comparison)}"
        )
        _plot_crashes(axes[0], comparison)
        _plot_unavailability(axes[1], comparison)
        _plot_failover(axes[2], comparison)
        _plot_bars(axes[3], comparison, "messages per second when idle", BLUE, _get_idle_rate)
        _plot_bars(axes[4], comparison, "messages per election", BLUE, _get_election_messages)
        _plot_writes(axes[5], comparison)
        canvas.supxlabel(
            f"{inputs.plan.trials:,} simulated leader crashes per size. Message latency: {inputs.world.delay}. "
            f"Disk write latency: {inputs.world.store}. Error bars are 95 % confidence intervals.",
            fontsize=8,
        )
        buffer = io.BytesIO()
        canvas.savefig(
            buffer, format=form, dpi=150, metadata={"Date": None} if form == "svg" else {"Software": "Oneleader"}
        )
    return buffer.getvalue()


def _describe_inputs(comparison: Comparison) -> str:
    """Return a second line for the title if a plotted figure needs an input."""
    if (unaided := withhold_inputs(comparison)) is None:
        return ""
    crashes = (format_crashes(size.tolerance.largest, size.tolerance.is_exact) for size in unaided.of_sizes)
    return f"\nThe figures need inputs. Crashes tolerated without any: {', '.join(crashes)}"


def _plot_crashes(axes: Axes, comparison: Comparison) -> None:
    """Plot the tolerated crashes next to the acknowledgements per write."""
    positions = _set_up_panel(axes, comparison, "fault tolerance and write quorum")
    survived = [size.tolerance.largest or 0 for size in comparison.of_sizes]
    acknowledgements = [
        (size.quorum.acknowledgements or 0) if size.quorum is not None else 0 for size in comparison.of_sizes
    ]
    axes.bar([at - 0.2 for at in positions], survived, 0.38, color=GREEN, label="crashes tolerated")
    axes.bar([at + 0.2 for at in positions], acknowledgements, 0.38, color=BLUE, label="acknowledgements per write")
    for x, size, height in zip(positions, comparison.of_sizes, survived, strict=True):
        text = format_crashes(size.tolerance.largest, size.tolerance.is_exact)
        text += " (tested)" if size.tolerance.tested_states else ""
        if not text.isdecimal() or height == 0:
            _annotate(axes, "?" if text == UNKNOWN else text, x - 0.2, height)
    axes.set_yticks(range(max([*survived, *acknowledgements, 1]) + 1))
    axes.set_ylim(0, max([*survived, *acknowledgements, 1]) * 1.35)
    axes.legend(frameon=False, loc="upper left", fontsize=8)


def _plot_unavailability(axes: Axes, comparison: Comparison) -> None:
    """Plot the fraction of the time in which no leader can be elected, on a logarithmic axis."""
    uptime = comparison.assumptions.each
    positions = _set_up_panel(axes, comparison, f"unavailability (node uptime {100 * uptime:.10g} %)")
    worst = [1 - size.availability.least for size in comparison.of_sizes]
    best = [1 - size.availability.most for size in comparison.of_sizes]
    drawn = [max(part, LOG_AXIS_MINIMUM) for part in worst]
    axes.set_yscale("log")
    axes.set_ylim(min(max(part, LOG_AXIS_MINIMUM) for part in best) / 4, min(max(drawn) * 4, 2.0))
    axes.set_ylabel("fraction of the time")
    for x, worse, better in zip(positions, drawn, best, strict=True):
        if worse - better < LOG_AXIS_MINIMUM:
            axes.plot(x, worse, "o", color=RED)
            axes.annotate(f"{worse:.2g}", (x, worse), (7, 0), textcoords="offset points", va="center", fontsize=8)
        else:
            axes.vlines(x, max(better, LOG_AXIS_MINIMUM), worse, color=RED)
            axes.annotate("?", (x, worse), (5, -4), textcoords="offset points", va="top", fontsize=8)


def _plot_failover(axes: Axes, comparison: Comparison) -> None:
    """Plot the failover times."""
    positions = _set_up_panel(axes, comparison, "failover time")
    _plot_points(
        axes,
        positions,
        comparison,
        "median",
        BLUE,
        "o",
        lambda size: None if size.elections is None else size.elections.median,
    )
    _plot_points(
        axes,
        positions,
        comparison,
        "p99",
        RED,
        "s",
        lambda size: None if size.elections is None else size.elections.percentile_99,
    )
    worst = [
        size.elections.worst * MILLISECONDS_PER_SECOND
        if size.elections is not None and math.isfinite(size.elections.worst)
        else math.nan
        for size in comparison.of_sizes
    ]
    axes.plot(positions, worst, "x", color="black", label="maximum")
    for x, size in zip(positions, comparison.of_sizes, strict=True):
        if size.elections is None or math.isinf(size.elections.median.value):
            _annotate(axes, "not measured" if size.elections is None else "never", x, 0)
    _finish_y_axis(axes, "ms")


def _plot_writes(axes: Axes, comparison: Comparison) -> None:
    positions = _set_up_panel(axes, comparison, "write latency")
    _plot_points(
        axes, positions, comparison, "mean", BLUE, "o", lambda size: None if size.writes is None else size.writes.mean
    )
    _plot_points(
        axes,
        positions,
        comparison,
        "p99",
        RED,
        "s",
        lambda size: None if size.writes is None else size.writes.percentile_99,
    )
    for x, size in zip(positions, comparison.of_sizes, strict=True):
        if size.writes is None:
            _annotate(axes, "no quorum", x, 0)
    _finish_y_axis(axes, "ms")


def _get_idle_rate(size: SizeResult) -> Estimate | None:
    return None if size.idle is None else size.idle.messages_per_second


def _get_election_messages(size: SizeResult) -> Estimate | None:
    return None if size.elections is None else size.elections.messages


# Parts of a panel ----------------------------------------------------------------------------------------------------


def _set_up_panel(axes: Axes, comparison: Comparison, title: str) -> Sequence[int]:
    """Set the title, label the x-axis with the sizes, and return their x positions."""
    positions = range(len(comparison.of_sizes))
    axes.set_title(title, fontsize=9)
    axes.set_xticks(positions, [format_size(comparison.protocol, size) for size in comparison.of_sizes], fontsize=8)
    axes.set_xlim(-0.6, len(positions) - 0.4)
    return positions


def _annotate(axes: Axes, text: str, place: float, height: float) -> None:
    """Write text above a bar."""
    axes.annotate(text, (place, height), (0, 4), textcoords="offset points", ha="center", fontsize=8)


def _plot_bars(axes: Axes, comparison: Comparison, title: str, colour: str, get_estimate: Of) -> None:
    positions = _set_up_panel(axes, comparison, title)
    estimates = [get_estimate(entry) for entry in comparison.of_sizes]
    values = [0.0 if entry is None else entry.value for entry in estimates]
    axes.bar(positions, values, 0.6, color=colour, yerr=_compute_error_bars(estimates, 1.0), capsize=4)
    for x, entry, value in zip(positions, estimates, values, strict=True):
        _annotate(axes, "none" if entry is None else f"{value:,.3g}", x, value)
    axes.set_ylim(0, max(values) * 1.18 or 1.0)


def _plot_points(
    axes: Axes, positions: Sequence[int], comparison: Comparison, name: str, colour: str, marker: str, get_estimate: Of
) -> None:
    estimates = [get_estimate(entry) for entry in comparison.of_sizes]
    values = [
        math.nan if entry is None or not math.isfinite(entry.value) else entry.value * MILLISECONDS_PER_SECOND
        for entry in estimates
    ]
    axes.errorbar(
        positions,
        values,
        _compute_error_bars(estimates, MILLISECONDS_PER_SECOND),
        fmt=marker,
        color=colour,
        capsize=4,
        markersize=5,
        label=name,
    )


def _compute_error_bars(estimates: Sequence[Estimate | None], scale: float) -> list[list[float]]:
    """Return the lengths of the lower and upper error bars. Unbounded intervals get no bar."""
    below, above = [], []
    for estimate in estimates:
        bounded = estimate is not None and math.isfinite(estimate.value) and math.isfinite(estimate.high)
        below.append((estimate.value - estimate.low) * scale if estimate is not None and bounded else 0.0)
        above.append((estimate.high - estimate.value) * scale if estimate is not None and bounded else 0.0)
    return [below, above]


def _finish_y_axis(axes: Axes, unit: str) -> None:
    """Start the y-axis at zero and leave room for a legend. Hide the scale if there is no data."""
    highest = float(axes.dataLim.y1)
    axes.set_ylim(0, highest * 1.3 if highest > 0 and math.isfinite(highest) else 1.0)
    if not (highest > 0 and math.isfinite(highest)):
        axes.set_yticks([])
        return
    axes.set_ylabel(unit)
    axes.legend(frameon=False, loc="upper left", fontsize=8, ncols=3, columnspacing=0.8, handletextpad=0.3)
