"""Measure each phase of a proof separately, in its own single-threaded process.

python -m bench.prover.proof_parts '{"part": "obligations", "certificate": "build/certificate", "size": "5"}'

The commands run all phases at once in two processes, so the cost of a phase is visible only in isolation. Every phase
starts from a certificate, which contains the invariant and the hypotheses that each goal needs.
"""

import json
import os
import sys
import time
from collections.abc import Callable, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

from bench.support.measure import run_process
from oneleader.modelcheck.proof.search.drup.refutations import refute
from oneleader.modelcheck.proof.trusted.certificate.drup import check_refutation, read_drup, write_dimacs, write_drup
from oneleader.modelcheck.proof.trusted.certificate.layout import MANIFEST, digest, iter_propositional_goals
from oneleader.modelcheck.proof.trusted.encode.grounding.cnf import obligation_to_cnf
from oneleader.modelcheck.proof.trusted.encode.obligations import render_obligation
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.scope import ANY, make_untimed_setting
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, cvc5_answers, cvc5_version, z3_answers, z3_version
from oneleader.modelcheck.proof.trusted.solving.size_problem import build_size_obligations, render_obligation_files
from oneleader.spec.typechecking.typecheck import load

type Figures = dict[str, float]
"""CPU seconds and counts, by name."""

type Uses = dict[str, dict[str, tuple[str, ...]]]
"""The hypotheses that suffice for each goal, by obligation and goal."""

Z3_SECONDS, CVC5_SECONDS = 10.0, 30.0
"""The time limit per query, as in the commands."""


class PartError(Exception):
    """A phase did not finish or did not discharge its goals, so it has no measurement."""


@dataclass(frozen=True)
class Part:
    """A phase to measure. `part` is a key of PARTS. Phases that cover all sizes ignore `size`."""

    part: str
    certificate: str
    size: str = ANY


def measure_part(part: Part, seconds: float | None = None) -> Figures:
    """Measure a phase in a child process. Raises PartError if it fails."""
    command = [sys.executable, "-m", "bench.prover.proof_parts", json.dumps(asdict(part))]
    done = run_process(command, seconds=seconds)
    if done.exit_status != 0:
        raise PartError(f"{part.part}, {part.size}: status {done.exit_status}\n{done.output[-2000:]}")
    figures: Figures = json.loads(done.output)
    return figures


def _read_cpu_seconds() -> float:
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


class Stopwatch:
    """Accumulates the CPU seconds of this process and its children by activity."""

    def __init__(self) -> None:
        self.figures: Figures = {}
        self._last = _read_cpu_seconds()

    def lap(self, name: str | None) -> None:
        """Attribute the time since the last lap to `name`, or discard it if `name` is None."""
        now = _read_cpu_seconds()
        if name is not None:
            self.count(name, now - self._last)
        self._last = now

    def count(self, name: str, more: float) -> None:
        self.figures[name] = self.figures.get(name, 0) + more


@dataclass(frozen=True)
class CertificateClaims:
    """The contents of a certificate that the phases need."""

    whole: Mapping[str, Any]
    invariant: tuple[str, ...]
    settings: Callable[[str], Setting]

    def uses(self, size: str) -> Uses:
        """Return the hypotheses that each goal needs at a size.

        If the certificate lacks that size, those of its other sizes are used, as the command does when it moves to the
        next size.
        """
        entries = [entry for entry in self.whole["sizes"] if entry["size"] == size] or self.whole["sizes"]
        merged: Uses = {}
        for entry in entries:
            for obligation in entry["obligations"]:
                needed = {goal["name"]: tuple(goal["uses"]) for goal in obligation["goals"] if "uses" in goal}
                merged[obligation["name"]] = {**needed, **merged.get(obligation["name"], {})}
        return merged


def load_claims(folder: Path) -> CertificateClaims:
    whole = json.loads((folder / MANIFEST).read_text(encoding="utf-8"))
    protocol, _ = load(folder / "proof.elect")

    def setting(size: str) -> Setting:
        return make_untimed_setting(protocol, None if size == ANY else int(size))

    return CertificateClaims(whole, tuple(whole["invariant"]), setting)


# Parts ----------------------------------------------------------------------------------------------------------------


def obligations(part: Part) -> Figures:
    """Time generating the SMT-LIB text and running Z3 for one size, given the hypotheses that each goal needs."""
    z3_version()  # load Z3 before the timing starts
    claimed = load_claims(Path(part.certificate))
    setting, uses = claimed.settings(part.size), claimed.uses(part.size)
    watch = Stopwatch()
    files = render_obligation_files(setting, claimed.invariant, uses)
    watch.lap("texts")
    for file in files:
        answers = [answer for answer, _ in z3_answers(file.text, Z3_SECONDS)]
        _require_unsat(answers, len(file.goals), f"{part.size}/{file.name}")
    watch.lap("z3")
    watch.count("obligations", len(files))
    watch.count("goals", sum(len(file.goals) for file in files))
    watch.count("bytes", sum(len(file.text) for file in files))
    return watch.figures


def hypotheses(part: Part) -> Figures:
    """Time proving each goal of one size from all hypotheses, with unsat cores."""
    z3_version()
    claimed = load_claims(Path(part.certificate))
    setting = claimed.settings(part.size)
    watch = Stopwatch()
    cache: dict[object, str] = {}
    every = build_size_obligations(setting, claimed.invariant)
    texts = [render_obligation(setting, obligation, {}, cache, cores=True) for obligation in every]
    watch.lap("texts")
    for obligation, text in zip(every, texts, strict=True):
        _require_unsat(
            [answer for answer, _ in z3_answers(text, Z3_SECONDS)],
            len(obligation.goals),
            f"{part.size}/{obligation.name}",
        )
    watch.lap("z3")
    return watch.figures


def refutations(part: Part) -> Figures:
    """Time converting each goal of one size to CNF, refuting it and checking the refutation."""
    claimed = load_claims(Path(part.certificate))
    setting, uses = claimed.settings(part.size), claimed.uses(part.size)
    refute([(1,), (-1,)])  # loads the SAT solver
    watch = Stopwatch()
    every = tuple(iter_propositional_goals(setting, claimed.invariant, uses))
    watch.lap("clausing")
    for name, _, goal in every:
        clauses, _ = obligation_to_cnf(setting, goal)
        watch.lap("clausing")
        steps = refute(clauses)
        if steps is None:
            raise PartError(f"{part.size}/{name}: the clauses are satisfiable")
        text = write_drup(steps)
        watch.lap("refuting")
        check_refutation(clauses, read_drup(text))
        watch.lap("checking")
        watch.count("clauses", len(clauses))
        watch.count("steps", len(steps))
    watch.count("goals", len(every))
    return watch.figures


def cvc5(part: Part) -> Figures:
    """Time cvc5 on the obligations of all sizes, as `recheck` runs it."""
    cvc5_version()
    claimed = load_claims(Path(part.certificate))
    watch = Stopwatch()
    for size in [str(entry["size"]) for entry in claimed.whole["sizes"]]:
        files = render_obligation_files(claimed.settings(size), claimed.invariant, claimed.uses(size))
        watch.lap("texts")
        for file in files:
            _require_unsat(cvc5_answers(file.text, CVC5_SECONDS), len(file.goals), f"{size}/{file.name}")
        watch.lap("cvc5")
        watch.count("goals", sum(len(file.goals) for file in files))
    return watch.figures


def checked(part: Part) -> Figures:
    """Time the check of a certificate's refutations: regenerate and compare the clauses, then check each step."""
    folder = Path(part.certificate)
    claimed = load_claims(folder)
    watch = Stopwatch()
    for entry in claimed.whole["sizes"]:
        size = str(entry["size"])
        setting = claimed.settings(size)
        for name, title, goal in iter_propositional_goals(setting, claimed.invariant, claimed.uses(size)):
            if name not in entry["refuted_propositionally"]:
                continue
            clauses, meaning = obligation_to_cnf(setting, goal)
            if digest(write_dimacs(clauses, (title, *meaning)).encode()) != entry["refuted_propositionally"][name]:
                raise PartError(f"{size}/{name}: the clauses differ from the certificate's")
            watch.lap("clausing")
            check_refutation(clauses, read_drup((folder / size / f"{name}.drup").read_text(encoding="ascii")))
            watch.lap("checking")
            watch.count("goals", 1)
    return watch.figures


def _require_unsat(answers: list[str], count: int, name: str) -> None:
    """Raise PartError unless all `count` queries are unsatisfiable."""
    if answers != [UNSAT] * count:
        raise PartError(f"{name}: {', '.join(answers)}; expected {count} proved goals")


PARTS: dict[str, Callable[[Part], Figures]] = {
    function.__name__: function for function in (obligations, hypotheses, refutations, cvc5, checked)
}


def main() -> None:
    """Run the phase that the JSON argument describes, and print its figures as JSON."""
    part = Part(**json.loads(sys.argv[1]))
    print(json.dumps(PARTS[part.part](part)))


if __name__ == "__main__":
    main()
