"""Rewrite the figures in the README from the saved results of the benchmarks. This measures nothing."""

import statistics
import textwrap

import msgspec

from bench import jobs
from bench.checker import answers
from bench.nodes import failover
from bench.nodes.failover_tables import OURS, list_failover_times
from bench.nodes.members import DEFAULT_TIMERS
from bench.nodes.trials import END, KILL, STOP
from bench.support.measure import ROOT
from bench.support.tables import RESULTS, replace_block

COMMAND = "python -m bench.readme"
README = ROOT / "README.md"


def format_figures() -> str:
    """Return the table of the jobs and sentences about application data and failovers."""
    table = jobs.format_table(jobs.results_from(_read_results("jobs")))
    return f"{table}\n{textwrap.fill(_describe_data(), 120)}\n\n{textwrap.fill(_describe_failover(), 120)}\n"


def _read_results(name: str) -> str:
    return (RESULTS / f"{name}.json").read_text(encoding="utf-8")


def _describe_data() -> str:
    names = {file.stem for file in (ROOT / "bench/specs/application_data/unseen").glob("*.elect")}
    saved = msgspec.json.decode(_read_results("answers"), type=list[answers.Cell])
    cells = [cell for cell in saved if cell.name in names and (cell.command, cell.variant) == ("check", "")]
    times = sorted(cell.wall_seconds for cell in cells if cell.answer in ("holds", "partly tested"))
    return (
        f"Application data, such as a log position, costs more. On {len(times)} of {len(cells)} such elections that it "
        f"was not tuned on, `check` decides three nodes in {times[0]:.0f} to {times[-1]:.0f} s. It may not finish four "
        "or five nodes within its minute."
    )


def _describe_failover() -> str:
    trials = failover.results_from(_read_results("failover")).trials
    default = [trial for trial in trials if (trial.system, trial.nodes) == (f"{OURS} {DEFAULT_TIMERS}", 3)]
    killed, paused, stopped = (
        statistics.median(list_failover_times([trial for trial in default if trial.how == signal]))
        for signal in (KILL, STOP, END)
    )
    return (
        f"In a three-node cluster on one machine with the default timers, the median failover time is {killed:.0f} ms "
        f"when the leader is killed, {paused:.0f} ms when it hangs, and {stopped:.0f} ms when it shuts down. "
        "A threaded `Election` and `oneleader run` wait 5 s longer by default after a crash, for the old leader's work."
    )


if __name__ == "__main__":
    replace_block(README, COMMAND, format_figures())
