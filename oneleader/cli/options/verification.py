"""The options of the commands that search for violations, prove their absence and display the results."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path
from typing import Annotated

from oneleader.cli.formats import CHART, GRAPHS, TRACES
from oneleader.cli.options.builder import Argument, Option
from oneleader.cli.options.shared import (
    PROGRESS,
    Begin,
    Faults,
    Format,
    Jobs,
    MoreSpecs,
    Network,
    On,
    Properties,
    Resume,
    SavedTrace,
    Spec,
    Timed,
    complete_specs,
    declared_checks,
    json_option,
    spec_argument,
)

ENGINES = ("auto", "native", "python")
REDUCTIONS = ("symmetry", "dead-variables", "dead-messages", "always-armed", "partial-order")


@dataclass(frozen=True)
class CheckOptions:
    """Model-check a spec and show the shortest counterexample.

    The command explores every reachable state within the bounds of the spec's `check` declarations. Exit status: 0
    holds within bounds, 1 violated, 2 bad input, 3 unknown.

    Examples:
      oneleader check vote_forgotten
      oneleader check raft --within '5 nodes, term <= 2'
      oneleader check my.elect --for '2 min'
      oneleader check my.elect --property one_leader_per_token --faults 'crash up to 2'
      oneleader check specs/
    """

    spec: Spec
    more_specs: MoreSpecs = ()
    checks: Annotated[
        tuple[str, ...],
        Option(
            "Run only this `check` declaration of the spec (repeatable).",
            ("--check", "-c"),
            metavar="NAME",
            complete=declared_checks,
            shown="all checks",
        ),
    ] = ()
    properties: Properties = ()
    within: Annotated[
        str | None,
        Option(
            "Explore these sizes and bounds instead of the spec's `check` declarations, for example "
            "'5 nodes, term <= 2'.",
            metavar="BOUNDS",
            shown="the spec's `check` declarations",
        ),
    ] = None
    network: Network = None
    faults: Faults = None
    fairness: Annotated[
        str | None,
        Option(
            "Use these fairness assumptions instead of the spec's, for example 'eventually calm, weak delivery, "
            "weak timeout' or 'none'.",
            metavar="LIST",
            shown="the spec's assumptions",
        ),
    ] = None
    timed: Timed = None
    engine: Annotated[
        str,
        Option(
            "Choose the search engine. `auto` uses the native engine if a C compiler is installed.", choices=ENGINES
        ),
    ] = "auto"
    threads: Annotated[
        int | None, Option("Use this many threads in the native engine.", metavar="N", shown="all cores")
    ] = None
    without: Annotated[
        tuple[str, ...],
        Option(
            "Disable a state-space reduction (repeatable). Disabling any reduction also disables partial-order "
            "reduction.",
            choices=REDUCTIONS,
            shown="all reductions enabled",
        ),
    ] = ()
    reduce_after: Annotated[
        int | None, Option("Switch to partial-order reduction after this many states.", metavar="N", shown="500000")
    ] = None
    hash_compaction: Annotated[
        bool,
        Option(
            "Store only an 8-byte hash of each state. This saves memory, but can miss a state; the verdict gives "
            "the probability."
        ),
    ] = False
    memory: Annotated[
        str | None,
        Option(
            "Limit the memory for stored states, for example 8G or 500M.", metavar="AMOUNT", shown="80% of free memory"
        ),
    ] = None
    disk: Annotated[
        Path | None, Option("Spill states to this directory when memory runs out.", metavar="DIR", shown="none")
    ] = None
    on: On = None
    workers: Annotated[
        int | None,
        Option(
            "Use this many Ray workers. This needs --on.", metavar="N", shown="one per machine, or 2 with --on local"
        ),
    ] = None
    seconds: Annotated[
        float | None, Option("Limit the time of each search.", ("--time",), metavar="SECONDS", shown="no limit")
    ] = None
    total_seconds: Annotated[
        float | None,
        Option(
            "Limit the time of the whole command, including compilation.",
            ("--total-time",),
            metavar="SECONDS",
            shown="no limit",
        ),
    ] = None
    depth: Annotated[
        int | None, Option("Explore runs of at most this many steps.", metavar="STEPS", shown="no limit")
    ] = None
    beyond: Annotated[
        str | None,
        Option(
            "If every check holds, spend this much time on checks with larger bounds, for example '2 min'.",
            ("--for",),
            metavar="TIME",
            shown="bounds are not raised",
        ),
    ] = None
    resume: Annotated[
        Path | None,
        Option(
            "Save checkpoints in this directory, and resume from them when the command is run again.",
            metavar="DIR",
            shown="none",
        ),
    ] = None
    sample: Annotated[
        bool,
        Option(
            "Run random walks instead of an exhaustive search, for one minute or for --time. This can find a "
            "violation, but cannot rule one out."
        ),
    ] = False
    seed: Annotated[int, Option("Set the random seed for --sample and --hash-compaction.", metavar="N")] = 1
    walks: Annotated[
        int | None, Option("Limit the number of random walks. This needs --sample.", metavar="N", shown="no limit")
    ] = None
    verbose: Annotated[
        bool, Option("Also print the statistics and reductions of each search.", ("--verbose", "-v"))
    ] = False
    as_json: Annotated[bool, json_option("verdict")] = False
    format: Format = CHART
    trace: SavedTrace = None
    progress: Annotated[bool | None, PROGRESS] = None


@dataclass(frozen=True)
class BmcOptions:
    """Search for a short counterexample with an SMT solver.

    This is bounded model checking: the cluster size and the number of steps are fixed, but terms are unbounded. It
    checks `safety`, `invariant` and `step` properties and the standard properties. It does not check liveness or
    `reachable` properties.

    Examples:
      oneleader bmc half_is_enough --within '4 nodes'
      oneleader bmc my.elect --depth 6 --induction
    """

    spec: Spec
    within: Annotated[
        str | None,
        Option("Use these cluster sizes, for example '3 nodes'.", metavar="SIZES", shown="the spec's first check"),
    ] = None
    depth: Annotated[int, Option("Search runs of at most this many steps.", metavar="STEPS")] = 10
    properties: Properties = ()
    induction: Annotated[
        bool,
        Option(
            "Also try to prove the properties for runs of any length, by k-induction. Without a proof, the exit "
            "status is 3."
        ),
    ] = False
    network: Network = None
    faults: Faults = None
    seconds: Annotated[
        float | None, Option("Limit the time of the whole search.", ("--time",), metavar="SECONDS", shown="no limit")
    ] = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("bmc")] = False
    format: Format = CHART
    trace: SavedTrace = None
    progress: Annotated[bool | None, PROGRESS] = None


@dataclass(frozen=True)
class ProveOptions:
    """Prove safety and recovery for any number of nodes.

    Recovery means that a quorum can always elect a leader. The command infers an inductive invariant, so the proof has
    no bound on terms, steps or messages. It also tries to prove the spec's `recovers` properties. The exit status
    depends only on safety: 0 proved, 1 violated, 2 bad input, 3 unknown.

    Examples:
      oneleader prove raft --out certificate
      oneleader prove my.elect --sizes 3,any --invariant my.invariant
      oneleader prove my.elect --clauses my.invariant
    """

    spec: Spec
    more_specs: MoreSpecs = ()
    sizes: Annotated[
        str,
        Option(
            "Prove the spec for these cluster sizes: numbers from 1 to 15, and `any` for every size.", metavar="SIZES"
        ),
    ] = "3,4,5,any"
    out: Annotated[
        Path | None,
        Option(
            "Write a proof certificate to this directory. An older certificate there is replaced.",
            metavar="DIR",
            shown="none",
        ),
    ] = None
    search: Annotated[
        bool,
        Option(
            "Search for an inductive invariant. With --no-search, the spec's own clauses must be inductive.",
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
    on: On = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("proof")] = False
    clauses: Annotated[
        Path | None,
        Option("Add the `invariant` declarations in this file to the spec.", metavar="FILE", shown="none"),
    ] = None
    invariant: Annotated[
        Path | None,
        Option("Write the inferred invariant to this file, in the spec language.", metavar="FILE", shown="not written"),
    ] = None
    keep_cnf: Annotated[bool, Option("Also store the refuted SAT formulas in the certificate, in DIMACS format.")] = (
        False
    )
    verbose: Annotated[
        bool, Option("Also print the inferred invariant and the formula of each property.", ("--verbose", "-v"))
    ] = False
    quiet: Annotated[bool, Option("Do not print progress.", ("--quiet", "-q"))] = False


@dataclass(frozen=True)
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
        Path | None, Option("Write cvc5's own proofs to this new directory.", metavar="DIR", shown="none")
    ] = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("recheck")] = False


@dataclass(frozen=True)
class ReplayOptions:
    """Replay a saved counterexample.

    Each step is checked against the spec. A run that the spec does not allow is rejected with exit status 2.

    Examples:
      oneleader check vote_forgotten --trace two_leaders.json
      oneleader replay vote_forgotten two_leaders.json --format mermaid
    """

    spec: Spec
    trace: Annotated[Path, Argument("A counterexample that `check --trace` saved.", "TRACE")]
    format: Annotated[str, Option("Print the run in this format.", choices=TRACES)] = CHART


@dataclass(frozen=True)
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
    within: Annotated[
        str | None,
        Option(
            "Explore these sizes and bounds, for example '5 nodes, term <= 2'.",
            metavar="BOUNDS",
            shown="the spec's first check",
        ),
    ] = None
    save: Annotated[
        Path | None,
        Option("Write the run as a self-contained HTML page, and exit.", metavar="FILE.html", shown="start a server"),
    ] = None
    port: Annotated[
        int | None,
        Option("Listen on this port of the loopback interface.", metavar="PORT", shown="8127, or a free port"),
    ] = None
    browser: Annotated[
        bool,
        Option("Open the page in a browser. With --no-browser, only print its address.", ("--browser/--no-browser",)),
    ] = True


@dataclass(frozen=True)
class GraphOptions:
    """Write the state graph of a small model.

    Examples:
      oneleader graph ring --within '2 nodes' --to svg --out ring.svg
    """

    spec: Spec
    within: Annotated[
        str | None,
        Option(
            "Use these sizes and bounds, for example '2 nodes, term <= 2'.",
            metavar="BOUNDS",
            shown="the spec's first check",
        ),
    ] = None
    to: Annotated[str, Option("Write the graph in this format.", choices=GRAPHS)] = "dot"
    out: Annotated[Path | None, Option("Write the graph to this file.", metavar="FILE", shown="standard output")] = None
    limit: Annotated[int, Option("Reject a model that has more than this many states.", metavar="N")] = 2000


Observe = Annotated[
    tuple[str, ...],
    Option(
        "Also compare this variable (repeatable). `all` selects every variable that both specs have.",
        metavar="NAME",
        shown="messages and leadership only",
    ),
]


@dataclass(frozen=True)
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


@dataclass(frozen=True)
class LeaseOptions:
    """Check the lease settings of Kubernetes, etcd and others.

    The command reports whether two leaders can be active at once (split brain), the failover time after a crash, and
    the longest server stall that the leader survives.

    Exit status: 0 no split brain without a process pause, 1 split brain is possible or failover may never finish, 2 bad
    input, 3 unknown. If the --from file configures several programs, the worst result determines the status.

    Examples:
      oneleader lease kubernetes --duration 60s --renew 20s --retry 5s --drain 10s
      oneleader lease kubernetes --from deployment.yaml
      oneleader lease etcd --ttl 10s
    """

    elector: Annotated[
        str,
        Argument(
            "kubernetes: client-go and libraries built on it; etcd: the election of its Go client; zookeeper: "
            "Curator's LeaderLatch; consul: the lock of its Go client; redis: a lock in a single Redis.",
            "ELECTOR",
            choices=("kubernetes", "etcd", "zookeeper", "consul", "redis"),
        ),
    ]
    duration: Annotated[
        str | None,
        Option(
            "Set the lease: LeaseDuration in Kubernetes, the TTL in etcd, Consul and Redis, or the session "
            "timeout in ZooKeeper.",
            ("--duration", "--ttl"),
            metavar="TIME",
            shown="kubernetes 15s, etcd 60s, zookeeper 40s, consul 15s, redis 30s",
        ),
    ] = None
    renew: Annotated[str | None, Option("Kubernetes: set RenewDeadline.", metavar="TIME", shown="10s")] = None
    retry: Annotated[str | None, Option("Kubernetes: set RetryPeriod.", metavar="TIME", shown="2s")] = None
    drain: Annotated[
        str | None,
        Option(
            "Set how long your program takes to stop working after it loses leadership.", metavar="TIME", shown="1s"
        ),
    ] = None
    delay: Annotated[
        str | None,
        Option("Set the longest one-way delay of a request or reply.", ("--api-delay",), metavar="TIME", shown="1s"),
    ] = None
    drift: Annotated[str, Option("Set the largest clock drift, for example '1 in 2000'.", metavar="RATE")] = "none"
    file: Annotated[
        Path | None,
        Option(
            "Kubernetes: read the settings of each program from a manifest, chart values, configuration file, "
            "script or systemd unit. `-` reads standard input, such as the output of `helm template`.",
            ("--from",),
            metavar="FILE",
            shown="none",
        ),
    ] = None
    release_on_cancel: Annotated[
        bool, Option("Kubernetes: the leader releases its lease on shutdown (ReleaseOnCancel).")
    ] = False
    exact_ttl: Annotated[
        bool, Option("etcd, ZooKeeper: the server grants the TTL as given, even outside its default limits.")
    ] = False
    resume: Resume = None
    as_json: Annotated[bool, json_option("lease")] = False
    progress: Annotated[bool | None, PROGRESS] = None


@dataclass(frozen=True)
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


@dataclass(frozen=True)
class RefinesOptions:
    """Prove that a spec refines a more abstract spec.

    Each step of the spec must be a step of the abstract spec, or leave the abstract state unchanged. The safety
    properties that are proved for the abstract spec then hold for both. Exit status: 0 proved, 1 violated, 2 bad input,
    3 unknown.

    Examples:
      oneleader refines production_members
      oneleader refines my.elect --core core.elect --sizes 3,7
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
        str, Option("Prove refinement for these numbers of processes of each type, from 1 to 15.", metavar="SIZES")
    ] = "3,4,5"
    seconds: Annotated[float, Option("Limit the time of each solver query.", ("--time",), metavar="SECONDS")] = 60.0
    resume: Resume = None
    as_json: Annotated[bool, json_option("refines")] = False
    progress: Annotated[bool | None, PROGRESS] = None


@dataclass(frozen=True)
class UpgradeOptions:
    """Check a rolling upgrade from one spec to another.

    The command model-checks a cluster in which each node runs either spec. If the upgrade is unsafe, it shows a
    counterexample, and checks whether an upgrade with downtime is safe. Exit status: 0 safe within the bounds, 1
    unsafe, 2 bad input or incompatible specs, 3 unknown.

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
    save: Annotated[
        Path | None,
        Option(
            "Write the mixed-version cluster as a spec, for `prove` or `explore`.",
            metavar="FILE.elect",
            shown="not written",
        ),
    ] = None
    trace: Annotated[
        Path | None,
        Option(
            "Save the counterexample to this file, and the mixed-version spec next to it, for `replay`.",
            metavar="FILE",
            shown="not saved",
        ),
    ] = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("upgrade")] = False
    progress: Annotated[bool | None, PROGRESS] = None
