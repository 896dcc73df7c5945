"""An editor, as far as a language server can tell: it starts the server, and speaks the protocol with it."""

import json
import os
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from queue import Empty, Queue
from typing import Any

from tests.paths import PYTHONPATH

PATIENCE = 120.0
"""Seconds until a test gives up."""
CAPABILITIES = {
    "window": {"workDoneProgress": True, "showDocument": {"support": True}},
    "workspace": {"codeLens": {"refreshSupport": True}},
    "textDocument": {"rename": {"prepareSupport": True}},
}

Message = dict[str, Any]


class ResponseError(Exception):
    """What the server says instead of an answer."""


class Editor:
    """One running server. What it sends by itself is kept in `heard`, in order, and its requests are granted."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        self._process = process
        self._arriving: Queue[Message | None] = Queue()
        self.heard: list[Message] = []
        self._last = 0
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        stream = self._process.stdout
        assert stream is not None
        while header := stream.readline():
            length = int(header.partition(b":")[2]) if header.lower().startswith(b"content-length") else None
            while header.strip():
                header = stream.readline()
            assert length is not None
            self._arriving.put(json.loads(stream.read(length)))
        self._arriving.put(None)

    def _send(self, message: Message) -> None:
        body = json.dumps({"jsonrpc": "2.0", **message}).encode()
        assert self._process.stdin is not None
        self._process.stdin.write(b"Content-Length: %d\r\n\r\n%s" % (len(body), body))
        self._process.stdin.flush()

    def _next(self) -> Message:
        try:
            message = self._arriving.get(timeout=PATIENCE)
        except Empty:
            raise AssertionError("the server says nothing") from None
        assert message is not None, "the server has ended"
        if "method" in message:
            self.heard.append(message)
            if "id" in message:
                success = {"success": True} if message["method"] == "window/showDocument" else None
                self._send({"id": message["id"], "result": success})
        return message

    def notify(self, method: str, params: Any) -> None:
        self._send({"method": method, "params": params})

    def ask(self, method: str, params: Any) -> Any:
        """The answer to a request. Raises ResponseError."""
        self._last += 1
        number = self._last
        self._send({"id": number, "method": method, "params": params})
        while (message := self._next()).get("id") != number or "method" in message:
            pass
        if "error" in message:
            raise ResponseError(message["error"]["message"])
        return message["result"]

    def wait_for(self, method: str, fits: Callable[[Any], bool] = lambda _: True) -> Any:
        """The parameters of the next message of a kind, heard already or not; those before it are forgotten."""
        while True:
            while self.heard:
                message = self.heard.pop(0)
                if message["method"] == method and fits(message.get("params")):
                    return message.get("params")
            self._next()

    # Documents

    def open(self, uri: str, text: str) -> None:
        item = {"uri": uri, "languageId": "elect", "version": 1, "text": text}
        self.notify("textDocument/didOpen", {"textDocument": item})

    def change(self, uri: str, text: str, version: int) -> None:
        document = {"uri": uri, "version": version}
        self.notify("textDocument/didChange", {"textDocument": document, "contentChanges": [{"text": text}]})

    def at(self, method: str, uri: str, line: int, character: int, **more: Any) -> Any:
        """Asks something of a place in a document."""
        place = {"textDocument": {"uri": uri}, "position": {"line": line, "character": character}}
        return self.ask(f"textDocument/{method}", {**place, **more})

    def problems(self, uri: str, version: int) -> list[Message]:
        """Return the diagnostics for a version of a document."""
        found = self.wait_for(
            "textDocument/publishDiagnostics", lambda params: params["uri"] == uri and params.get("version") == version
        )
        return list(found["diagnostics"])


@contextmanager
def editing(
    folder: Path,
    command: Sequence[str] = (sys.executable, "-m", "oneleader", "lsp"),
    options: Any = None,
    encodings: Sequence[str] = ("utf-16",),
) -> Iterator[Editor]:
    """A server that has been greeted; at the end it is asked to leave, and does."""
    with subprocess.Popen(
        command,
        cwd=folder,
        env={**os.environ, "PYTHONPATH": PYTHONPATH},
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as process:
        try:
            editor = Editor(process)
            capabilities = {**CAPABILITIES, "general": {"positionEncodings": list(encodings)}}
            greeting = {"processId": None, "rootUri": folder.as_uri(), "capabilities": capabilities}
            editor.ask("initialize", {**greeting, "initializationOptions": options})
            editor.notify("initialized", {})
            yield editor
            editor.ask("shutdown", None)
            editor.notify("exit", None)
            assert process.wait(PATIENCE) == 0
        finally:
            process.kill()
