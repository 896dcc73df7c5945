"""Run a benchmark at a tiny size.

    python -m tests.bench.tiny NAME DIRECTORY [ARGUMENT ...]

The benchmark's own `main` runs, with small arguments and with its size constants replaced. The figures are
meaningless. Output files go into DIRECTORY.
"""

import shlex
import sys
from collections.abc import Mapping, Sequence
from contextlib import nullcontext
from dataclasses import dataclass, field
from importlib import import_module
from pathlib import Path
from unittest.mock import patch

from bench.checker.search import Task
from bench.nodes.advice import Environment
from bench.nodes.members import Timers
from bench.prover import proofs
from bench.simulator import intervals

SAVED = "saved.json"
SMALL_SEARCH = Task("tests/oracles/raft_election.elect", "3 nodes, term <= 3", reductions=())
TINY_SPEC = "tests/bench/tiny.elect"


@dataclass(frozen=True)
class TinyRun:
    """The smallest useful run of one benchmark.

    Attributes:
        arguments: The command line. `{directory}` is filled in.
        constants: Replacements for attributes of the benchmark's module.
        has_goals: Whether exit status 1 only means that a performance goal was missed.
        saves: Whether the benchmark has `--save FILE` and `--shown FILE`.
        expected_output: Text that must be printed, for a benchmark that exits with 0 even if its command fails.
    """

    arguments: str = ""
    constants: Mapping[str, object] = field(default_factory=dict)
    has_goals: bool = False
    saves: bool = True
    expected_output: str = ""


RUNS = {
    "checker.answers": TinyRun(
        f"{TINY_SPEC} --limit 600 --disable proof", has_goals=True, expected_output="proof | holds"
    ),
    # CPU time is read in ticks of 10 ms, so the search must not be much smaller.
    "checker.cluster": TinyRun(
        "", {"MODELS": {"tiny": SMALL_SEARCH}, "WORKERS": (1, 2), "LARGE": 1 << 20}, has_goals=True
    ),
    "checker.counterexamples": TinyRun(
        "--limit 600",
        {"SPECS": (Path("spec/broken/half_is_enough.elect"),)},
        has_goals=True,
        saves=False,
        expected_output="| yes |",
    ),
    "checker.tables": TinyRun(
        "half_is_enough --other . --commands check", has_goals=True, saves=False, expected_output=" 0 weaker"
    ),
    "checker.disk": TinyRun("--folder {directory}", {"MODELS": {"tiny": SMALL_SEARCH}, "TIMES": 2}, has_goals=True),
    "checker.explorer": TinyRun("--terms 2 --runs 1 --without-peers", has_goals=True),
    "checker.logs": TinyRun("--events 1", saves=False, has_goals=True),
    "checker.peers": TinyRun("--terms 2 --runs 1 --engine spin", saves=False),
    "checker.reduction": TinyRun("", {"ROWS": {"raft": ("raft", "2 nodes, term <= 1")}}),
    "checker.search_floor": TinyRun("--terms 2 --runs 1", saves=False, expected_output="the whole search"),
    "checker.traces": TinyRun("--rounds 1", saves=False, has_goals=True),
    "jobs": TinyRun("", {"JOBS": {"Show the spec": ("show",)}}, expected_output="`show`"),
    "lease_ratio": TinyRun("--renew 2 --retry 1 --delay 1 --tick 1 --drift 0", saves=False),
    "nodes.advice": TinyRun(
        "--pauses 1 --failovers 1", {"ENVIRONMENTS": (Environment(3, 2, 50),)}, has_goals=True, saves=False
    ),
    "nodes.review": TinyRun("--pauses 1 --failovers 1 --search-time 1", has_goals=True, saves=False),
    "nodes.applications": TinyRun(
        "--example consumer --rounds 1", has_goals=True, saves=False, expected_output="records"
    ),
    "nodes.broken_links": TinyRun("--system raft --fault 'one link cut'", {"HOLDS": 0.2, "SETTLES": 0.1, "HEALS": 0.1}),
    "nodes.failover": TinyRun(
        "--trials 1 --nodes 3 --flaps 1 --flap-seconds 0.3 --without-etcd",
        {"SETUPS": ((Timers(150, 300, 50), ""),)},
        has_goals=True,
    ),
    "nodes.handover": TinyRun(
        "--trials 1 --probes 1", has_goals=True, saves=False, expected_output="acts as the leader"
    ),
    "nodes.inputs": TinyRun("--seconds 1 --trials 1 --sync-ms 1", has_goals=True, saves=False, expected_output="Ratio"),
    "nodes.locks": TinyRun("--rounds 1 --operations 2 --locks 2", {"HOLD_SECONDS": 0.1}, has_goals=True),
    "nodes.planned_handovers": TinyRun("--trials 1", has_goals=True, saves=False, expected_output="One heir"),
    "nodes.preferred": TinyRun(
        "--trials 1 --failing-seconds 1",
        {"FREEZES": 1, "STEADY_SECONDS": 0.5},
        has_goals=True,
        saves=False,
        expected_output="Changes of leader",
    ),
    "nodes.register": TinyRun("--nodes 3 --writes 5 --runs 1", has_goals=True),
    "nodes.register_faults": TinyRun("--faults 1", saves=False, expected_output="Linearizable"),
    "nodes.slow_disks": TinyRun("--trials 1 --sync-ms 1 --without-etcd", expected_output="oneleader"),
    "prover.ablation": TinyRun("IC3 --seconds 2", expected_output="Proved without this one"),
    "prover.ported": TinyRun("two_phase_commit", expected_output="any number"),
    "prover.proofs": TinyRun(
        "--runs 1",
        {
            "RAFT": TINY_SPEC,
            "WITH_INVARIANT": TINY_SPEC,
            "OTHERS": (),
            "BROKEN": {"half_is_enough": proofs.BROKEN["half_is_enough"]},
            "SIZES": ("3",),
            "REFUTED": ("3",),
        },
        has_goals=True,
    ),
    "simulator.intervals": TinyRun("--parts 2 --jobs 1", {"SETTINGS": intervals.SETTINGS[:1]}, saves=False),
    "soundness.encoding_check": TinyRun("ring_axiom_does_not_wrap", expected_output="1 of 1"),
    "soundness.mistakes": TinyRun("tiny", {"SPECS": Path(TINY_SPEC).parent}),
    "soundness.regressions": TinyRun("murphi_drops_conjuncts", expected_output="test_murphi_text.py"),
    "soundness.source_check": TinyRun(
        "loop_depends_on_order",
        {"list_builtin_specs": dict, "COMPOUND_SEEDS": ()},
        expected_output=f"| {'Faults caught on some spec':48} |     1 |",
    ),
    "soundness.source_check_cost": TinyRun("--runs 1", {"SPECS": ("raft",)}, saves=False),
    "soundness.verdict_checks": TinyRun("nat_too_narrow", expected_output="1 of 1"),
}


def run_tiny(name: str, directory: Path, extra_arguments: Sequence[str] = ()) -> int:
    """Run one benchmark in this process and return its exit status."""
    run, module = RUNS[name], import_module(f"bench.{name}")
    arguments = [word.format(directory=directory) for word in shlex.split(run.arguments)]
    arguments += ["--save", str(directory / SAVED)] if run.saves else []
    # patch.multiple rejects a name that the module no longer has, which would otherwise run at full size.
    with patch.multiple(module, **run.constants) if run.constants else nullcontext():
        sys.argv = [f"bench.{name}", *arguments, *extra_arguments]
        return module.main() or 0


if __name__ == "__main__":
    sys.exit(run_tiny(sys.argv[1], Path(sys.argv[2]), sys.argv[3:]))
