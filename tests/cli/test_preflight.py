"""What is said against a spec before nodes are made from it."""

from __future__ import annotations

import pytest

from oneleader.cli.preflight import iter_warnings
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.template import new_spec
from oneleader.spec.typecheck import check, load
from tests.compiler import needs_compiler
from tests.paths import ROOT

BROKEN = ROOT / "spec" / "broken"


@pytest.mark.slow_except("raft")
@needs_compiler
@pytest.mark.parametrize("name", ["production", "raft", "lease"])
def test_preflight_has_no_warnings_for_deployable_specs(name: str) -> None:
    protocol, _ = load(list_builtin_specs()[name])
    assert list(iter_warnings(protocol, name)) == []


@needs_compiler
def test_preflight_warns_about_violated_spec() -> None:
    protocol, _ = load(BROKEN / "vote_forgotten.elect")
    refuted = next(iter_warnings(protocol, "vote_forgotten"))
    assert refuted.startswith("vote_forgotten is violated (one_leader_per_token fails after 7 steps with 3 nodes)")
    assert "`oneleader check vote_forgotten`" in refuted


@needs_compiler
def test_preflight_warns_that_partitioned_leader_may_stay_active() -> None:
    protocol, _ = load(list_builtin_specs()["prevote"])
    (doubt,) = iter_warnings(protocol, "prevote")
    assert doubt.startswith("a partitioned leader of prevote may keep acting as leader")
    assert doubt.endswith('(see "Heartbeats" in docs/reference/language.md)')


@needs_compiler
def test_preflight_has_no_warnings_for_starter_spec() -> None:
    protocol, _ = check(Source("lighthouse.elect", new_spec("lighthouse")))
    assert list(iter_warnings(protocol, "lighthouse.elect")) == []
