"""Verify one cluster size of a certificate.

The verdict always depends on obligations that are rebuilt from the stored spec and invariant, and proved by cvc5. The
stored obligations and refutations are compared with the rebuilt ones as well. They must be identical if this build
wrote the certificate. If another build wrote it, a difference only means that the encoder has changed."""

import hashlib
import re
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import repeat
from pathlib import Path
from typing import NamedTuple

from oneleader.build_id import is_this_build
from oneleader.modelcheck.base.executor import portable_pool
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.trusted.accounting.outline import reject_omissions
from oneleader.modelcheck.proof.trusted.accounting.safety import SafetyClaim, find_safety_gaps
from oneleader.modelcheck.proof.trusted.certificate.drup import ProofError, check_refutation, read_drup, write_dimacs
from oneleader.modelcheck.proof.trusted.certificate.layout import digest, iter_propositional_goals
from oneleader.modelcheck.proof.trusted.certificate.manifest import ClaimedSize, ClaimGroup, Manifest
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.cnf import obligation_to_cnf
from oneleader.modelcheck.proof.trusted.encode.obligations import Obligation, ObligationFile, Uses
from oneleader.modelcheck.proof.trusted.encode.outlines import list_scripts
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM
from oneleader.modelcheck.proof.trusted.scope import ANY
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, cvc5_answers, cvc5_proofs, cvc5_version
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.modelcheck.proof.trusted.solving.size_problem import render_obligation_files
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import TextDecodeError, read_text

TRIAL_SECONDS = 1.0
"""The time limit for a query on whose answer the verdict does not depend."""

REFUTATION_SIZES = (2, 3)
REFUTATION_SECONDS = 5.0
"""The sizes at which another build's proof for any number of processes is tested, and the time limit of each query."""
LAYOUT_SIZES = (4, 5, 6, 7)
"""Further sizes for a quorum that reads constants, because a small cluster has few layouts of zones or weights."""

COMMENT = re.compile(r"^;[^\r\n]*$", re.MULTILINE)
"""A comment line of SMT-LIB. Another build may word its comments differently."""

type Answers = list[tuple[str, bytes]]
"""The solver's answer for each goal of an obligation, with a proof if one was requested."""


@immutable
class Cvc5Options:
    """The options for cvc5: the time limit per goal, the run with the workers, and a directory for its proofs."""

    seconds: float
    run: RunContext = DEFAULT_RUN
    proofs: Path | None = None


@immutable
class SizeCheckResult:
    """The result of verifying one size.

    Attributes:
        wrong: The reasons to reject the certificate.
        open: The goals that the solver could not decide.
        confirmed: The number of obligations whose goals were all proved.
        matches_stored: Whether the stored obligations and refutations are the ones that this build generates.
        matches_titles: Whether the manifest describes the obligations in this build's words.
        skips: The subjects for which the encoding check has skipped states.
    """

    description: str
    wrong: tuple[str, ...]
    open: tuple[str, ...] = ()
    obligations: int = 0
    confirmed: int = 0
    goals: int = 0
    refutations: int = 0
    solver_seconds: float = 0.0
    refutation_seconds: float = 0.0
    matches_stored: bool = True
    matches_titles: bool = True
    skips: frozenset[Skip] = frozenset()


def check_size(
    folder: Path, group: ClaimGroup, size: ClaimedSize, whole: Protocol, manifest: Manifest, solving: Cvc5Options
) -> SizeCheckResult:
    """Verify one size of the certificate in `folder`. `whole` is the spec together with its invariant.

    Raises:
        MissingSolverError: A solver is not installed.
        SourceMismatchError: The rebuilt obligations do not cover the claim.
        OSError: The solver's proofs cannot be written.
    """
    name = f"{group.directory}{size.size}"
    setting = group.setting(whole, size.size)
    invariant = group.claims.invariant
    listed = [path.removeprefix(f"{name}/") for path in manifest.files if path.startswith(f"{name}/")]
    is_strict = is_this_build(manifest.made_by)
    began = time.monotonic()
    try:
        rebuilt = render_obligation_files(setting, invariant, size.uses)
        differences = [*_compare_obligations(folder, name, listed, size, rebuilt, ignore_comments=not is_strict)]
        wrong = differences
        if differences and not is_strict:
            wrong = [*_check_stored_obligations(folder, name, listed, size, solving)]
            answers = _solve(rebuilt, replace(solving, seconds=min(solving.seconds, TRIAL_SECONDS)))
            if any(answer != UNSAT for _, _, answer in _iter_goal_answers(rebuilt, answers)):
                if size.size == ANY and (refuted_goals := _refute_with_few_processes(name, group, whole, solving)):
                    return SizeCheckResult(size.description, (*wrong, *refuted_goals), matches_stored=False)
                refuted = {
                    (obligation_name, goal)
                    for obligation_name, goal, answer in _iter_goal_answers(rebuilt, answers)
                    if answer == "sat"
                }
                rebuilt = render_obligation_files(
                    setting, invariant, _select_hypotheses(setting, invariant, size, refuted, solving)
                )
                answers = _solve(rebuilt, solving)
        else:
            answers = _solve(rebuilt, solving)
    except UnprovableError as problem:
        return SizeCheckResult(size.description, (f"{name}: the spec's obligations cannot be built: {problem}",))
    assumed = group.assumptions
    claim = SafetyClaim(None if size.size == ANY else int(size.size), assumed.network, assumed.faults, assumed.without)
    reject_omissions(whole, find_safety_gaps(whole, whole, claim, invariant, list_scripts(rebuilt)))
    if solving.proofs is not None:
        _write_proofs(solving.proofs / name, rebuilt, answers)
    answered = time.monotonic()
    refutations = _check_refutations(folder / name, listed, group, size, setting, solving.run)
    wrong_refutations = (*refutations.wrong, *(refutations.differences if is_strict else ()))
    titles = {obligation.name: obligation.title for obligation in rebuilt}
    retitled = [
        claimed.name for claimed in size.obligations if titles.get(claimed.name, claimed.title) != claimed.title
    ]
    return SizeCheckResult(
        description=size.description,
        wrong=(
            *wrong,
            *(f"{name}: the manifest gives {obligation} an incorrect title" for obligation in retitled if is_strict),
            *_describe_false_goals(name, rebuilt, answers),
            *(f"{name}{problem}" for problem in wrong_refutations),
        ),
        open=tuple(_describe_undecided_goals(name, rebuilt, answers)),
        obligations=len(rebuilt),
        confirmed=sum(all(answer == UNSAT for answer, _ in results) for results in answers),
        goals=sum(len(obligation.goals) for obligation in rebuilt),
        refutations=refutations.checked,
        solver_seconds=answered - began,
        refutation_seconds=time.monotonic() - answered,
        matches_stored=not differences and not refutations.differences,
        matches_titles=not retitled,
    )


# Obligations ---------------------------------------------------------------------------------------------------------


def _refute_with_few_processes(name: str, group: ClaimGroup, whole: Protocol, solving: Cvc5Options) -> list[str]:
    """Return the goals that are false for a small size, which a proof for any number of processes includes.

    For any number, cvc5 rarely finds a counterexample, and would leave a false claim merely unconfirmed.
    """
    if MEMBERSHIP_THEOREM in group.claims.invariant:
        return []  # Its obligations do not depend on the size.
    for count in (*REFUTATION_SIZES, *(LAYOUT_SIZES if find_constant_quorum(whole) else ())):
        with suppress(UnprovableError):
            rebuilt = render_obligation_files(group.setting(whole, str(count)), group.claims.invariant, {})
            answers = _solve(rebuilt, Cvc5Options(min(solving.seconds, REFUTATION_SECONDS), solving.run))
            if refuted := [f"{goal} with {count} processes" for goal in _describe_false_goals(name, rebuilt, answers)]:
                return refuted
    return []


def _select_hypotheses(
    setting: Setting, invariant: tuple[str, ...], size: ClaimedSize, refuted: set[tuple[str, str]], solving: Cvc5Options
) -> dict[str, Uses]:
    """Let Z3 select the hypotheses of each goal again.

    The manifest names the hypotheses that each goal needs, but another encoder may number its steps or name its
    hypotheses differently. A goal that Z3 does not prove keeps its stored selection, unless that selection is
    `refuted`. Z3 is not trusted here: omitting hypotheses can only make a goal harder to prove."""
    count = None if size.size == ANY else int(size.size)
    (proof,) = discharge({count: setting}, invariant, solving.seconds, solving.run.quiet())
    selected = {
        name: {goal: used for goal, used in uses.items() if (name, goal) not in refuted}
        for name, uses in size.uses.items()
    }
    return {name: {**selected.get(name, {}), **proof.uses.get(name, {})} for name in {*selected, *proof.uses}}


def _check_stored_obligations(
    folder: Path, name: str, listed: Sequence[str], size: ClaimedSize, solving: Cvc5Options
) -> Iterator[str]:
    """Check another encoder's obligations as far as possible: they match the manifest, and cvc5 refutes none."""
    stored = [
        ObligationFile(
            claimed.name, claimed.title, read_or_empty(folder / name / path), tuple(goal.name for goal in claimed.goals)
        )
        for claimed in size.obligations
        if (path := f"{claimed.name}.smt2") in listed and "/" not in path
    ]
    if not len(stored) == len(size.obligations) == sum(path.endswith(".smt2") for path in listed):
        yield f"{name}: the stored obligations are not those that the manifest lists"
    answers = _solve(stored, Cvc5Options(min(solving.seconds, TRIAL_SECONDS), solving.run))
    for obligation, results in zip(stored, answers, strict=True):
        if len(results) != len(obligation.goals) or any(answer == "sat" for answer, _ in results):
            yield f"{name}/{obligation.name}.smt2 does not prove the goals that the manifest lists"


def _compare_obligations(
    folder: Path,
    name: str,
    listed: Sequence[str],
    size: ClaimedSize,
    rebuilt: Sequence[ObligationFile],
    *,
    ignore_comments: bool,
) -> Iterator[str]:
    """Yield each difference between the stored obligations and the rebuilt ones."""
    expected_texts = {f"{obligation.name}.smt2": obligation.text for obligation in rebuilt}
    stored_paths = {path for path in listed if path.endswith(".smt2")}
    yield from (f"{name}/{path}: the obligation is missing" for path in sorted(set(expected_texts) - stored_paths))
    yield from (
        f"{name}/{path} is not an obligation of this spec" for path in sorted(stored_paths - set(expected_texts))
    )
    if [(obligation.name, tuple(goal.name for goal in obligation.goals)) for obligation in size.obligations] != [
        (obligation.name, obligation.goals) for obligation in rebuilt
    ]:
        yield f"{name}: the manifest lists different obligations than the spec has"
    for path in sorted(stored_paths & set(expected_texts)):
        stored = read_or_empty(folder / name / path)
        expected = expected_texts[path]
        if ignore_comments:
            stored, expected = COMMENT.sub("", stored), COMMENT.sub("", expected)
        if stored != expected:
            yield f"{name}/{path} is not the obligation that follows from the spec"


def read_or_empty(path: Path) -> str:
    try:
        return read_text(path)
    except OSError, TextDecodeError:
        return ""


def _hash_file(path: Path) -> str:
    """Return the hash of a file's exact bytes, or an empty string if it is unreadable."""
    try:
        with path.open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()
    except OSError:
        return ""


def check_scripts(name: str, scripts: Sequence[ObligationFile], solving: Cvc5Options) -> SizeCheckResult:
    """Give rebuilt obligations that belong to no size to cvc5. `name` is their directory."""
    began = time.monotonic()
    answers = _solve(scripts, solving)
    if solving.proofs is not None:
        # These goals are named by sentences, which make poor file names.
        numbered = [replace(script, goals=tuple(map(str, range(1, len(script.goals) + 1)))) for script in scripts]
        _write_proofs(solving.proofs / name, numbered, answers)
    return SizeCheckResult(
        description=name,
        wrong=tuple(_describe_false_goals(name, scripts, answers)),
        open=tuple(_describe_undecided_goals(name, scripts, answers)),
        obligations=len(scripts),
        confirmed=sum(all(answer == UNSAT for answer, _ in results) for results in answers),
        goals=sum(len(script.goals) for script in scripts),
        solver_seconds=time.monotonic() - began,
    )


def _solve(obligations: Sequence[ObligationFile], solving: Cvc5Options) -> list[Answers]:
    """Give the obligations to cvc5."""
    ask = _solve_without_proofs if solving.proofs is None else cvc5_proofs
    about, texts = (cvc5_version(), solving.proofs is None), [obligation.text for obligation in obligations]
    with portable_pool(max(min(solving.run.jobs, len(texts)), 1), solving.run) as pool:
        return list(
            solving.run.cache.map(
                about, texts, lambda remaining: pool.map(ask, remaining, repeat(solving.seconds)), _is_decided
            )
        )


def _is_decided(answers: Answers) -> bool:
    return all(answer in (UNSAT, "sat") for answer, _ in answers)


def _solve_without_proofs(text: str, seconds: float) -> Answers:
    return [(answer, b"") for answer in cvc5_answers(text, seconds)]


def _write_proofs(folder: Path, rebuilt: Sequence[ObligationFile], results: Sequence[Answers]) -> None:
    """Write the solver's proofs, one file per goal."""
    folder.mkdir(parents=True, exist_ok=True)
    for obligation, answers in zip(rebuilt, results, strict=True):
        for goal, (_, proof) in zip(obligation.goals, answers, strict=True):
            if proof:
                (folder / f"{obligation.name}.{goal}.cpc").write_bytes(proof)


def _describe_false_goals(name: str, rebuilt: Sequence[ObligationFile], results: Sequence[Answers]) -> Iterator[str]:
    for obligation, goal, answer in _iter_goal_answers(rebuilt, results):
        if answer == "sat":
            yield f"{name}/{obligation}: cvc5 found that {goal} does not hold"


def _describe_undecided_goals(
    name: str, rebuilt: Sequence[ObligationFile], results: Sequence[Answers]
) -> Iterator[str]:
    for obligation, goal, answer in _iter_goal_answers(rebuilt, results):
        if answer not in ("sat", UNSAT):
            yield f"{name}/{obligation}: cvc5 answered {answer} for {goal}"


class _GoalAnswer(NamedTuple):
    """The solver's answer for one goal of an obligation."""

    obligation: str
    goal: str
    answer: str


def _iter_goal_answers(rebuilt: Sequence[ObligationFile], results: Sequence[Answers]) -> Iterator[_GoalAnswer]:
    """Yield (obligation name, goal, answer) for every goal."""
    for obligation, answers in zip(rebuilt, results, strict=True):
        for goal, (answer, _) in zip(obligation.goals, answers, strict=True):
            yield _GoalAnswer(obligation.name, goal, answer)


# Refutations ---------------------------------------------------------------------------------------------------------


OTHER_CLAUSES = ": the refutation is for different clauses"


@immutable
class _RefutationResults:
    """The number of valid refutations, the invalid ones, and the `differences` that another encoder would explain."""

    checked: int
    wrong: tuple[str, ...]
    differences: tuple[str, ...]


def _check_refutations(
    folder: Path, listed: Sequence[str], group: ClaimGroup, size: ClaimedSize, setting: Setting, run: RunContext
) -> _RefutationResults:
    """Check the DRUP refutations of one size against rebuilt clauses."""
    # A title is only a comment in the clauses, but it is part of their hash, so use the wording of the author.
    titles = {
        f"{obligation.name}.{goal.name}": f"{obligation.title}: {goal.name}"
        for obligation in size.obligations
        for goal in obligation.goals
    }
    rebuilt = iter_propositional_goals(setting, group.claims.invariant, size.uses)
    known = {goal: (titles.get(goal, title), item) for goal, title, item in rebuilt}
    expected = size.refuted_propositionally
    stored = {path.removesuffix(".drup") for path in listed if path.endswith(".drup")}
    wrong = [] if stored == set(expected) else [": the refutations are not those that the manifest lists"]
    listed_goals = {f"{obligation.name}.{goal.name}" for obligation in size.obligations for goal in obligation.goals}
    wrong += [f"/{goal}.drup refutes no goal in the manifest" for goal in sorted(stored - listed_goals)]
    missing = sorted(set(known) - set(expected) - set(size.not_propositional))
    differences = [f"/{goal}: neither refuted propositionally nor left out with a reason" for goal in missing]
    differences += [f"/{goal}.drup refutes no goal of this spec" for goal in sorted(set(expected) - set(known))]
    goals = sorted(set(expected) & set(known))

    def check_goal(claim: tuple[str, str, str]) -> str:
        goal, clauses_digest, _ = claim
        return _check_refutation(folder / f"{goal}.drup", setting, *known[goal], clauses_digest)

    claims = [(goal, expected[goal], _hash_file(folder / f"{goal}.drup")) for goal in goals]
    about = "a refutation is checked", setting, group.claims.invariant, size.uses
    problems = map_forked(check_goal, claims, run, about, lambda problem: not problem)
    for goal, problem in zip(goals, problems, strict=True):
        if problem:
            (differences if problem == OTHER_CLAUSES else wrong).append(f"/{goal}{problem}")
    compared = {goal for goal, problem in zip(goals, problems, strict=True) if problem != OTHER_CLAUSES}
    unchecked = sorted((stored & listed_goals) - compared)
    wrong += [f"/{goal}.drup is not a valid refutation" for goal in unchecked if not _is_drup(folder / f"{goal}.drup")]
    return _RefutationResults(problems.count(""), tuple(wrong), tuple(differences))


def _is_drup(path: Path) -> bool:
    """Return whether a file has the form of a refutation: DRUP steps that derive the empty clause."""
    try:
        return any(not step.clause and not step.deletes for step in [*read_drup(path.read_text(encoding="ascii"))])
    except ProofError, OSError, UnicodeDecodeError:
        return False


def _check_refutation(path: Path, setting: Setting, title: str, goal: Obligation, clauses_digest: str) -> str:
    """Return what is wrong with one refutation, or an empty string."""
    try:
        clauses, meaning = obligation_to_cnf(setting, goal)
    except UnprovableError:
        return OTHER_CLAUSES
    if digest(write_dimacs(clauses, (title, *meaning)).encode()) != clauses_digest:
        return OTHER_CLAUSES
    try:
        check_refutation(clauses, read_drup(path.read_text(encoding="ascii")))
    except (ProofError, OSError, UnicodeDecodeError) as problem:
        return f".drup is not a valid refutation: {problem}"
    return ""
