"""The options of `report`."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Option
from oneleader.cli.options.shared import PROGRESS, Jobs, Resume, complete_specs, spec_argument
from oneleader.cli.options.sizing import EnvironmentOptions
from oneleader.outputs import kinds
from oneleader.spec.immutable import immutable

ALL = "all"
PARTS = ("checks", "refutations", "mistakes", "comparison", "simulation")
FORMATS = ("html", "md", "pdf")


@immutable
class ReportOptions(EnvironmentOptions):
    """Write a report with proofs for a design review.

    The report is one file with the claims, their assumptions and the proof certificate. Exit status: 0 proved or holds
    within bounds, 1 a property is violated or --check rejects the report, 2 bad input, 3 unknown. Ctrl-C prints the
    results so far, and writes no report.

    Examples:
      oneleader report raft
      oneleader report my.elect --config cluster.toml --notes why.txt
      oneleader report my.elect --zones 1,1,1 --round-trips 12ms --pauses 300ms
      oneleader report my.elect --with comparison --out review.pdf
      oneleader report --check report.html
    """

    spec: Annotated[
        Path | None, spec_argument("The spec. With --check, the spec that the report must be about.", "production")
    ] = None
    out: Annotated[
        Path | None,
        Option(
            "Write the report to this file.",
            ("--out", "-o"),
            metavar="FILE",
            writes=kinds.REPORT,
            shown="NAME-report.html",
        ),
    ] = None
    format: Annotated[
        str | None,
        Option(
            "Write the report in this format. PDF needs Chromium or Chrome.",
            choices=FORMATS,
            shown="from the file's suffix, or html",
        ),
    ] = None
    parts: Annotated[
        tuple[str, ...],
        Option(
            "Add a section that takes longer to compute (repeatable). `checks` lifts the limits of the checks, "
            "`refutations` adds DRUP proofs, `mistakes` runs mutation testing, `comparison` compares cluster sizes, "
            "and `simulation` simulates generated nodes.",
            ("--with",),
            choices=(*PARTS, ALL),
            shown="none",
        ),
    ] = ()
    given: Annotated[
        tuple[str, ...],
        Option(
            "Add the comparison for the cluster whose nodes have these values of a `given` constant, for example "
            "weight=2,1,1 (repeatable). The other sections use them too. Checks and proofs still cover all values.",
            metavar="NAME=VALUES",
            shown="consecutive values, or others if an assumption rules those out",
        ),
    ] = ()
    baseline: Annotated[
        Path | None,
        Option(
            "Show the changes since this spec, which is an earlier version or a built-in spec.",
            metavar="SPEC",
            shown="the built-in spec that is most similar, if any",
            complete=complete_specs,
        ),
    ] = None
    config: Annotated[
        Path | None,
        Option(
            "Say whether the results cover this node configuration. The report includes only the settings "
            "on which a claim depends, and never an address, a path or a secret.",
            metavar="FILE",
            shown="none",
        ),
    ] = None
    notes: Annotated[
        Path | None,
        Option(
            "Include your reasons for the design from this text file, marked as not verified.",
            metavar="FILE",
            shown="none",
        ),
    ] = None
    clauses: Annotated[
        Path | None,
        Option("Use the `invariant` declarations in this file for the proof.", metavar="FILE", shown="none"),
    ] = None
    check: Annotated[
        Path | None, Option("Verify this report instead of writing one.", metavar="FILE", shown="none")
    ] = None
    sizes: Annotated[
        str | None,
        Option(
            "Prove the spec for these cluster sizes: numbers from 1 to 15, and `any` for every size.",
            ("--nodes",),
            metavar="SIZES",
            shown="3,4,5,any",
        ),
    ] = None
    search_seconds: Annotated[
        float | None,
        Option(
            "Limit the search for an invariant. The report then has what is established, and says what is not.",
            ("--search-time",),
            metavar="SECONDS",
            shown="800 CPU seconds",
        ),
    ] = None
    recovery_seconds: Annotated[
        float | None,
        Option(
            "Limit the time of the recovery proofs.",
            ("--recovery-time",),
            metavar="SECONDS",
            shown="20 CPU seconds, or no limit with --nodes any",
        ),
    ] = None
    total_seconds: Annotated[
        float | None,
        Option(
            "Limit the time of the proofs and the checks together. `inf` means no limit.",
            ("--total-time",),
            metavar="SECONDS",
            shown="60, unless the variable CI is set, or with --resume or --with checks",
        ),
    ] = None
    jobs: Jobs = None
    resume: Resume = None
    progress: Annotated[bool | None, PROGRESS] = None
