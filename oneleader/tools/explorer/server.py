"""The explorer's web server, which serves the page and its API. It keeps no state about a page."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from functools import lru_cache
from importlib.resources import files

import msgspec
from msgspec import structs
from starlette.applications import Starlette
from starlette.concurrency import run_in_threadpool
from starlette.middleware import Middleware
from starlette.requests import Request
from starlette.responses import FileResponse, Response, StreamingResponse
from starlette.routing import Mount, Route
from starlette.staticfiles import StaticFiles
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_faults
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.format import format_source
from oneleader.spec.source import Source, read_text
from oneleader.spec.typechecking.typecheck import check
from oneleader.tools.explorer.access import Access, SecretMiddleware
from oneleader.tools.explorer.frames import convert_trace
from oneleader.tools.explorer.permalink import InvalidLinkError, decode_permalink, encode_permalink
from oneleader.tools.explorer.saved_page import render_saved_page
from oneleader.tools.explorer.schema import EnabledStep, Part, Problem, Rejection, Run
from oneleader.tools.explorer.settings import (
    Settings,
    build_setup,
    format_cluster,
    format_constants_field,
    format_default_fields,
)
from oneleader.tools.explorer.spec_file import Edit, SpecFile
from oneleader.tools.explorer.steps import Replayer, conclude_run, list_next_steps
from oneleader.tools.explorer.tasks import convert_problem, convert_problems
from oneleader.tools.explorer.trace_files import LoadedRun, load_trace_files
from oneleader.tools.explorer.workers import Workers
from oneleader.tools.lsp.completion import complete
from oneleader.tools.lsp.document import Analysis

PAGE = files("oneleader.tools.explorer") / "page"
MAX_REQUEST_BYTES = 16 << 20
"""The maximum size of a request body."""
POLICY = (
    "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; "
    "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
)
"""The content security policy: no external resources or inline scripts. The editor needs inline styles."""


class InitialData(Part, frozen=True):
    """The page's initial data: the spec, the file to save it to, if any, and an optional run."""

    settings: Settings
    language: dict[str, tuple[str, ...]]
    """The keywords of the language, by category."""
    file: str | None = None
    opened: LoadedRun | None = None
    problem: str = ""


class Spec(Part, frozen=True):
    """The analysis of a spec text: its problems, checks, default settings and properties."""

    sha256: str
    problems: tuple[Problem, ...]
    rows: tuple[str, ...] = ()
    within: str = ""
    """The sizes and bounds of a new run, or an empty string if they are invalid."""
    given: str = ""
    """An example of the field for the constants, or an empty string if the spec has none."""
    own: Mapping[str, str] = msgspec.field(default_factory=dict)
    properties: tuple[tuple[str, str], ...] = ()
    fault_descriptions: Mapping[str, str] = msgspec.field(default_factory=dict)
    """The words that `check` prints for each declared or selected fault, keyed by the fault in spec syntax."""


class RunRequest(Part, frozen=True):
    """A request with settings and the step keys of a run."""

    settings: Settings
    keys: tuple[str, ...] = ()
    at: int = 0
    trace: str = ""
    """For a link, the run as a trace file if it has no keys."""


class RunResponse(Part, frozen=True):
    """A replayed run. If it stopped early, `stuck` holds the key of the failing step and the reason."""

    run: Run
    keys: tuple[str, ...]
    stuck: tuple[str, str] | None


class StepsResponse(Part, frozen=True):
    steps: tuple[EnabledStep, ...]
    address: str


class OpenRequest(Part, frozen=True):
    """A request to open trace files, given as (name, content) pairs."""

    settings: Settings
    files: tuple[tuple[str, str], ...]


class CompletionRequest(Part, frozen=True):
    """A completion request. The line and column start at 1 and count characters."""

    text: str
    line: int
    column: int


class Completion(Part, frozen=True):
    """A completion item. `type` selects the editor's icon."""

    label: str
    type: str
    detail: str


type Question[Body] = Callable[[Body], object]


def create_application(beginning: InitialData, file: SpecFile | None, port: int, access: Access) -> Starlette:
    """Create the application. A built-in spec has no `file`, because it is never saved."""
    workers = Workers()

    @asynccontextmanager
    async def running(_: Starlette) -> AsyncIterator[None]:
        await run_in_threadpool(workers.prepare)
        try:
            yield
        finally:
            await run_in_threadpool(workers.close)

    async def page(_: Request) -> Response:
        return FileResponse(str(PAGE / "index.html"))

    async def work(request: Request) -> Response:
        task = await request.body()
        return StreamingResponse(_stream_lines(workers, task), media_type="application/x-ndjson")

    file_routes = (
        []
        if file is None
        else [
            Route("/saved", _make_endpoint(type(None), lambda _: file.read())),
            Route("/file", _make_endpoint(Edit, file.save), methods=["POST"]),
            Route("/merge", _make_endpoint(Edit, file.merge), methods=["POST"]),
        ]
    )
    routes = [
        Route("/", page),
        Route("/begin", _make_endpoint(type(None), lambda _: _refresh(beginning, file))),
        Route("/spec", _make_endpoint(Settings, analyze_spec), methods=["POST"]),
        Route("/run", _make_endpoint(RunRequest, run_of), methods=["POST"]),
        Route("/steps", _make_endpoint(RunRequest, list_enabled_steps), methods=["POST"]),
        Route("/link", _make_endpoint(RunRequest, make_link), methods=["POST"]),
        Route("/address", _make_endpoint(str, decode_permalink), methods=["POST"]),
        Route("/complete", _make_endpoint(CompletionRequest, list_completions), methods=["POST"]),
        Route("/format", _make_endpoint(Settings, format_spec), methods=["POST"]),
        Route("/page", _make_endpoint(Run, render_saved_page), methods=["POST"]),
        Route("/open", _make_endpoint(OpenRequest, run_in_files), methods=["POST"]),
        *file_routes,
        Route("/work", work, methods=["POST"]),
        Mount("/", StaticFiles(directory=str(PAGE))),
    ]
    public_paths = {"/", *(f"/{asset.name}" for asset in PAGE.iterdir())}
    middleware = [
        Middleware(SameOriginMiddleware, port=port),
        Middleware(SecretMiddleware, access=access, public_paths=public_paths),
    ]
    return Starlette(routes=routes, middleware=middleware, lifespan=running)


def _refresh(beginning: InitialData, file: SpecFile | None) -> InitialData:
    """Return the initial data with the spec as it is on disk now. A run of an earlier text is left out."""
    if file is None:
        return beginning
    try:
        text = read_text(file.path)
    except (OSError, ValueError) as error:
        problem = f"{beginning.file} cannot be read, so this is its text from the start of the explorer: {error}"
        return structs.replace(beginning, problem=problem)
    if text == beginning.settings.text:
        return beginning
    return structs.replace(beginning, settings=structs.replace(beginning.settings, text=text), opened=None)


async def _stream_lines(workers: Workers, task: bytes) -> AsyncIterator[bytes]:
    """Stream a worker's output. If the client disconnects early, the worker is killed."""
    worker = await run_in_threadpool(workers.take)
    answers = worker.run_task(task)
    idle = False
    try:
        while (line := await run_in_threadpool(next, answers, None)) is not None:
            yield line + b"\n"
        idle = True
    finally:
        await asyncio.shield(run_in_threadpool(lambda: workers.release(worker, idle=idle)))


def _make_endpoint[Body](asked: type[Body], answer: Question[Body]) -> Callable[[Request], Awaitable[Response]]:
    """Wrap a function as a JSON endpoint. Invalid input produces a `Rejection` response."""

    async def answering(request: Request) -> Response:
        try:
            body = b"null" if request.method == "GET" else await request.body()
            result = await run_in_threadpool(lambda: answer(msgspec.json.decode(body, type=asked)))
        except SpecError as refused:
            result = Rejection(problems=convert_problems(refused))
        except (InvalidLinkError, OSError, ValueError, msgspec.DecodeError) as problem:
            result = Rejection(error=str(problem))
        return Response(msgspec.json.encode(result), media_type="application/json")

    return answering


class SameOriginMiddleware:
    """Middleware that rejects cross-origin requests and, against DNS rebinding, non-loopback host names.

    A link in another site may open the page, which is the same for everyone, but gets no handle on its window.
    The middleware also disables caching, so that the browser never shows the page of an older version.
    """

    def __init__(self, app: ASGIApp, port: int) -> None:
        self.app = app
        self.hosts = {f"{name}:{port}" for name in ("127.0.0.1", "localhost", "[::1]")}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return
        headers = {name.decode("latin-1"): value.decode("latin-1") for name, value in scope["headers"]}
        origin = headers.get("origin")
        length = headers.get("content-length", "0")
        if headers.get("host") not in self.hosts or (origin and origin.partition("://")[2] not in self.hosts):
            await Response("this server accepts requests only from its own page", 403)(scope, receive, send)
            return
        opens_page = (scope["method"], scope["path"], headers.get("sec-fetch-dest")) == ("GET", "/", "document")
        if headers.get("sec-fetch-site", "same-origin") not in ("same-origin", "none") and not opens_page:
            await Response("this server accepts requests only from its own page", 403)(scope, receive, send)
            return
        if not length.isdecimal() or int(length) > MAX_REQUEST_BYTES:
            await Response("the request is too large", 413)(scope, receive, send)
            return

        async def sending(message: Message) -> None:
            if message["type"] == "http.response.start":
                more = {
                    "content-security-policy": POLICY,
                    "cache-control": "no-store",
                    "referrer-policy": "no-referrer",
                    "cross-origin-opener-policy": "same-origin",
                }
                own = [(name.encode(), value.encode()) for name, value in more.items()]
                message = {**message, "headers": [*message.get("headers", ()), *own]}
            await send(message)

        await self.app(scope, receive, sending)


# Answers -------------------------------------------------------------------------------------------------------------


@lru_cache(maxsize=8)
def _get_replayer(settings: Settings) -> Replayer:
    return Replayer(build_setup(settings).model)


def analyze_spec(settings: Settings) -> Spec:
    """Analyze a spec text. Its errors are returned instead of raised."""
    source = Source(settings.name, settings.text)
    try:
        protocol, warnings = check(source)
    except SpecError as refused:
        return Spec(sha256=source.sha256, problems=convert_problems(refused))
    defaults = build_setup(Settings(name=settings.name, text=settings.text)) if protocol.checks else None
    try:
        setup = build_setup(structs.replace(settings, run_within="", run_given=""))
        within, given = format_cluster(setup), format_constants_field(setup.model)
        selected_faults = setup.options.faults or ()
    except SpecError:
        within, selected_faults = "", ()  # the error is reported when a run is requested
        given = "" if defaults is None else format_constants_field(defaults.model)
    return Spec(
        sha256=source.sha256,
        problems=tuple(convert_problem(settings.name, item) for item in warnings),
        rows=() if defaults is None else defaults.rows,
        within=within,
        given=given,
        own=format_default_fields(protocol),
        properties=tuple((item.name, item.kind.value) for item in protocol.properties),
        fault_descriptions={
            str(fault): describe_faults((fault,), timed=protocol.timed)
            for fault in (*protocol.faults, *selected_faults)
        },
    )


def run_of(request: RunRequest) -> RunResponse:
    """Replay a run. Raise `SpecError` for invalid settings, or `ValueError` if there is no initial state."""
    replayed = _get_replayer(request.settings).replay(request.keys)
    return RunResponse(run=convert_trace(conclude_run(replayed.trace)), keys=replayed.keys, stuck=replayed.stuck)


def list_enabled_steps(request: RunRequest) -> StepsResponse:
    """Return the steps that are enabled after the first `request.at` steps, and the link to that position."""
    replayed = _get_replayer(request.settings).replay(request.keys[: request.at])
    return StepsResponse(steps=list_next_steps(replayed.trace), address=make_link(request))


def make_link(request: RunRequest) -> str:
    spec = Source(request.settings.name, request.settings.text).sha256
    return encode_permalink(request.settings, spec, request.keys, request.at, request.trace)


def list_completions(request: CompletionRequest) -> tuple[Completion, ...]:
    proposals = complete(Analysis(Source("", request.text)), (request.line, request.column))
    return tuple(
        Completion(label=proposal.text, type="keyword" if proposal.sort is None else "variable", detail=proposal.detail)
        for proposal in proposals
    )


def run_in_files(request: OpenRequest) -> LoadedRun:
    """Open trace files. Raise `SpecError` for an invalid spec, or `ValueError` if they hold no run of it."""
    protocol, _ = check(Source(request.settings.name, request.settings.text))
    if not request.files:
        raise ValueError("no file was chosen")
    return load_trace_files(protocol, [(name, text.encode()) for name, text in request.files])


def format_spec(settings: Settings) -> str:
    """Return the formatted spec, or raise `SpecError` if it cannot be parsed."""
    return format_source(Source(settings.name, settings.text))
