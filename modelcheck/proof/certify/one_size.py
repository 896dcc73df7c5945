"""One size of a certificate: its obligations follow from the spec, another solver confirms them, and our own checker
confirms its refutations."""

from __future__ import annotations

import hashlib
import time
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import repeat
from pathlib import Path

from oneleader.modelcheck.proof.certify.certificate import digest, propositional
from oneleader.modelcheck.proof.certify.cnf import clauses_of
from oneleader.modelcheck.proof.certify.drup import ProofError, check_refutation, read_drup, write_dimacs
from oneleader.modelcheck.proof.certify.manifest import ClaimedSize, Group
from oneleader.modelcheck.proof.discharge import File, files_of
from oneleader.modelcheck.proof.encode.obligations import Obligation
from oneleader.modelcheck.proof.encode.setting import Setting, Unprovable
from oneleader.modelcheck.proof.parallel import forked, workers
from oneleader.modelcheck.proof.solvers import UNSAT, cvc5_answers, cvc5_proofs, cvc5_version
from oneleader.modelcheck.resuming.pieces import each_kept
from oneleader.spec.protocol import Protocol
from oneleader.spec.text_file import NoText, read_text

Answers = list[tuple[str, bytes]]
"""Of each goal of an obligation, the answer and a proof, if one was asked for."""


@dataclass(frozen=True)
class Solving:
    """How cvc5 is asked: so many seconds for each goal, in so many processes at once. Its own proofs are written into
    a folder, if there is one."""

    seconds: float
    processes: int
    proofs: Path | None = None


@dataclass(frozen=True)
class Checked:
    """What came of one size: the reasons not to believe it, what the solver could not decide, and how much was checked.
    `confirmed` are the obligations of which every goal is shown."""

    description: str
    wrong: tuple[str, ...]
    open: tuple[str, ...] = ()
    obligations: int = 0
    confirmed: int = 0
    goals: int = 0
    refutations: int = 0
    solver_seconds: float = 0.0
    refutation_seconds: float = 0.0


def check_size(
    folder: Path, group: Group, size: ClaimedSize, whole: Protocol, files: Iterable[str], solving: Solving
) -> Checked:
    """Checks one size. `whole` is the spec with the invariant, `files` are those that the manifest names. Raises
    NoSolver, OSError."""
    name, setting = f"{group.under}{size.size}", group.setting(whole, size.size)
    listed = [path.removeprefix(f"{name}/") for path in files if path.startswith(f"{name}/")]
    checked = _checked(folder, group, size, setting, listed, solving)
    if checked.wrong and setting.carries_sets:
        first = _checked(folder, group, size, replace(setting, matches_messages=False), listed, solving)
        return checked if first.wrong else first
    return checked


def _checked(
    folder: Path, group: Group, size: ClaimedSize, setting: Setting, listed: Sequence[str], solving: Solving
) -> Checked:
    name = f"{group.under}{size.size}"
    try:
        rebuilt = files_of(setting, group.told.invariant, size.uses)
    except Unprovable as problem:
        return Checked(size.description, (f"{name}: the spec's obligations cannot be built: {problem}",))
    other = [*_other_obligations(folder, name, listed, size, rebuilt)]
    began = time.monotonic()
    answers = _answers(name, rebuilt, solving)
    answered = time.monotonic()
    refuted = _refutations(folder / name, listed, group, size, setting)
    return Checked(
        description=size.description,
        wrong=(*other, *_not_holding(name, rebuilt, answers), *(f"{name}{problem}" for problem in refuted.wrong)),
        open=tuple(_undecided(name, rebuilt, answers)),
        obligations=len(rebuilt),
        confirmed=sum(all(answer == UNSAT for answer, _ in found) for found in answers),
        goals=sum(len(one.goals) for one in rebuilt),
        refutations=refuted.checked,
        solver_seconds=answered - began,
        refutation_seconds=time.monotonic() - answered,
    )


# Obligations ---------------------------------------------------------------------------------------------------------


def _other_obligations(
    folder: Path, name: str, listed: Sequence[str], size: ClaimedSize, rebuilt: Sequence[File]
) -> Iterator[str]:
    """In what the obligations of the certificate are not those that follow from the spec."""
    follows = {f"{one.name}.smt2": one.text for one in rebuilt}
    there = {path for path in listed if path.endswith(".smt2")}
    yield from (f"{name}/{path}: the obligation is missing" for path in sorted(set(follows) - there))
    yield from (f"{name}/{path} is no obligation of this spec" for path in sorted(there - set(follows)))
    if [(one.name, tuple(goal.name for goal in one.goals)) for one in size.obligations] != [
        (one.name, one.goals) for one in rebuilt
    ]:
        yield f"{name}: the manifest lists other obligations than the spec has"
    for path in sorted(there & set(follows)):
        if _text(folder / name / path) != follows[path]:
            yield f"{name}/{path} is not the obligation that follows from the spec"


def _text(path: Path) -> str:
    try:
        return read_text(path)
    except (OSError, NoText):
        return ""


def _digest_of(path: Path) -> str:
    """Of its very bytes; empty where there are none to be had."""
    try:
        with path.open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()
    except OSError:
        return ""


def _answers(name: str, rebuilt: Sequence[File], solving: Solving) -> list[Answers]:
    """What cvc5 says of obligations. The texts rebuilt are what is asked: whatever the folder holds, these are the
    obligations."""
    ask = _without_proofs if solving.proofs is None else cvc5_proofs
    about, texts = (cvc5_version(), solving.proofs is None), [one.text for one in rebuilt]
    with workers(solving.processes) as pool:
        found = list(each_kept(about, texts, lambda left: pool.map(ask, left, repeat(solving.seconds)), _is_decided))
    if solving.proofs is not None:
        _keep(solving.proofs / name, rebuilt, found)
    return found


def _is_decided(answers: Answers) -> bool:
    return all(answer in (UNSAT, "sat") for answer, _ in answers)


def _without_proofs(text: str, seconds: float) -> Answers:
    return [(answer, b"") for answer in cvc5_answers(text, seconds)]


def _keep(folder: Path, rebuilt: Sequence[File], found: Sequence[Answers]) -> None:
    """Writes the solver's proofs, a file for each goal."""
    folder.mkdir(parents=True, exist_ok=True)
    for one, answers in zip(rebuilt, found, strict=True):
        for goal, (_, proof) in zip(one.goals, answers, strict=True):
            if proof:
                (folder / f"{one.name}.{goal}.cpc").write_bytes(proof)


def _not_holding(name: str, rebuilt: Sequence[File], found: Sequence[Answers]) -> Iterator[str]:
    for one, goal, answer in _goals(rebuilt, found):
        if answer == "sat":
            yield f"{name}/{one}: cvc5 says that {goal} does not hold"


def _undecided(name: str, rebuilt: Sequence[File], found: Sequence[Answers]) -> Iterator[str]:
    for one, goal, answer in _goals(rebuilt, found):
        if answer not in ("sat", UNSAT):
            yield f"{name}/{one}: cvc5 says {answer} of {goal}"


def _goals(rebuilt: Sequence[File], found: Sequence[Answers]) -> Iterator[tuple[str, str, str]]:
    """Each obligation's name with each of its goals, and the answer."""
    for one, answers in zip(rebuilt, found, strict=True):
        for goal, (answer, _) in zip(one.goals, answers, strict=True):
            yield one.name, goal, answer


# Refutations ---------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class _Refuted:
    """How many refutations are right, and what is wrong: of which, and why."""

    checked: int
    wrong: tuple[str, ...]


def _refutations(folder: Path, listed: Sequence[str], group: Group, size: ClaimedSize, setting: Setting) -> _Refuted:
    """Checks the propositional refutations of one size against clauses that are built anew."""
    known = {goal: (title, one) for goal, title, one in propositional(setting, group.told.invariant, size.uses)}
    expected = size.refuted_propositionally
    there = {path.removesuffix(".drup") for path in listed if path.endswith(".drup")}
    wrong = [] if there == set(expected) else [": the refutations are not those that the manifest lists"]
    missing = sorted(set(known) - set(expected) - set(size.not_propositional))
    wrong += [f"/{one}: neither refuted propositionally nor left out with a reason" for one in missing]
    wrong += [f"/{one}.drup refutes no goal of this spec" for one in sorted(set(expected) - set(known))]
    checked = sorted(set(expected) & set(known))

    def check_one(claimed: tuple[str, str, str]) -> list[str]:
        goal, clauses, _ = claimed
        return list(_wrong_refutation(folder / f"{goal}.drup", setting, *known[goal], clauses))

    claims = [(goal, expected[goal], _digest_of(folder / f"{goal}.drup")) for goal in checked]
    about = "a refutation is checked", setting, group.told.invariant, size.uses
    found = forked(check_one, claims, about, lambda problems: not problems)
    wrong += [f"/{goal}{problem}" for goal, problems in zip(checked, found, strict=True) for problem in problems]
    return _Refuted(sum(not problems for problems in found), tuple(wrong))


def _wrong_refutation(path: Path, setting: Setting, title: str, goal: Obligation, expected: str) -> Iterator[str]:
    """What is wrong with one refutation."""
    try:
        clauses, meaning = clauses_of(setting, goal)
        if digest(write_dimacs(clauses, (title, *meaning)).encode()) != expected:
            yield ": its clauses are not those that were refuted"
        check_refutation(clauses, read_drup(path.read_text(encoding="ascii")))
    except (ProofError, Unprovable, OSError, UnicodeDecodeError) as problem:
        yield f".drup is no refutation: {problem}"
