"""Reuse Z3's output for a script that an earlier command has already solved.

`prove`, `compare`, `report` and `generate` ask many of the same queries about a spec. The key is the whole script and
the version of Z3, so an answer is never applied to another query. Only definite answers are stored.
"""

from collections.abc import Callable

from oneleader.modelcheck.base.store.earlier_runs import Store, is_reuse_enabled

STORE = Store("solver-answers", max_entries=10_000)
DEFINITE_ANSWERS = ("sat", "unsat")
HARMLESS_ERRORS = ("unsat core is not available", "model is not available")
"""A script asks for a core or a model before it knows which of them its answer has."""


def recall_or_solve(version: str, script: str, solve: Callable[[], tuple[str, bool]]) -> str:
    """Return the stored output of a script, or else that of `solve`, which is stored if it is definite.

    `solve` also returns whether Z3 certainly ran without an interruption or a timeout.
    """
    if not is_reuse_enabled():
        return solve()[0]
    key = f"{version}\n{script}"
    if (output := STORE.load(key)) is None:
        output, was_undisturbed = solve()
        if was_undisturbed and _is_definite(script, output):
            STORE.save(key, output)
    return output


def _is_definite(script: str, output: str) -> bool:
    """Return whether Z3 has decided every query, and has found no error in the script."""
    lines = output.splitlines()
    errors = (line for line in lines if line.startswith("(error"))
    is_complete = sum(line in DEFINITE_ANSWERS for line in lines) == script.count("(check-sat") > 0
    return is_complete and all(any(harmless in error for harmless in HARMLESS_ERRORS) for error in errors)
