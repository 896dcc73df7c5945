"""Specs and helpers that `test_postgresql.py` shares with other test modules."""

from pathlib import Path

from tests.runtime.fencing_support import Psql


class Writer(Psql):
    """A connection of a leader. Errors are a part of what it is answered."""

    def __init__(self, folder: Path, token: int | None = None, proxy: int | None = None) -> None:
        super().__init__(folder, proxy)
        if token is not None:
            self.ask(f"SET oneleader.token = {token}")

    def said(self) -> str:
        assert self._psql.stdout is not None
        return "".join(iter(self._psql.stdout.readline, "done\n"))

    def tries(self, statement: str) -> str:
        self.send(statement)
        return self.said()

    def last(self, statement: str) -> str:
        """What it is answered until its program ends, as psql does when its connection has been ended."""
        return self._psql.communicate(f"{statement};\n")[0]


def waits(watcher: Psql, number: int) -> None:
    """Wait until a given number of connections are blocked by others."""
    while watcher.ask("SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'") != [str(number)]:
        pass
