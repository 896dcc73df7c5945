"""The extension for VS Code asks the editor for what it needs, and starts a server that answers."""

import json
import re
import subprocess
import sys
from itertools import pairwise
from pathlib import Path

import pytest

from oneleader.tools.lsp.lenses import CHECK, EXPLORE, STOP
from tests.paths import ROOT
from tests.tools.lsp.editor import editing
from tests.tools.lsp.texts import RAFT, SMALL

FOLDER = ROOT / "editors" / "vscode"
PACKAGE = json.loads((FOLDER / "package.json").read_text(encoding="utf-8"))
LANGUAGE = json.loads((FOLDER / "language-configuration.json").read_text(encoding="utf-8"))

STAND_IN = """
const Module = require("module");
const asked = { clients: [], commands: [], errors: [], stopped: 0 };
const settings = JSON.parse(process.argv[2]);
const vscode = {
  commands: { registerCommand: (name, run) => (asked.commands.push(name), { run, dispose() {} }) },
  workspace: {
    getConfiguration: (section) => ({ get: (name) => settings[`${section}.${name}`] }),
    onDidChangeConfiguration: (tell) => ({ tell, dispose() {} }),
  },
  window: { showErrorMessage: async (text) => void asked.errors.push(text) },
};
class LanguageClient {
  constructor(id, name, server, client) { asked.clients.push({ id, name, server, client }); }
  async start() { if (settings.broken) throw new Error("spawn oneleader ENOENT"); }
  async stop() { asked.stopped += 1; }
}
const load = Module._load;
Module._load = (name, ...more) =>
  name === "vscode" ? vscode : name === "vscode-languageclient/node" ? { LanguageClient } : load(name, ...more);
(async () => {
  const extension = require(process.argv[3]);
  const context = { subscriptions: [] };
  await extension.activate(context);
  const [again, changes] = context.subscriptions;
  await again.run();
  changes.tell({ affectsConfiguration: (name) => name === "editor" });
  await extension.deactivate();
  console.log(JSON.stringify(asked));
})();
"""


def record_editor_requests(tmp_path: Path, **settings: object) -> dict[str, object]:
    """What the extension asks of an editor with these settings: it is started, started again, and ended."""
    script = tmp_path / "editor.js"
    script.write_text(STAND_IN, encoding="utf-8")
    given = json.dumps({name.replace("__", "."): value for name, value in settings.items()})
    done = subprocess.run(
        ["node", script, given, FOLDER / "extension.js"], capture_output=True, text=True, check=True, timeout=120
    )
    return dict(json.loads(done.stdout))


@pytest.mark.external("node")
def test_extension_starts_and_stops_server(tmp_path: Path) -> None:
    found = record_editor_requests(tmp_path, oneleader__command="/opt/oneleader", oneleader__openCounterexample=False)
    first, second = found["clients"]  # type: ignore[misc]
    assert first == second
    assert first["server"] == {"command": "/opt/oneleader", "args": ["lsp"]}
    assert first["client"]["documentSelector"] == [{"language": "elect"}]
    assert first["client"]["initializationOptions"] == {"openCounterexample": False}
    assert found["stopped"] == 2
    assert found["commands"] == [one["command"] for one in PACKAGE["contributes"]["commands"]]


@pytest.mark.external("node")
def test_extension_reports_missing_executable(tmp_path: Path) -> None:
    found = record_editor_requests(tmp_path, broken=True)
    assert found["errors"] == ["Cannot start `oneleader lsp`: spawn oneleader ENOENT"] * 2
    assert found["stopped"] == 0


@pytest.mark.external("node")
def test_extension_server_command_speaks_lsp(tmp_path: Path) -> None:
    (client, _) = record_editor_requests(tmp_path, oneleader__openCounterexample=True)["clients"]  # type: ignore[misc]
    assert client["server"]["command"] == "oneleader"
    command = [sys.executable, "-m", "oneleader", *client["server"]["args"]]
    uri = (tmp_path / "small.elect").as_uri()
    with editing(tmp_path, command, client["client"]["initializationOptions"]) as editor:
        editor.open(uri, SMALL)
        assert editor.problems(uri, 1) == []


def test_extension_commands_do_not_collide_with_server_commands() -> None:
    """The client declares those by itself, and nobody can do so twice."""
    assert {one["command"] for one in PACKAGE["contributes"]["commands"]}.isdisjoint({CHECK, STOP, EXPLORE})


def test_extension_grammar_matches_language_definition() -> None:
    (grammar,) = PACKAGE["contributes"]["grammars"]
    (language,) = PACKAGE["contributes"]["languages"]
    text = (FOLDER / grammar["path"]).read_text(encoding="utf-8")
    assert text == (ROOT / "spec" / "elect.tmLanguage.json").read_text(encoding="utf-8")
    assert grammar["scopeName"] == json.loads(text)["scopeName"]
    assert grammar["language"] == language["id"]
    assert language["extensions"] == [f".{kind}" for kind in json.loads(text)["fileTypes"]]


def test_indentation_grows_where_blocks_begin() -> None:
    begins = re.compile(LANGUAGE["indentationRules"]["increaseIndentPattern"])
    lines = RAFT.splitlines()
    indents = [len(line) - len(line.lstrip()) for line in lines]
    deeper = [below > above for above, below in pairwise(indents)]
    marked = [bool(begins.search(line)) for line in lines[:-1]]
    blocks_begin = [grows and not line.endswith(",") for grows, line in zip(deeper, lines, strict=False)]
    assert any(blocks_begin)
    assert marked == blocks_begin


def test_indentation_shrinks_at_else() -> None:
    shrinks = re.compile(LANGUAGE["indentationRules"]["decreaseIndentPattern"])
    assert shrinks.search("    else:")
    assert shrinks.search("        elif a == b:  # or so")
    assert not shrinks.search("    elsewhere := 1")
