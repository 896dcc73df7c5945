"""`oneleader demo`: run a local cluster of generated nodes and display it in the terminal."""

import asyncio
import sys
import tempfile
from contextlib import redirect_stdout
from pathlib import Path

from click.exceptions import Exit

from oneleader import runtime
from oneleader.cli.nodes.generate import emit
from oneleader.cli.nodes.preflight import print_warnings, vet_or_exit
from oneleader.cli.options.nodes import DemoOptions
from oneleader.cli.output.console import exit_on_error, fail, print_note, read
from oneleader.cli.output.terminal import unwrap_stream
from oneleader.cli.shared.simulation_options import parse_given_values
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.names import attribute_name
from oneleader.given_values import convert_for_json, convert_for_nodes, describe_given_values
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.runtime.configuration.trial_keys import choose_founding_keys, choose_required_keys
from oneleader.spec.builtin import list_builtin_specs
from oneleader.tools.demo.cluster import NodeStartError
from oneleader.tools.demo.script import ScriptError, parse_script
from oneleader.tools.demo.session import run_live, run_plain
from oneleader.tools.demo.timeout_messages import explain_no_leader

DEFAULT = "production"
SIZES = (3, 5)
EXIT_UNFINISHED = 1
PACKAGE = "demo_election"


def run(request: DemoOptions) -> None:
    """Run and display a local cluster. A process type that is declared single gets one node."""
    if request.nodes not in SIZES:
        fail(f"--nodes: expected 3 or 5, got {request.nodes}")
    if request.seconds is not None and not request.seconds > 0:
        fail(f"--seconds: expected a number greater than 0, got {request.seconds:g}")
    if request.progress or (request.progress is None and sys.stderr.isatty()):
        print("Generating and starting the nodes...", file=sys.stderr, flush=True)
    protocol = read(request.spec or list_builtin_specs()[DEFAULT])
    sizes = make_untimed_setting(protocol, request.nodes).size
    names = tuple(f"{kind}{number}" for kind, size in sizes.items() for number in range(1, (size or 0) + 1))
    try:
        steps = parse_script(request.script, names)
    except ScriptError as error:
        fail(f"--script: {error}")
    given = convert_for_nodes(parse_given_values(protocol, tuple(size or 0 for size in sizes.values()), request.given))
    if given:
        print_note(f"the constants are {describe_given_values(given)} (see --given)")
    print_warnings(vet_or_exit(protocol, request.spec or DEFAULT, refuse_unsafe=False).warnings)
    tables = {attribute_name(name): values for name, values in convert_for_json(given).items()}
    files = emit(protocol, PACKAGE, runtime.__name__).files
    with load_modules(protocol, files) as modules:
        kinds = {kind: module.PROCESS for kind, module in modules.items()}
        keys = choose_required_keys(kinds, names) | choose_founding_keys(kinds)
    with (
        exit_on_error("the demo's temporary directory"),
        tempfile.TemporaryDirectory(prefix="oneleader-demo-") as directory,
    ):
        package = Path(directory) / PACKAGE
        for name, text in files.items():
            path = package / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text, encoding="utf-8")
        is_plain = request.plain or not (sys.stdin.isatty() and sys.stdout.isatty())
        try:
            if is_plain:
                outcome = asyncio.run(run_plain(package, names, steps, request.seconds, keys, tables))
            else:
                with redirect_stdout(unwrap_stream(sys.stdout)):  # the screen is drawn with escape sequences
                    outcome = asyncio.run(
                        run_live(package, protocol.kinds, names, steps, request.seconds, keys, tables)
                    )
        except ExceptionGroup as errors:  # raised by the tasks that monitor the nodes
            if (start_errors := errors.subgroup(NodeStartError)) is None:
                raise
            fail(f"{start_errors.exceptions[0]}")
    if not outcome.led:
        print_note(explain_no_leader(protocol))
    if outcome.stuck is not None:
        print_note(f"the script did not finish: {outcome.stuck}")
        raise Exit(EXIT_UNFINISHED)
