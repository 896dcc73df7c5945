"""Options that several commands share, and their shell completions."""

import re
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Annotated

from click.shell_completion import CompletionItem

from oneleader.cli.options.builder import Argument, Completer, Option
from oneleader.cli.output.formats import TRACES
from oneleader.outputs import kinds
from oneleader.spec.builtin import list_builtin_specs, locate_spec
from oneleader.spec.source import TextDecodeError, read_text


def complete_files(_: Sequence[str], incomplete: str) -> Iterator[CompletionItem]:
    yield CompletionItem(incomplete, type="file")


def complete_specs(_: Sequence[str], incomplete: str) -> Iterator[CompletionItem]:
    yield from map(CompletionItem, list_builtin_specs())
    yield CompletionItem(incomplete, type="file")


def _make_name_completer(pattern: str) -> Completer:
    """Return a completer for names declared in the spec. It uses a regular expression, because parsing is too slow."""

    def complete_names(words: Sequence[str], _: str) -> Iterable[CompletionItem]:
        specs = [file for word in words if (file := locate_spec(Path(word))).is_file()]
        try:
            text = read_text(specs[0]) if specs else ""
        except OSError, TextDecodeError:
            return ()
        return map(CompletionItem, re.findall(pattern, text, re.MULTILINE))

    return complete_names


declared_checks = _make_name_completer(r"^check (\w+)")
declared_properties = _make_name_completer(r"^(?:safety|invariant|step|reachable|recovers|stays|leads_to) (\w+)")


def spec_argument(help: str, shown: str | None = None) -> Argument:
    return Argument(help, "SPEC", shown, complete=complete_specs)


Spec = Annotated[Path, spec_argument("A spec file, or the name of a built-in spec.")]
MoreSpecs = Annotated[
    tuple[Path, ...],
    Argument(
        "More specs. If a SPEC is a directory, all specs in it and in its subdirectories are used.",
        "SPEC...",
        complete=complete_specs,
    ),
]

Nodes = Annotated[
    str | None,
    Option(
        "Use these cluster sizes, for example 5 or 3,5. The bounds come from the spec's closest check.",
        metavar="SIZES",
        shown="the sizes in the spec's checks",
    ),
]
NodeCount = Annotated[
    str | None,
    Option("Use a cluster of this many nodes.", ("--nodes",), metavar="N", shown="the first size in the spec's checks"),
]

# Options for checks and proofs
Properties = Annotated[
    tuple[str, ...],
    Option(
        "Check only this property (repeatable).",
        ("--property", "-p"),
        metavar="NAME",
        complete=declared_properties,
        shown="all properties",
    ),
]
Network = Annotated[
    str | None,
    Option(
        "Use this network instead of the spec's, for example 'loss, reordering' or 'reliable'.",
        metavar="LIST",
        shown="the spec's network",
    ),
]
Faults = Annotated[
    str | None,
    Option(
        "Use these faults instead of the spec's, for example 'crash up to 2, partition' or 'none'.",
        metavar="LIST",
        shown="the spec's faults",
    ),
]
Timed = Annotated[
    str | None,
    Option(
        "Add or override timing assumptions, for example 'drift 1 in 20, lease 15 s' (with the fault `drift`, clocks "
        "drift by up to 5%, and the timer named `lease` lasts 15 s).",
        metavar="LIST",
        shown="the spec's assumptions",
    ),
]
Format = Annotated[str, Option("Print a counterexample in this format.", choices=TRACES)]
SavedTrace = Annotated[
    Path | None,
    Option(
        "Save the run that was found to this file, for `replay` or `explore`.",
        metavar="FILE",
        writes=kinds.RUN,
        shown="not saved",
    ),
]

# Options for simulations
Cluster = Annotated[
    str | None,
    Option(
        "Set the number of processes of each type, for example '2 clients, 1 server' or '5 nodes, 3 founders'.",
        metavar="SIZES",
        shown="the smallest size in the spec's first check",
    ),
]
RoundTrips = Annotated[
    Path | None,
    Option(
        "Simulate messages with these round-trip times. Pass a time, such as 40ms, or a file that "
        "holds the output of `ping` or one time per line in milliseconds.",
        metavar="TIME|FILE",
        shown="none",
    ),
]
Store = Annotated[str, Option("Set the time that a disk write takes.", metavar="TIMES")]
Given = Annotated[
    tuple[str, ...],
    Option(
        "Set a `given` constant for each node, for example priority=3,1,1,2,2 (repeatable).",
        metavar="NAME=VALUES",
        shown="consecutive values, or others if an assumption rules those out",
    ),
]
Timers = Annotated[
    tuple[str, ...],
    Option(
        "Override a timer of the spec, for example 'election=150 ms .. 300 ms' (repeatable).",
        ("--timer",),
        metavar="NAME=TIMES",
        shown="the spec's timers",
    ),
]
Jobs = Annotated[
    int | None,
    Option(
        "Use this many cores. It can change the method, but not whether a property holds.",
        metavar="N",
        shown="all cores, if each has 400 MiB of free memory",
    ),
]
On = Annotated[
    str | None,
    Option(
        "Run on a Ray cluster. Pass ray://HOST:PORT for a remote cluster, `auto` for the running cluster that this "
        "machine belongs to, or `local` to start one for testing.",
        metavar="CLUSTER",
        shown="this machine",
    ),
]
Plot = Annotated[
    Path | None,
    Option(
        "Write a plot to this .svg or .png file. This needs the `figures` extra.",
        metavar="FILE",
        writes=kinds.PLOT,
        shown="none",
    ),
]

# Options for most commands
Quiet = Annotated[bool, Option("Print only warnings and errors.", ("--quiet", "-q"))]
Resume = Annotated[
    Path | None,
    Option(
        "Save checkpoints in this directory, and resume from them when the command is run again.",
        metavar="DIR",
        writes=kinds.SCRATCH,
        shown="none",
    ),
]
Deployment = Annotated[
    Path | None,
    Option(
        "Also write deployment files (systemd, Docker, Kubernetes, Prometheus) to this directory.",
        metavar="DIR",
        writes=kinds.DEPLOYMENT,
        shown="none",
    ),
]


def json_option(schema: str) -> Option:
    """Return a `--json` option whose help refers to the given schema."""
    return Option(f"Print the result as JSON, as described in docs/schemas/{schema}.schema.json.", ("--json",))


PROGRESS = Option("Print progress on standard error.", ("--progress/--no-progress",), shown="when slow")


# Options for upgrades
Begin = Annotated[
    tuple[str, ...],
    Option(
        "Initialize a durable variable when a node switches from a spec that lacks it. VALUE can use that spec's "
        "variables, for example 'epoch = term + 1' (repeatable).",
        metavar="NAME=VALUE",
        shown="the variable's initial value",
    ),
]
Discard = Annotated[
    tuple[str, ...],
    Option(
        "Accept that an upgrade discards the stored value of this durable variable (repeatable).",
        metavar="NAME",
        shown="none",
    ),
]
Upgrades = Annotated[
    Path | None,
    Option(
        "Allow a rolling upgrade from nodes that run the spec OLD. The upgrade is model-checked first.",
        metavar="OLD",
        shown="none",
        complete=complete_specs,
    ),
]
DeployedNodes = Annotated[
    str | None,
    Option(
        "Establish safety, and that of any upgrade, for these cluster sizes, for example 7 or 3,7.",
        metavar="SIZES",
        shown="3, 4 and 5, within a time limit",
    ),
]
UpgradedWithin = Annotated[
    str | None,
    Option(
        "Check the upgrade with these sizes and bounds, for example '3 nodes, term <= 2'.",
        metavar="BOUNDS",
        shown="the spec's first check",
    ),
]


PRODUCTION = Path("production")
ToDeploy = Annotated[Path, spec_argument("A spec file, or the name of a built-in spec.", "production")]
"""The built-in spec that is deployed by default."""
