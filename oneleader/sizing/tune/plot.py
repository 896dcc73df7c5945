"""Plot the results of a sweep. This is a separate module so that only plotting needs matplotlib."""

import io
import math
import textwrap
from collections.abc import Sequence
from fractions import Fraction
from itertools import pairwise
from typing import Any, Literal

import matplotlib as mpl
from matplotlib.axes import Axes
from matplotlib.figure import Figure
from matplotlib.ticker import FuncFormatter

from oneleader.sizing.trials.distributions import format_seconds
from oneleader.sizing.trials.measurements import NONE_SEEN, Measurement

# The Okabe-Ito palette, which is safe for colour-blind readers.
COLOURS = ("#0072B2", "#E69F00", "#009E73", "#D55E00", "#CC79A7", "#56B4E9", "#000000", "#8C6D31")
MARKERS = "os^Dv<>P"
MIN_DAILY_RATE = 1e-6
"""Daily rates below this are drawn at the edge of the plot, because the difference is irrelevant in practice."""
SETTINGS: dict[Any, Any] = {
    "svg.hashsalt": "oneleader",
    "svg.fonttype": "none",
    "font.size": 9,
    "axes.grid": True,
    "grid.alpha": 0.3,
}


def draw(
    title: str,
    results: Sequence[Measurement],
    front: Sequence[Measurement],
    taken: Measurement | None,
    allowed: float,
    form: Literal["svg", "png"],
) -> bytes:
    """Plot p99 failover time against interruptions, with intervals and the Pareto front, as SVG or PNG."""
    with mpl.rc_context(SETTINGS):
        figure = Figure(figsize=(9, 6.5), layout="constrained")
        axes = figure.subplots()
        stable = [result for result in results if not result.is_unstable]
        _plot_points(axes, stable)
        _plot_highlights(axes, front, taken, next((result for result in stable if result.setting.own), None))
        axes.axvline(allowed, color="black", linewidth=0.8, linestyle=":")
        axes.annotate(
            "acceptable", (allowed, 1), (-3, -3), ("data", "axes fraction"), "offset points", ha="right", va="top",
            rotation=90, fontsize=8,
        )  # fmt: skip
        axes.set_xscale("log")
        axes.set_yscale("log")
        axes.set_xlim(left=MIN_DAILY_RATE / 2)
        axes.xaxis.set_major_formatter(FuncFormatter(lambda value, _: _format_rate(value)))
        for axis in (axes.yaxis,):
            axis.set_major_formatter(FuncFormatter(lambda value, _: format_seconds(value)))
            axis.set_minor_formatter(FuncFormatter(lambda value, _: format_seconds(value) if _has_label(value) else ""))
        axes.set_xlabel("spurious elections or lease lapses per day (95 % confidence intervals)")
        axes.set_ylabel("p99 failover time (95 % confidence intervals)")
        axes.set_title("\n".join(textwrap.wrap(title, 120)), fontsize=9)
        figure.legend(fontsize=8, loc="outside lower center", ncols=4, frameon=False)
        return render_figure(figure, form)


def render_figure(figure: Figure, form: Literal["svg", "png"]) -> bytes:
    """Render a figure to bytes, reproducibly."""
    buffer = io.BytesIO()
    figure.savefig(
        buffer, format=form, dpi=150, metadata={"Date": None} if form == "svg" else {"Software": "Oneleader"}
    )
    if form == "png":
        return buffer.getvalue()
    # Matplotlib leaves trailing spaces in path data.
    return ("\n".join(line.rstrip() for line in buffer.getvalue().decode().splitlines()) + "\n").encode()


def _format_rate(value: float) -> str:
    if value <= MIN_DAILY_RATE * 1.001:
        return f"≤ {MIN_DAILY_RATE:g}" if value > MIN_DAILY_RATE * 0.999 else ""
    return f"{value:g}"


def _has_label(value: float) -> bool:
    """Return whether a minor tick gets a label, which those with the leading digit 2 or 5 do."""
    digit = round(value / 10.0 ** math.floor(math.log10(value)))
    return digit in (2, 5)


def get_coordinates(measurement: Measurement) -> tuple[float, float]:
    """Return the plot coordinates of a setting."""
    return max(measurement.interruptions_per_day, MIN_DAILY_RATE), measurement.slow.value


def _plot_points(axes: Axes, stable: Sequence[Measurement]) -> None:
    starts = sorted({result.setting.start for result in stable if not result.setting.own})
    beats = sorted({_heartbeat_fraction(result) for result in stable if not result.setting.own})
    for result in stable:
        colour = (
            COLOURS[starts.index(result.setting.start) % len(COLOURS)] if result.setting.start in starts else "grey"
        )
        marker = (
            MARKERS[beats.index(_heartbeat_fraction(result)) % len(MARKERS)]
            if _heartbeat_fraction(result) in beats
            else "*"
        )
        x, y = get_coordinates(result)
        false, slow = result.false_elections.per_day, result.slow
        x_error = [[x - min(max(false.low, result.lapses_per_day, MIN_DAILY_RATE), x)], [max(false.high, x) - x]]
        y_error = [[y - slow.low], [slow.high - y if slow.high < math.inf else 0.0]]
        axes.errorbar([x], [y], y_error, x_error, color=colour, linewidth=0.5, alpha=0.35)
        hollow = result.false_elections.how == NONE_SEEN or slow.high == math.inf
        axes.plot([x], [y], marker, color=colour, markersize=4.5, markerfacecolor="white" if hollow else colour)
    axes.plot([], [], "o", color="grey", markerfacecolor="white", label="hollow: few samples")
    for start, colour in zip(starts, COLOURS, strict=False):
        axes.plot([], [], "o", color=colour, label=f"minimum timeout {format_seconds(start)}")
    for beat, marker in zip(beats, MARKERS, strict=False):
        if beat:
            axes.plot([], [], marker, color="grey", label=f"heartbeat {beat} of the timeout")


def _heartbeat_fraction(result: Measurement) -> Fraction:
    """Return the heartbeat period as a simple fraction of the minimum timeout."""
    heartbeat = result.setting.heartbeat
    return Fraction(heartbeat / result.setting.start).limit_denominator(12) if heartbeat is not None else Fraction(0)


def _plot_highlights(
    axes: Axes, front: Sequence[Measurement], taken: Measurement | None, own: Measurement | None
) -> None:
    points = sorted(get_coordinates(result) for result in front)
    corners = [corner for before, corner in pairwise([(0.0, 0.0), *points]) if before[0] < corner[0]]
    axes.step([x for x, _ in corners], [y for _, y in corners], where="post", color="black", linewidth=1.0)
    axes.plot([], [], "-", color="black", linewidth=1.0, label="Pareto front")
    if own is not None:
        x, y = get_coordinates(own)
        axes.plot([x], [y], "o", color="black", markersize=11, markerfacecolor="none", label="spec default")
    if taken is not None:
        x, y = get_coordinates(taken)
        axes.plot([x], [y], "*", color="black", markersize=15, markerfacecolor="#F0E442", label="recommended")
