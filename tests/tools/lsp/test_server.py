"""An editing session with the real server, by the protocol."""

import asyncio
from contextlib import closing
from pathlib import Path
from urllib.error import URLError
from urllib.request import urlopen

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.table import Answer
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.formatting.format import format_source
from oneleader.spec.source import Source
from oneleader.tools.lsp.subprocesses import Workbench
from tests.tools.explorer.specs import FAILING
from tests.tools.lsp.editor import PATIENCE, Editor, ResponseError, editing
from tests.tools.lsp.texts import SMALL

pytestmark = pytest.mark.slow

FORGOTTEN = list_builtin_specs()["vote_forgotten"].read_text(encoding="utf-8")


def place(text: str, part: str) -> tuple[int, int]:
    """The line and character at which a part of a text begins, from 0."""
    before = text[: text.index(part)]
    return before.count("\n"), len(before.rpartition("\n")[2])


def test_server_handles_editing_session(tmp_path: Path) -> None:
    uri = (tmp_path / "a small one.elect").as_uri()
    with editing(tmp_path) as editor:
        editor.open(uri, SMALL)
        assert editor.problems(uri, 1) == []

        wrong = SMALL.replace("term := t\n", "trem := t\n")
        editor.change(uri, wrong, 2)
        (problem,) = editor.problems(uri, 2)
        line, character = place(wrong, "trem")
        assert problem["range"]["start"] == {"line": line, "character": character}
        assert problem["code"] == "E0201"
        assert problem["message"] == "there is no variable `trem` in `node`\nnot declared\ndid you mean `term`?"
        page, _, number = problem["codeDescription"]["href"].partition("#L")
        assert Path(page.removeprefix("file://")).read_text("utf-8").split("\n")[int(number) - 1] == "## E0201"

        context = {"diagnostics": [problem]}
        (action,) = editor.ask(
            "textDocument/codeAction", {"textDocument": {"uri": uri}, "range": problem["range"], "context": context}
        )
        assert action["edit"]["changes"][uri] == [{"range": problem["range"], "newText": "term"}]

        begun = SMALL + "\non reply(t, granted) from voter:\n    role := "
        editor.change(uri, begun, 3)
        proposed = editor.at("completion", uri, begun.count("\n"), len("    role := "))
        first = sorted(proposed["items"], key=lambda one: one["sortText"])[:2]
        assert [one["label"] for one in first] == ["follower", "leading"]

        editor.change(uri, SMALL, 4)
        at = place(SMALL, "term + 1")
        assert "durable term: nat = 0" in editor.at("hover", uri, *at)["contents"]["value"]
        found = editor.at("definition", uri, *at)
        assert found["range"]["start"] == dict(zip(("line", "character"), place(SMALL, "term: nat"), strict=True))
        assert len(editor.at("references", uri, *at, context={"includeDeclaration": True})) == 10
        assert editor.at("prepareRename", uri, *at)["placeholder"] == "term"
        assert len(editor.at("rename", uri, *at, newName="epoch")["changes"][uri]) == 10
        with pytest.raises(ResponseError, match="`role` is declared twice"):
            editor.at("rename", uri, *at, newName="role")

        document = {"textDocument": {"uri": uri}}
        symbols = editor.ask("textDocument/documentSymbol", document)
        assert [one["name"] for one in symbols][:3] == ["small", "mood", "node"]
        editor.change(uri, format_source(Source("", SMALL)).replace("    term := t\n", "  term:=t\n"), 5)
        (edit,) = editor.ask("textDocument/formatting", {**document, "options": {"tabSize": 2, "insertSpaces": False}})
        assert edit["newText"] == "    term := t\n"


def run(editor: Editor, uri: str, title: str) -> None:
    """Clicks on a lens."""
    lenses = editor.ask("textDocument/codeLens", {"textDocument": {"uri": uri}})
    command = next(one["command"] for one in lenses if one["command"]["title"].startswith(title))
    editor.ask("workspace/executeCommand", {"command": command["command"], "arguments": command["arguments"]})


def test_a_check_finds_the_counterexample_and_opens_it(tmp_path: Path) -> None:
    """Or says why it does not run."""
    uri = (tmp_path / "vote_forgotten.elect").as_uri()
    with editing(tmp_path) as editor:
        editor.open(uri, FORGOTTEN)
        assert editor.problems(uri, 1) == []
        run(editor, uri, "check ")
        begun = editor.wait_for("$/progress")
        assert begun["value"]["cancellable"]
        said = editor.wait_for("window/showMessage")["message"]
        assert "violated" in said
        assert "one_leader_per_token" in said
        (problem,) = editor.problems(uri, 1)
        assert problem["range"]["start"]["line"] == place(FORGOTTEN, "\nleader")[0] + 1
        assert problem["message"].startswith("3 nodes: `one_leader_per_token` is violated after 7 steps")
        shown = editor.wait_for("window/showDocument")
        assert shown["external"]
        with urlopen(shown["uri"], timeout=PATIENCE) as page:
            assert page.status == 200

        editor.change(uri, SMALL.replace("term := t\n", "term := true\n"), 2)
        run(editor, uri, "check quick")
        said = editor.wait_for("window/showMessage")["message"]
        assert said == "Cannot run the check: the spec has 1 error."
        editor.change(uri, SMALL.partition("check quick")[0], 3)
        run(editor, uri, "add a `check`")
        said = editor.wait_for("window/showMessage")["message"]
        assert said.endswith("Add a line such as `check quick: 3 nodes, term <= 2, seen <= 2`.")
    with pytest.raises((URLError, ConnectionResetError)):  # refused, or cut off while it ends
        urlopen(shown["uri"], timeout=PATIENCE)


@pytest.mark.parametrize(
    ("name", "place_of"), [("second check", "alone"), ("beyond the bounds", "small"), ("vacuous", "empty")]
)
def test_first_lens_gives_the_verdict_of_plain_check(name: str, place_of: str, tmp_path: Path) -> None:
    uri, text = (tmp_path / "counter.elect").as_uri(), FAILING[name]
    with editing(tmp_path) as editor:
        editor.open(uri, text)
        editor.problems(uri, 1)
        run(editor, uri, "check first")
        assert ": violated. " in editor.wait_for("window/showMessage")["message"]
        errors = [problem for problem in editor.problems(uri, 1) if problem["source"].endswith(" check")]
        assert [error["range"]["start"]["line"] for error in errors] == [place(text, place_of)[0]]


def test_check_of_an_unsaved_edit_sees_the_runs_of_the_file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("ONELEADER_REUSE", "1")
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path / "cache"))
    text = "protocol late\nprocess node:\n    count: nat = 0\naction add: count := count + 1\n"
    text += "safety low: count != 9\ncheck quick: 1 node, count <= 1\n"
    file = tmp_path / "late.elect"
    file.write_text(text)
    assert api.check(api.load(file), within="1 node, count <= 9").exit_status == 1
    with closing(Workbench()) as workbench:
        checked = asyncio.run(workbench.check(text + "safety other: true\n", file, print))
    assert checked.answer is Answer.VIOLATED


def test_running_check_can_be_stopped(tmp_path: Path) -> None:
    """From the editor's own display, and by the lens."""
    uri = (tmp_path / "endless.elect").as_uri()
    endless = SMALL.replace("check quick: 3 nodes, term <= 2, seen <= 2", "check long: 9 nodes, term <= 99, seen <= 99")
    with editing(tmp_path) as editor:
        editor.open(uri, endless)
        run(editor, uri, "check long")
        token = editor.wait_for("$/progress")["token"]
        editor.notify("window/workDoneProgress/cancel", {"token": token})
        assert editor.wait_for("window/showMessage")["message"] == "check long: stopped"
        editor.wait_for("workspace/codeLens/refresh")
        run(editor, uri, "check long")
        editor.wait_for("$/progress")
        run(editor, uri, "checking long: stop")
        assert editor.wait_for("window/showMessage")["message"] == "check long: stopped"
