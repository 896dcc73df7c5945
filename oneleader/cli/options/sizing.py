"""The options of the commands that compare cluster sizes and choose timeouts."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Option
from oneleader.cli.options.shared import (
    PRODUCTION,
    PROGRESS,
    Given,
    Jobs,
    NodeCount,
    On,
    Plot,
    Resume,
    RoundTrips,
    Store,
    Timers,
    ToDeploy,
    json_option,
)
from oneleader.outputs import kinds
from oneleader.spec.immutable import immutable

Pauses = Annotated[
    str,
    Option(
        "Set the length of process pauses, such as garbage collection, for example 200ms, '1 s every 1 h' or 'none'. "
        "Without `every`, each process pauses once a minute.",
        metavar="TIMES",
    ),
]


@immutable
class EnvironmentOptions:
    """The options with which `compare` and `report` describe a deployment."""

    zones: Annotated[
        tuple[str, ...],
        Option(
            "Evaluate a placement with this many nodes in each zone, for example 2,2,1 (repeatable).",
            metavar="COUNTS",
            shown="none",
        ),
    ] = ()
    zone_availability: Annotated[float, Option("Set the probability that a zone is up.", metavar="FRACTION")] = 0.999
    zone_round_trips: Annotated[
        str,
        Option(
            "Set the round-trip time between zones, which is added to the message delay. Pass one time for all pairs "
            "of zones, or one per pair in the order 1-2, 1-3, 2-3, for example '2ms,30ms,32ms'.",
            metavar="LIST",
        ),
    ] = "2 ms"
    delay: Annotated[str, Option("Set the distribution of one-way message delays.", metavar="TIMES")] = "0.5 ms .. 1 ms"
    round_trips: RoundTrips = None
    store: Store = "0 ms .. 2 ms"
    loss: Annotated[
        float | None,
        Option(
            "Set the probability that a message is lost.", metavar="FRACTION", shown="the loss in --round-trips, or 0"
        ),
    ] = None
    pauses: Pauses = "none"
    timers: Timers = ()
    availability: Annotated[float, Option("Set the probability that a single node is up.", metavar="FRACTION")] = 0.99


@immutable
class CompareOptions(EnvironmentOptions):
    """Compare the fault tolerance and cost of cluster sizes.

    The command reports the tolerated failures, availability, write latency and failover time of each size. It
    also checks the timers. Exit status: 0 complete, 1 a size violates a property, 2 bad input, 3 a result
    is unknown.

    Examples:
      oneleader compare
      oneleader compare --zones 1,1,1 --zones 2,2,1 --round-trips 40ms --pauses 200ms
      oneleader compare my.elect --bounds 'term <= 2' --round-trips measured.txt
    """

    spec: ToDeploy = PRODUCTION
    nodes: Annotated[
        str | None,
        Option("Compare these cluster sizes, from 2 to 9.", metavar="SIZES", shown="3,4,5, or the totals of --zones"),
    ] = None
    bounds: Annotated[
        str | None,
        Option(
            "Model-check within these bounds, for example 'term <= 2'.",
            metavar="BOUNDS",
            shown="those of the spec's first check",
        ),
    ] = None
    given: Given = ()
    trials: Annotated[int, Option("Simulate this many leader crashes.", metavar="N")] = 1000
    seed: Annotated[
        int, Option("Set the random seed of the first trial. Each later trial adds 1 to the seed.", metavar="N")
    ] = 1
    samples: Annotated[int, Option("Simulate this many writes to estimate their latency.", metavar="N")] = 20000
    seconds: Annotated[
        float | None,
        Option(
            "Limit the time of each search.",
            ("--time",),
            metavar="SECONDS",
            shown="no time limit; searches stop at a fixed number of states",
        ),
    ] = None
    total_seconds: Annotated[
        float | None,
        Option(
            "Limit the time of all searches and proofs together. `inf` means no limit.",
            ("--total-time",),
            metavar="SECONDS",
            shown="60, unless the variable CI is set or an option selects the work",
        ),
    ] = None
    memory: Annotated[
        str | None,
        Option(
            "Limit the memory of each search, for example 8G.",
            metavar="AMOUNT",
            shown="256M, or 80% of free memory with --time",
        ),
    ] = None
    prove: Annotated[
        bool | None,
        Option(
            "Prove safety and fault tolerance without bounds, instead of only searching within them.",
            ("--prove/--no-prove",),
            shown="--prove, unless a proof is unlikely to succeed",
        ),
    ] = None
    verbose: Annotated[
        bool, Option("Print all figures, and list the stages on standard error.", ("--verbose", "-v"))
    ] = False
    jobs: Jobs = None
    on: On = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("compare")] = False
    csv: Annotated[
        Path | None,
        Option("Write one row per size to this CSV file.", metavar="FILE", writes=kinds.COMPARISON_TABLE, shown="none"),
    ] = None
    plot: Plot = None
    progress: Annotated[bool | None, PROGRESS] = None


@immutable
class TuneOptions:
    """Find election timeouts for your network.

    The command simulates generated nodes, and weighs the failover time against how often a healthy leader is
    interrupted.

    Examples:
      oneleader tune --nodes 5 --round-trips measured.txt --plot timeouts.svg
    """

    spec: ToDeploy = PRODUCTION
    nodes: NodeCount = None
    within: Annotated[
        str | None,
        Option(
            "Set the number of processes of each type, for example '2 clients, 1 server'.",
            metavar="SIZES",
            shown="the smallest size in the spec's first check",
        ),
    ] = None
    delay: Annotated[
        str,
        Option(
            "Set the distribution of one-way message delays, for example 'exponential 2 ms from 1 ms'.", metavar="TIMES"
        ),
    ] = "0.5 ms .. 1 ms"
    round_trips: RoundTrips = None
    loss: Annotated[
        float | None,
        Option(
            "Set the probability that a message is lost.",
            metavar="FRACTION",
            shown="the loss in --round-trips, but at least 0.001, if the spec's network loses messages",
        ),
    ] = None
    duplication: Annotated[float, Option("Set the probability that a message is duplicated.", metavar="FRACTION")] = 0.0
    store: Store = "0 ms .. 2 ms"
    pauses: Pauses = "exponential 50 ms every 10 min"
    crash_is_seen: Annotated[
        bool,
        Option("Assume that only the process crashes, not its host, so that peers see its connections close at once."),
    ] = False
    election_timer: Annotated[
        str | None, Option("Tune this timer as the election timeout.", metavar="NAME", shown="inferred from the spec")
    ] = None
    heartbeat_timer: Annotated[
        str | None,
        Option(
            "Tune this timer as the heartbeat interval. Pass 'none' if the spec has no heartbeat.",
            metavar="NAME",
            shown="inferred from the spec",
        ),
    ] = None
    start: Annotated[
        str | None,
        Option(
            "Try these minimum election timeouts, for example '150 ms, 300 ms'.",
            metavar="LIST",
            shown="derived from the message delays",
        ),
    ] = None
    spread: Annotated[
        str | None,
        Option(
            "Try these widths of the election timeout's random range.",
            metavar="LIST",
            shown="1/4, 1/2 and 1 times the minimum timeout",
        ),
    ] = None
    heartbeat: Annotated[
        str | None,
        Option("Try these heartbeat intervals.", metavar="LIST", shown="2/5, 1/3, 1/5 and 1/10 of the minimum timeout"),
    ] = None
    given: Given = ()
    false_elections: Annotated[
        float, Option("Accept this many spurious elections or lease lapses per day.", metavar="N")
    ] = 1.0
    seed: Annotated[int, Option("Set the random seed.", metavar="N")] = 1
    verbose: Annotated[
        bool,
        Option("Also print all reasons for the recommendation, and a table of the best settings.", ("--verbose", "-v")),
    ] = False
    jobs: Jobs = None
    on: On = None
    resume: Resume = None
    as_json: Annotated[bool, json_option("tune")] = False
    csv: Annotated[
        Path | None,
        Option(
            "Write every measured setting to this CSV file.", metavar="FILE", writes=kinds.TUNING_TABLE, shown="none"
        ),
    ] = None
    plot: Plot = None
    progress: Annotated[bool | None, PROGRESS] = None
