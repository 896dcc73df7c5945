"""The options of `refines`."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Option
from oneleader.cli.options.shared import (
    PROGRESS,
    Jobs,
    Resume,
    Spec,
    complete_specs,
    json_option,
)
from oneleader.spec.immutable import immutable


@immutable
class RefinesOptions:
    """Prove that a spec refines a more abstract spec.

    Each step of the spec must be a step of the abstract spec, or leave the abstract state unchanged. The safety
    properties that are proved for the abstract spec then hold for both. Exit status: 0 proved, 1 violated, 2 bad input,
    3 unknown.

    Examples:
      oneleader refines production_members
      oneleader refines my.elect --core core.elect --nodes 3,7
    """

    spec: Spec
    core: Annotated[
        Path | None,
        Option(
            "Use this abstract spec.",
            metavar="SPEC",
            shown="the one in the spec's `refines` declaration",
            complete=complete_specs,
        ),
    ] = None
    sizes: Annotated[
        str | None,
        Option(
            "Prove refinement for these numbers of processes of each type, from 1 to 15.",
            ("--nodes", "--sizes"),
            metavar="SIZES",
            shown="3,4,5",
        ),
    ] = None
    recovery: Annotated[bool, Option("Also try to prove the spec's `recovers` properties. This can take minutes.")] = (
        False
    )
    seconds: Annotated[float, Option("Limit the time of each solver query.", ("--time",), metavar="SECONDS")] = 60.0
    jobs: Jobs = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("refines")] = False
    progress: Annotated[bool | None, PROGRESS] = None
