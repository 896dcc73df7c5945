"""Format the results of `bench.prover.proofs` as tables, and evaluate its goals."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from bench.support.tables import markdown_table

# The names of the tasks in the saved results. `format_task` turns them into table labels.
START = "nothing"
GIVEN = "raft, invariant given: 3, 4, 5, any"
GIVEN_ANY = "raft, invariant given: any"
FROM_SCRATCH = ", from scratch: 3, 4, 5, any"
RECHECK = "recheck of the raft certificate"
BMC = "shortest violation: "
SAME_GIVEN = "RaftElection, invariant given: any"
SAME_FROM_SCRATCH = "RaftElection, from scratch: any"

HEADLINE = (GIVEN, *(f"{name}{FROM_SCRATCH}" for name in ("raft", "prevote", "lock_service", "ring")), RECHECK)
"""The tasks that the manual shows."""

GIVEN_SIZES = ("3", "4", "5", "any")
"""The sizes that the command proves, whose phases are listed below it."""


@dataclass(frozen=True)
class Row:
    """One run of a task, or the medians of several runs."""

    table: str
    """`command`, `peer`, or the name of a part."""
    task: str
    """The name of the task. For a phase, this is the size."""
    engine: str
    answer: str
    figures: Mapping[str, float]
    """For a whole process, `cpu` and `wall` in seconds. A phase names its own CPU times and counts."""
    runs: int = 1


@dataclass(frozen=True)
class Goal:
    """A performance goal, the measured value and whether the goal is met."""

    goal: str
    measured: str
    holds: bool


@dataclass(frozen=True)
class Results:
    machine: str
    versions: str
    peer: str
    """mypyvy and its version, if it was measured. Otherwise `missing` gives the reason."""
    missing: str
    rows: tuple[Row, ...]
    goals: tuple[Goal, ...]


type RowIndex = Mapping[tuple[str, str], Row]
"""Rows by table and task."""


def _by_name(rows: Sequence[Row]) -> RowIndex:
    return {(row.table, row.task): row for row in rows if row.table != "peer"}


# Goals ----------------------------------------------------------------------------------------------------------------


def evaluate_goals(rows: Sequence[Row]) -> tuple[Goal, ...]:
    """Evaluate the goals for which there are measurements."""
    by_name = _by_name(rows)
    wanted = (
        (
            "raft, invariant given, 3, 4, 5 and any number of nodes: under 2 s of CPU in all",
            2.0,
            ("command", GIVEN),
            "cpu",
        ),
        (
            "raft, from scratch, the same sizes: under 10 s of CPU in all",
            10.0,
            ("command", f"raft{FROM_SCRATCH}"),
            "cpu",
        ),
        ("recheck of the raft certificate: cvc5 under 3 s of CPU", 3.0, ("cvc5", "any"), "cvc5"),
    )
    return tuple(
        Goal(goal, f"{by_name[key].figures[figure]:.2f} s", by_name[key].figures[figure] < limit)
        for goal, limit, key, figure in wanted
        if key in by_name
    )


# Tables ---------------------------------------------------------------------------------------------------------------


def shown(results: Results) -> str:
    """Format all figures and goals as Markdown."""
    by_name = _by_name(results.rows)
    setup = f"{results.machine}. {results.versions}{f'; {results.peer}' if results.peer else ''}."
    method = "Each figure is the median of the listed number of runs. The tasks ran alternately."
    parts = [f"{method} {setup}", _format_commands(results.rows, by_name)]
    parts += [f"Raft by cluster size, invariant given, in CPU seconds on one core:\n\n{_format_sizes(by_name)}"]
    if results.missing:
        parts.append(f"mypyvy was not measured: {results.missing}.")
    else:
        title = "Comparison with mypyvy. Only `RaftElection` is the same model in both tools"
        parts.append(f"{title}:\n\n{_format_peers(results.rows, by_name)}")
    judged = [(goal.goal, goal.measured, "yes" if goal.holds else "**no**") for goal in results.goals]
    parts.append(markdown_table(("goal", "measured", "holds"), judged))
    return "\n".join(part if part.endswith("\n") else f"{part}\n" for part in parts)


def headline(results: Results) -> str:
    """Format the times to prove the built-in specs and to recheck a certificate."""
    wanted = [row for row in results.rows if row.table == "command" and row.task in HEADLINE]
    lines = [(format_task(row.task), row.answer, *_format_seconds(row)) for row in wanted]
    table = markdown_table(("task", "answer", "CPU s", "wall s"), lines)
    return f"{results.machine}.\n\n{table}"


def _format_commands(rows: Sequence[Row], by_name: RowIndex) -> str:
    """Format the times of whole commands, some followed by their separately measured phases."""
    lines: list[tuple[str, ...]] = []
    for row in rows:
        if row.table != "command" or row.task in (SAME_GIVEN, SAME_FROM_SCRATCH):
            continue  # these two appear in the comparison with mypyvy
        lines.append((format_task(row.task), row.engine, row.answer, str(row.runs), *_format_seconds(row)))
        lines += [(f"- {name}", "", "", "", f"{cpu:.3g}", "") for name, cpu in list_phase_times(row.task, by_name)]
    return markdown_table(("task", "command", "answer", "runs", "CPU s", "wall s"), lines)


def format_task(task: str) -> str:
    """Return the table label for a task, with its cluster sizes spelled out as numbers of nodes."""
    if task == START:
        return "startup"
    return f"{task.replace(', any', ' and any')} number of nodes" if task.endswith(" any") else task


def _format_seconds(row: Row) -> tuple[str, str]:
    return f"{row.figures['cpu']:.3g}", f"{row.figures['wall']:.3g}"


def list_phase_times(task: str, found: RowIndex) -> list[tuple[str, float]]:
    """Return the CPU seconds of a command's phases, or an empty list if they were not measured."""
    if task == GIVEN:
        parts = [found.get(("obligations", size)) for size in GIVEN_SIZES] + [found.get(("hypotheses", "any"))]
        available = [phase.figures for phase in parts if phase is not None]
        if len(available) < len(parts):
            return []
        return [
            ("query generation", sum(phase["texts"] for phase in available)),
            ("Z3", sum(phase["z3"] for phase in available)),
        ]
    if task == RECHECK:
        parts = [found.get(("cvc5", "any")), found.get(("checked", "any"))]
        if parts[0] is None or parts[1] is None:
            return []
        solver, checked = parts[0].figures, parts[1].figures
        return [
            ("query generation", solver["texts"]),
            ("cvc5", solver["cvc5"]),
            ("clause generation", checked["clausing"]),
            ("refutation checking", checked["checking"]),
        ]
    return []


def _format_sizes(by_name: RowIndex) -> str:
    titles = (
        "nodes",
        "goals",
        "query KiB",
        "generate s",
        "Z3 s",
        "goals refuted",
        "clauses",
        "steps",
        "translate s",
        "refute s",
        "check s",
    )
    lines = []
    for size in [size for table, size in by_name if table == "obligations"]:
        figures = by_name["obligations", size].figures
        proved = (
            f"{figures['goals']:.0f}",
            f"{figures['bytes'] / 1024:,.0f}",
            f"{figures['texts']:.3g}",
            f"{figures['z3']:.3g}",
        )
        refuted = by_name.get(("refutations", size))
        lines.append((size, *proved, *(_format_refutation(refuted.figures) if refuted is not None else ("-",) * 6)))
    return markdown_table(titles, lines)


def _format_refutation(figures: Mapping[str, float]) -> tuple[str, ...]:
    counts = (f"{figures[name]:,.0f}" for name in ("goals", "clauses", "steps"))
    return (*counts, *(f"{figures[name]:.3g}" for name in ("clausing", "refuting", "checking")))


OURS = {
    "ring, from scratch": f"ring{FROM_SCRATCH}",
    "lock service, from scratch": f"lock_service{FROM_SCRATCH}",
    "Raft, invariant given": GIVEN_ANY,
    SAME_GIVEN: SAME_GIVEN,
    SAME_FROM_SCRATCH: SAME_FROM_SCRATCH,
}
"""The Oneleader task that is shown next to each mypyvy task."""


def _format_peers(rows: Sequence[Row], by_name: RowIndex) -> str:
    paired: list[Row] = []
    for peer_row in rows:
        if peer_row.table == "peer":
            ours = by_name.get(("command", OURS.get(peer_row.task, "")))
            paired += [peer_row] if ours is None else [peer_row, ours]
    lines = [(format_task(row.task), row.engine, row.answer, str(row.runs), *_format_seconds(row)) for row in paired]
    return markdown_table(("task", "engine", "answer", "runs", "CPU s", "wall s"), lines)
