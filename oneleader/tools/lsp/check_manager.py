"""Run the checks of open documents, store their results, and report their progress to the editor."""

import asyncio
import uuid
from collections.abc import Callable, Coroutine
from contextlib import suppress
from pathlib import Path
from typing import Any

from lsprotocol import types
from pygls.exceptions import JsonRpcException
from pygls.lsp.server import LanguageServer
from pygls.uris import to_fs_path

from oneleader.modelcheck.evidence.table import Answer
from oneleader.spec.formatting.render import summarize_diagnostics
from oneleader.tools.lsp.check_results import describe_answer
from oneleader.tools.lsp.diagnostics import collect_diagnostics
from oneleader.tools.lsp.lenses import explain_missing_check, name_checks
from oneleader.tools.lsp.responses import Document
from oneleader.tools.lsp.subprocesses import CheckOutput, CommandError, Explorer, Workbench


class Checks:
    """The checks of one server. `publish` is called with the URI of a document whose diagnostics have changed."""

    def __init__(self, server: LanguageServer, publish: Callable[[str], None]) -> None:
        self.opens_counterexamples = True
        """Whether a counterexample is opened as soon as it is found."""
        self._server, self._publish = server, publish
        self._workbench = Workbench()
        self._check_tasks: dict[str, asyncio.Task[None]] = {}
        self._explorer_tasks: set[asyncio.Task[None]] = set()
        self._results: dict[str, CheckOutput] = {}
        self._explorers: dict[str, Explorer] = {}

    def get_result(self, uri: str) -> CheckOutput | None:
        return self._results.get(uri)

    def is_running(self, uri: str) -> bool:
        return uri in self._check_tasks

    # Editor commands

    def begin(self, document: Document) -> None:
        """Check the document's current text, unless it has errors, has no `check` or is already being checked."""
        if not (name := name_checks(document.reading)):
            self._show_message(explain_missing_check(document.reading), types.MessageType.Warning)
            return
        errors = tuple(problem for problem in collect_diagnostics(document.reading) if problem.is_error)
        if errors:
            self._show_message(
                f"Cannot run the check: the spec has {summarize_diagnostics(errors)}.", types.MessageType.Error
            )
            return
        if document.uri not in self._check_tasks:
            self._check_tasks[document.uri] = asyncio.get_running_loop().create_task(self._check(document, name))
            self._refresh()

    def stop(self, uri: str) -> None:
        if (task := self._check_tasks.get(uri)) is not None:
            task.cancel()

    def open(self, uri: str) -> None:
        """Open the counterexample of a document in the explorer."""
        result = self._results.get(uri)
        if result is None or result.trace is None:
            self._show_message("The check has no counterexample.", types.MessageType.Warning)
            return
        self._spawn(self._explore(uri, result))

    def forget(self, uri: str) -> None:
        """Cancel the check of a closed document and discard its result."""
        self.stop(uri)
        self._results.pop(uri, None)

    def close(self) -> None:
        """Cancel all tasks and kill all subprocesses."""
        for task in (*self._check_tasks.values(), *self._explorer_tasks):
            task.cancel()
        self._workbench.close()

    # Background tasks

    async def _check(self, document: Document, name: str) -> None:
        uri = document.uri
        progress = Progress(self._server)
        try:
            await progress.begin(f"check {name}", lambda: self.stop(uri))
            path = to_fs_path(uri)
            file = Path(path) if path is not None else None
            result = await self._workbench.check(document.reading.source.text, file, progress.report)
            self._results[uri] = result
            verdict = next((item for item in result.verdicts if item.answer is result.answer), result.verdicts[-1])
            message = (
                f"{verdict.protocol}, check {name}: {describe_answer(result.answer, result.verdicts)}. {verdict.reason}"
            )
            self._show_message(
                message, types.MessageType.Info if result.answer is Answer.HOLDS else types.MessageType.Warning
            )
            if result.trace is not None and self.opens_counterexamples:
                self._spawn(self._explore(uri, result))
        except asyncio.CancelledError:
            self._show_message(f"check {name}: stopped", types.MessageType.Info)
        except (CommandError, OSError) as problem:
            self._show_message(f"check {name}: {problem}", types.MessageType.Error)
        finally:
            progress.end()
            del self._check_tasks[uri]
            self._publish(uri)
            self._refresh()

    async def _explore(self, uri: str, result: CheckOutput) -> None:
        previous = self._explorers.pop(uri, None)
        if previous is not None:
            previous.listening.cancel()
            await self._workbench.stop(previous.process)
        window = self._server.client_capabilities.window
        can_show_document = window is not None and window.show_document is not None and window.show_document.support
        try:
            # The editor may run on another machine, so let it open the page if it can.
            explorer = await self._workbench.explore(result, *(["--no-browser"] if can_show_document else []))
        except (CommandError, OSError) as problem:
            self._show_message(f"Cannot open the counterexample: {problem}", types.MessageType.Error)
            return
        self._explorers[uri] = explorer
        if can_show_document:
            shown = types.ShowDocumentParams(explorer.address, external=True, take_focus=True)
            with suppress(JsonRpcException):
                if (await self._server.window_show_document_async(shown)).success:
                    return
        self._show_message(f"The counterexample is at {explorer.address}", types.MessageType.Info)

    # Editor notifications

    def _spawn(self, work: Coroutine[Any, Any, None]) -> None:
        task = asyncio.get_running_loop().create_task(work)
        self._explorer_tasks.add(task)
        task.add_done_callback(self._explorer_tasks.discard)

    def _show_message(self, text: str, kind: types.MessageType) -> None:
        self._server.window_show_message(types.ShowMessageParams(kind, text))

    def _refresh(self) -> None:
        """Ask the editor to reload the code lenses."""
        workspace = self._server.client_capabilities.workspace
        if workspace is not None and workspace.code_lens is not None and workspace.code_lens.refresh_support:
            self._server.workspace_code_lens_refresh(None)


class Progress:
    """A progress indicator, for editors that support one."""

    def __init__(self, server: LanguageServer) -> None:
        window = server.client_capabilities.window
        self._is_supported = window is not None and bool(window.work_done_progress)
        self._progress = server.work_done_progress
        self._token = str(uuid.uuid4())

    async def begin(self, title: str, stop: Callable[[], None]) -> None:
        """Show the indicator with a cancel button that calls `stop`."""
        try:
            if self._is_supported:
                await self._progress.create_async(self._token)
        except JsonRpcException:
            self._is_supported = False
        if not self._is_supported:
            return
        self._progress.tokens[self._token].add_done_callback(lambda _: stop())
        self._progress.begin(self._token, types.WorkDoneProgressBegin(title, cancellable=True))

    def report(self, message: str) -> None:
        if self._is_supported:
            self._progress.report(self._token, types.WorkDoneProgressReport(message=message))

    def end(self) -> None:
        if self._is_supported and self._token in self._progress.tokens:
            self._progress.end(self._token, types.WorkDoneProgressEnd())
