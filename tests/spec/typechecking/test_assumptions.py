"""The front end's handling of `assume`, and of a `quorum` that reads constants."""

import pytest

from oneleader.spec.analysis.identity import identity
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.format import format_source
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.constants_support import ASSUMPTION, CHIEF, WEIGHTS, parse


@pytest.mark.parametrize(
    ("addition", "code"),
    [
        ("assume a: forall n in node: not n.leads", "E0321"),
        ("define led(n: node): n.leads\nassume a: forall n in node: led(n)", "E0321"),
        ("assume a: forall n in node: up(n)", "E0321"),
        ("assume a: forall vote() from v to c: v.chief", "E0321"),
        ("assume a: chief", "E0321"),
        ("assume a: size(node)", "E0304"),
        ("assume one_chief: true", "E0209"),
        ("action peek if exists n in node: n.chief: leads := false", "E0307"),
        ("define any_chief(): exists n in node: n.chief\naction peek if any_chief(): leads := false", "E0307"),
    ],
)
def test_invalid_declaration_is_rejected(addition, code):
    with pytest.raises(SpecError) as raised:
        parse(f"{CHIEF}{addition}\n")
    assert [problem.code for problem in raised.value.diagnostics] == [code]


@pytest.mark.parametrize(("old", "new"), [("n.weight >= 2", "n.leads"), ("(): weight >= 3", "(): leads")])
def test_quorum_cannot_read_variables_of_others(old, new):
    with pytest.raises(SpecError) as raised:
        parse(WEIGHTS.replace(old, new))
    assert "E0313" in [problem.code for problem in raised.value.diagnostics]


def test_constant_that_only_an_assumption_reads_has_no_warning():
    text = CHIEF.replace("exists n in s: n.chief", "s == node")
    assert check(Source("p.elect", text))[1] == ()


def test_assume_remains_usable_as_a_name():
    text = CHIEF.replace("leads", "assume").replace("one_chief", "assume")
    assert [item.name for item in parse(text).assumptions] == ["assume"]


def test_formatter_keeps_assumptions():
    formatted = format_source(Source("p.elect", CHIEF.replace("== 1", "==   1")))
    assert ASSUMPTION in formatted.splitlines()


def test_assumption_does_not_change_identity():
    assert identity(parse(CHIEF)) == identity(parse(CHIEF.replace(ASSUMPTION, "")))
