"""Parse generated Python, execute it symbolically, and prove it equivalent to the spec with an SMT solver.

The proof covers each event of each process type, at a fixed number of processes, for every state and message. The
generated function must raise `Impossible` exactly when the spec's step fails. Otherwise it must reach the same
state, send the same messages in the same order to each receiver, and report the same last operation on each timer.
The validator shares no code with the generator. It trusts Python and `runtime.protocol.steps`.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace

from oneleader.modelcheck.base.run import make_plain_run
from oneleader.modelcheck.proof.trusted.encode.logic import TRUE
from oneleader.modelcheck.proof.trusted.encode.obligations import render_obligation
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, SolverResponse, open_z3_pool, z3_answers
from oneleader.modelcheck.translation_validation.events import Case, iter_cases
from oneleader.modelcheck.translation_validation.package import MESSAGES, check_package
from oneleader.modelcheck.translation_validation.source import UnsupportedSourceError, parse_module
from oneleader.modelcheck.translation_validation.wiring import Names, check_messages_module, check_process_module
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import ProcessKind, Protocol

SIZES = (1, 2, 3, 4, 5)
"""Numbers of processes at which code is validated. Some branches run only at 1 or 2, such as a node being a quorum."""

Ask = Callable[[str, float], list[tuple[str, tuple[str, ...]]]]
"""A solver, which takes an SMT-LIB script and a time limit in seconds, and answers each query in the script."""


@immutable
class Difference:
    """A way in which generated code differs from the spec, or could not be proved equivalent to it."""

    kind: str
    event: str
    size: int
    what: str


def _ask_z3(text: str, seconds: float) -> list[SolverResponse]:
    return z3_answers(text, seconds, reuses_context=True)


def find_differences(
    protocol: Protocol,
    texts: Mapping[str, str],
    names: Mapping[str, Names],
    settings: Mapping[int, Setting],
    seconds: float = 10.0,
    ask: Ask = _ask_z3,
    runtime: str = "oneleader.runtime",
) -> tuple[Difference, ...]:
    """Return the differences between a generated package and its spec. An empty result proves equivalence.

    `texts` maps file names to source code, `settings` has one entry per size to check, and `seconds` is the solver's
    time limit. `runtime` is the package that the code must import its runtime from. Raises MissingSolverError if no
    solver is available.
    """
    if mismatches := [*check_package(protocol, texts, names, runtime)]:
        return tuple(Difference("package", "", 0, what) for what in mismatches)
    with open_z3_pool(make_plain_run(jobs=1)) as aside:  # Run the solver on the side, or it would intercept Ctrl-C.

        def solve(text: str) -> list[SolverResponse]:
            return aside.call(ask, text, seconds)

        return tuple(
            difference
            for kind in protocol.kinds
            for difference in _validate_module(protocol, kind, texts, names, settings, runtime, solve)
        )


def _validate_module(
    protocol: Protocol,
    kind: ProcessKind,
    texts: Mapping[str, str],
    all_names: Mapping[str, Names],
    settings: Mapping[int, Setting],
    runtime: str,
    ask: Callable[[str], list[tuple[str, tuple[str, ...]]]],
) -> Iterator[Difference]:
    """Compare one process type's module with the spec: first its declarations, and then its behaviour."""
    size, names = 0, all_names[kind.name]
    constants = {
        (owner.name, python): owner.variable(name)
        for owner in protocol.kinds
        for python, name in all_names[owner.name].variables.items()
        if owner.variable(name).given is not None
    }
    try:
        source, messages = parse_module(texts[names.module]), parse_module(texts[MESSAGES])
        mismatches = [*check_messages_module(protocol, messages, names)]
        mismatches += check_process_module(protocol, kind, source, messages, names, runtime)
        if mismatches:
            yield from (Difference(kind.name, "", size, what) for what in mismatches)
            return
        for size, setting in settings.items():
            for case in list(iter_cases(protocol, setting, kind.name, source, names, constants)):
                yield from (
                    Difference(kind.name, case.event, size, what) for what in _find_unproved(setting, case, ask)
                )
    except UnsupportedSourceError as error:
        yield Difference(kind.name, "", size, f"the validator does not support this code: {error}")


def _find_unproved(
    setting: Setting, case: Case, ask: Callable[[str], list[tuple[str, tuple[str, ...]]]]
) -> Iterator[str]:
    """Yield a description of each goal of a case that the solver does not prove."""
    goals = tuple(goal for goal in case.obligation.goals if goal.formula is not TRUE)
    if not goals:
        return
    answers = ask(render_obligation(setting, replace(case.obligation, goals=goals), {}))
    for index, goal in enumerate(goals):
        answer = answers[index][0] if index < len(answers) else "no answer"
        if answer != UNSAT:
            yield f"{goal.text} {'differs' if answer == 'sat' else f'could not be proved equal ({answer})'}"
