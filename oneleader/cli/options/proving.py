"""The options of the commands that find and verify proofs."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Argument, Option
from oneleader.cli.options.shared import (
    PROGRESS,
    Faults,
    Jobs,
    MoreSpecs,
    Network,
    On,
    Resume,
    Spec,
    json_option,
    spec_argument,
)
from oneleader.outputs import kinds
from oneleader.spec.immutable import immutable


@immutable
class ProveOptions:
    """Prove safety for any number of nodes.

    The command infers an inductive invariant, so the proof has no bound on terms, steps or messages. It then tries to
    prove recovery: from every reachable state, a quorum can elect a leader, and the goal of each `recovers` property
    can be reached. It also proves that generated nodes have at most one leader at a time, and rejoin safely after a
    lost disk, if the spec qualifies.

    Exit status: 0 safety is proved, 1 a property of any kind is violated with one of the requested sizes, 2 bad
    input, 3 unknown. Other claims that are neither proved nor violated do not affect it. Ctrl-C prints the result so
    far, and saves the clauses that were found.

    Examples:
      oneleader prove raft --out certificate
      oneleader prove my.elect --nodes 3,any --invariant my.invariant
      oneleader prove my.elect --clauses my.invariant
    """

    spec: Spec
    more_specs: MoreSpecs = ()
    sizes: Annotated[
        str | None,
        Option(
            "Prove the spec for these cluster sizes: numbers from 1 to 15, and `any` for every size.",
            ("--nodes", "--sizes"),
            metavar="SIZES",
            shown="3,4,5, and any if that succeeds quickly",
        ),
    ] = None
    out: Annotated[
        Path | None,
        Option(
            "Write a proof certificate to this directory. An older certificate there is replaced.",
            metavar="DIR",
            writes=kinds.CERTIFICATE,
            shown="none",
        ),
    ] = None
    search: Annotated[
        bool,
        Option(
            "Search for an inductive invariant. With --no-search, the given clauses must be inductive.",
            ("--search/--no-search",),
        ),
    ] = True
    fresh: Annotated[bool, Option("Search from scratch instead of reusing a previous or built-in invariant.")] = False
    network: Network = None
    faults: Faults = None
    seconds: Annotated[float, Option("Limit the time of each solver query.", ("--time",), metavar="SECONDS")] = 10.0
    search_seconds: Annotated[
        float,
        Option(
            "Limit the total time of the searches for an invariant and a counterexample.",
            ("--search-time",),
            metavar="SECONDS",
        ),
    ] = 600.0
    recovery_seconds: Annotated[
        float | None,
        Option(
            "Limit the time of the recovery proofs.",
            ("--recovery-time",),
            metavar="SECONDS",
            shown="20 CPU seconds, or 600 with --nodes any",
        ),
    ] = None
    jobs: Jobs = None
    on: On = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("proof")] = False
    clauses: Annotated[
        Path | None,
        Option("Add the `invariant` declarations in this file to the spec.", metavar="FILE", shown="none"),
    ] = None
    invariant: Annotated[
        Path | None,
        Option(
            "Write the clauses that were found to this file, for --clauses.",
            metavar="FILE",
            writes=kinds.CLAUSES,
            extends="clauses",
            shown="not written",
        ),
    ] = None
    keep_cnf: Annotated[bool, Option("Also store the proof's SAT formulas in the certificate, in DIMACS format.")] = (
        False
    )
    verbose: Annotated[
        bool,
        Option(
            "Print each property with its formula, the assumptions in full, and the inferred invariant.",
            ("--verbose", "-v"),
        ),
    ] = False
    progress: Annotated[bool | None, PROGRESS] = None
    quiet: Annotated[bool, Option("Do not print progress.", ("--quiet", "-q"))] = False


@immutable
class RecheckOptions:
    """Verify a proof certificate with a second solver.

    The command rebuilds the proof obligations from the stored spec, and proves them with cvc5, which the `recheck`
    extra installs. Exit status: 0 the certificate holds, 1 it does not hold, 2 bad input, 3 not confirmed.

    Examples:
      oneleader recheck certificate raft
    """

    folder: Annotated[Path, Argument("A certificate directory that `prove --out` wrote.", "DIR")]
    spec: Annotated[Path | None, spec_argument("Also verify that the certificate is about this spec.", "any spec")] = (
        None
    )
    seconds: Annotated[float, Option("Limit the time of each solver query.", ("--time",), metavar="SECONDS")] = 30.0
    with_proofs: Annotated[
        Path | None,
        Option(
            "Write cvc5's own proofs to this new directory.", metavar="DIR", writes=kinds.SOLVER_PROOFS, shown="none"
        ),
    ] = None
    jobs: Jobs = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("recheck")] = False
    progress: Annotated[bool | None, PROGRESS] = None
