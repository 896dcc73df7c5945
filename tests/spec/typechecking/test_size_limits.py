"""What a few lines can mean has limits, and they are found without writing it all out."""

import pytest

from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.size_limits import check_loop_cost
from oneleader.spec.typechecking.typecheck import check

HEAD = """protocol p
process node:
    x: bool = false
"""
CLAIM = "safety s: forall n in node: n.x or not n.x\n"


def problems(text: str) -> list[str]:
    try:
        check(Source("p.elect", HEAD + text))
    except SpecError as refused:
        return [f"{problem.code} {problem.message}" for problem in refused.diagnostics]
    return []


def definitions(count: int, uses: str) -> list[str]:
    return ["define d0(): x\n", *(f"define d{i}(): {uses.format(f'd{i - 1}()')}\n" for i in range(1, count))]


def procedures(count: int, calls: int) -> list[str]:
    first = "procedure p0():\n    x := true\n"
    return [first, *(f"procedure p{i}():\n" + f"    p{i - 1}()\n" * calls for i in range(1, count))]


def test_oversized_spec_is_rejected() -> None:
    assert problems("# more\n" * 20_000 + CLAIM) == []
    assert problems("# more\n" * 30_000 + CLAIM) == ["E0109 the spec is too long"]


TOO_LARGE = "E0109 this declaration is too large to check"


def test_exponential_definition_expansion_is_rejected() -> None:
    use = "action a if d{0}():\n    x := true\n" + CLAIM
    assert problems("".join(definitions(10, "{0} or {0}")) + use.format(9)) == []
    assert problems("".join(definitions(60, "{0} or {0}")) + use.format(59)) == [TOO_LARGE]


def test_exponential_procedure_expansion_is_rejected() -> None:
    use = "action a:\n    p{0}()\n" + CLAIM
    assert problems("".join(procedures(10, 2)) + use.format(9)) == []
    assert problems("".join(procedures(60, 2)) + use.format(59)) == [TOO_LARGE]


@pytest.mark.parametrize("order", [1, -1])
def test_deeply_nested_definitions_are_rejected(order: int) -> None:
    assert problems("".join(definitions(50, "not {0}")[::order]) + "safety s: forall n in node: n.d49()\n") == []
    deep = problems("".join(definitions(400, "not {0}")[::order]) + "safety s: forall n in node: n.d399()\n")
    assert deep
    assert all(problem.startswith("E0109") for problem in deep)


@pytest.mark.parametrize(
    "text",
    [
        "safety s: " + "not " * 45_000 + "x\n",
        "safety s: x" + " or x" * 38_000 + "\n",
        "".join(definitions(7_000, "{0}")) + "safety s: d6999()\n",
        "action a:\n" + " x := x\n" * 22_000,
    ],
    ids=["nots", "chain", "definitions", "statements"],
)
def test_huge_declaration_is_rejected_without_parsing(text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.spec.parsing.parser.build_parser", lambda: pytest.fail("the spec was parsed"))
    (problem,) = problems(text)
    assert problem.startswith("E0109") and "too long" not in problem


def test_operators_in_comments_do_not_count() -> None:
    assert problems("action a:  # " + "- " * 30_000 + "\n    x := true\n" + CLAIM) == []


def test_input_with_too_many_argument_values_is_rejected() -> None:
    assert problems("input go(n: int 1..10000):\n    x := true\n" + CLAIM) == []
    assert problems("input go(n: int 0..9999, b: bool):\n    x := true\n" + CLAIM) == [
        "E0109 `go` has 20,000 possible combinations of arguments"
    ]


def test_too_many_messages_or_handlers_are_rejected() -> None:
    messages = "".join(f"message m{i}()\non m{i}() from p:\n    x := true\n" for i in range(101))
    handlers = "".join(f"action a{i}:\n    x := true\n" for i in range(400))
    assert problems(messages + handlers + CLAIM) == ["E0109 more than 100 messages", "E0109 more than 500 handlers"]


def test_costly_nested_quantifiers_are_rejected() -> None:
    some = "define some(n: node): exists a, b, c, d in node: a != b and c != d and d != n\n"
    fits = some + "safety s: forall a, b, c, d, e, f, g, h in node: some(a) or b != c or d != e or f != g or g != h\n"
    assert problems(fits) == []
    assert problems(fits.replace("forall a,", "forall i, a,").replace("some(a)", "some(i) or i != a")) == [
        "E0109 more than 12 nested quantifiers or loops, including the definitions and procedures that it uses"
    ]
    protocol, _ = check(Source("p.elect", HEAD + fits))
    assert list(check_loop_cost(protocol, 5)) == []
    assert [problem.code for problem in check_loop_cost(protocol, 15)] == ["E0109"]
