"""The entry point of the `oneleader` command.

Each command has a class of options and a module. Both are imported only when they are needed, which keeps the start of
every command fast.
"""

import atexit
import gc
import os
import signal
import sys
import traceback
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, nullcontext
from functools import cache
from importlib import import_module
from io import TextIOWrapper
from types import ModuleType
from typing import Any, NamedTuple, cast

import click

from oneleader import __version__
from oneleader.cli.options.builder import build_command, list_outputs
from oneleader.cli.output.status_line import show_status_when_slow
from oneleader.cli.output.terminal import filter_standard_streams


class _Command(NamedTuple):
    """The module that runs a command, and its class of options. Both are relative to `oneleader`."""

    module: str
    options: str


COMMANDS: Mapping[str, _Command] = {
    "check": _Command("cli.checking.check", "cli.options.checking.CheckOptions"),
    "prove": _Command("cli.proving.prove", "cli.options.proving.ProveOptions"),
    "recheck": _Command("cli.proving.recheck", "cli.options.proving.RecheckOptions"),
    "bmc": _Command("cli.checking.bmc", "cli.options.checking.BmcOptions"),
    "mutate": _Command("addons.mutate.command", "addons.mutate.options.MutateOptions"),
    "diff": _Command("addons.diff.command", "addons.diff.options.DiffOptions"),
    "refines": _Command("addons.refines.command", "addons.refines.options.RefinesOptions"),
    "upgrade": _Command("cli.nodes.upgrade", "cli.options.comparing.UpgradeOptions"),
    "replay": _Command("cli.checking.replay", "cli.options.traces.ReplayOptions"),
    "explore": _Command("cli.checking.explore", "cli.options.traces.ExploreOptions"),
    "graph": _Command("addons.export.graph_command", "addons.export.options.GraphOptions"),
    "report": _Command("cli.reporting.report", "cli.options.reporting.ReportOptions"),
    "demo": _Command("cli.nodes.demo", "cli.options.nodes.DemoOptions"),
    "generate": _Command("cli.nodes.generate", "cli.options.nodes.GenerateOptions"),
    "bundle": _Command("cli.nodes.bundle", "cli.options.nodes.BundleOptions"),
    "run": _Command("cli.nodes.run", "cli.options.nodes.RunOptions"),
    "simulate": _Command("cli.nodes.simulate", "cli.options.nodes.SimulateOptions"),
    "validate-trace": _Command("cli.nodes.validate_trace", "cli.options.nodes.ValidateTraceOptions"),
    "compare": _Command("cli.sizing.compare", "cli.options.sizing.CompareOptions"),
    "lease": _Command("addons.lease.command", "addons.lease.options.LeaseOptions"),
    "try": _Command("addons.fault_injection.command.try_elector", "addons.fault_injection.options.TryOptions"),
    "fence": _Command("addons.fence.command.fence", "addons.fence.options.FenceOptions"),
    "tune": _Command("cli.sizing.tune", "cli.options.sizing.TuneOptions"),
    "specs": _Command("cli.editing.specs", "cli.options.specs.SpecsOptions"),
    "new": _Command("cli.editing.new", "cli.options.specs.NewOptions"),
    "show": _Command("cli.editing.show", "cli.options.specs.ShowOptions"),
    "fmt": _Command("cli.editing.fmt", "cli.options.specs.FmtOptions"),
    "lsp": _Command("cli.editing.lsp", "cli.options.specs.LspOptions"),
    "export": _Command("addons.export.command", "addons.export.options.ExportOptions"),
    "completion": _Command("cli.completion", "cli.options.specs.CompletionOptions"),
}

INTERACTIVE_COMMANDS = frozenset({"demo", "explore", "fence", "lsp", "run", "try"})
"""The commands that run until they are stopped or share the terminal with another program.

They decide for themselves what SIGTERM means."""

ACTIVITIES = {
    "check": "preparing the search",
    "prove": "preparing the proof",
    "recheck": "verifying the certificate",
    "bmc": "searching for a counterexample",
    "mutate": "checking the mutants",
    "diff": "comparing the specs",
    "refines": "proving the refinement",
    "upgrade": "checking the mixed cluster",
    "replay": "replaying the trace",
    "graph": "building the state graph",
    "report": "collecting the evidence",
    "generate": "generating the package",
    "bundle": "building the wheel",
    "simulate": "generating the nodes to simulate",
    "validate-trace": "comparing the recorded events with the spec",
    "compare": "comparing the cluster sizes",
    "lease": "checking the lease settings",
    "tune": "generating the nodes to simulate",
    "export": "translating the spec",
}
"""What each slow command does until it reports something more specific. Each of them has `--no-progress`."""

GC_THRESHOLD_OBJECTS = 200_000
"""The allocations between garbage collections. With Python's default, they take an eighth of the time of a proof."""


def _make_runner(name: str) -> Callable[[Any], None]:
    """Return a callback that imports a command's module and calls its `run` function."""

    def run(options: Any) -> None:
        if name not in INTERACTIVE_COMMANDS:  # Those pass their environment on to the user's programs.
            # NumPy would start one spinning thread per core, although our matrices are too small to benefit.
            os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
        _validate_jobs(options)
        is_silent = name not in ACTIVITIES or options.progress is False or getattr(options, "quiet", False)
        with (
            nullcontext() if name in INTERACTIVE_COMMANDS else _unwind_on_signals(),
            nullcontext() if is_silent else show_status_when_slow(ACTIVITIES[name]),
        ):
            try:
                command = _import_command(name)
                _validate_outputs(options)
                command.run(options)
            except Exception as error:
                _exit_if_mistranslated(error)
                raise

    return run


def _import_command(name: str) -> ModuleType:
    """Import the module of a command. That can take seconds, during which the command cannot yet report a Ctrl-C."""
    try:
        return import_module(f"oneleader.{COMMANDS[name].module}")
    except KeyboardInterrupt:
        if name not in INTERACTIVE_COMMANDS:
            click.echo(f"oneleader: interrupted before `{name}` started", err=True)
        raise


def _exit_if_mistranslated(error: Exception) -> None:
    """Report a failed source check or encoding check, which any command that reaches the prover can run."""
    results = sys.modules.get("oneleader.modelcheck.source_check.result")  # `run` must not import the checker.
    if results is not None and isinstance(error, results.SourceMismatchError):
        from oneleader.cli.output.console import exit_on_error

        with exit_on_error():
            raise error


def _validate_jobs(options: Any) -> None:
    """Reject an invalid `--jobs` at once, because some commands work before they open their run."""
    if getattr(options, "jobs", None) is not None:
        from oneleader.cli.shared.resume import read_jobs

        read_jobs(options)


def _validate_outputs(options: Any) -> None:
    paths = {output: getattr(options, output.field) for output in list_outputs(type(options))}
    if given := {output: path for output, path in paths.items() if path is not None}:
        from oneleader.cli.shared.outputs import validate_outputs  # `run` has none, and must not import the checker.

        validate_outputs(options, given)


@contextmanager
def _unwind_on_signals() -> Iterator[None]:
    # `oneleader run` does not get here, and must not import the checker.
    from oneleader.modelcheck.base.signals import repeat_lost_interrupts, unwind_on_sigterm

    with unwind_on_sigterm(), repeat_lost_interrupts():
        yield


SECTIONS = {
    "Find counterexamples in a spec": ("check", "explore", "specs", "new", "fmt"),
    "Generate and deploy a node": ("generate", "bundle", "run", "demo", "upgrade", "fence"),
    "Compare cluster sizes and timeouts": ("compare", "tune"),
    "Cite a proof in a design review": ("prove", "report", "recheck"),
    "Test an election that you already run": ("lease", "try", "validate-trace"),
    "Advanced": (
        *("simulate", "mutate", "bmc", "diff", "refines", "replay", "graph", "export"),
        *("show", "lsp", "completion"),
    ),
}
"""The commands by task, in the order of `--help` and of the reference."""


@cache
def _load_command(name: str) -> click.Command:
    module, _, options = COMMANDS[name].options.rpartition(".")
    return build_command(name, getattr(import_module(f"oneleader.{module}"), options), _make_runner(name))


class _LazyCommands(Mapping[str, click.Command]):
    """The commands by name. Each is built when it is first looked up."""

    def __getitem__(self, name: str) -> click.Command:
        return _load_command(name)

    def __iter__(self) -> Iterator[str]:
        return iter(COMMANDS)

    def __len__(self) -> int:
        return len(COMMANDS)


class _SectionedGroup(click.Group):
    """A group whose help lists its commands by task."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        return [name for names in SECTIONS.values() for name in names]

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        width = max(map(len, self.commands))
        for title, names in SECTIONS.items():
            with formatter.section(title):
                formatter.write_dl([(name.ljust(width), self.commands[name].short_help or "") for name in names])


app = _SectionedGroup(
    name="oneleader",
    commands=cast("dict[str, click.Command]", _LazyCommands()),
    help="""A model checker, prover and code generator for leader election.

    The exit status is 0 if the properties are proved or hold within the bounds, 1 if one is violated, 2 for bad input,
    and 3 if the result is unknown. After Ctrl-C it is 130, but a search such as `check` gives its result so far.""",
    epilog="""\b
Examples:
  oneleader specs production --copy my.elect   copy the default election
  oneleader check my.elect                     look for counterexamples
  oneleader generate my.elect --out elector    generate a node
  oneleader compare my.elect                   compare 3, 4 and 5 nodes
  oneleader report my.elect --out report.html  write a proof for a review""",
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 100},
)
click.version_option(__version__, prog_name="oneleader", message="%(prog)s %(version)s")(app)


def main() -> None:
    """Run the command line; Ctrl-C and a closed pipe end it quietly."""
    if isinstance(sys.stdout, TextIOWrapper):
        # The terminal's encoding may lack characters that a spec uses, which must not stop the command.
        sys.stdout.reconfigure(errors="replace")
    filter_standard_streams()
    gc.set_threshold(GC_THRESHOLD_OBJECTS)
    os.register_at_fork(after_in_child=gc.freeze)  # A collection would otherwise copy every page of the parent.
    atexit.register(gc.freeze)  # Otherwise Python collects all objects at exit, which takes up to a tenth of a command.
    try:
        sys.exit(app.main(standalone_mode=False))
    except click.Abort, KeyboardInterrupt:
        # Another Ctrl-C would raise inside the interpreter's shutdown, which prints a traceback.
        if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
            signal.signal(signal.SIGINT, signal.SIG_DFL)
        sys.exit(130)
    except click.ClickException as error:
        error.show()
        sys.exit(error.exit_code)
    except ModuleNotFoundError as error:
        missing = (error.name or "").partition(".")[0]
        if missing in ("", "oneleader"):
            traceback.print_exc()
            sys.exit(3)
        click.echo(f"oneleader: {missing} is not installed. Install Oneleader again, with its dependencies.", err=True)
        sys.exit(3)
    except Exception as error:
        from oneleader.modelcheck.proof.trusted.solver_packages import find_unusable_solver

        if (problem := find_unusable_solver(error)) is None:
            traceback.print_exc()
        else:
            click.echo(f"oneleader: {problem}", err=True)
        sys.exit(3)  # Python would exit with status 1, which means a violation. An internal error is not a verdict.


if __name__ == "__main__":
    main()
