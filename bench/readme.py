"""Rewrite the figures in the README from the saved results of the benchmarks. This measures nothing."""

import statistics
import textwrap

from bench.checker import explorer
from bench.nodes import failover
from bench.nodes.failover_tables import OURS, list_failover_times
from bench.nodes.members import DEFAULT_TIMERS
from bench.nodes.trials import END, KILL, STOP
from bench.prover import proofs
from bench.prover.proof_tables import FROM_SCRATCH
from bench.support.measure import ROOT
from bench.support.tables import RESULTS, replace_block

COMMAND = "python -m bench.readme"
README = ROOT / "README.md"


def format_figures() -> str:
    """Return the figures as a Markdown list, rounded to what differs little between runs."""
    sentences = (_describe_search(), _describe_proof(), _describe_failover())
    return "".join(textwrap.fill(text, 120, initial_indent="- ", subsequent_indent="  ") + "\n" for text in sentences)


def _read_results(name: str) -> str:
    return (RESULTS / f"{name}.json").read_text(encoding="utf-8")


def _describe_search() -> str:
    rows = [
        row for row in explorer.results_from(_read_results("explorer")).measurements if row.model == explorer.GOAL_ROW
    ]
    (ours,) = [row for row in rows if (row.engine, row.setting) == (OURS, "symmetry off, 1 thread")]
    spin_seconds = min(row.cpu_seconds for row in rows if row.engine == "spin" and row.states == ours.states)
    return (
        f"The model checker explores {ours.states / 1e6:.1f} million states in about {ours.cpu_seconds:.0f} CPU "
        f"seconds on one thread. SPIN took about {spin_seconds / ours.cpu_seconds:.0f} times as long on the same "
        "model, but that ratio depends on the machine."
    )


def _describe_proof() -> str:
    rows = proofs.results_from(_read_results("proofs")).rows
    (row,) = [row for row in rows if (row.table, row.task, row.answer) == ("command", f"raft{FROM_SCRATCH}", "proved")]
    return (
        f"Proving Raft's election safe for any number of nodes takes about {row.figures['cpu']:.0f} CPU seconds, "
        "with no hand-written invariant."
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
        f"when the leader is killed, {paused:.0f} ms when it hangs, and {stopped:.0f} ms when it shuts down."
    )


if __name__ == "__main__":
    replace_block(README, COMMAND, format_figures())
