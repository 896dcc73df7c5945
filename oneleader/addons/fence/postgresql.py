"""Generate the SQL of a PostgreSQL fence: triggers that check a connection's fencing token in the writing transaction.

A proxy could not do this, because a newer leader could write between its check and the commit. The database makes the
newer leader wait until the older one's transactions have ended."""

import re
from collections.abc import Iterable
from pathlib import Path
from string import ascii_lowercase, ascii_uppercase

INCLUDE = re.compile(r"^-- include (\S+)\n", re.MULTILINE)
PART = re.compile(r'"(?P<quoted>(?:[^"\0]|"")+)"|(?P<plain>[^\W\d][\w$]*)')
FOLDED = str.maketrans(ascii_uppercase, ascii_lowercase)
EVENTS = "INSERT OR UPDATE OR DELETE OR TRUNCATE"


class InvalidTableNameError(ValueError):
    """The text is not a valid SQL table name."""


def build_fence_sql(tables: Iterable[str], name: str, *, optional: bool = False) -> str:
    """Return an idempotent script that fences `tables`, with their partitions and child tables.

    Fences with the same `name` share the highest token. Writes without a token are rejected unless `optional` is true.
    Raises InvalidTableNameError for an invalid table name.
    """
    arguments = f"{quote_literal(name)}, '{'optional' if optional else 'required'}'"
    triggers = [
        f"\nDROP TRIGGER IF EXISTS oneleader_fence ON {table};\n"
        f"CREATE TRIGGER oneleader_fence BEFORE {EVENTS} ON {table}\n"
        f"    FOR EACH STATEMENT EXECUTE FUNCTION oneleader.fence({arguments});\n"
        for table in dict.fromkeys(map(quote_table, tables))
    ]
    return "".join((_read_script("postgresql.sql"), *triggers, _read_script("postgresql_finish.sql")))


def _read_script(name: str) -> str:
    """Return a SQL file of this package, with each `-- include FILE` line replaced by that file."""
    text = Path(__file__).with_name(name).read_text(encoding="utf-8")
    return INCLUDE.sub(lambda line: _read_script(line[1]), text)


def quote_table(table: str) -> str:
    """Quote a table name that is written as in SQL (`orders`, `shop.orders`, `"Orders 2026"`), to prevent injection.

    Raises:
        InvalidTableNameError: The name is invalid.
    """
    parts, position = [], 0
    while (match := PART.match(table, position)) is not None:
        parts.append(match["quoted"] or match["plain"].translate(FOLDED).replace('"', '""'))
        position = match.end()
        if position == len(table) and len(parts) <= 2:
            return ".".join(f'"{part}"' for part in parts)
        if table[position : position + 1] != ".":
            break
        position += 1
    raise InvalidTableNameError(f'invalid table name {table!r} (examples: orders, shop.orders, "Orders 2026")')


def quote_literal(text: str) -> str:
    """Quote text as a SQL string literal."""
    doubled = text.replace("'", "''").replace("\\", "\\\\")
    return f"E'{doubled}'" if "\\" in text else f"'{doubled}'"
