"""The data model of a report: all of its content, independent of the presentation."""

from enum import Enum
from typing import Annotated, Final, Literal

import msgspec

from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.render.table_json import RowPart
from oneleader.tools.explorer.schema import Run

FORMAT: Final = 10


class Part(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The base class of all report data. Strings are plain text, which renderers must escape."""


class Statement(Part, frozen=True):
    """A sentence or a phrase as data: its kind, and the values that it is about. A wording supplies the words."""

    kind: str
    values: dict[str, Statement | str | int | tuple[Statement | str | int, ...]]


Text = Statement | str
"""A statement, or its words. Formats 1 and 2 stored only the words."""


def state(kind: str, /, **values: Text | int | tuple[Text | int, ...]) -> Statement:
    """Return a statement. `kind` is a key of `templates/phrases.toml`."""
    return Statement(kind=kind, values=values)


def get_kind(value: object) -> str:
    """Return the kind of a statement, or an empty string for any other value."""
    return value.kind if isinstance(value, Statement) else ""


def has_claim(text: object, *kinds: str) -> bool:
    """Return whether a statement has one of some kinds, or only adds conditions or a stamp to such a claim."""
    return isinstance(text, Statement) and (text.kind in kinds or has_claim(text.values.get("claim"), *kinds))


class ClaimStatus(Enum):
    """The status of a claim."""

    PROVED = "proved"
    CHECKED = "holds within bounds"
    REFUTED = "refuted"
    UNKNOWN = "not known"

    @property
    def holds(self) -> bool:
        return self in (ClaimStatus.PROVED, ClaimStatus.CHECKED)


class QuotableClaim(Part, frozen=True):
    """A sentence that can be quoted verbatim."""

    standing: ClaimStatus
    text: Text


class PropertyRow(Part, frozen=True):
    """The result for one property.

    `formula` is the property in the spec language, or in words for a standard property. `called` is the spec author's
    description, which is not verified. `where` gives the sizes and any bounds, and `remark` any caveats.
    """

    name: str
    kind: str
    formula: Text
    called: str
    answer: str
    where: Text
    remark: Text


class Cause(Enum):
    """What has kept a search from deciding a property."""

    TIME = "time"
    MEMORY = "memory"
    BOUNDS = "bounds"


class Limit(Part, frozen=True):
    """What restricts a search: its `founders` unless all nodes are, and the `bounds` if it has reached one."""

    founders: Text
    bounds: str


class Finding(Part, frozen=True, kw_only=True, omit_defaults=True):
    """What the facts of the ledger establish about one property with one size.

    Attributes:
        size: The number of processes of each type, or None for any number. It is empty for work without a cell.
        is_open: Whether the verdict is unknown because of it.
        is_vacuous: Whether it is violated only because something never happens, so that no run refutes it.
        limits: Those of each search behind it.
        environment: The network and the faults.
        conditions: What the mark depends on.
        caveats: What a claim must add if it is quoted without the rest of the report.
    """

    name: str
    size: tuple[int | None, ...]
    mark: Mark
    is_open: bool = False
    is_vacuous: bool = False
    cause: Cause | None = None
    limits: tuple[Limit, ...] = ()
    environment: Text = ""
    conditions: tuple[Text, ...] = ()
    caveats: tuple[Text, ...] = ()


class Layout(Part, frozen=True):
    """The properties in each row of the overview, and those in the claim to quote."""

    rows: tuple[tuple[str, ...], ...]
    quoted: tuple[str, ...]


class OverviewRow(Part, frozen=True):
    """One property, or several with their weakest marks. `bounds` is empty if the whole table has the same."""

    title: Text
    is_own: bool
    marks: tuple[str, ...]
    conditions: tuple[Text, ...]
    bounds: Text = ""


class Overview(Part, frozen=True):
    """The table of properties against cluster sizes, as the report shows it first.

    `answer` is its verdict, and `doubts` say why that is unknown. The first `deployed_columns` decide each grade.
    """

    answer: str
    headline: Text
    columns: tuple[Text, ...]
    rows: tuple[OverviewRow, ...]
    legend: Text = ""
    deployed_columns: int = 0
    doubts: tuple[Text, ...] = ()
    layout: Layout | None = None


class Fact(Part, frozen=True):
    """A statement and its topic."""

    about: Text
    text: Text


class Spec(Part, frozen=True):
    """The spec that the report covers. `name` is its name on the command line, without directories."""

    name: str
    protocol: str
    description: str
    sha256: str
    text: str


# The design ----------------------------------------------------------------------------------------------------------


class Baseline(Part, frozen=True):
    """The spec from which the report's spec is derived. `name` has no directories."""

    name: str
    text: str
    is_built_in: bool


class DiffLine(Part, frozen=True):
    """An added, removed or unchanged line. `line` is its number in the new spec, or 0 if it was removed.

    The mark `@` stands for unchanged lines that are left out, and `#` for an added line that is only a comment.
    """

    mark: Literal["+", "-", " ", "@", "#"]
    line: int
    text: str


class ChangesSection(Part, frozen=True):
    """The differences from a baseline, whose hash is `sha256`, by declaration and by line."""

    baseline: Baseline
    sha256: str
    added: tuple[str, ...]
    changed: tuple[str, ...]
    removed: tuple[str, ...]
    lines: tuple[DiffLine, ...]


class OwnClaim(Part, frozen=True):
    """The result for one of the author's properties. The claim quotes its description, and `formula` defines it."""

    name: str
    claim: QuotableClaim
    answer: str
    formula: Text


class EditSection(Part, frozen=True):
    """What the spec is based on, the properties that it adds, and what has become of the `inherited` ones."""

    basis: Text
    claims: tuple[OwnClaim, ...]
    inherited: tuple[Text, ...]


class NodeSettings(Part, frozen=True):
    """The only keys of a node configuration that a report may contain. None of them holds an address or a secret."""

    members: tuple[str, ...]
    founders: tuple[str, ...]
    timers: dict[str, str]
    given: dict[str, dict[str, bool | int | str]]
    cleanup: str | None
    clock_drift: str | None
    exclusive: bool | None
    uses_lock_service: bool
    # None means that the key is absent. The defaults are those of the formats that lack these fields.
    actions: tuple[str, ...] | None = ()
    bootstrap: Literal["quorum", "all", "command", "disposable"] | None = "quorum"
    wanted_members: tuple[str, ...] = ()
    tokens_above: int | Literal["clock"] | None = 0
    grants_locks: bool = False
    is_unauthenticated: bool = False


class Coverage(Enum):
    """How far the results apply to a setting."""

    FULL = "covered"
    PARTIAL = "partly covered"
    NONE = "not covered"


class SettingRow(Part, frozen=True):
    name: Text
    value: Text
    coverage: Coverage
    reason: Text


class DeploymentSection(Part, frozen=True):
    settings: NodeSettings
    rows: tuple[SettingRow, ...]
    warnings: tuple[str, ...] = ()

    @property
    def coverage(self) -> Coverage:
        """The coverage of the setting that is covered least."""
        return max((row.coverage for row in self.rows), key=list(Coverage).index, default=Coverage.NONE)

    @property
    def gaps(self) -> tuple[SettingRow, ...]:
        return tuple(row for row in self.rows if row.coverage is not Coverage.FULL)


class ChartRow(Part, frozen=True):
    """An event in a sequence chart. Processes are given by their columns.

    A message goes from `source` to each of `targets`, of which those in `ignoring` have no handler for it. `leaders`
    are the processes that lead after the event.
    """

    kind: Literal["message", "local", "crash", "time"]
    label: str
    source: int
    targets: tuple[int, ...]
    notes: tuple[Text, ...]
    leaders: tuple[int, ...]
    ignoring: tuple[int, ...] = ()


class ScenarioSection(Part, frozen=True):
    """An example of an election and a failover. It has no rows if none was found."""

    caption: Text
    processes: tuple[str, ...]
    rows: tuple[ChartRow, ...]


class ToleranceRow(Part, frozen=True):
    title: Text
    cells: tuple[Text, ...]


class ToleranceSection(Part, frozen=True):
    """The fault tolerance, with a column for each cluster size."""

    columns: tuple[Text, ...]
    rows: tuple[ToleranceRow, ...]
    remarks: tuple[Text, ...]


class Environment(Part, frozen=True):
    """The options of `compare` that describe a deployment, with its defaults.

    If the round trips came from a file, `measured_ms` has its times, and `measured_loss` its one-way loss.
    """

    zones: tuple[tuple[int, ...], ...] = ()
    zone_availability: float = 0.999
    zone_round_trips: tuple[str, ...] = ("2 ms",)
    delay: str = "0.5 ms .. 1 ms"
    round_trips: str | None = None
    measured_ms: tuple[Annotated[float, msgspec.Meta(ge=0, le=1e19)], ...] = ()
    measured_loss: Annotated[float, msgspec.Meta(ge=0, lt=1)] = 0.0
    store: str = "0 ms .. 2 ms"
    loss: float | None = None
    pauses: str = "none"
    timers: dict[str, str] = {}
    availability: float = 0.99

    @property
    def has_delays(self) -> bool:
        return bool(self.zones or self.measured_ms or self.round_trips or self.delay != Environment().delay)


class FigureRow(Part, frozen=True):
    """A row of the summary of `compare`, with a cell for each size or placement."""

    title: str
    cells: tuple[str, ...]
    evidence: str


class EnvironmentSection(Part, frozen=True):
    """The figures for the author's deployment. `timers` has the lines of a configuration that end the `advice`."""

    stated: Environment
    facts: tuple[Fact, ...]
    advice: tuple[Text, ...]
    timers: tuple[str, ...] = ()
    columns: tuple[str, ...] = ()
    rows: tuple[FigureRow, ...] = ()
    remarks: tuple[str, ...] = ()
    methods: tuple[Fact, ...] = ()


class AuthorInputs(Part, frozen=True):
    """What the author supplies besides the spec. A reader can verify what follows from it, but not its origin."""

    baseline: Baseline | None = None
    settings: NodeSettings | None = None
    notes: tuple[str, ...] = ()
    environment: Environment | None = None
    nodes: tuple[int | None, ...] = ()


NO_INPUTS: Final = AuthorInputs()


# Checks --------------------------------------------------------------------------------------------------------------


class ExplorationRow(Part, frozen=True):
    """The search of one model configuration. `figures` holds its statistics."""

    sizes: Text
    answer: str
    reason: str
    figures: tuple[str, ...]


class Point(Part, frozen=True):
    """The coverage of a handler or branch. `expected` is false if the spec marks it as unreachable."""

    line: int
    text: str
    taken: bool
    expected: bool


class CheckSection(Part, frozen=True):
    name: str
    answer: str
    explored: tuple[ExplorationRow, ...]
    skipped: tuple[str, ...]
    complete: bool
    points: tuple[Point, ...]


# Proofs --------------------------------------------------------------------------------------------------------------


class TraceSection(Part, frozen=True):
    """A titled trace. `chart` is its text form, and `played` is the data for the page's trace player."""

    title: str
    chart: str
    played: Run


class Clause(Part, frozen=True):
    """A clause of an invariant.

    `fails` is a counterexample to induction without the clause. If there is none, `remark` explains why.
    """

    name: str
    formula: str
    says: Text
    fails: TraceSection | None = None
    remark: str = ""


class Obligation(Part, frozen=True):
    """A proof obligation, with its number of goals and the sizes for which it was discharged."""

    title: str
    goals: int
    sizes: tuple[Text, ...]


class ProvedSize(Part, frozen=True):
    """Proof statistics for one size. `refuted` counts the goals that were also proved by a propositional refutation."""

    sizes: Text
    obligations: int
    goals: int
    refuted: int


class ProofPart(Part, frozen=True):
    """The proof of the properties that exclude the same faults."""

    without: str
    solver: str
    clauses: tuple[Clause, ...]
    obligations: tuple[Obligation, ...]
    sizes: tuple[ProvedSize, ...]


# Optional sections ----------------------------------------------------------------------------------------------------


class Row(Part, frozen=True):
    """A table row: one figure per column, and its confidence interval if it was sampled."""

    title: str
    figures: tuple[str, ...]
    intervals: tuple[str, ...]


class ComparisonSection(Part, frozen=True):
    """The comparison of cluster sizes. `figure` is an SVG plot, or empty if matplotlib is not installed."""

    columns: tuple[str, ...]
    rows: tuple[Row, ...]
    remarks: tuple[str, ...]
    notes: tuple[str, ...]
    figure: str


class SimulationSection(Part, frozen=True):
    """The simulation summary. `wrong` describes the failure, if a run failed."""

    summary: tuple[str, ...]
    wrong: str


class Mutant(Part, frozen=True):
    """A mutant of the spec.

    `after` is the mutated line and `by` is the property that kills the mutant. `more` explains how it was killed or why
    it was not. `shown` is an example trace, if there is one.
    """

    line: int
    says: str
    after: str
    answer: str
    by: str
    more: str
    shown: TraceSection | None = None


class OmittedSection(Part, frozen=True):
    """An omitted section and the command that adds it. `command` is empty if the section is unavailable."""

    part: str
    what: Text
    command: str


class Attachment(Part, frozen=True):
    """The certificate archive that is embedded in the page."""

    name: str
    sha256: str
    size: int


class StepDuration(Part, frozen=True):
    """The duration of one step of the work."""

    what: str
    seconds: float


class Report(Part, frozen=True, kw_only=True):
    """All content of a report.

    `tools` lists the tools that affect the content, with their versions. `asked` names the requested optional sections.
    `again` holds the commands that reproduce each part. `definitions` explain the terms that the claims use, and
    `lease_terms` give the bounds under which one leader acts at a time.
    """

    format: Literal[1, 2, 3, 4, 5, 6, 7, 8, 9, 10] = 1
    made_by: str
    tools: tuple[str, ...]
    asked: tuple[str, ...]
    spec: Spec
    claims: tuple[QuotableClaim, ...]
    not_claimed: tuple[Text, ...]
    properties: tuple[PropertyRow, ...]
    assumptions: tuple[Fact, ...]
    rests_on: tuple[Fact, ...]
    checks: tuple[CheckSection, ...]
    proofs: tuple[ProofPart, ...]
    runs: tuple[TraceSection, ...]
    left_out: tuple[OmittedSection, ...]
    again: tuple[Fact, ...]
    definitions: tuple[Fact, ...] = ()
    lease_terms: tuple[Fact, ...] = ()
    node: Text = ""
    compared: ComparisonSection | None = None
    mistakes: tuple[Mutant, ...] = ()
    simulated: SimulationSection | None = None
    certificate: Attachment | None = None
    given: tuple[str, ...] | msgspec.UnsetType = msgspec.UNSET
    """The arguments of `--given`."""
    edit: EditSection | None = None
    changes: ChangesSection | None = None
    deployment: DeploymentSection | None = None
    scenario: ScenarioSection | None = None
    tolerance: ToleranceSection | None = None
    notes: tuple[str, ...] = ()
    """The paragraphs of the author's notes, which nothing verifies."""
    losses: tuple[Text, ...] = ()
    """The guarantees of the runtime that the generated nodes lack, although such a spec or its baseline has them."""
    violation: str | msgspec.UnsetType = msgspec.UNSET
    """The trace file of a violation that was found outside the checks. A reader replays it instead of searching."""
    unfinished: tuple[str, ...] | msgspec.UnsetType = msgspec.UNSET
    """The questions for which the author had no time. A reader leaves them out too."""
    table: tuple[RowPart, ...] = ()
    """The table of properties against cluster sizes, in the form that `check --json` has."""
    overview: Overview | None = None
    environment: EnvironmentSection | None = None
    findings: tuple[Finding, ...] = ()
    """The facts from which the overview and the claim to quote are derived."""
    nodes: tuple[Annotated[int, msgspec.Meta(ge=1)] | None, ...] = ()
    """The sizes of `--nodes`. None stands for any number."""
    promises: tuple[Fact, ...] = ()
    """What the application must promise about each input."""

    @property
    def author_inputs(self) -> AuthorInputs:
        return AuthorInputs(
            baseline=None if self.changes is None else self.changes.baseline,
            settings=None if self.deployment is None else self.deployment.settings,
            notes=self.notes,
            environment=None if self.environment is None else self.environment.stated,
            nodes=self.nodes,
        )

    @property
    def standing(self) -> ClaimStatus:
        """The status of the claim to quote."""
        return self.claims[0].standing
