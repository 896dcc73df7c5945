"""Records and lists mean what their parts, written out, mean."""

import re

import pytest

from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

HEAD = """protocol p
type ballot = (round: nat, owner: node?)
process node ordered:
    b: ballot = (0, none)
    c: ballot = (1, none)
    n: nat = 0
    who: node? = none
    log: list 0..2 of nat = {}
    other: list 0..2 of nat = {}
    heard: map from node to ballot = (0, none)
message say(b: ballot, log: list 0..2 of nat)
"""


def variables(text: str) -> dict[str, object]:
    protocol = check(Source("p", text))[0]
    return {one.name: one.initial for one in protocol.kinds[0].variables}


def value(expression: str) -> str:
    """A condition, as the typed protocol has it."""
    protocol = check(Source("p", f"{HEAD}safety s: {expression}\n"))[0]
    return show(protocol.properties[0].expression)


def list_assignments(statement: str) -> list[str]:
    protocol = check(Source("p", f"{HEAD}action a:\n    {statement}\n"))[0]
    return [type(one).__name__ + " " + str(getattr(one, "variable", "")) for one in protocol.handlers[0].body]


def problem(rest: str) -> str:
    with pytest.raises(SpecError) as refused:
        check(Source("p", HEAD + rest))
    first = refused.value.diagnostics[0]
    return f"{first.code} {first.message} | {first.label} | {first.help}"


def test_compound_variable_is_flattened_into_fields() -> None:
    found = variables(HEAD)
    assert found["c_round"] == 1
    assert found["c_owner"] is None
    assert [name for name in found if name.startswith("log")] == ["log_size", "log_1", "log_2"]
    assert found["heard_round"] == 0


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("b == c", "b_round == c_round and b_owner == c_owner"),
        ("b != (3, self)", "not (b_round == 3 and b_owner == self)"),
        ("(b.round, n) < (n, 2)", "b_round < n or b_round == n and n < 2"),
        ("(n, n) <= (1, 2)", "n < 1 or n == 1 and n <= 2"),
        ("size(log) == 0", "log_size == 0"),
        ("log == {}", "log_size == 0 and log_1 == 0 and log_2 == 0"),
        ("log[2] == n", "log_2 == n"),
        ("heard[self].round == 1", "heard_round[self] == 1"),
        ("(if n == 0 then b else c) == b", "(if n == 0 then b_round else c_round) == b_round and "),
    ],
)
def test_compound_expression_expands_to_field_expressions(written: str, meant: str) -> None:
    assert value(written).startswith(meant)


def test_list_of_one_record_means_equality() -> None:
    assert value("b in {c}") == value("b == c")


def test_compound_assignment_updates_all_fields() -> None:
    assert list_assignments("b := (b.round + 1, self)") == ["Assign b_owner", "Assign b_round"]
    assert list_assignments("log := append(log, n)") == ["Assign log_1", "Assign log_2", "Assign log_size"]


def test_compound_assignment_saves_overwritten_reads_first() -> None:
    assert list_assignments("log := append(first(log, log[1]), 1)")[0].startswith("Let")


@pytest.mark.parametrize(
    ("rest", "said"),
    [
        ("safety s: b == 3", "E0304 type mismatch: found `nat` | expected `ballot`"),
        ("safety s: b == (1, 2, 3)", "E0304 type mismatch: found a tuple of 3 values | expected `ballot`"),
        ("safety s: b > 3", "E0304 type mismatch: found `nat` | expected `ballot`"),
        (
            "safety s: b + 1 == 3",
            (
                "E0317 a value of type `ballot` is not allowed here | expected a single value | "
                "select a field: `b.round` or `b.owner`"
            ),
        ),
        ("safety s: b.term == 3", "E0201 there is no part `term` in `ballot`"),
        ("safety s: log < other", "E0304 lists are not ordered"),
        ("safety s: log[3] == 0", "E0304 `list 0..2 of nat` has no entry 3 | expected 1 to 2"),
        ("action a: log := b", "E0304 type mismatch: found `ballot` | expected `list 0..2 of nat`"),
        ("action a: broadcast say(3, log)", "E0304 type mismatch: found `nat` | expected `ballot`"),
        ("type ballot = (a: nat, b: nat)", "E0209 `ballot` is declared twice"),
        ("type pair = (a: nat, a: nat)", "E0209 `a` is declared twice"),
        ("type pair = (a: ballot, b: nat)", "E0206 a compound type is not allowed here: ballot"),
        (
            "message m(b: ballot?)",
            "E0206 a compound type is not allowed here: ballot? | expected a simple type | a record cannot be",
        ),
        (
            "message m(b: set of ballot)",
            "E0206 a compound type is not allowed here: set of ballot | expected a simple type | to store one",
        ),
        (
            "message m(l: list 0..3 of node)",
            "E0206 a list cannot contain `node` | expected `nat`, or a range that includes 0 | to model a queue",
        ),
        ("leader if n == 1 with token b", "E0304 the token has type `(nat, node?)`"),
    ],
)
def test_compound_errors_use_source_level_names(rest: str, said: str) -> None:
    assert problem(rest + "\n").startswith(said)


# Maps from numbers ---------------------------------------------------------------------------------------------------

TABLES = """protocol p
process node:
    turn: int 0..2 = 0
    seen: map from 0..2 to nat = 1
    copy: map from 0..2 to nat = 0
"""


def of_tables(rest: str) -> str:
    """The statements of an action, or a condition, as the typed protocol has them."""
    protocol = check(Source("p", TABLES + rest))[0]
    if protocol.properties:
        return show(protocol.properties[0].expression)
    return "; ".join(f"{one.variable} := {show(one.value)}" for one in protocol.handlers[0].body)  # type: ignore[union-attr]


def test_int_keyed_map_has_one_variable_per_key() -> None:
    assert {name: first for name, first in variables(TABLES).items() if name.startswith("seen")} == {
        "seen_0": 1,
        "seen_1": 1,
        "seen_2": 1,
    }


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("safety s: seen[1] <= 2", "seen_1 <= 2"),
        (
            "safety s: seen[turn] <= 2",
            "(if turn == 0 then seen_0 else (if turn == 1 then seen_1 else seen_2)) <= 2",
        ),
        ("safety s: seen == copy", "seen_0 == copy_0 and seen_1 == copy_1 and seen_2 == copy_2"),
        ("action a: seen[2] := 7", "seen_2 := 7"),
        ("action a: copy := 0", "copy_1 := 0; copy_2 := 0; copy_0 := 0"),
        (
            "action a: seen[turn] := 7",
            "; ".join(f"seen_{n} := if turn == {n} then 7 else seen_{n}" for n in (1, 2, 0)),
        ),
    ],
)
def test_map_lookup_selects_entry_by_key(written: str, meant: str) -> None:
    assert of_tables(f"{written}\n") == meant


@pytest.mark.parametrize(
    ("rest", "told"),
    [
        ("safety s: seen[3] <= 2", "the map has no key 3"),
        ("safety s: seen[seen[0]] <= 2", "unexpected key type `nat`"),
        ("safety s: seen <= copy", "maps are not ordered"),
        ("safety s: seen == 2", "type mismatch: found `nat`"),
        ("action a: seen := (1, 2, 3)", "a tuple is not allowed here"),
    ],
)
def test_invalid_use_of_int_keyed_map_is_rejected(rest: str, told: str) -> None:
    with pytest.raises(SpecError, match=re.escape(told)):
        check(Source("p", f"{TABLES}{rest}\n"))


def test_map_bound_applies_to_every_entry() -> None:
    checks = check(Source("p", f"{TABLES}check small: 2 nodes, seen <= 3\n"))[0].checks
    assert [(one.variable, one.limit) for one in checks[0].rows[0].bounds] == [(f"seen_{n}", 3) for n in range(3)]
