"""The result of log validation. `docs/schemas/validate-logs.schema.json` is generated from these types."""

from typing import Annotated, Literal

from msgspec import field

from oneleader.modelcheck.render.json_parts import Count, Hash, Part, Positive, one_of, with_description

Answer = Literal["explained", "not explained", "unknown"]
EXIT_STATUS: dict[Answer, int] = {"explained": 0, "not explained": 1, "unknown": 3}


class LogLine(Part):
    file: str
    line: Positive
    text: Annotated[str, with_description("The text of the line, shortened if it is very long.")]


class RuleMatches(Part):
    line: Annotated[Positive, with_description("The line of the map at which the rule starts.")]
    match: str
    lines: Annotated[Count, with_description("The number of log lines that the rule matched.")]
    describes_step: bool


class LoggedNode(Part):
    name: Annotated[str, with_description("The name elsewhere in this document, such as `node1`.")]
    identity: Annotated[str | None, with_description("The name in the logs, if they give one.")]
    files: Annotated[list[str], with_description("The node's logs. The list is empty if they are missing.")]
    is_guessed: Annotated[bool, with_description("Whether none of these files names the node that wrote it.")]
    prefix: Annotated[str | None, with_description("The container or host of its lines, if a file has several.")] = None


class Reason(Part):
    """A cause that the lines of one node state, such as why it refused a vote."""

    identity: Annotated[str | None, with_description("The name of the node in the logs, if its file gives one.")]
    text: str
    lines: Positive
    first: LogLine


class GapSteps(Part):
    where: str
    steps: Annotated[Positive, with_description("The number of assumed steps that would normally write a line.")]


class Vote(Part):
    voter: str
    candidate: str


class Election(Part, kw_only=True):
    """What the lines show about one counter value. It includes nothing that the search has assumed."""

    counter: Count
    candidates: Annotated[list[str], with_description("The nodes that stood, received a vote or won.")]
    attempts: Annotated[
        dict[str, Positive], with_description("How often each node prepared to stand, for example with a pre-vote.")
    ]
    votes: Annotated[
        list[Vote], with_description("The votes for other nodes, as the voter or the candidate logs them.")
    ]
    winners: list[str]
    seconds_without_leader: Annotated[
        float | None,
        with_description(
            "The time before the win, from the previous leader's step-down or else from the start of the winner's "
            "last attempt. A step-down is timed by another node's clock than the win."
        ),
    ]
    is_lower_bound: Annotated[
        bool, with_description("Whether `seconds_without_leader` is only the duration of the winner's last attempt.")
    ]
    seconds_campaigning: Annotated[
        float | None,
        with_description(
            "The time from the winner's first attempt in a row to its win, if it needed several. Another node may "
            "have led meanwhile."
        ),
    ]


class Explanation(Part, kw_only=True):
    """The run that explains the logs, as confirmed by the reference semantics."""

    steps: Count
    leaderships: Annotated[Count, with_description("The number of leaderships that a line shows.")]
    assumed_leaderships: Annotated[
        Count,
        with_description("The number of further pairs of a leader and its token in the run, which no line shows."),
    ]
    shows_leader: Annotated[bool, with_description("Whether a line shows that a node leads.")]
    starts_at: Annotated[
        Count | None,
        with_description(
            "If the logs begin in the middle of a run, the counter value at which all nodes are assumed to be in the "
            "spec's initial state."
        ),
    ]
    hidden_steps: Annotated[dict[str, Positive], with_description("The number of steps without a line, by event.")]
    gaps: Annotated[list[GapSteps], with_description("The places where the run needs lines to be missing.")]
    undone: Annotated[list[LogLine], with_description("The `before_sync` lines that a crash is assumed to undo.")]
    oldest_message: Annotated[
        Count,
        with_description(
            "The largest amount by which the counter of a delivered message is below that of its receiver. No verdict "
            "depends on a limit on this age."
        ),
    ]


class Rejection(Part, kw_only=True):
    """A line that no run explains.

    It belongs to the first direct contradiction if there is one, and is otherwise the first in the order of counter
    values.
    """

    line: LogLine
    node: str
    counter: Annotated[Count, with_description("The highest counter value that the node has logged up to the line.")]
    rule: Annotated[str, with_description("The rule that the line breaks, in words.")]
    preceding: Annotated[list[LogLine], with_description("The node's previous events.")]
    contradicts: Annotated[list[LogLine], with_description("The lines that rule it out.")]
    other_nodes: Annotated[list[LogLine], with_description("Each other node's last event up to `counter`.")]
    also_unexplained: Annotated[list[LogLine], with_description("Other nodes' unexplained lines at `counter`.")]
    run: Annotated[list[str], with_description("The last steps of a run that explains the events before the line.")]
    run_lines: Annotated[
        list[LogLine | None], with_description("For each step of `run`, its first line, or null if it is only assumed.")
    ]


class LaterLines(Part, kw_only=True):
    """The result for the lines whose counter value is above that of the rejection."""

    rejections: Annotated[list[Rejection], with_description("The first few further lines that no run explains.")]
    explained_from: Annotated[
        Count | None, with_description("The counter value from which a run explains all lines, if one was found.")
    ]
    undecided_from: Annotated[
        Count | None, with_description("The counter value from which the lines were not decided, if there is one.")
    ]


class LogVerdict(Part, kw_only=True):
    """The output of `oneleader validate-trace --logs MAP --json`. Exit status 2 prints only an error."""

    format: Literal["oneleader-validate-logs"]
    version: Literal[1]
    protocol: str
    spec_sha256: Hash
    map: str
    answer: Answer
    exit_status: Annotated[int, one_of(0, 1, 3)]
    counter: Annotated[str, with_description("The name of the spec's counter, such as `term`.")]
    always_logged: Annotated[list[str], with_description("The steps that were required to have a line.")]
    nodes: list[LoggedNode]
    rules: list[RuleMatches]
    events: Annotated[Count, with_description("The number of lines that describe a step or a state of their node.")]
    explained_events: Count
    notes: Annotated[list[str], with_description("What was skipped or guessed, and hints about a rejection.")]
    skipped_events: Annotated[
        Count, with_description("The number of lines that describe a step but were left out. `notes` says why.")
    ] = 0
    elections: list[Election]
    reasons: list[Reason]
    warnings: Annotated[
        list[Reason], with_description("Each node's most frequent warnings and errors that no rule has matched.")
    ] = field(default_factory=list)
    explanation: Explanation | None = None
    rejection: Annotated[
        Rejection | None,
        with_description("If the answer is unknown, the line is unexplained only under the assumptions in `reason`."),
    ] = None
    later: LaterLines | None = None
    reason: Annotated[str | None, with_description("Why the answer is unknown.")] = None
    advice: Annotated[list[str], with_description("What would help to decide an unknown answer.")]
