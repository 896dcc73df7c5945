"""Run a command on several specs and directories, and summarize the results."""

import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from click.exceptions import Exit

from oneleader.api.loading import reject_missing_suffix
from oneleader.api.results import Result
from oneleader.cli.output.console import exit_on_error, fail, handle_output_errors, print_json, print_note
from oneleader.cli.shared.resume import UnfinishedExit
from oneleader.spec.builtin import list_builtin_specs

STATUS_BY_SEVERITY = (0, 3, 1, 2)
"""Success, unknown, violated and bad input. A run on several specs exits with the most severe one."""

type Emit = Callable[[Result], None]
"""Receives the result for one spec."""


class BatchInterruptedError(UnfinishedExit):
    """Ctrl-C ended the work on one spec with a partial result, and the remaining specs must not start."""


def run_for_each_spec(
    arguments: Sequence[Path], as_json: bool, single_only: Mapping[str, object], run: Callable[[Path, Emit], None]
) -> None:
    """Run a command on each spec that the arguments name, and exit with the most severe status.

    Args:
        arguments: Files, directories and names of built-in specs.
        as_json: Whether to print the results as JSON. Otherwise `run` prints them, and this prints the summary.
        single_only: The values of the options that need a single spec, by flag.
        run: Processes one spec, passes its result to the callback, and raises `Exit`.
    """
    if not is_batch(arguments):
        run(arguments[0], lambda result: print_json(result.to_json()) if as_json else None)
        return
    for flag, value in single_only.items():
        if value is not None:
            fail(f"{flag} needs a single spec")
    specs = expand_specs(arguments)
    statuses = dict.fromkeys(specs, 3)
    results: dict[Path, Result] = {}
    try:
        for spec in specs:
            try:
                run(spec, lambda result, spec=spec: results.update({spec: result}))  # type: ignore[misc]
            except Exit as end:
                statuses[spec] = end.exit_code
                if end.exit_code == 2:
                    print_note(f"{spec} was skipped because of the error above")
                if isinstance(end, BatchInterruptedError):
                    break
            if not as_json:
                with handle_output_errors():
                    print()
    finally:
        if as_json:
            print_json([_to_json(spec, statuses[spec], results.get(spec)) for spec in specs])
        else:
            print_summary({spec: _summarize(statuses[spec], results.get(spec)) for spec in specs})
    raise Exit(most_severe(statuses.values()))


def is_batch(arguments: Sequence[Path]) -> bool:
    """Return whether the arguments are several specs or a directory, rather than a single spec."""
    return len(arguments) > 1 or _is_spec_directory(arguments[0])


def expand_specs(arguments: Sequence[Path], *, built_ins: bool = True) -> list[Path]:
    """Replace each directory with the specs below it. Exit with status 2 if a lone directory has none."""
    specs: list[Path] = []
    for argument in arguments:
        if not (_is_spec_directory(argument) if built_ins else argument.is_dir()):
            specs.append(argument)
        elif nested_specs := sorted(_find_specs(argument)):
            specs += nested_specs
        elif len(arguments) > 1:
            specs.append(argument)  # reading it fails like any other unreadable spec, and the others still run
        else:
            with exit_on_error():
                reject_missing_suffix(argument)
            fail(f"{argument}: Is a directory without .elect files")
    return list(dict.fromkeys(specs))


def most_severe(statuses: Iterable[int]) -> int:
    """Return the exit status for several specs."""
    return max(statuses, key=STATUS_BY_SEVERITY.index)


def print_summary(outcomes: Mapping[Path, str]) -> None:
    """Print one aligned line for each spec."""
    width = max(len(str(spec)) for spec in outcomes)
    with handle_output_errors():
        for spec, outcome in outcomes.items():
            print(f"{spec!s:<{width}}  {outcome}")


def _is_spec_directory(argument: Path) -> bool:
    if not argument.is_dir():
        return False
    if str(argument) not in list_builtin_specs():
        return True
    # A generated package often has the name of its built-in spec, so the built-in spec takes precedence.
    if any(_find_specs(argument)):
        print_note(f"using the built-in spec `{argument}`; for the directory, pass {argument.absolute()}")
    return False


def _find_specs(directory: Path) -> Iterator[Path]:
    """Yield the specs below a directory, except in hidden directories, virtual environments and certificates."""
    visited: set[Path] = set()

    def report(error: OSError) -> None:
        fail(f"{error.filename}: {error.strerror}")

    for parent, subdirectories, files in os.walk(directory, onerror=report, followlinks=True):
        is_repeated = Path(parent).resolve() in visited  # symbolic links can form a cycle
        visited.add(Path(parent).resolve())
        if is_repeated or "pyvenv.cfg" in files or {"manifest.json", "proof.elect"} <= set(files):
            subdirectories.clear()
            continue
        subdirectories[:] = [name for name in subdirectories if not name.startswith(".")]
        yield from (Path(parent, name) for name in files if name.endswith(".elect") and not name.startswith("."))


def _summarize(status: int, result: Result | None) -> str:
    if result is None:
        return "error" if status == 2 else "did not finish"
    counterexample = getattr(result, "counterexample", None)
    if counterexample is not None and counterexample.violated_property:
        return f"{result.answer}: {counterexample.violated_property}"
    findings = getattr(result, "findings", None)
    has_finding = findings is not None and (findings.walked is not None or bool(getattr(result, "stalls", ())))
    if findings is not None and findings.violated is None and (status == 1 or has_finding):
        from oneleader.modelcheck.render.last_line import state_answer  # `fmt` must not load the checker.

        return state_answer(findings)
    not_decided = getattr(result, "not_decided", ())
    return result.answer + (f" ({len(not_decided)} not decided)" if not_decided and status != 1 else "")


def _to_json(spec: Path, status: int, result: Result | None) -> dict[str, Any]:
    return {"spec": str(spec), "exit_status": status, "result": None if result is None else result.to_json()}
