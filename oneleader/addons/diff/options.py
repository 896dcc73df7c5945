"""The options of `diff`."""

from dataclasses import replace
from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Option
from oneleader.cli.options.shared import (
    PROGRESS,
    Faults,
    Network,
    Nodes,
    Resume,
    json_option,
    spec_argument,
)
from oneleader.spec.immutable import immutable

Observe = Annotated[
    tuple[str, ...],
    Option(
        "Also compare this variable (repeatable). `all` selects every variable that both specs have.",
        metavar="NAME",
        shown="messages and leadership only",
    ),
]


@immutable
class DiffOptions:
    """Find a run that only one of two specs allows.

    The command compares the messages, the leaders and their fencing tokens. Exit status: 0 no difference within the
    bounds, 1 they differ, 2 they cannot be compared, 3 unknown.

    Examples:
      oneleader diff raft.elect my.elect
      oneleader diff raft.elect my.elect --within '3 nodes, term <= 1' --observe all
    """

    old: Annotated[Path, replace(spec_argument("The first spec."), metavar="OLD")]
    new: Annotated[Path, replace(spec_argument("The second spec. It must have the same process types."), metavar="NEW")]
    nodes: Nodes = None
    within: Annotated[
        str | None,
        Option(
            "Use these sizes and bounds, for example '3 nodes, term <= 2'.", metavar="BOUNDS", shown="NEW's first check"
        ),
    ] = None
    observe: Observe = ()
    network: Network = None
    faults: Faults = None
    seconds: Annotated[
        float | None, Option("Limit the time of each search.", ("--time",), metavar="SECONDS", shown="no limit")
    ] = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("diff")] = False
    progress: Annotated[bool | None, PROGRESS] = None
