"""Say in plain words which steps and properties a failed proof has left open."""

from collections.abc import Collection, Iterator, Sequence

from oneleader.modelcheck.base.words import format_section, join_words
from oneleader.modelcheck.proof.explain.counterexamples import InvariantGap
from oneleader.modelcheck.proof.trusted.encode.obligations import IMPLIED_PREFIX, ObligationFile
from oneleader.modelcheck.proof.trusted.result import OpenStep, Proof
from oneleader.modelcheck.proof.trusted.scope import describe_sizes
from oneleader.modelcheck.proof.trusted.solvers import UNDECIDED, UNSAT
from oneleader.modelcheck.render.proof.wording import describe_restriction, join_sizes
from oneleader.modelcheck.semantics.properties import FAILURE

START, IMPLICATION = "initial", ""
"""The subjects of the obligations that are not about a step."""
CLOCK_PREFIX = "clock_of_"
OUTCOMES = {"sat": "could not show", **dict.fromkeys(UNDECIDED, "ran out of time to show")}


def describe_open_goals(part: Proof, settled: Collection[str]) -> Iterator[str]:
    """Yield a sentence for each group of sizes with the same open goals, unless these are `settled` elsewhere."""
    sizes_by_problem: dict[tuple[str, str, str], list[str]] = {}
    for size in part.sizes:
        for result in size.answers:
            for goal, answer in result.iter_answers():
                if answer != UNSAT and goal not in settled:
                    outcome = OUTCOMES.get(answer, f"got the solver's answer `{answer}` when it tried to show")
                    sizes_by_problem.setdefault((outcome, _get_subject(result.file), goal), []).append(size.description)
    problems: dict[str, dict[str, list[str]]] = {}
    for (outcome, subject, goal), sizes in sizes_by_problem.items():
        # A goal that is false for one size usually times out for any number, which tells the user nothing new.
        if outcome != OUTCOMES["timeout"] or (OUTCOMES["sat"], subject, goal) not in sizes_by_problem:
            opening = f"For {join_sizes(sizes)}{describe_restriction(part)}, the prover {outcome}"
            problems.setdefault(opening, {}).setdefault(subject, []).append(goal)
    for opening, goals_by_subject in problems.items():
        claims = [_state_claim(subject, goals) for subject, goals in goals_by_subject.items()]
        if len(claims) == 1:
            yield f"{opening} {claims[0]}."
        else:
            yield from (f"{opening}:", *(f"- {claim}" for claim in claims))


def describe_gap(proof: Proof, gap: InvariantGap) -> Iterator[str]:
    """Describe the goal of a counterexample to induction, unless it is among the open goals of the proof."""
    results = (result for part in proof.parts for size in part.sizes for result in size.answers)
    if not any(_get_subject(result.file) == gap.step and result.open for result in results):
        sizes = describe_sizes(gap.part.setting(gap.size))
        yield f"For {sizes}, the prover {OUTCOMES['sat']} {_state_claim(gap.step, [gap.broken])}."


def list_failing_steps(part: Proof) -> list[str]:
    """Return the steps that can cause a runtime error from some state that the invariant allows."""
    results = (result for size in part.sizes for result in size.answers)
    subjects = (_get_subject(result.file) for result in results if (FAILURE, "sat") in result.iter_answers())
    return [subject for subject in dict.fromkeys(subjects) if subject != START]


def _get_subject(file: ObligationFile) -> str:
    if file.name.startswith(IMPLIED_PREFIX):
        return IMPLICATION
    return START if file.name == START else file.title.partition(": ")[2] or file.title


def _state_claim(subject: str, goals: Sequence[str]) -> str:
    # A step that fails halfway also leaves its clocks behind. The user has not written the clauses about those.
    names = [goal for goal in goals if goal != FAILURE and not (FAILURE in goals and goal.startswith(CLOCK_PREFIX))]
    if subject == IMPLICATION:
        return f"that {join_words(names)} follow{'s' * (len(names) == 1)} from the invariant"
    verb = "makes" if subject == START else "keeps"
    parts = ["causes no runtime error"] * (FAILURE in goals) + [f"{verb} {join_words(names)} true"] * bool(names)
    return f"that {'the start' if subject == START else f'the step `{subject}`'} {', and '.join(parts)}"


def describe_open_step(step: OpenStep, width: int) -> Iterator[str]:
    """Describe the state that the search for clauses about data has found no reason to exclude."""
    problem = "The search found no clause that excludes this state. Values that are not shown are the initial ones."
    yield from format_section("Problem", [problem], width)
    yield from format_section("State", step.lines, width)
    if step.settled:
        yield from format_section("Settled", [f"Its clauses preserve {join_words(step.settled)}."], width)
