"""The JSON messages that the server sends to the page: runs, enabled steps and task results."""

import msgspec

from oneleader.modelcheck.render.table_json import RowPart
from oneleader.modelcheck.traces.state_table import Table


class Part(msgspec.Struct, frozen=True, kw_only=True):
    """The base class of all messages. Strings are displayed as plain text, never as markup."""


class Value(Part, frozen=True):
    """The value of a variable. `first` is true if it equals the initial value, which a constant does not have."""

    name: str
    text: str
    first: bool


class ProcessStatus(Part, frozen=True):
    """The state of a process.

    `role` and `number` are the values of its summary variables. `token` is set while it is the leader, and `side` is
    its side of a partition.
    """

    up: bool
    paused: bool
    side: int
    token: int | None
    role: str
    number: str
    values: tuple[Value, ...]
    timers: tuple[str, ...]


class InFlightMessage(Part, frozen=True):
    """A message in flight. An `old` one has already been delivered and may be delivered again."""

    id: str
    sender: str
    receiver: str
    text: str
    old: bool


class Arrow(Part, frozen=True):
    sender: str
    receiver: str
    text: str
    lost: bool


class Note(Part, frozen=True):
    text: str
    tone: str


class Clause(Part, frozen=True):
    text: str
    holds: bool | None
    reasons: tuple[str, ...]


class PropertyValue(Part, frozen=True):
    """The value of a property in a state, or on the step into it.

    `holds` is null if the property does not apply here. `wanted` marks a reachability property.
    """

    name: str
    kind: str
    text: str
    holds: bool | None
    wanted: bool
    clauses: tuple[Clause, ...]
    remark: str


class Frame(Part, frozen=True):
    """A step and its resulting state. The first frame is the initial state. `lines` are the executed spec lines."""

    number: int
    kind: str
    title: str
    actor: str | None
    fault: bool
    arrow: Arrow | None
    sent_in: int | None
    changes: tuple[str, ...]
    sends: tuple[str, ...]
    notes: tuple[Note, ...]
    processes: dict[str, ProcessStatus]
    messages: tuple[InFlightMessage, ...]
    claims: tuple[PropertyValue, ...]
    lines: tuple[int, ...]
    state: tuple[Table, ...] | msgspec.UnsetType = msgspec.UNSET
    """The tables of all variables. Reports store frames too, and their format does not have this key."""
    elapsed: str | msgspec.UnsetType = msgspec.UNSET
    """For a tick, the title of all consecutive ticks up to it. Reports do not have this key either."""
    is_key: bool | msgspec.UnsetType = msgspec.UNSET
    """Whether the violation depends on this step. Reports do not have this key either."""


class Conclusion(Part, frozen=True):
    """The conclusion of a run, with an explanation for each clause."""

    violation: bool
    verdict: str
    text: str
    reasons: tuple[str, ...]


class Run(Part, frozen=True):
    """Everything needed to play a run without a server. `loop` is the number of steps before a lasso's cycle."""

    title: str
    processes: tuple[str, ...]
    assumptions: tuple[str, ...]
    frames: tuple[Frame, ...]
    ending: Conclusion | None
    loop: int | None
    spec: str
    text: str


class EnabledStep(Part, frozen=True):
    """An enabled step.

    `key` identifies it within its state. `about` is the process, message or link that the user selects to take it.
    `blocked` explains why it cannot be taken.
    """

    key: str
    title: str
    group: str
    about: str
    changes: tuple[str, ...]
    sends: tuple[str, ...]
    notes: tuple[Note, ...]
    violates: tuple[str, ...]
    blocked: str


# Answers -------------------------------------------------------------------------------------------------------------


class Problem(Part, frozen=True):
    """An error in the spec or in one of the page's fields. Columns start at 1."""

    where: str
    code: str
    message: str
    label: str
    help: str
    line: int
    column: int
    end_line: int
    end_column: int


class Rejection(Part, frozen=True, tag="refused", tag_field="what"):
    """A rejected request: `problems` lists errors in the input, and `error` describes any other failure."""

    problems: tuple[Problem, ...] = ()
    error: str = ""


class SizeResult(Part, frozen=True):
    """What is known about one cluster size. `mark` is that of its weakest cell, or empty while the check runs."""

    size: str
    text: str
    mark: str = ""


class Progress(Part, frozen=True, tag="progress", tag_field="what"):
    """What a task is doing or, with `passed`, a size that a check has just decided."""

    text: str
    passed: SizeResult | None = None


class SearchResult(Part, frozen=True, tag="found", tag_field="what"):
    """The result of a search.

    `run` is its trace, if any. `keys` are the trace's steps if they can be replayed with the current settings and the
    sizes `within`, and the constants `run_given`. Otherwise `trace` is the run as a file, from which a link is made.

    A check also has the table of properties against sizes, the `details` of a violation without a run, and in
    `narrowed` the settings by which it differs from plain `check`. If it has no run, `within` is the cluster in which
    the page replays an earlier counterexample.
    """

    answer: str
    headline: str
    report: str = ""
    run: Run | None = None
    keys: tuple[str, ...] | None = None
    within: str = ""
    run_given: str = ""
    trace: str = ""
    property: str = ""
    sizes: tuple[SizeResult, ...] = ()
    table: tuple[RowPart, ...] = ()
    details: tuple[str, ...] = ()
    narrowed: str = ""


class MapState(Part, frozen=True):
    """An abstract state of the map. `x` is its layer and `y` is its position in the layer."""

    lines: tuple[str, ...]
    states: int
    x: int
    y: int
    leads: bool
    violates: bool
    cut: bool


class MapEdge(Part, frozen=True):
    start: int
    end: int
    steps: int


class StateMap(Part, frozen=True, tag="map", tag_field="what"):
    """The reachable states grouped into abstract states, up to symmetry if `symmetric` is true.

    `passed` lists the abstract state of each frame of the current run.
    """

    states: int
    symmetric: bool
    places: tuple[MapState, ...]
    ways: tuple[MapEdge, ...]
    passed: tuple[int, ...]


WorkerMessage = Rejection | Progress | SearchResult | StateMap
