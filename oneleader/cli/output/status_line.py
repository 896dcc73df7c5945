"""Show what a slow command is doing: on the last line of a terminal, or in a log whenever it has changed.

Within `show_status_when_slow`, the status appears without any help from the command, and a terminal erases it before
any other output. A command can describe its current work with `oneleader.cli.output.progress`.
"""

import os
import re
import signal
import sys
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout, suppress
from typing import Any, TextIO, cast

from oneleader.cli.output.terminal import FilteredStream, unwrap_stream
from oneleader.spec.control_characters import to_single_line

SLOW_SECONDS = 1.5
"""How long a command runs before the elapsed time is shown. Python has taken a little longer to start."""
REFRESH_SECONDS = 0.25
LOG_INTERVAL_SECONDS = 10.0
HEARTBEAT_SECONDS = 300.0
"""The longest silence in a log, because CI services stop a job that prints nothing."""
LOGGED_STATUS = re.compile(r"^oneleader: \[\d+ s\] .*\n", re.MULTILINE)
"""Matches the lines of `StatusLog`, for programs that read the output of a command."""
ERASE = "\r\x1b[K"
ELLIPSIS = " ..."
DEFAULT_COLUMNS = 80

_lock = threading.RLock()
_active: list[StatusLine | StatusLog] = []
# A forked process must not inherit a stream in the middle of a write.
os.register_at_fork(before=_lock.acquire, after_in_parent=_lock.release, after_in_child=_lock.release)


class _Announcements:
    """Interim results that wait for the first refresh of a slow command, so that a quick one prints none."""

    def __init__(self) -> None:
        self._start = time.monotonic()
        self._waiting: list[str] = []
        self._is_slow = False

    def announce(self, result: str) -> None:
        """Print a result with its time. An indented line continues the previous result."""
        prefix = "" if result.startswith(" ") else f"oneleader: [{time.monotonic() - self._start:.0f} s] "
        with _lock:
            self._waiting.append(f"{prefix}{to_single_line(result)}")
            if self._is_slow:
                self._print_announcements()

    def discard_announcements(self) -> None:
        """Forget those that are still waiting, because the final result makes them redundant."""
        with _lock:
            self._waiting.clear()

    def _print_announcements(self) -> None:
        self._is_slow = True
        while self._waiting:
            sys.stderr.write(self._fit(self._waiting.pop(0)) + "\n")
            sys.stderr.flush()

    def _fit(self, line: str) -> str:
        return line


class StatusLine(_Announcements):
    """A line that is redrawn in place. It shows the current activity or else `title`, and the elapsed time."""

    def __init__(self, terminal: TextIO, title: str = "") -> None:
        super().__init__()
        self._terminal, self._title = terminal, title
        self._activity = self._shown = ""
        self._elapsed_seconds = 0.0
        self._is_line_open = False

    def describe(self, activity: str) -> None:
        """Show an activity, or erase the line if it is empty."""
        with _lock:
            self._activity = to_single_line(activity)
            self._draw(self._format() if activity else "")

    def refresh(self, elapsed_seconds: float) -> None:
        with _lock:
            self._elapsed_seconds = elapsed_seconds
            if elapsed_seconds >= SLOW_SECONDS:
                self._print_announcements()
            self._draw(self._format())

    def write_above(self, stream: TextIO, text: str) -> int:
        """Erase the line, and write other output to the terminal. The next refresh draws the line again."""
        with _lock:
            self._draw("")
            count = stream.write(text)
            stream.flush()
            self._is_line_open = not text.endswith("\n") if text else self._is_line_open
            return count

    def _fit(self, line: str) -> str:
        from oneleader.modelcheck.base.words import fit_line  # Not every command needs its slow imports.

        return "\n".join(fit_line(line, self._count_columns()))

    def _format(self) -> str:
        if self._elapsed_seconds < SLOW_SECONDS:
            return self._activity
        return f"[{self._elapsed_seconds:.0f} s] {self._activity or self._title}"

    def _draw(self, text: str) -> None:
        if text != self._shown and not self._is_line_open:
            self._shown = text
            self._terminal.write(ERASE + _shorten(text, self._count_columns() - 1))  # A wrapped line cannot be erased.
            self._terminal.flush()

    def _count_columns(self) -> int:
        try:
            return os.get_terminal_size(self._terminal.fileno()).columns or DEFAULT_COLUMNS
        except OSError:
            return DEFAULT_COLUMNS


def _shorten(text: str, width: int) -> str:
    """Replace the words that exceed `width` with an ellipsis. A first word that does not fit is cut instead."""
    if len(text) <= width:
        return text
    words = text[: max(width - len(ELLIPSIS) + 1, 0)].rpartition(" ")[0].rstrip(" ,;:")
    return words + ELLIPSIS if words else text[:width]


class StatusLog(_Announcements):
    """The counterpart of `StatusLine` for a stream that cannot erase. It prints each activity once."""

    def __init__(self, title: str = "") -> None:
        super().__init__()
        self._title = title
        self._activity = ""
        self._printed: set[str] = set()
        self._printed_at = 0.0

    def describe(self, activity: str) -> None:
        self._activity = to_single_line(activity)

    def refresh(self, elapsed_seconds: float) -> None:
        with _lock:
            self._print_announcements()
            if (line := self._activity or self._title) in self._printed:
                if elapsed_seconds < self._printed_at + HEARTBEAT_SECONDS:
                    return
                line = f"still running after {elapsed_seconds // 60:.0f} min"
            self._printed.add(line)
            self._printed_at = elapsed_seconds
            sys.stderr.write(f"oneleader: [{elapsed_seconds:.0f} s] {line}\n")
            sys.stderr.flush()


class _SharedStream:
    """A stream to the terminal that shows a status line."""

    def __init__(self, target: TextIO, status: StatusLine) -> None:
        self._target, self._status = target, status

    def write(self, text: str) -> int:
        return self._status.write_above(self._target, text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._target, name)


def can_erase() -> bool:
    """Return whether standard error is a terminal that can erase a line."""
    return sys.stderr.isatty() and os.environ.get("TERM") != "dumb"


def get_status() -> StatusLine | StatusLog:
    """Return the status of the running command, or a new one on standard error."""
    return _active[-1] if _active else _make_status("")


def _make_status(title: str) -> StatusLine | StatusLog:
    return StatusLine(unwrap_stream(sys.stderr), title) if can_erase() else StatusLog(title)


@contextmanager
def show_status_when_slow(title: str) -> Iterator[None]:
    """Keep the status on standard error up to date during the block."""
    from oneleader.modelcheck.base.threads import mark_fork_safe  # `run` must not import the checker.

    if sys.stderr is None or sys.stdout is None:
        yield
        return
    status = _make_status(title)
    finished = threading.Event()
    refresher = mark_fork_safe(threading.Thread(target=_refresh_until, args=(finished, status), daemon=True))
    with ExitStack() as stack:
        if isinstance(status, StatusLine):
            # Standard output may reach the terminal through a pipe, so it erases the line even if it is redirected.
            stack.enter_context(redirect_stdout(_share_terminal(sys.stdout, status)))
            stack.enter_context(redirect_stderr(_share_terminal(sys.stderr, status)))
        _active.append(status)
        refresher.start()
        try:
            yield
        finally:
            finished.set()
            refresher.join()
            _active.pop().describe("")


def _share_terminal(stream: TextIO, status: StatusLine) -> TextIO:
    return cast("TextIO", FilteredStream(cast("TextIO", _SharedStream(unwrap_stream(stream), status))))


def _refresh_until(finished: threading.Event, status: StatusLine | StatusLog) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT, signal.SIGTERM})  # for the main thread
    start = time.monotonic()
    with suppress(OSError):  # the stream was closed
        while not finished.wait(REFRESH_SECONDS if isinstance(status, StatusLine) else LOG_INTERVAL_SECONDS):
            if _is_in_foreground():
                status.refresh(time.monotonic() - start)


def _is_in_foreground() -> bool:
    try:
        return os.tcgetpgrp(sys.stderr.fileno()) == os.getpgrp()
    except OSError:  # it is not the controlling terminal, so there is no job control
        return True
