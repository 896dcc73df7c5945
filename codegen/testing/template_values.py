"""What the templates of a package's tests are filled with. All that is code is text already."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True)
class Tested:
    """The package that is tested, as all files speak of it."""

    package: str
    parent: str
    """The folder that it is in, from that of the tests."""
    runtime: str
    folder: str
    """That of the tests, as a person says it."""
    protocol: str
    spec: str
    sha256: str
    processes: Mapping[str, str]
    """What the tests call the description of each kind of process."""
    imports: str
    founders: str
    """The kind whose processes found the cluster, all of them; empty where members do not change."""


@dataclass(frozen=True)
class ListedSteps:
    """The steps of the spec that the package is held against."""

    count: int
    sizes: str
    states: str
    points: int
    """How many handlers and branches they take, of `all_points`."""
    all_points: int
    missing: tuple[str, ...]


@dataclass(frozen=True)
class Drawn:
    """What is drawn by the strategies of its `fields`, and made by `call`."""

    name: str
    call: str
    fields: Mapping[str, str]


@dataclass(frozen=True)
class DrawnValues:
    """States, messages and arguments of inputs, whether a process can come to them or not."""

    examples: int
    sizes: tuple[str, ...]
    sizes_said: str
    durable: Mapping[str, str]
    states: tuple[Drawn, ...]
    messages: tuple[Drawn, ...]
    inputs: tuple[str, ...]


@dataclass(frozen=True)
class DrawnRuns:
    """Runs of whole clusters, and what may be done to them: `words` to one process, each within its limit."""

    count: int
    fewest: int
    most: int
    """So many faults in a run, at least and at most."""
    told: tuple[str, ...]
    words: tuple[str, ...]
    limits: Mapping[str, int]
    asks: tuple[str, ...]
    """Inputs and actions, with strategies for what they are given."""
    asks_name_processes: bool
    may_pause: bool
    may_drift: bool
    may_lose: bool
    may_duplicate: bool
    keeps_order: bool
    shortest: float
    longest: float
    """How long the quickest timer runs, and the slowest one, in seconds."""
