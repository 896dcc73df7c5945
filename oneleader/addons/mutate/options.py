"""The options of `mutate`."""

from typing import Annotated

from oneleader.cli.options.builder import Option
from oneleader.cli.options.shared import (
    PROGRESS,
    Jobs,
    Nodes,
    On,
    Properties,
    Resume,
    Spec,
    declared_checks,
    json_option,
)
from oneleader.spec.immutable import immutable


@immutable
class MutateOptions:
    """Mutation-test the properties of a spec.

    The command makes one small change to the spec at a time, and reports the mutants that no property catches. Exit
    status: 0 every mutant is killed or equivalent, 1 a mutant survives, 2 bad input or a violated spec, 3 unknown.

    Examples:
      oneleader mutate raft
      oneleader mutate my.elect --time 60 --within '3 nodes, term <= 1'
    """

    spec: Spec
    checks: Annotated[
        tuple[str, ...],
        Option(
            "Use only this `check` declaration of the spec (repeatable).",
            ("--check", "-c"),
            metavar="NAME",
            complete=declared_checks,
            shown="all checks",
        ),
    ] = ()
    nodes: Nodes = None
    within: Annotated[
        str | None,
        Option(
            "Use these sizes and bounds instead of the spec's `check` declarations, for example '3 nodes, term <= 2'.",
            metavar="BOUNDS",
            shown="the spec's `check` declarations",
        ),
    ] = None
    properties: Properties = ()
    seconds: Annotated[
        float | None, Option("Limit the time of the whole command.", ("--time",), metavar="SECONDS", shown="no limit")
    ] = None
    each: Annotated[float | None, Option("Limit the time for each mutant.", metavar="SECONDS", shown="no limit")] = None
    jobs: Jobs = None
    on: On = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("mutate")] = False
    progress: Annotated[bool | None, PROGRESS] = None
