"""Compare the verdict of each command on a spec with the reference semantics, and so with every other command.

Each comparison returns a word for its outcome, and raises `AssertionError` on a contradiction or on a refusal that the
language reference does not list. A command may run out of time, which contradicts nothing.
"""

import json
import re
from pathlib import Path
from tempfile import TemporaryDirectory

from oneleader import api
from oneleader.codegen.python.expressions import UnsupportedConstructError
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.protocol import Fault, FaultKind
from oneleader.spec.typechecking.names import STANDARD_PROPERTIES
from tests.codegen.python.emitted import found_in, texts_of
from tests.modelcheck.proof.controls_support import (
    BUDGETS_SECONDS,
    has_refuted_instance,
    list_refuted_goals,
    prove_as_written,
)
from tests.properties.cases import Case
from tests.support.commands import BAD_INPUT, HOLDS, UNKNOWN, VIOLATED, Result, run_cli
from tests.support.rumur import run_rumur
from tests.support.tlc import run_tlc

REFUSED, UNDECIDED, SAFE, UNSAFE, ACCEPTED = "refused", "undecided", "safe", "unsafe", "accepted"
MAX_BMC_DEPTH = 4
LIMITS_SECONDS = {"prove": 1, "bmc": 5, "upgrade": 1}
"""The time limits for specs of unknown difficulty."""
REFUSALS = (
    ("generate", "`generate`", "`wait` and `choose`", "messages that wait|nondeterministic choices"),
    ("generate", "`generate`", "Constants together with `founders`", "founders"),
    ("bmc tla murphi", "`bmc`", "Constants", "constant"),
    ("bmc tla murphi lean", "`bmc`", "the exports also refuse an `assume`", "`assume "),
    ("lean", "Lean export", "a `quorum` that reads the constants of other processes", "`quorum` that reads `given`"),
    ("tla murphi lean", "The exports", "`wait` and `choose`", "message that waits|nondeterministic choice"),
    ("tla murphi lean", "the exports", "Indexed timers", "an indexed timer"),
    ("tla", "TLA+", "`founders` together with `ordered`", "= founders` cannot"),
    (
        "murphi lean",
        "Murphi and Lean",
        "`founders`, and a `quorum` that reads its own",
        "= founders` cannot|reads variables",
    ),
    ("lean", "Lean export", "`timed` specs, a network without both", "`timed` cannot|`network: "),
    ("lean", "Lean export", "negative numbers", "only natural numbers"),
    ("lean", "Lean export", "Sizes of sets, except in a `quorum`", "size of a set|not defined by its size"),
    ("lean", "Lean export", "Comparisons of whole maps, and range checks", "comparison of maps|check the range"),
    ("generate", "`generate`", "a `quorum` that uses `self`", "that uses `self`"),
    ("generate", "`generate`", "a message from another process type", "from another process type"),
    ("murphi", "Murphi export", "An input that takes a set", "as a parameter of the input"),
    ("murphi", "Murphi export", "`beside`", "`beside "),
    ("generate", "`generate`", "a spec that never uses `quorum`", "never uses a quorum"),
    ("compare", "`compare`", "Specs without a `leader`", "has no `leader`"),
    ("upgrade", "`upgrade`", "Specs without a `leader`", "need a `leader`"),
)
"""The commands, words from the two cells of a row in the reference's table, and a pattern for the named construct."""


def require_listed(command: str, message: str) -> str:
    patterns = [pattern for commands, _, _, pattern in REFUSALS if command in commands.split()]
    message = message.strip().splitlines()[-1]  # Warnings come first.
    assert any(re.search(pattern, message) for pattern in patterns), f"unlisted refusal: {message}"
    return REFUSED


def run_on(case: Case, command: str, *options: object) -> Result:
    """Run a command on the spec. `next.elect` is the same spec with a variable that it never reads."""
    text = case.protocol.source.text
    with TemporaryDirectory() as name:
        directory = Path(name)
        (directory / "drawn.elect").write_text(text)
        (directory / "next.elect").write_text(re.sub(r"(?m)^process node.*\n", r"\g<0>    spare: bool = false\n", text))
        return run_cli(command, "drawn.elect", *map(str, options), "--json", cwd=directory)


def list_violated(verdict: dict, *kinds: str) -> set[str]:
    properties = (item for exploration in verdict["explorations"] for item in exploration["properties"])
    return {item["name"] for item in properties if item["result"] == "violated" and item["kind"] in kinds}


def compare_check(case: Case) -> str:
    """Compare safety with the reference semantics, and the liveness of a small spec between the two engines."""
    limit = ("--time", 10) if case.is_complete and not case.violations else ("--depth", max(1, case.depth))
    result = run_on(case, "check", "--threads", 1, *limit)
    if result.returncode == BAD_INPUT:
        return require_listed("check", result.stderr)
    violated = list_violated(json.loads(result.stdout), "safety", "invariant", "step", "standard")
    assert bool(violated) == bool(case.violations), (violated, case.violations)
    if case.is_complete and not violated:
        statuses = {result.returncode, run_on(case, "check", "--engine", "python", *limit).returncode}
        assert len(statuses - {UNKNOWN}) <= 1, "the engines disagree"
    return UNSAFE if violated else SAFE


def compare_bmc(case: Case) -> str:
    depth = min(case.depth, MAX_BMC_DEPTH)
    result = run_on(case, "bmc", "--depth", depth, "--induction", "--time", LIMITS_SECONDS["bmc"])
    if result.returncode == BAD_INPUT:
        return require_listed("bmc", result.stderr)
    output = json.loads(result.stdout)
    parts = output if isinstance(output, list) else [output]
    reasons = [part["reason"] for part in parts]
    if result.returncode == VIOLATED:
        assert case.violations or case.is_cut, reasons
        return UNSAFE
    answers = {part["answer"] for part in parts}
    if "not asked" in answers:
        assert result.returncode == UNKNOWN
        return require_listed("bmc", next(part["reason"] for part in parts if part["answer"] == "not asked"))
    if not answers <= {"proved", "no violation"}:
        return UNDECIDED
    assert not case.violations or (case.depth > depth and result.returncode != HOLDS), (reasons, case.violations)
    return SAFE


def compare_prove(case: Case) -> str:
    """Prove without a search, which would run `check` first and so hide a false proof."""
    size, seconds = max(case.models[0].sizes), LIMITS_SECONDS["prove"]
    if not case.violations:
        limits = {"query_seconds": seconds, "search_seconds": 2 * seconds, "recovery_seconds": 1, "jobs": 1}
        result = api.prove(case.protocol, sizes=(size,), search=False, **limits)
        row = case.protocol.checks[0].rows[0]
        is_whole = case.is_complete and not (
            case.is_cut or row.without or row.kept or row.bounds or find_founder_variables(case.protocol)
        )
        if result.exit_status == VIOLATED and is_whole:
            assert result.failure.is_liveness, result.to_json()["reason"]
        return {HOLDS: SAFE, VIOLATED: UNSAFE}.get(result.exit_status, UNDECIDED)
    general = prove_as_written(case.protocol, None, 0.2)
    assert not general.proved, case.violations
    # A false goal may use its whole limit, so the limit rises only until one is refuted.
    for budget in (budget for budget in BUDGETS_SECONDS if budget <= seconds):
        fixed = prove_as_written(case.protocol, size, budget)
        assert not fixed.proved, case.violations
        if list_refuted_goals(fixed) and (general.sizes[0].refused or has_refuted_instance(general, size, [budget])):
            return UNSAFE
    return UNDECIDED


def compare_compare(case: Case) -> str:
    size = max(case.models[0].sizes)
    if size < 2:
        return UNDECIDED
    result = run_on(
        case, "compare", "--nodes", size, "--no-prove", "--trials", 1, "--samples", 1, "--time", 2, "--jobs", 1
    )
    if result.returncode == BAD_INPUT:
        return require_listed("compare", result.stderr)
    checked = json.loads(result.stdout)["sizes"][0]["check"]
    if checked["answer"] == "unknown":
        return UNDECIDED
    if checked["answer"] != "violated":
        assert not case.violations, (checked, case.violations)
        return SAFE
    assert case.violations or run_on(case, "check", "--threads", 1, "--time", 5).returncode != HOLDS, checked
    return UNSAFE


def compare_upgrade(case: Case) -> str:
    """Upgrade to an equivalent spec. That adds restarts, excludes disk loss, and checks the standard properties."""
    if not case.is_complete and not case.violations:
        return UNDECIDED
    result = run_on(case, "upgrade", "next.elect", "--no-back", "--time", LIMITS_SECONDS["upgrade"])
    if result.returncode == BAD_INPUT:
        return require_listed("upgrade", result.stderr)
    faults = case.models[0].faults
    expected = {item.name for item in case.violations} & set(STANDARD_PROPERTIES)
    if result.returncode == HOLDS:
        assert not expected or any(fault.kind is FaultKind.DISK_LOSS for fault in faults), expected
        return SAFE
    mixed = json.loads(result.stdout)["out"]
    if mixed and case.is_complete and Fault(FaultKind.RESTART) in faults:
        assert list_violated(mixed["verdict"], "standard") <= expected, mixed["violated"]
    return UNSAFE if result.returncode == VIOLATED else UNDECIDED


def compare_generated_code(case: Case) -> str:
    try:
        differences = found_in(case.protocol, texts_of(case.protocol), (2,), may_time_out=True)
    except UnsupportedConstructError as error:
        return require_listed("generate", str(error))
    assert all("could not be proved" in difference.what for difference in differences), differences
    return UNDECIDED if differences else ACCEPTED


def export(case: Case, language: str) -> list[str]:
    """Return the exported files, or none after a listed refusal."""
    try:
        result = api.export(case.protocol, language)
    except api.SpecError as error:
        require_listed(language, error.diagnostics[0].message)
        return []
    if language != "lean":
        is_disjoint = any(item.name == QUORUMS_INTERSECT for item in case.searches[0].violations)
        assert any(QUORUMS_INTERSECT in warning for warning in result.warnings) == is_disjoint
    return list(result.files.values())


def compare_refusals_of_exports(case: Case) -> str:
    files = [export(case, language) for language in ("tla", "murphi", "lean")]
    return ACCEPTED if any(files) else REFUSED


def _compare_export(case: Case, language: str, run) -> str:
    expected = case.searches[0]
    if not (files := export(case, language)):
        return REFUSED
    is_violated = any(item.name != QUORUMS_INTERSECT for item in expected.violations)
    if not expected.is_complete and not is_violated:
        return UNDECIDED
    result = run(*files)
    assert bool(result.violated) == is_violated, (result.violated, expected)
    assert result.violated or result.states == expected.states, (result.states, expected)
    return UNSAFE if result.violated else SAFE


def compare_tlc(case: Case) -> str:
    return _compare_export(case, "tla", run_tlc)


def compare_rumur(case: Case) -> str:
    return _compare_export(case, "murphi", run_rumur)


COMPARISONS = {
    "prove": compare_prove,
    "bmc": compare_bmc,
    "check": compare_check,
    "compare": compare_compare,
    "upgrade": compare_upgrade,
    "generate": compare_generated_code,
    "export": compare_refusals_of_exports,
    "tlc": compare_tlc,
    "rumur": compare_rumur,
}
ON_EVERY_CASE = ("prove", "bmc")
"""The other commands cost more or ignore most properties, so they get only some cases of each spec."""
