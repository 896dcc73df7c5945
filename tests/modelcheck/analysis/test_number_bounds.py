"""What a check's bounds leave unbounded."""

import pytest

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.behaviours import model_of

SQUARES = """
protocol squares
process node:
    n: nat = 2
    m: nat = 2
action go:
    n := n * m
    m := n * n
"""


def test_unbounded_multiplication_is_rejected_quickly() -> None:
    """Its digits double each time, so that nobody may wait for as many rounds as where numbers are added."""
    with pytest.raises(SpecError) as refused:
        model_of(SQUARES, 2)
    assert [(problem.code, problem.span.line) for problem in refused.value.diagnostics] == [("E0501", 4)]


def test_product_of_bounded_variables_is_bounded() -> None:
    assert model_of(SQUARES, 2, limits={"node.n": 3}).caps.variables == {("node", "n"): 3, ("node", "m"): 9}


@pytest.mark.parametrize(
    ("computed", "highest"), [("let d = level - 3\n    t := 1 - d", 4), ("t := twice(level)", 6), ("t := 0", 0)]
)
def test_caps_allow_out_of_range_let_values_and_arguments(computed: str, highest: int) -> None:
    """Nothing is stored there, so nothing fails."""
    text = f"""protocol p
process node:
    level: int 0..3 = 0
    t: nat = 0
define twice(x: int 0..1): 2 * x
action rise if level < 3: level := level + 1
action take:
    {computed}
leader if false with token 1
check a: 1 node
"""
    protocol = check(Source("p.elect", text))[0]
    assert compute_caps(protocol, (1,), ()).variables["node", "t"] == highest


WRAPS = """protocol wraps
process node:
    count: nat = 0
    copy: nat = 0
message note(n: nat)
procedure wrap():
    if count > 2: count := 0
procedure keep(n: nat):
    copy := n
action go:
    count := count + 1
    BODY
"""


@pytest.mark.parametrize(
    ("body", "copy", "argument"),
    [
        ("copy := count; wrap()", 3, 0),
        ("broadcast note(count); count := 0", 0, 3),
        ("let old = count; count := 0; copy := old", 3, 0),
        ("keep(count); count := count - 1", 3, 0),
        ("count := count + 1; copy := count; wrap()", 4, 0),
        ("wrap(); copy := count", 2, 0),
        ("copy := count; count := count + 1", 2, 0),
    ],
)
def test_caps_cover_values_that_exceed_a_bound_only_during_a_step(body: str, copy: int, argument: int) -> None:
    caps = model_of(WRAPS.replace("BODY", body.replace("; ", "\n    ")), 2, limits={"node.count": 2}).caps
    assert caps.variables == {("node", "count"): 2, ("node", "copy"): copy}
    assert caps.arguments == {("note", 0): argument}
