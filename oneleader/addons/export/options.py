"""The options of `export` and `graph`."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Option
from oneleader.cli.options.shared import (
    PROGRESS,
    Faults,
    NodeCount,
    Spec,
    Timed,
)
from oneleader.cli.output.formats import EXPORTERS, GRAPHS
from oneleader.outputs import kinds
from oneleader.spec.immutable import immutable


@immutable
class ExportOptions:
    """Export a spec to TLA+, Murphi or Lean.

    Examples:
      oneleader export raft --to tla --within '3 nodes, term <= 2' --out build
      oneleader export raft --to murphi --symmetry > raft.m
      oneleader export certificate/proof.elect --to lean > raft.lean
    """

    spec: Spec
    to: Annotated[str, Option("Export to this language.", choices=EXPORTERS)]
    nodes: NodeCount = None
    within: Annotated[
        str | None,
        Option(
            "Export a model with these sizes and bounds, for example '3 nodes, term <= 2'.",
            metavar="BOUNDS",
            shown="the spec's first check",
        ),
    ] = None
    faults: Faults = None
    timed: Timed = None
    out: Annotated[
        Path | None,
        Option("Write the files to this directory.", metavar="DIR", writes=kinds.EXPORT, shown="standard output"),
    ] = None
    symmetry: Annotated[bool, Option("Declare the processes symmetric in the exported model.")] = False
    inductive: Annotated[
        bool, Option("For TLA+, also write the files that check that the spec's invariant is inductive.")
    ] = False
    progress: Annotated[bool | None, PROGRESS] = None


@immutable
class GraphOptions:
    """Write the state graph of a small model.

    Examples:
      oneleader graph ring --within '2 nodes' --to svg --out ring.svg
    """

    spec: Spec
    nodes: NodeCount = None
    within: Annotated[
        str | None,
        Option(
            "Use these sizes and bounds, for example '2 nodes, term <= 2'.",
            metavar="BOUNDS",
            shown="the spec's first check",
        ),
    ] = None
    to: Annotated[str, Option("Write the graph in this format.", choices=GRAPHS)] = "dot"
    out: Annotated[
        Path | None,
        Option("Write the graph to this file.", metavar="FILE", writes=kinds.GRAPH, shown="standard output"),
    ] = None
    limit: Annotated[int, Option("Reject a model that has more than this many states.", metavar="N")] = 2000
    progress: Annotated[bool | None, PROGRESS] = None
