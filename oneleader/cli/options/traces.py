"""The options of the commands that display counterexamples."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Argument, Option
from oneleader.cli.options.shared import (
    PROGRESS,
    NodeCount,
    Spec,
)
from oneleader.cli.output.formats import CHART, TRACES
from oneleader.outputs import kinds
from oneleader.spec.immutable import immutable


@immutable
class ReplayOptions:
    """Replay a saved run or a written scenario.

    Each step is checked against the spec. A run that the spec does not allow is rejected with exit status 2.

    With --events, a counterexample is a regression test for a spec that has changed. The file may also be a
    scenario: the sizes, and then one step or one condition on each line. Exit status: 0 no violation in this run, 1
    violated, 2 bad input, 3 unknown.

    Examples:
      oneleader check vote_forgotten --trace two_leaders.json
      oneleader replay vote_forgotten two_leaders.json --format mermaid
      oneleader replay my.elect two_leaders.json --events
      oneleader replay my.elect scenario.txt --events
    """

    spec: Spec
    trace: Annotated[Path, Argument("A run that `check --trace` saved or, with --events, a scenario.", "TRACE")]
    events: Annotated[
        bool, Option("Replay only the events, ignore the saved states, and report whether the run fails.")
    ] = False
    verbose: Annotated[bool, Option("Print the run and its whole last state.", ("--verbose", "-v"))] = False
    format: Annotated[str, Option("Print the run in this format.", choices=TRACES)] = CHART
    progress: Annotated[bool | None, PROGRESS] = None


@immutable
class ExploreOptions:
    """Step through a spec and its counterexamples in the browser.

    Examples:
      oneleader explore vote_forgotten
      oneleader explore my.elect two_leaders.json
      oneleader explore vote_forgotten --save two_leaders.html
    """

    spec: Spec
    traces: Annotated[
        tuple[Path, ...],
        Argument("A counterexample that `check --trace` saved, or traces that nodes recorded.", "TRACE...", "none"),
    ] = ()
    nodes: NodeCount = None
    within: Annotated[
        str | None,
        Option(
            "Explore these sizes and bounds, for example '5 nodes, term <= 2'.",
            metavar="BOUNDS",
            shown="all checks of the spec",
        ),
    ] = None
    given: Annotated[
        tuple[str, ...],
        Option(
            "Explore the cluster whose nodes have these values of a `given` constant, for example weight=2,1,1 "
            "(repeatable).",
            metavar="NAME=VALUES",
            shown="check all values",
        ),
    ] = ()
    save: Annotated[
        Path | None,
        Option(
            "Write the run as a self-contained HTML page, and exit.",
            metavar="FILE.html",
            writes=kinds.PAGE,
            shown="start a server",
        ),
    ] = None
    port: Annotated[
        int | None,
        Option("Listen on this port of the loopback interface.", metavar="PORT", shown="8127, or a free port"),
    ] = None
    browser: Annotated[
        bool,
        Option("Open the page in a browser. With --no-browser, only print its address.", ("--browser/--no-browser",)),
    ] = True
