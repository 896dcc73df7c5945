"""Record the traces of a simulated cluster in memory."""

from collections.abc import Mapping
from typing import Any

import msgspec

from oneleader.runtime.protocol.process import Name, Process
from oneleader.runtime.replica.replica import TakenStep
from oneleader.runtime.replica.trace import header_of, line_of


class Lines:
    """Encodes a step as the trace line that a real node would write."""

    def __init__(self) -> None:
        self._encode = msgspec.json.Encoder(order="deterministic").encode

    def line(self, took: TakenStep) -> bytes:
        return self._encode(line_of(took))


class Recorder:
    """A callback for `Cluster.seen`. `lines` holds the trace of each process, across all its restarts."""

    def __init__(self, processes: Mapping[str, Process[Any, Any]], sizes: Mapping[str, int]) -> None:
        self.lines: dict[Name, list[bytes]] = {}
        self._processes = processes
        self._sizes = sizes
        self._lines = Lines()

    def __call__(self, name: Name, took: TakenStep) -> None:
        lines = self.lines.setdefault(name, [])
        if took.number == 1:
            header = header_of(self._processes[name.kind], "simulated", name, self._sizes)
            lines.append(msgspec.json.encode(header, order="deterministic"))
        lines.append(self._lines.line(took))

    def files(self) -> dict[str, bytes]:
        """Return the contents of each process's trace file, by file name."""
        return {f"{name}.ndjson": b"".join(line + b"\n" for line in lines) for name, lines in self.lines.items()}
