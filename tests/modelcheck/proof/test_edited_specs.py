"""A harmless edit of a built-in spec gets a verdict, although no stored result applies to it."""

import json
import re

import pytest

from oneleader import api
from oneleader.modelcheck.proof.search.changing_members import _omit_other_properties
from oneleader.modelcheck.proof.trusted.clauses import omit_voters
from oneleader.modelcheck.source_check.declarations import compare_declarations
from oneleader.modelcheck.source_check.text.declarations import Declarations
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.parsing.parser import parse
from tests.support.commands import run_cli

SPECS = list_builtin_specs()


def edit(name):
    """Add a true condition to the first guard, and an unused variable."""
    text = re.sub(r"(?m)^((?:on|action|input) [^:\n]*? if )", r"\1self == self and ", SPECS[name].read_text(), count=1)
    text, count = re.subn(r"(?m)^(process .*\n)(?= )", r"\1    spare: bool = false\n", text, count=1)
    assert count
    return text


@pytest.mark.parametrize("name", ["members", "production_members", "production", "lock_service"])
def test_spec_without_its_properties_matches_its_text(name):
    spec = api.parse(edit(name))
    reduced = _omit_other_properties(spec, ())
    assert (reduced.properties, reduced.leader.elected_by) == ((), None)
    compare_declarations(Declarations(parse(reduced.source)), reduced)


@pytest.mark.parametrize("name", ["members", "production_members"])
def test_omitting_the_voters_keeps_the_other_clauses_and_lines(name):
    spec = api.parse(edit(name))
    reduced = omit_voters(spec)
    assert reduced.leader.confirmed_by == spec.leader.confirmed_by
    assert [claim.span for claim in reduced.properties] == [claim.span for claim in spec.properties]


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=() if name == "members" else pytest.mark.exhaustive) for name in SPECS]
)
def test_edited_spec_gets_a_verdict(name, tmp_path):
    (path := tmp_path / "edited.elect").write_text(edit(name))
    limits = "--search-time", "1", "--recovery-time", "1", "--jobs", "1"
    result = run_cli("prove", path, "--nodes", "3", *limits, "--json")
    assert "guarantees" in json.loads(result.stdout), result.stderr
