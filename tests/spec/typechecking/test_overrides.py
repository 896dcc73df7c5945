"""What the command line says in the spec's own words is one line."""

from collections.abc import Callable

import pytest

from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.render import render
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from, parse_fairness, parse_faults, parse_network, parse_timing
from oneleader.spec.typechecking.typecheck import check

PROTOCOL, _ = check(
    Source("p.elect", "protocol p\nprocess node:\n    timer t: 1 s\ntimed: tick 1 s\non timeout t:\n    reset t\n")
)


@pytest.mark.parametrize(
    ("read", "text"),
    [
        (parse_timing, "tick 1 s"),
        (parse_faults, "pause"),
        (parse_network, "loss"),
        (check_from, "2 nodes"),
        (parse_fairness, "weak timeout"),
    ],
)
@pytest.mark.parametrize("more", ["faults: none", "\n", "    x", "3 nodes"])
def test_multiline_option_is_rejected(read: Callable[[str, Protocol, str], object], text: str, more: str) -> None:
    read(text, PROTOCOL, "--option")
    read(f"{text}\n", PROTOCOL, "--option")
    with pytest.raises(SpecError) as refused:
        read(f"{text}\n{more}", PROTOCOL, "--option")
    (problem,) = refused.value.diagnostics
    assert (problem.code, problem.span.line) == ("E0101", 2)


@pytest.mark.parametrize(
    ("read", "form"),
    [
        (parse_timing, "tick 1 s, drift 1 in 10"),
        (parse_faults, "restart, crash up to 2"),
        (parse_network, "loss, duplication, reordering"),
        (check_from, "3 nodes, term <= 3"),
        (parse_fairness, "eventually calm, weak delivery, weak timeout"),
    ],
)
@pytest.mark.parametrize("text", ["", " "])
def test_empty_option_error_shows_example_value(
    read: Callable[[str, Protocol, str], object], form: str, text: str
) -> None:
    with pytest.raises(SpecError) as refused:
        read(text, PROTOCOL, "--option")
    (problem,) = refused.value.diagnostics
    assert (problem.message, problem.label) == ("the option is empty", f"expected a value such as `{form}`")


def test_option_syntax_error_points_into_option_text() -> None:
    with pytest.raises(SpecError) as refused:
        check_from("2 nodes term <= 1", PROTOCOL, "--within")
    assert render(refused.value.source, refused.value.diagnostics) == (
        "error[E0101]: `,` is missing\n"
        " --> --within:1:9\n"
        "  |\n"
        "1 | 2 nodes term <= 1\n"
        "  |         ^^^^ expected `,` before this\n"
        "  |\n"
        "  = help: write `3 nodes, term <= 3`\n\n"
        "1 error\n"
    )


@pytest.mark.parametrize(
    ("read", "text", "code", "suggestion"),
    [
        (parse_network, "none", "E0108", "reliable"),
        (parse_network, "loss, none", "E0108", "reliable"),
        (parse_faults, "reliable", "E0504", "none"),
    ],
)
def test_word_for_no_failures_suggests_the_right_one(
    read: Callable[[str, Protocol, str], object], text: str, code: str, suggestion: str
) -> None:
    with pytest.raises(SpecError) as refused:
        read(text, PROTOCOL, "--option")
    (problem,) = refused.value.diagnostics
    assert problem.code == code
    assert f"`{suggestion}`" in problem.help
    read(suggestion, PROTOCOL, "--option")


@pytest.mark.parametrize(("item", "is_suggested"), [("network: none", True), ("message none()", False)])
def test_spec_file_gets_the_suggestion_only_for_the_network(item: str, is_suggested: bool) -> None:
    with pytest.raises(SpecError) as refused:
        check(Source("p.elect", f"{PROTOCOL.source.text}{item}\n"))
    (problem,) = refused.value.diagnostics
    assert (problem.code, "`reliable`" in problem.help) == ("E0108", is_suggested)
