"""The spec to begin with is right, and what it says about itself is true."""

import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.formatting.format import format_source
from oneleader.spec.source import Source
from oneleader.spec.template import new_spec
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

TEXT = new_spec("lighthouse")
CHECKS = {one.name: one for one in check(Source("lighthouse.elect", TEXT))[0].checks}


def test_template_uses_given_name_and_has_no_warnings() -> None:
    protocol, warnings = check(Source("lighthouse.elect", TEXT))
    assert protocol.name == "lighthouse"
    assert warnings == ()


def test_template_is_formatted_and_fits_100_columns() -> None:
    assert format_source(Source("lighthouse.elect", TEXT)) == TEXT
    assert max(len(line) for line in TEXT.splitlines()) <= 100


@pytest.mark.exhaustive_cases("EngineKind.PYTHON")
@pytest.mark.parametrize("engine", [EngineKind.AUTO, EngineKind.PYTHON])
def test_template_passes_quick_check(engine: EngineKind) -> None:
    protocol, _ = check(Source("lighthouse.elect", TEXT))
    verdict = run_check(protocol, CHECKS["quick"], Options(choice=EngineOptions(engine)))
    assert verdict.answer is Answer.HOLDS, verdict.reason


def test_template_passes_full_check() -> None:
    protocol, _ = check(Source("lighthouse.elect", TEXT))
    assert run_check(protocol, CHECKS["full"], Options()).answer is Answer.HOLDS


@pytest.mark.parametrize("variable", ["term", "voted_for"])
def test_template_is_violated_without_durable(variable: str) -> None:
    assert "Remove `durable` from `voted_for`" in TEXT
    protocol, warnings = check(Source("lighthouse.elect", TEXT.replace(f"durable {variable}", variable)))
    assert {warning.code for warning in warnings} == {"W0609"}
    assert run_check(protocol, CHECKS["quick"], Options()).answer is Answer.VIOLATED


@pytest.mark.parametrize(
    ("name", "reason"),
    [
        ("", "the name is empty"),
        ("Raft", "try `raft`"),
        ("my-protocol", "try `my_protocol`"),
        ("my protocol!", "try `my_protocol`"),
        ("3nodes", "try `nodes`"),
        ("_raft", "try `raft`"),
        ("\u00fc", "must start with a lowercase letter"),
        ("../etc/passwd", "try `etc_passwd`"),
        ("raft\n", "try `raft`"),
        ("specs/raft.elect", "try `raft`"),
        ("if", "reserved in the spec language; try `if_election`"),
        ("class", "reserved in Python"),
        ("Class", "must start with a lowercase letter"),
    ],
)
def test_new_spec_rejects_invalid_name_with_reason(name: str, reason: str) -> None:
    with pytest.raises(ValueError, match="name") as refused:
        new_spec(name)
    assert reason in str(refused.value)


@pytest.mark.parametrize("name", ["a", "raft2", "leader", "step", "my_protocol"])
def test_new_spec_accepts_names_reserved_elsewhere(name: str) -> None:
    assert check(Source("a.elect", new_spec(name)))[0].name == name
