"""The variables of the test templates. Any code in them is already formatted as text."""

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True)
class PackageUnderTest:
    """The package under test, as every template refers to it."""

    package: str
    parent: str
    """The directory that contains the package, relative to the tests."""
    runtime: str
    folder: str
    """The test directory, as it is shown to the user."""
    protocol: str
    spec: str
    sha256: str
    processes: Mapping[str, str]
    """The name under which the tests import the `PROCESS` of each process type."""
    imports: str
    founders: str
    """The process type whose processes are all initial members, or an empty string if membership is fixed."""


@dataclass(frozen=True)
class ListedSteps:
    """A summary of the reference steps that the package is tested against."""

    count: int
    sizes: str
    states: str
    points: int
    """The number of handlers and branches that the steps cover, out of `all_points`."""
    all_points: int
    missing: tuple[str, ...]


@dataclass(frozen=True)
class ValueStrategy:
    """A value that `call` constructs from arguments drawn by the strategies in `fields`."""

    name: str
    call: str
    fields: Mapping[str, str]


@dataclass(frozen=True)
class Strategies:
    """Strategies for states, messages and input arguments, including unreachable ones."""

    examples: int
    sizes: tuple[str, ...]
    sizes_said: str
    durable: Mapping[str, str]
    states: tuple[ValueStrategy, ...]
    messages: tuple[ValueStrategy, ...]
    inputs: tuple[str, ...]


@dataclass(frozen=True)
class RandomRunSettings:
    """Parameters for random runs of a cluster. `words` are the per-process faults, each subject to its limit."""

    count: int
    fewest: int
    most: int
    """The minimum and maximum number of faults per run."""
    told: tuple[str, ...]
    words: tuple[str, ...]
    limits: Mapping[str, int]
    asks: tuple[str, ...]
    """The inputs and actions, with strategies for their arguments."""
    asks_name_processes: bool
    may_pause: bool
    may_drift: bool
    may_lose: bool
    may_duplicate: bool
    keeps_order: bool
    shortest: float
    longest: float
    """The durations of the shortest and the longest timer, in seconds."""
