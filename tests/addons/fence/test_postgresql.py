"""A fence in PostgreSQL: the text everywhere, what it does where a server is installed."""

from pathlib import Path

import pytest

from oneleader.addons.fence.postgresql import InvalidTableNameError, build_fence_sql, quote_table
from tests.addons.fence.postgresql_support import Writer, waits
from tests.runtime.fencing_support import server

__all__ = ["server"]  # a fixture


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("orders", '"orders"'),
        ("Shop.Order", '"shop"."order"'),
        ('"Orders 2026"', '"Orders 2026"'),
        ('shop."a "".""; DROP"', '"shop"."a "".""; DROP"'),
        ("Übersicht", '"Übersicht"'),
    ],
)
def test_quote_table_follows_sql_identifier_rules(written: str, meant: str) -> None:
    assert quote_table(written) == meant


@pytest.mark.parametrize("written", ["", "a b", "a;", "a.", ".a", "a.b.c", '"a', 'a"b"', '""', "orders\n", "2a"])
def test_invalid_table_name_is_rejected(written: str) -> None:
    with pytest.raises(InvalidTableNameError, match=r"invalid table name .*examples: orders"):
        quote_table(written)


def test_fence_name_is_escaped_in_sql() -> None:
    assert "oneleader.fence('it''s', 'required');" in build_fence_sql(["orders"], "it's")
    assert "oneleader.fence(E'\\\\''', 'optional');" in build_fence_sql(["orders"], "\\'", optional=True)


@pytest.mark.external("postgresql")
def test_new_leader_waits_for_open_writes_and_is_not_overtaken(server: Path) -> None:
    everybody = none, first, second, late, newer = [Writer(server, token) for token in (None, 4, 4, 4, 5)]
    none.ask("CREATE TABLE written (place serial, token bigint)")
    none.ask("CREATE TABLE beside (token bigint)")
    for _ in range(2):
        none.ask(build_fence_sql(["written"], "orders").rstrip(";\n"))
        none.ask(build_fence_sql(["beside"], "orders", optional=True).rstrip(";\n"))
    none.ask("INSERT INTO beside VALUES (0)")
    assert "only the leader may write to public.written" in none.tries("INSERT INTO written (token) VALUES (0)")

    first.ask("INSERT INTO written (token) VALUES (4)")  # until it is committed, nobody else has this token
    late.ask("BEGIN ISOLATION LEVEL REPEATABLE READ")
    late.ask("SELECT * FROM written")
    for one in (first, second):  # two connections of one leader do not wait for each other
        one.ask("BEGIN")
        one.ask("INSERT INTO written (token) VALUES (4)")
    newer.send("INSERT INTO written (token) VALUES (5)")
    waits(none, 1)
    first.ask("COMMIT")
    first.send("INSERT INTO written (token) VALUES (4)")
    waits(none, 2)
    second.ask("INSERT INTO written (token) VALUES (4)")
    second.ask("COMMIT")
    assert newer.said() == ""
    assert "token 4: a newer leader has written with token 5" in first.said()
    assert "token 4: a newer leader has written with token 5" in second.tries("TRUNCATE beside")
    assert "token 4: a newer leader has written with token 5" in late.tries("DELETE FROM written")
    assert none.ask("SELECT token FROM written ORDER BY place") == ["4", "4", "4", "4", "5"]
    for one in everybody:
        one.end()
