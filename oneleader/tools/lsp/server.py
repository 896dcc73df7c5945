"""The language server, which registers the handlers of LSP requests and notifications with pygls."""

import asyncio
import gc
import logging
import os
import signal
from collections.abc import Callable
from typing import Any
from urllib.parse import unquote

from lsprotocol import types
from pygls.exceptions import JsonRpcException
from pygls.lsp.server import LanguageServer

from oneleader import __version__
from oneleader.tools.lsp import responses
from oneleader.tools.lsp.check_manager import Checks
from oneleader.tools.lsp.lenses import CHECK, EXPLORE, STOP
from oneleader.tools.lsp.rename import RenameError
from oneleader.tools.lsp.responses import Document

DEBOUNCE_SECONDS = 0.02
"""The debounce delay in seconds between the last change and the analysis of a text."""
TRIGGERS = (".", " ")
"""The characters after which editors request completions automatically."""


class RequestFailedError(JsonRpcException):
    """The protocol's `RequestFailed` error, whose message editors show verbatim."""

    CODE = -32803


class Server(LanguageServer):
    """The server's state: the pending analysis and the check results of each open document."""

    def __init__(self) -> None:
        # Use full synchronization: specs are short, and it rules out disagreement about incremental changes.
        super().__init__("oneleader", __version__, text_document_sync_kind=types.TextDocumentSyncKind.Full)
        self.checks = Checks(self, self.publish)
        self.asked_to_leave = False
        self._waiting: dict[str, asyncio.TimerHandle] = {}

    def exit_immediately(self, status: int) -> None:
        """Exit immediately. Editors wait only about a second, and the reader thread would block a normal exit."""
        self.checks.close()
        os._exit(status)

    def document(self, uri: str) -> Document:
        encoding = self.workspace.position_encoding or types.PositionEncodingKind.Utf16
        return Document(uri, self.workspace.get_text_document(uri).source, str(getattr(encoding, "value", encoding)))

    def schedule_analysis(self, uri: str) -> None:
        """Schedule the analysis of a document after the debounce delay."""
        self.forget(uri)
        self._waiting[uri] = asyncio.get_running_loop().call_later(DEBOUNCE_SECONDS, self.publish, uri)

    def forget(self, uri: str) -> None:
        waiting = self._waiting.pop(uri, None)
        if waiting is not None:
            waiting.cancel()

    def publish(self, uri: str) -> None:
        """Publish the diagnostics of a document's current text."""
        opened = self.workspace.text_documents.get(unquote(uri))
        if opened is not None:
            diagnostics = responses.list_diagnostics(self.document(uri), self.checks.get_result(uri))
            self.text_document_publish_diagnostics(types.PublishDiagnosticsParams(uri, diagnostics, opened.version))


def _unless_refused[Answer](ask: Callable[[], Answer]) -> Answer:
    try:
        return ask()
    except RenameError as why:
        raise RequestFailedError(str(why)) from None


def make_server() -> Server:
    """Create a server with all handlers registered."""
    server = Server()
    _register_text_sync(server)
    _register_symbol_features(server)
    _register_document_features(server)
    _register_commands(server)
    return server


def _register_text_sync(server: Server) -> None:
    @server.feature(types.TEXT_DOCUMENT_DID_OPEN)
    def opened(params: types.DidOpenTextDocumentParams) -> None:
        server.schedule_analysis(params.text_document.uri)

    @server.feature(types.TEXT_DOCUMENT_DID_CHANGE)
    def changed(params: types.DidChangeTextDocumentParams) -> None:
        server.schedule_analysis(params.text_document.uri)

    @server.feature(types.TEXT_DOCUMENT_DID_CLOSE)
    def closed(params: types.DidCloseTextDocumentParams) -> None:
        uri = params.text_document.uri
        server.forget(uri)
        server.checks.forget(uri)
        server.text_document_publish_diagnostics(types.PublishDiagnosticsParams(uri, []))


def _register_symbol_features(server: Server) -> None:
    @server.feature(types.TEXT_DOCUMENT_HOVER)
    def hover(params: types.HoverParams) -> types.Hover | None:
        return responses.get_hover(server.document(params.text_document.uri), params.position)

    @server.feature(types.TEXT_DOCUMENT_COMPLETION, types.CompletionOptions(trigger_characters=list(TRIGGERS)))
    def completion(params: types.CompletionParams) -> types.CompletionList:
        after_blank = params.context is not None and params.context.trigger_character == " "
        return responses.list_completions(server.document(params.text_document.uri), params.position, after_blank)

    @server.feature(types.TEXT_DOCUMENT_DEFINITION)
    def definition(params: types.DefinitionParams) -> types.Location | None:
        return responses.find_definition(server.document(params.text_document.uri), params.position)

    @server.feature(types.TEXT_DOCUMENT_REFERENCES)
    def references(params: types.ReferenceParams) -> list[types.Location]:
        uri = params.text_document.uri
        ranges = responses.find_references(server.document(uri), params.position, params.context.include_declaration)
        return [types.Location(uri, place) for place in ranges]

    @server.feature(types.TEXT_DOCUMENT_DOCUMENT_HIGHLIGHT)
    def highlight(params: types.DocumentHighlightParams) -> list[types.DocumentHighlight]:
        ranges = responses.find_references(server.document(params.text_document.uri), params.position)
        return [types.DocumentHighlight(place) for place in ranges]

    @server.feature(types.TEXT_DOCUMENT_PREPARE_RENAME)
    def renameable(params: types.PrepareRenameParams) -> types.PrepareRenamePlaceholder:
        document = server.document(params.text_document.uri)
        return _unless_refused(lambda: responses.prepare_rename(document, params.position))

    @server.feature(types.TEXT_DOCUMENT_RENAME, types.RenameOptions(prepare_provider=True))
    def rename(params: types.RenameParams) -> types.WorkspaceEdit:
        document = server.document(params.text_document.uri)
        return _unless_refused(lambda: responses.rename_symbol(document, params.position, params.new_name))


def _register_document_features(server: Server) -> None:
    @server.feature(types.TEXT_DOCUMENT_DOCUMENT_SYMBOL)
    def symbols(params: types.DocumentSymbolParams) -> list[types.DocumentSymbol]:
        return responses.list_symbols(server.document(params.text_document.uri))

    @server.feature(types.TEXT_DOCUMENT_FORMATTING)
    def formatting(params: types.DocumentFormattingParams) -> list[types.TextEdit]:
        return responses.format_document(server.document(params.text_document.uri))

    @server.feature(types.TEXT_DOCUMENT_CODE_ACTION)
    def actions(params: types.CodeActionParams) -> list[types.CodeAction]:
        uri = params.text_document.uri
        checked, is_running = server.checks.get_result(uri), server.checks.is_running(uri)
        return list(responses.iter_code_actions(server.document(uri), params.range, checked, is_running=is_running))

    @server.feature(types.TEXT_DOCUMENT_CODE_LENS)
    def lenses(params: types.CodeLensParams) -> list[types.CodeLens]:
        uri = params.text_document.uri
        return responses.list_code_lenses(
            server.document(uri), server.checks.get_result(uri), is_running=server.checks.is_running(uri)
        )


def _register_commands(server: Server) -> None:
    @server.command(CHECK)
    def check(uri: str, name: str) -> None:
        server.checks.begin(server.document(uri))

    @server.command(STOP)
    def stop(uri: str, name: str) -> None:
        server.checks.stop(uri)

    @server.command(EXPLORE)
    def explore(uri: str, name: str) -> None:
        server.checks.open(uri)

    @server.feature(types.INITIALIZE)
    def initialize(params: types.InitializeParams) -> None:
        options: Any = params.initialization_options
        if isinstance(options, dict):
            server.checks.opens_counterexamples = options.get("openCounterexample", True) is not False

    @server.feature(types.SHUTDOWN)
    def shutdown(params: Any) -> None:
        server.asked_to_leave = True
        server.checks.close()

    @server.feature(types.EXIT)
    def leave(params: Any) -> None:
        server.exit_immediately(0 if server.asked_to_leave else 1)


def serve() -> None:
    """Serve one editor on standard input and output until it exits."""
    # A rejected rename is reported to the editor and should not be logged.
    logging.getLogger("pygls.protocol.json_rpc").addFilter(
        lambda record: not record.exc_info or not isinstance(record.exc_info[1], RequestFailedError)
    )
    server = make_server()
    gc.freeze()  # scanning the imported objects would take longer than a response
    signal.signal(signal.SIGTERM, lambda *_: server.exit_immediately(128 + signal.SIGTERM))
    try:
        server.start_io()
    finally:
        server.checks.close()
