"""Compare the native explorer with SPIN and Rumur, and check its performance goals.

    python -m bench.checker.explorer [--terms 3 4] [--runs 5] [--peer-runs 5] [--rumur-terms 3 4]
        [--save bench/results/explorer.json] [--document] [--json]

All engines search Raft's election on three nodes (`tests/oracles/raft_election.elect`), whose state count is known
exactly. Their runs are interleaved, so that noise affects all of them. Oneleader runs with and without symmetry, and
with all other reductions off, so that the engines count the same states. The built-in spec and whole commands are timed
afterward. An unexpected state count is an error, and no times are reported in that case.
"""

import argparse
import json
import sys
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from functools import partial
from pathlib import Path

from bench.checker.peers import ORBITS, STATES, Order, PeerError, Symmetry, run_rumur, run_spin
from bench.checker.search import SearchError, Task, search
from bench.support.measure import Job, Measurement, describe_machine, measure_all, run_process
from bench.support.tables import document, markdown_table
from oneleader import __version__
from oneleader.modelcheck.analysis.reductions import ALL, SYMMETRY

ORACLE = "tests/oracles/raft_election.elect"
BUILTIN_SPEC = "spec/protocols/raft.elect"
COMMAND = "python -m bench.checker.explorer"

# State counts of the built-in spec with all reductions, by configuration and faults (None: the spec's own). The
# explorer's tests check that the reductions are sound; these counts pin their exact effect.
BUILTIN_STATES = {
    ("3 nodes, term <= 3", None): 4_186,
    ("5 nodes, term <= 2", None): 43_272,
    ("5 nodes, term <= 2", "crash"): 378_217,
}
# The oracle at 5 nodes and 2 terms with all reductions.
COMMAND_ROW, COMMAND_STATES = "5 nodes, term <= 2", 12_663

GOAL_ROW = "3 nodes, term <= 4"
"""The configuration for the speed and memory goals. Fixed costs dominate smaller searches."""


class StateCountError(Exception):
    """An engine reported an unexpected number of states."""


@dataclass(frozen=True)
class Goal:
    """A performance goal, the measured value and whether the goal is met."""

    goal: str
    measured: str
    holds: bool


@dataclass(frozen=True)
class Results:
    machine: str
    measurements: tuple[Measurement, ...]
    goals: tuple[Goal, ...]


def run_search(
    task: Task, expected: int, setting: str, environment: dict[str, str], model: str | None = None
) -> Measurement:
    """Measure one search by Oneleader.

    Raises:
        StateCountError: The search did not finish with `expected` states.
        SearchError: The child process failed.
    """
    result = search(task, environment)
    model = model or task.within
    if result.status != "exhausted" or result.states != expected:
        raise StateCountError(
            f"oneleader ({setting}; {model}): {result.status}, {result.states:,} states, not {expected:,}"
        )
    return Measurement(
        "oneleader", setting, __version__, model, result.states, result.cpu_seconds, result.wall_seconds, result.memory
    )


def run_command(arguments: Sequence[str], setting: str, environment: dict[str, str], states: int) -> Measurement:
    """Time a whole command, including Python's startup. `states` is the expected count, or 0 if there is none."""
    done = run_process([sys.executable, "-m", "oneleader", *arguments], environment=environment)
    if done.exit_status != 0:
        raise SearchError(f"oneleader {' '.join(arguments)}: status {done.exit_status}\n{done.output[-2000:]}")
    if states:
        actual = json.loads(done.output)["explorations"][0]["search"]["states"]
        if actual != states:
            raise StateCountError(f"oneleader {' '.join(arguments)}: {actual:,} states, not {states:,}")
    model = COMMAND_ROW if states else "none"
    return Measurement(
        "oneleader", setting, __version__, model, states, done.cpu_seconds, done.wall_seconds, done.memory
    )


def _run_cold(arguments: Sequence[str], setting: str, states: int) -> Measurement:
    with tempfile.TemporaryDirectory(prefix="oneleader-cold-") as cache:
        return run_command(arguments, setting, {"ONELEADER_CACHE": cache}, states)


def explorer_jobs(terms: int, environment: dict[str, str]) -> list[Callable[[], Measurement]]:
    """Return the jobs that search three nodes, with and without symmetry, on one and two threads."""
    jobs: list[Callable[[], Measurement]] = []
    for name, reductions, states in (("off", (), STATES[terms]), ("on", (SYMMETRY,), ORBITS[terms])):
        for threads in (1, 2):
            task = Task(ORACLE, f"3 nodes, term <= {terms}", reductions=reductions, threads=threads)
            jobs.append(partial(run_search, task, states, _setting(name, threads), environment))
    return jobs


def spin_jobs(terms: int) -> list[Callable[[], Measurement]]:
    orders: tuple[Order, ...] = ("depth", "breadth")
    return [partial(run_spin, terms, order) for order in orders]


def rumur_jobs(terms: int) -> list[Callable[[], Measurement]]:
    symmetries: tuple[Symmetry, ...] = ("off", "exhaustive")
    return [partial(run_rumur, terms, symmetry) for symmetry in symmetries]


def _setting(symmetry: str, threads: int) -> str:
    return f"symmetry {symmetry}, {threads} thread{'' if threads == 1 else 's'}"


def builtin_spec_jobs(environment: dict[str, str]) -> list[Callable[[], Measurement]]:
    """Return the jobs that search the built-in spec with all reductions on two threads."""
    jobs: list[Callable[[], Measurement]] = []
    for (row, faults), states in BUILTIN_STATES.items():
        task = Task(BUILTIN_SPEC, row, faults, tuple(sorted(ALL)), threads=2)
        model = f"{row}, {f'faults {faults}' if faults else 'its own faults'}"
        jobs.append(partial(run_search, task, states, "raft.elect, all reductions, 2 threads", environment, model))
    return jobs


def command_jobs(environment: dict[str, str]) -> list[Callable[[], Measurement]]:
    """Return the jobs that time whole commands. The warm one reuses a previously compiled model."""
    check = ("check", ORACLE, "--within", COMMAND_ROW, "--without", "flooding", "--json")
    return [
        partial(_run_cold, check, "oneleader check, cold", COMMAND_STATES),
        partial(run_command, check, "oneleader check, warm", environment, COMMAND_STATES),
        partial(run_command, ("--help",), "oneleader --help", environment, 0),
    ]


def run(terms: Sequence[int], runs: int, peer_runs: int, rumur_terms: Sequence[int], peers: bool) -> Results:
    """Run all measurements. SPIN and Rumur may get fewer runs, and Rumur fewer terms.

    Raises PeerError, StateCountError or SearchError if a measurement fails.
    """
    with tempfile.TemporaryDirectory(prefix="oneleader-bench-") as cache:
        environment = {"ONELEADER_CACHE": cache}
        command_jobs(environment)[1]()  # fills the cache for the warm command
        jobs: list[Job] = []
        for number in terms:
            jobs += [Job(measure, runs) for measure in explorer_jobs(number, environment)]
            if peers:
                slow = [*spin_jobs(number), *(rumur_jobs(number) if number in rumur_terms else ())]
                jobs += [Job(measure, peer_runs) for measure in slow]
        jobs += [Job(measure, runs) for measure in (*builtin_spec_jobs(environment), *command_jobs(environment))]
        measured = tuple(measure_all(jobs))
    return Results(describe_machine(), measured, evaluate_goals(measured))


# Goals ----------------------------------------------------------------------------------------------------------------


def evaluate_goals(measured: Sequence[Measurement]) -> tuple[Goal, ...]:
    """Evaluate the goals for which there are measurements."""
    by_key = {(measurement.engine, measurement.setting, measurement.model): measurement for measurement in measured}
    verdicts = _oracle_goals(GOAL_ROW, by_key) if ("oneleader", _setting("off", 1), GOAL_ROW) in by_key else []
    verdicts += _peer_goals(by_key)
    for measurement in measured:
        if measurement.setting.startswith("raft.elect"):
            limit = 60 if measurement.model.startswith("5") else 5
            enough = measurement.wall_seconds < limit and measurement.memory < 8 << 30
            shown = f"{measurement.wall_seconds:.2f} s, {measurement.memory / 2**20:,.0f} MiB"
            verdicts.append(Goal(f"raft.elect, {measurement.model}: under {limit} s and 8 GiB", shown, enough))
    for setting, seconds in (("oneleader check, cold", 4.0), ("oneleader check, warm", 1.0), ("oneleader --help", 0.2)):
        for measurement in measured:
            if measurement.setting == setting:
                verdicts.append(
                    _time_limit_goal(f"{setting}: under {seconds:g} s in all", measurement.wall_seconds, seconds)
                )
    return tuple(verdicts)


def _oracle_goals(row: str, by_key: dict[tuple[str, str, str], Measurement]) -> list[Goal]:
    verdicts = []
    for symmetry, counted in (("off", "states"), ("on", "orbits")):
        one_thread, two_threads = (by_key["oneleader", _setting(symmetry, threads), row] for threads in (1, 2))
        title = f"{row}, symmetry {symmetry}"
        rate = one_thread.states / one_thread.cpu_seconds / 1e6
        verdicts.append(_at_least_goal(f"{title}: 2 million {counted} per CPU second", rate, 2, " million"))
        speedup = one_thread.wall_seconds / two_threads.wall_seconds
        verdicts.append(_at_least_goal(f"{title}: 2 threads 1.6 times as fast in wall time", speedup, 1.6, " times"))
        size = one_thread.memory / one_thread.states
        verdicts.append(Goal(f"{title}: at most 32 bytes per state", f"{size:.1f} bytes", size <= 32))
    return verdicts


def _peer_goals(by_key: dict[tuple[str, str, str], Measurement]) -> list[Goal]:
    """Evaluate each comparison on the largest instance that both engines ran."""
    verdicts = []
    rows = sorted({row for _, _, row in by_key}, reverse=True)
    for symmetry, rumurs in (("off", "off"), ("on", "exhaustive")):
        pairs = [(row, by_key.get(("rumur", f"symmetry {rumurs}", row))) for row in rows]
        for row, rumur in [(row, rumur) for row, rumur in pairs if rumur is not None][:1]:
            ratio = rumur.cpu_seconds / by_key["oneleader", _setting(symmetry, 1), row].cpu_seconds
            verdicts.append(
                _at_least_goal(f"{row}, symmetry {symmetry}: 30 times as fast as Rumur", ratio, 30, " times")
            )
    for row in [row for row in rows if ("spin", "depth first", row) in by_key][:1]:
        orders = [by_key["spin", f"{order} first", row] for order in ("depth", "breadth")]
        fastest = min(orders, key=lambda measurement: measurement.cpu_seconds)
        ratio = fastest.cpu_seconds / by_key["oneleader", _setting("off", 1), row].cpu_seconds
        verdicts.append(_at_least_goal(f"{row}: 5 times as fast as SPIN ({fastest.setting})", ratio, 5, " times"))
    return verdicts


def _at_least_goal(goal: str, measured: float, wanted: float, unit: str) -> Goal:
    return Goal(goal, f"{measured:.2f}{unit}", measured >= wanted)


def _time_limit_goal(goal: str, seconds: float, limit: float) -> Goal:
    return Goal(goal, f"{seconds:.2f} s", seconds < limit)


# Output ---------------------------------------------------------------------------------------------------------------


def shown(results: Results) -> str:
    """Format all measurements and goals as Markdown."""
    measurements = markdown_table(
        (
            "model",
            "engine",
            "runs",
            "states",
            "CPU s",
            "wall s",
            "states per CPU s",
            "bytes per state",
            "relative CPU time",
        ),
        _format_rows(results),
    )
    judged = markdown_table(
        ("goal", "measured", "holds"),
        [(goal.goal, goal.measured, "yes" if goal.holds else "**no**") for goal in results.goals],
    )
    method = "Each figure is the median of the listed number of runs. The engines ran alternately."
    return f"{method} {results.machine}.\n\n{measurements}\n{judged}"


def headline(results: Results) -> str:
    """Return the table that compares one thread of each checker on the largest instance."""
    rows = [row for row in _format_rows(results) if row[0] == GOAL_ROW]
    rows = [row for row in rows if "2 threads" not in row[1] and "symmetry on" not in row[1]]
    titles = ("engine", "states", "CPU s", "bytes per state", "relative CPU time")
    table = markdown_table(titles, [(row[1], *row[3:5], *row[7:]) for row in rows])
    return f"{results.machine}.\n\n{table}"


def _format_rows(results: Results) -> list[tuple[str, ...]]:
    alone = [
        measurement
        for measurement in results.measurements
        if measurement.setting in (_setting("off", 1), _setting("on", 1))
    ]
    base = {(measurement.model, _uses_symmetry(measurement)): measurement for measurement in alone}
    return [_format_row(measurement, base) for measurement in results.measurements]


def _uses_symmetry(measurement: Measurement) -> bool:
    return "symmetry on" in measurement.setting or "exhaustive" in measurement.setting


def _format_row(measurement: Measurement, base: dict[tuple[str, bool], Measurement]) -> tuple[str, ...]:
    name = (
        measurement.setting
        if measurement.setting.startswith("oneleader")
        else f"{measurement.engine} {measurement.version}, {measurement.setting}"
    )
    figures = [
        str(measurement.runs),
        f"{measurement.states:,}" if measurement.states else "",
        f"{measurement.cpu_seconds:.3g}",
        f"{measurement.wall_seconds:.3g}",
    ]
    if not measurement.states or measurement.setting.startswith("oneleader"):
        return (measurement.model, name, *figures, "", "", "")
    ours = base.get((measurement.model, _uses_symmetry(measurement)))
    ratio = f"{measurement.cpu_seconds / ours.cpu_seconds:.3g}" if ours is not None else ""
    rate, size = (
        f"{measurement.states / measurement.cpu_seconds:,.0f}",
        f"{measurement.memory / measurement.states:.1f}",
    )
    return (measurement.model, name, *figures, rate, size, ratio)


def results_from(text: str) -> Results:
    """Parse results that were saved as JSON."""
    data = json.loads(text)
    measured = tuple(Measurement(**measurement) for measurement in data["measurements"])
    return Results(data["machine"], measured, evaluate_goals(measured))


def main(arguments: Sequence[str] | None = None) -> int:
    """Run the benchmark and print the results. Return 1 if a goal is missed, or 2 if a measurement failed."""
    parser = argparse.ArgumentParser(prog=COMMAND, description=(__doc__ or "").partition("\n")[0])
    parser.add_argument("--terms", type=int, nargs="+", choices=sorted(STATES), default=[3, 4])
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--peer-runs", type=int, help="runs of SPIN and Rumur; default: same as --runs")
    parser.add_argument(
        "--rumur-terms", type=int, nargs="+", help="term bounds for Rumur, the slowest engine; default: same as --terms"
    )
    parser.add_argument("--json", action="store_true", help="print JSON instead of tables")
    parser.add_argument("--without-peers", action="store_true", help="skip SPIN and Rumur")
    parser.add_argument("--save", type=Path, metavar="FILE", help="save the results as JSON")
    parser.add_argument("--shown", type=Path, metavar="FILE", help="show saved results without measuring")
    parser.add_argument("--document", action="store_true", help="write the tables to bench/results and docs")
    options = parser.parse_args(arguments)
    try:
        if options.shown is not None:
            results = results_from(options.shown.read_text(encoding="utf-8"))
        else:
            peer_runs, rumur_terms = options.peer_runs or options.runs, options.rumur_terms or options.terms
            results = run(options.terms, options.runs, peer_runs, rumur_terms, not options.without_peers)
    except (PeerError, StateCountError, SearchError) as problem:
        print(problem, file=sys.stderr)
        return 2
    as_json = json.dumps(asdict(results), indent=2)
    if options.save is not None:
        options.save.write_text(as_json + "\n", encoding="utf-8")
    if options.document:
        document(COMMAND, shown(results), headline(results))
    print(as_json if options.json else shown(results))
    return 0 if all(goal.holds for goal in results.goals) else 1


if __name__ == "__main__":
    sys.exit(main())
