"""`oneleader explore`: serve the interactive explorer, or save a trace as a web page."""

import socket
import webbrowser
from pathlib import Path
from threading import Thread

from oneleader.cli.options.traces import ExploreOptions
from oneleader.cli.output.atomic_write import encode_like, write_whole
from oneleader.cli.output.console import exit_on_error, fail, print_prose, read, resolve_spec, write
from oneleader.cli.output.progress import progress_line
from oneleader.cli.shared.nodes_option import resolve_sizes
from oneleader.outputs import kinds
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.parsing.parser import read_spec_text
from oneleader.spec.parsing.tokens import (
    BUILT_IN_WORDS,
    CLAUSE_WORDS,
    EXPRESSION_WORDS,
    ITEM_WORDS,
    LITERAL_WORDS,
    STATEMENT_WORDS,
    TYPE_WORDS,
)
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.tools.explorer.saved_page import render_saved_page
from oneleader.tools.explorer.schema import Run
from oneleader.tools.explorer.settings import GIVEN, Settings, build_setup
from oneleader.tools.explorer.spec_file import SpecFile
from oneleader.tools.explorer.trace_files import LoadedRun, UnreadableTraceError, load_trace_files
from oneleader.tools.explorer.verdict import check_spec

LOOPBACK = "127.0.0.1"
DEFAULT_PORT = 8127
"""The default port. It is fixed so that a shared link opens in the recipient's own explorer."""
WORDS = {
    "keyword": (*ITEM_WORDS, *STATEMENT_WORDS, *EXPRESSION_WORDS, *CLAUSE_WORDS),
    "typeName": (*TYPE_WORDS, *BUILT_IN_WORDS),
    "atom": LITERAL_WORDS,
}
"""The words of the language, by syntax highlighting class."""


def run(request: ExploreOptions) -> None:
    """Open a spec in the browser, or with `--save` write one of its traces as a page."""
    file = resolve_spec(request.spec)
    with exit_on_error(str(request.spec)):
        text = read_spec_text(file)
    within = request.within
    if request.nodes is not None:  # Otherwise the page itself shows the errors of a spec that does not load.
        within = resolve_sizes(read(request.spec), request.nodes, within)
    settings = Settings(name=str(request.spec), text=text, within=within or "", given=" ".join(request.given))
    if request.given:
        _validate_given(settings, request)
    loaded = _load_traces(settings, request.traces) if request.traces else None
    if request.save is not None:
        _save_page(settings, loaded, request.save)
        return
    _serve(request, settings, loaded, file)


def _validate_given(settings: Settings, request: ExploreOptions) -> None:
    if request.traces:
        fail("--given cannot be combined with a trace, which has its own constants")
    with exit_on_error(settings.name):
        try:
            build_setup(settings)
        except SpecError as error:
            if error.source.name == GIVEN:
                fail(f"--given: {error.diagnostics[0].message}")
            raise


def _load_traces(settings: Settings, traces: tuple[Path, ...]) -> LoadedRun:
    with exit_on_error(settings.name):
        protocol, _ = check(Source(settings.name, settings.text))
        texts = [(str(path), path.read_bytes()) for path in traces]
    try:
        with progress_line(None) as show_progress:
            show_progress(f"replaying {', '.join(map(str, traces))}")
            return load_trace_files(protocol, texts)
    except UnreadableTraceError as error:
        fail(str(error))


def _save_page(settings: Settings, loaded: LoadedRun | None, page: Path) -> None:
    """Write a page that replays the given trace or, by default, the counterexample of a check."""
    write(page, render_saved_page(loaded.run if loaded is not None else _find_counterexample(settings)), kinds.PAGE)
    print_prose(f"wrote {page}; it replays the run in any browser, without Oneleader")


def _find_counterexample(settings: Settings) -> Run:
    """Check the spec and return its counterexample. Exit with status 2 if there is none."""
    with exit_on_error(settings.name):
        result = check_spec(settings, lambda _: None)
    if result.run is None:
        fail(f"there is no counterexample to save: {result.headline}")
    return result.run


def _serve(request: ExploreOptions, settings: Settings, loaded: LoadedRun | None, file: Path) -> None:
    import uvicorn

    from oneleader.tools.explorer.access import PARAMETER, Access
    from oneleader.tools.explorer.server import InitialData, create_application

    is_user_spec = file.is_file() and file.resolve() not in {path.resolve() for path in list_builtin_specs().values()}
    beginning = InitialData(
        settings=settings,
        language=WORDS,
        file=str(request.spec) if is_user_spec else None,
        opened=loaded,
    )
    listener = _listen(request.port)
    port = listener.getsockname()[1]
    address, access = f"http://{LOOPBACK}:{port}/?{PARAMETER}=", Access()
    print_prose(f"exploring {request.spec} at {address}{access.secret} (press Ctrl-C to stop)", flush=True)
    if request.browser:
        # opening some browsers blocks until they exit
        Thread(target=webbrowser.open, args=(address + access.ticket,), daemon=True).start()
    app = create_application(beginning, SpecFile(file, write_spec) if is_user_spec else None, port, access)
    uvicorn.Server(uvicorn.Config(app, log_level="warning", access_log=False, timeout_graceful_shutdown=1)).run(
        sockets=[listener]
    )


def _listen(port: int | None) -> socket.socket:
    """Listen on loopback only. If no port was requested and the default is in use, choose a free one."""
    try:
        return socket.create_server((LOOPBACK, DEFAULT_PORT if port is None else port))
    except (OSError, OverflowError) as error:
        if port is not None:
            fail(f"--port: {port}: {getattr(error, 'strerror', None) or error}")
    return socket.create_server((LOOPBACK, 0))


def write_spec(file: Path, previous: bytes, text: str) -> None:
    write_whole(file, encode_like(previous, text))
