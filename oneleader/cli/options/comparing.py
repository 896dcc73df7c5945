"""The options of `upgrade`, which compares two specs."""

from dataclasses import replace
from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Option
from oneleader.cli.options.shared import (
    PROGRESS,
    Begin,
    Discard,
    Jobs,
    Nodes,
    Resume,
    json_option,
    spec_argument,
)
from oneleader.outputs import kinds
from oneleader.spec.immutable import immutable


@immutable
class UpgradeOptions:
    """Check a rolling upgrade from one spec to another.

    The command model-checks a cluster in which each node runs either spec, and tests it with 3, 4 and 5 nodes or with
    `--nodes`. If the upgrade is unsafe, it shows a counterexample, and checks whether an upgrade with downtime is safe.
    Exit status: 0 safe within the bounds, 1 unsafe, 2 bad input or incompatible specs, 3 unknown.

    Examples:
      oneleader upgrade raft production
      oneleader upgrade deployed.elect my.elect --within '3 nodes, term <= 1' --no-back
    """

    old: Annotated[Path, replace(spec_argument("The spec that the nodes run now."), metavar="OLD")]
    new: Annotated[Path, replace(spec_argument("The spec to upgrade to."), metavar="NEW")]
    back: Annotated[bool, Option("Also check the rollback.", ("--back/--no-back",))] = True
    prove: Annotated[bool, Option("Also prove the safety of the upgrade for any number of nodes.")] = False
    stop: Annotated[
        bool, Option("Check only an upgrade with downtime, in which all nodes stop before any of them starts again.")
    ] = False
    begin: Begin = ()
    discard: Discard = ()
    nodes: Nodes = None
    within: Annotated[
        str | None,
        Option(
            "Use these sizes and bounds, for example '3 nodes, term <= 2'.", metavar="BOUNDS", shown="NEW's first check"
        ),
    ] = None
    network: Annotated[
        str | None,
        Option(
            "Use these network faults, for example 'loss, reordering'.",
            metavar="LIST",
            shown="only those that both specs declare",
        ),
    ] = None
    faults: Annotated[
        str | None,
        Option(
            "Use these faults, for example 'crash up to 2'.", metavar="LIST", shown="only those that both specs declare"
        ),
    ] = None
    seconds: Annotated[
        float | None, Option("Limit the time of each search.", ("--time",), metavar="SECONDS", shown="no limit")
    ] = None
    total_seconds: Annotated[
        float | None,
        Option(
            "Limit the time of all searches together. `inf` means no limit.",
            ("--total-time",),
            metavar="SECONDS",
            shown="60, unless the variable CI is set or an option selects the work",
        ),
    ] = None
    save: Annotated[
        Path | None,
        Option(
            "Write the mixed-version cluster as a spec, for `prove` or `explore`.",
            metavar="FILE.elect",
            writes=kinds.MIXED_SPEC,
            shown="not written",
        ),
    ] = None
    trace: Annotated[
        Path | None,
        Option(
            "Save the counterexample to this file, and the mixed-version spec next to it, for `replay`.",
            metavar="FILE",
            writes=kinds.RUN,
            shown="not saved",
        ),
    ] = None
    jobs: Jobs = None
    resume: Resume = None
    verbose: Annotated[
        bool, Option("Print the assumptions in full, and the statistics of each search.", ("--verbose", "-v"))
    ] = False
    as_json: Annotated[bool, json_option("upgrade")] = False
    progress: Annotated[bool | None, PROGRESS] = None
