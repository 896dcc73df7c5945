"""Each broken spec is violated as its header says, and holds once its one flaw is corrected."""

import re

import pytest

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.compiler import needs_compiler
from tests.spec.broken_support import (
    BROKEN,
    FIXES,
    LASSOS,
    LIVENESS_BUGS,
    Promised,
    all_names,
    fixed_text,
    found,
    names,
    promised,
    text_of,
)

pytestmark = pytest.mark.slow

EXPECTED_WARNINGS = {"lease_without_fence": ["W0605"]}
"""That nothing reads what was written is the flaw itself."""


def verdict(name: str, text: str, engine: EngineKind) -> Verdict:
    protocol, _ = check(Source(f"{name}.elect", text))
    (only,) = protocol.checks
    return run_check(protocol, only, Options(Limits(threads=2), EngineOptions(engine)))


def test_every_broken_spec_has_a_fix() -> None:
    assert all_names() == sorted(FIXES)


def test_readme_table_matches_spec_headers() -> None:
    table = (BROKEN / "README.md").read_text(encoding="utf-8")
    rows = re.findall(r"^\| \[(\w+)\]\((\w+)\.elect\) \| .+ \| `(\w+)` \| (\d+) \| (.+) \|$", table, re.MULTILINE)
    assert [(name, file) for name, file, *_ in rows] == [(name, name) for name in all_names()]
    for name, _, violated, length, sizes in rows:
        assert Promised(violated, int(length), sizes) == promised(name)


@pytest.mark.parametrize("name", all_names())
def test_broken_spec_matches_filename_and_marks_its_flaw(name: str) -> None:
    text = text_of(name)
    assert text.startswith("# BROKEN on purpose: ")
    assert f"\nprotocol {name}\n" in text
    assert text.count("# the flaw: ") == 1
    assert "\n# Where this happened: " in text and "\n# The fix: " in text


@pytest.mark.parametrize("name", all_names())
def test_broken_spec_has_only_expected_warnings(name: str) -> None:
    _, warnings = check(Source(f"{name}.elect", text_of(name)))
    assert [warning.code for warning in warnings] == EXPECTED_WARNINGS.get(name, [])


@pytest.mark.exhaustive_cases("consul_lock_delay", "hosted_lock_does_not_wait")
@pytest.mark.parametrize("name", names())
def test_broken_spec_is_violated_as_header_states(name: str) -> None:
    result = verdict(name, text_of(name), EngineKind.AUTO)
    assert result.answer is Answer.VIOLATED
    (exploration,) = result.explorations
    assert found(exploration) == promised(name)
    assert exploration.trace is not None and len(exploration.trace.steps) == promised(name).length
    assert exploration.trace.violation is not None and exploration.trace.violation.property == promised(name).violated


@pytest.mark.gate_cases(
    "auto_down",
    "bully",
    "claim_removed",
    "half_is_enough",
    "leader_takes_new_term",
    "lock_token_reused",
    "redis_lock_renewed",
    "session_trusted_too_long",
    "takeover",
)
@pytest.mark.parametrize("name", names())
def test_python_engine_finds_same_violation_length(name: str) -> None:
    (exploration,) = verdict(name, text_of(name), EngineKind.PYTHON).explorations
    assert found(exploration) == promised(name)


@needs_compiler
@pytest.mark.parametrize("name", LIVENESS_BUGS)
def test_liveness_bug_yields_the_run_that_header_states(name: str) -> None:
    """The terms rise in each cycle of a lasso. The Python engine has no reductions, so it only reaches their bound."""
    result = verdict(name, text_of(name), EngineKind.NATIVE)
    assert result.answer is Answer.VIOLATED
    (exploration,) = result.explorations
    assert exploration.outcome is not None and not exploration.outcome.violations
    trace = exploration.trace
    assert trace is not None and trace.violation is not None
    assert Promised(trace.violation.property, len(trace.steps), describe_sizes(exploration.model)) == promised(name)
    assert trace.loop == LASSOS.get(name)


@pytest.mark.exhaustive_cases(
    "client_go_releases",
    "consul_lock_delay",
    "hosted_lock_does_not_wait",
    "kubernetes_lease_skew",
    "kubernetes_lease_works_on",
    "kubernetes_python",
    "lease_without_fence",
    "zookeeper_elected_leads",
    "prevote_always_refused",
    "prevote_own_term",
    "refusal_raises_term",
    "renewal_keeps_etag",
)
@pytest.mark.parametrize("name", all_names())
def test_broken_spec_holds_after_fix(name: str) -> None:
    result = verdict(name, fixed_text(name), EngineKind.AUTO)
    assert result.answer is Answer.HOLDS, result.reason
