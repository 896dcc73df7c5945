"""Rewrite the figures in the README from the saved results of the benchmarks. This measures nothing."""

import statistics
import textwrap

from bench import jobs
from bench.nodes import failover
from bench.nodes.failover_tables import OURS, list_failover_times
from bench.nodes.members import DEFAULT_TIMERS
from bench.nodes.trials import END, KILL, STOP
from bench.support.measure import ROOT
from bench.support.tables import RESULTS, replace_block

COMMAND = "python -m bench.readme"
README = ROOT / "README.md"


def format_figures() -> str:
    """Return the table of the jobs and the sentences about failovers."""
    table = jobs.format_table(jobs.results_from(_read_results("jobs")))
    return f"{table}\n{textwrap.fill(_describe_failover(), 120)}\n"


def _read_results(name: str) -> str:
    return (RESULTS / f"{name}.json").read_text(encoding="utf-8")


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
        "A shutdown takes longer if a program has just asked the leader how long it will lead. "
        "A threaded `Election` and `oneleader run` wait 5 s longer by default after a crash, for the old leader's work."
    )


if __name__ == "__main__":
    replace_block(README, COMMAND, format_figures())
