"""`oneleader fmt`, `new` and `show` as people run them."""

from pathlib import Path

import pytest

from oneleader.spec.template import new_spec
from tests.paths import ROOT
from tests.support.commands import run_cli

RAFT = ROOT / "spec" / "protocols" / "raft.elect"
DONE, DIFFERENT, BAD_INPUT = 0, 1, 2


def test_fmt_rewrites_and_reports_unformatted_files(tmp_path: Path) -> None:
    untidy, tidy = tmp_path / "untidy.elect", tmp_path / "tidy.elect"
    untidy.write_text("protocol  a\nnetwork:loss,reordering\n", encoding="utf-8")
    tidy.write_text("protocol a\n", encoding="utf-8")
    done = run_cli("fmt", "untidy.elect", "tidy.elect", cwd=tmp_path)
    assert (done.returncode, done.stdout) == (DONE, "untidy.elect  rewritten\ntidy.elect    unchanged\n")
    assert untidy.read_text(encoding="utf-8") == "protocol a\n\nnetwork: loss, reordering\n"
    assert tidy.read_text(encoding="utf-8") == "protocol a\n"
    assert sorted(path.name for path in tmp_path.iterdir()) == ["tidy.elect", "untidy.elect"]


def test_fmt_check_changes_nothing_and_fails(tmp_path: Path) -> None:
    (tmp_path / "a.elect").write_text("protocol  a\n", encoding="utf-8")
    done = run_cli("fmt", "--check", "a.elect", cwd=tmp_path)
    assert (done.returncode, done.stdout) == (DIFFERENT, "a.elect needs formatting\n")
    assert (tmp_path / "a.elect").read_text(encoding="utf-8") == "protocol  a\n"


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
def test_fmt_check_passes_builtin_specs() -> None:
    specs = [str(path) for folder in ("protocols", "broken") for path in (ROOT / "spec" / folder).glob("*.elect")]
    done = run_cli("fmt", "--check", *specs, cwd=ROOT)
    assert (done.returncode, done.stderr) == (DONE, "")
    assert dict(line.rsplit(maxsplit=1) for line in done.stdout.splitlines()) == dict.fromkeys(specs, "unchanged")


@pytest.mark.parametrize("form", [("", "utf-8", "\n"), ("\ufeff", "utf-8", "\r\n")])
def test_fmt_preserves_bom_and_line_endings(tmp_path: Path, form: tuple[str, str, str]) -> None:
    mark, encoding, line_end = form
    file = tmp_path / "a.elect"
    file.write_bytes(f"{mark}protocol  a{line_end}{line_end}".encode(encoding))
    assert run_cli("fmt", "a.elect", cwd=tmp_path).returncode == DONE
    assert file.read_bytes() == f"{mark}protocol a{line_end}".encode(encoding)
    assert run_cli("fmt", "--check", "a.elect", cwd=tmp_path).returncode == DONE


@pytest.mark.parametrize("content", [b"protocol a", b"\n\nprotocol a  \n", b"protocol a\n\r\n"])
def test_fmt_removes_editor_artifacts(tmp_path: Path, content: bytes) -> None:
    (tmp_path / "a.elect").write_bytes(content)
    assert run_cli("fmt", "--check", "a.elect", cwd=tmp_path).returncode == DIFFERENT
    assert run_cli("fmt", "a.elect", cwd=tmp_path).returncode == DONE
    assert (tmp_path / "a.elect").read_bytes() == b"protocol a\n"


def test_fmt_skips_invalid_files_and_formats_the_rest(tmp_path: Path) -> None:
    (tmp_path / "wrong.elect").write_text("protocol  a\non start\n    pass\n", encoding="utf-8")
    (tmp_path / "no_text.elect").write_bytes(b"protocol a\n# caf\xe9\n")
    (tmp_path / "right.elect").write_text("protocol  a\n", encoding="utf-8")
    done = run_cli("fmt", "wrong.elect", "no_text.elect", "missing.elect", "right.elect", cwd=tmp_path)
    assert done.returncode == BAD_INPUT
    assert "oneleader: no_text.elect: the file is not valid UTF-8" in done.stderr
    assert "oneleader: missing.elect: No such file" in done.stderr
    assert "error[E0101]: `:` is missing\n --> wrong.elect:2:9\n" in done.stderr
    assert "Traceback" not in done.stderr
    assert (tmp_path / "wrong.elect").read_text(encoding="utf-8") == "protocol  a\non start\n    pass\n"
    assert (tmp_path / "right.elect").read_text(encoding="utf-8") == "protocol a\n"


@pytest.mark.parametrize("command", ["fmt", "show"])
def test_unreadable_files_are_reported(tmp_path: Path, command: str) -> None:
    (tmp_path / "binary.elect").write_bytes(b"protocol \xff\n")
    for name in ("binary.elect", "missing.elect"):
        done = run_cli(command, name, cwd=tmp_path)
        assert done.returncode == BAD_INPUT
        assert done.stderr.startswith("oneleader: ")
        assert "Traceback" not in done.stderr


def test_new_writes_formatted_starter_spec(tmp_path: Path) -> None:
    done = run_cli("new", "lighthouse", cwd=tmp_path)
    assert (done.returncode, done.stdout) == (
        DONE,
        "Created lighthouse.elect. Next, run: oneleader check lighthouse.elect\n",
    )
    assert (tmp_path / "lighthouse.elect").read_text(encoding="utf-8") == new_spec("lighthouse")
    assert run_cli("fmt", "--check", "lighthouse.elect", cwd=tmp_path).returncode == DONE


def test_new_never_overwrites_file(tmp_path: Path) -> None:
    (tmp_path / "a.elect").write_text("mine", encoding="utf-8")
    done = run_cli("new", "a", cwd=tmp_path)
    assert done.returncode == BAD_INPUT
    assert "a.elect already exists" in done.stderr
    assert (tmp_path / "a.elect").read_text(encoding="utf-8") == "mine"


def test_new_rejects_invalid_name(tmp_path: Path) -> None:
    done = run_cli("new", "My-Protocol", cwd=tmp_path)
    assert done.returncode == BAD_INPUT
    assert "try `my_protocol`" in done.stderr
    assert list(tmp_path.iterdir()) == []


def test_show_prints_spec_verbatim(tmp_path: Path) -> None:
    done = run_cli("show", str(RAFT), cwd=tmp_path)
    assert (done.returncode, done.stderr) == (DONE, "")
    assert done.stdout == RAFT.read_text(encoding="utf-8")


def test_show_prints_invalid_spec_verbatim(tmp_path: Path) -> None:
    text = 'on start [red]:reset "x\n'
    (tmp_path / "wrong.elect").write_text(text, encoding="utf-8")
    assert run_cli("show", "wrong.elect", cwd=tmp_path).stdout == text
