"""Run a command, and signal all its processes once it has saved COUNT work units.

Usage: `python -m tests.cli.interrupted LOG SIGNAL COUNT ARGUMENTS...`. The interruption comes at the same point on any
machine. LOG gets a line for each work unit that is saved or reused.
"""

import os
import signal
import sys
from pathlib import Path
from typing import Any

from oneleader.cli.main import main
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.store.result_cache import CacheEntry, ResultCache


def _watch_cache(log: Path, number: int, count: int) -> None:
    add, begin = ResultCache.add, CacheEntry.__init__

    def note(line: str) -> None:
        with log.open("a", encoding="utf-8") as file:
            print(line, file=file)

    def added(self: ResultCache, key: str, result: bytes) -> None:
        nonlocal count
        add(self, key, result)
        note(f"kept {key}")
        count -= 1
        if not count:
            os.killpg(0, number)

    def begun(self: CacheEntry[Any], *arguments: Any) -> None:
        begin(self, *arguments)
        if self.found:
            note(f"taken {self._key}")

    ResultCache.add, CacheEntry.__init__ = added, begun  # type: ignore[method-assign, assignment]


if __name__ == "__main__":
    budgets.DEFAULT = budgets.Budgets(tests_randomly=False)  # Those tests save no work unit.
    os.setsid()
    signal.signal(signal.SIGINT, signal.default_int_handler)  # also where the tests run in the background
    _watch_cache(Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]))
    del sys.argv[1:4]
    main()
