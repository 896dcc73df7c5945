"""The options of `try`, which tests a user's program under injected faults."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Argument, Option
from oneleader.cli.options.shared import PROGRESS, complete_specs, json_option
from oneleader.spec.immutable import immutable


@immutable
class TryOptions:
    """Test your own program's leader election under faults.

    The command starts several copies of the program. Each copy connects either to a mock Kubernetes Lease API (through
    KUBECONFIG) or to a proxy for your server (through ONELEADER_SERVER). The command then injects faults, and reports
    whether two copies were active at once. A copy reports activity by appending lines to the file in ONELEADER_WORK, or
    by calling the URL in ONELEADER_WORK_URL.

    Exit status: 0 at most one copy was active at a time, 1 split brain or no failover, 2 bad input, 3 a scenario could
    not be run.

    Examples:
      oneleader try kubernetes -- ./my-operator --its-flags
      oneleader try kubernetes --schedule cut-off --work-pattern 'reconciled' -- ./my-operator
      oneleader try tcp://127.0.0.1:2379 -- ./my-service {server}
      oneleader try --list
    """

    server: Annotated[
        str,
        Argument(
            "`kubernetes` for a mock Lease API, or tcp://HOST:PORT for your own etcd, ZooKeeper, Redis or Consul "
            "server.",
            "SERVER",
        ),
    ] = ""
    command: Annotated[
        tuple[str, ...], Argument("The command that starts your program, after `--`.", "-- COMMAND...")
    ] = ()
    schedules: Annotated[
        tuple[str, ...],
        Option("Run only this fault scenario (repeatable).", ("--schedule",), metavar="NAME", shown="all scenarios"),
    ] = ()
    random: Annotated[int | None, Option("Run this many random fault scenarios.", metavar="N", shown="none")] = None
    seed: Annotated[int, Option("Set the random seed for --random.", metavar="N")] = 1
    times: Annotated[int, Option("Run each scenario this many times.", metavar="N")] = 1
    lease: Annotated[
        str | None,
        Option(
            "With a tcp:// server, specify the lease duration that your program uses.",
            metavar="TIME",
            shown="detected from its requests",
        ),
    ] = None
    spec: Annotated[
        Path | None,
        Option(
            "With a tcp:// server, model-check this spec for the `counterexample` scenario, which replays a "
            "split-brain run.",
            metavar="SPEC",
            shown="detected from the program's requests",
            complete=complete_specs,
        ),
    ] = None
    listed: Annotated[
        bool,
        Option("List the fault scenarios, and cite upstream documentation showing that each can occur.", ("--list",)),
    ] = False
    copies: Annotated[int, Option("Start this many copies of the program.", metavar="N")] = 2
    work_pattern: Annotated[
        str | None,
        Option(
            "Count a copy as active whenever it prints a line that matches this pattern.",
            metavar="REGEX",
            shown="none",
        ),
    ] = None
    work_from: Annotated[
        str | None,
        Option(
            "Count a copy as active from the time it prints a line that matches this pattern.",
            metavar="REGEX",
            shown="none",
        ),
    ] = None
    work_until: Annotated[
        str | None,
        Option(
            "Count a copy as inactive from the time it prints a line that matches this pattern. This needs "
            "--work-from.",
            metavar="REGEX",
            shown="until it exits",
        ),
    ] = None
    wait: Annotated[str, Option("Wait this long for a copy to become active.", metavar="TIME")] = "60s"
    jobs: Annotated[
        int | None, Option("Run this many scenarios at a time.", metavar="N", shown="4, or 1 against your own server")
    ] = None
    as_json: Annotated[bool, json_option("try")] = False
    progress: Annotated[bool | None, PROGRESS] = None
