"""List the stages of a command for `--verbose`."""

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress

from oneleader.modelcheck.base.run import StageRun


@contextmanager
def list_stages(is_verbose: bool) -> Iterator[Callable[[StageRun], None] | None]:
    """Collect the stages of a block, and print them on standard error when it ends, even after Ctrl-C."""
    stages: list[StageRun] = []
    try:
        yield stages.append if is_verbose else None
    finally:
        if stages:
            with suppress(OSError):
                sys.stdout.flush()
                print(format_stages(stages), file=sys.stderr)


def format_stages(stages: Sequence[StageRun]) -> str:
    """Return a table with one row for each stage, in the order in which they have ended."""
    rows = [("Stage", "Model", "Result", "CPU s")]
    rows += [(stage.name, stage.subject or "all", stage.result, f"{stage.cpu_seconds:.1f}") for stage in stages]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return "".join("  ".join((*map(str.ljust, row[:-1], widths), row[-1].rjust(widths[-1]))) + "\n" for row in rows)
