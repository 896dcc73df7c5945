"""Which existing files an output may replace."""

import hashlib
import json
import os
from pathlib import Path

import pytest
from click.exceptions import Exit

from oneleader.cli.options.builder import list_outputs
from oneleader.cli.options.nodes import GenerateOptions
from oneleader.cli.output.console import write
from oneleader.cli.shared.outputs import validate_outputs
from oneleader.modelcheck.proof.trusted.certificate.directory import replace_directory_atomically
from oneleader.outputs import kinds
from oneleader.outputs.guard import ForeignFileError, is_replaceable, mark_as_own, require_replaceable

CLAUSE = b"invariant stood: term > 0\n"


def write_own(path: Path, content: bytes, kind: kinds.Kind) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(mark_as_own(path, content, kind))
    return path


def test_sealed_file_is_replaceable_until_it_is_edited(tmp_path):
    file = write_own(tmp_path / "found.invariant", CLAUSE, kinds.CLAUSES)
    sealed = file.read_bytes()
    for unchanged in (sealed, sealed.replace(b"\n", b"\r\n"), sealed + b"\n\n"):
        file.write_bytes(unchanged)
        require_replaceable(file, kinds.CLAUSES)
    for edited in (sealed.replace(b"> 0", b"> 1"), sealed + CLAUSE, b"# mine\n" + sealed, CLAUSE):
        file.write_bytes(edited)
        assert not is_replaceable(file, kinds.CLAUSES)


def test_output_of_another_kind_is_kept(tmp_path):
    assert not is_replaceable(write_own(tmp_path / "file", CLAUSE, kinds.CLAUSES), kinds.MIXED_SPEC)


def test_own_output_is_kept_if_it_is_an_input(tmp_path):
    file = write_own(tmp_path / "mixed.elect", b"protocol mixed\n", kinds.MIXED_SPEC)
    os.link(file, other_name := tmp_path / "other.elect")
    assert is_replaceable(file, kinds.MIXED_SPEC)
    assert not is_replaceable(file, kinds.MIXED_SPEC, [other_name])


def test_output_directory_may_have_the_name_of_the_built_in_spec(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    request = GenerateOptions(spec=Path("raft"), out=Path("raft"))
    outputs = {output: request.out for output in list_outputs(GenerateOptions) if output.field == "out"}
    write_own(request.out / "node.py", b"x = 1\n", kinds.PACKAGE)
    validate_outputs(request, outputs)
    (request.out / "notes.txt").write_bytes(b"mine")
    with pytest.raises(Exit):
        validate_outputs(request, outputs)


def test_unsealed_file_is_replaced_only_by_the_same_text(tmp_path):
    (file := tmp_path / "raft.cfg").write_bytes(b"SPECIFICATION Spec\n")
    assert is_replaceable(file, kinds.EXPORT, content=b"SPECIFICATION Spec\n")
    assert not is_replaceable(file, kinds.EXPORT, content=b"SPECIFICATION Other\n")


def test_empty_file_and_streams_are_accepted(tmp_path):
    (empty := tmp_path / "empty").touch()
    os.mkfifo(pipe := tmp_path / "pipe")
    for path in (empty, pipe, Path(os.devnull), tmp_path / "missing"):
        require_replaceable(path, kinds.CLAUSES)
    assert mark_as_own(pipe, CLAUSE, kinds.CLAUSES) == CLAUSE


@pytest.mark.parametrize("name", ["service.py", "py.typed", "runtime/mine.py", "__pycache__/notes.txt", "._a/notes"])
def test_package_with_an_added_file_is_kept(name, tmp_path):
    write_own(tmp_path / "node.py", b"STEPS = 1\n", kinds.PACKAGE)
    for by_product in ("__pycache__/node.cpython-311.pyc", ".DS_Store", "._node.py", "node.py:Zone.Identifier"):
        (tmp_path / by_product).parent.mkdir(exist_ok=True)
        (tmp_path / by_product).write_bytes(b"\0")
    require_replaceable(tmp_path, kinds.PACKAGE)
    (tmp_path / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).touch()
    with pytest.raises(ForeignFileError, match=name):
        require_replaceable(tmp_path, kinds.PACKAGE)


def test_link_inside_a_package_is_the_users(tmp_path):
    (tmp_path / "alias.py").symlink_to(write_own(tmp_path / "node.py", b"STEPS = 1\n", kinds.PACKAGE))
    with pytest.raises(ForeignFileError, match=r"alias\.py"):
        require_replaceable(tmp_path, kinds.PACKAGE)


def test_package_without_seals_is_recognized_by_its_headers(tmp_path):
    (tmp_path / "runtime").mkdir()
    (tmp_path / "__init__.py").write_text(
        '# mypy: x\n"""A node.\n\nGenerated from a.elect by Oneleader. Do not edit.\n"""\n'
    )
    (tmp_path / "runtime/wire.py").write_text('"""Frames."""\n# mypy: ignore-errors\n')
    assert is_replaceable(tmp_path, kinds.PACKAGE)
    (tmp_path / "runtime/mine.py").write_text('"""Mine."""\n')
    assert not is_replaceable(tmp_path, kinds.PACKAGE)


@pytest.mark.parametrize("name", ["helper.py", "runtime/helper.py"])
@pytest.mark.parametrize("is_in_package", [False, True])
def test_module_with_a_comment_for_mypy_is_the_users(name, is_in_package, tmp_path):
    if is_in_package:
        write_own(tmp_path / "__init__.py", b'"""A node.\n\nGenerated from a.elect by Oneleader."""\n', kinds.PACKAGE)
    (tmp_path / "runtime").mkdir()
    (tmp_path / name).write_text("RETRIES = 3\n# mypy: ignore-errors\n")
    assert not is_replaceable(tmp_path, kinds.PACKAGE)


@pytest.mark.parametrize(
    ("kind", "template"),
    [
        (kinds.RUN, '{"format": "oneleader-trace", "steps": %d}'),
        (kinds.PAGE, '<!doctype html>%d<script type="application/json" id="saved-run">'),
        (kinds.REPORT, '<!doctype html>%d<script type="application/json" id="report"><p id="wording">'),
        (kinds.TUNING_TABLE, "start_seconds,spread_seconds,heartbeat_seconds,own,on_front,a,lapses_per_day\n%d\n"),
    ],
)
def test_output_without_a_seal_is_copied_only_after_an_edit(kind, template, tmp_path, monkeypatch):
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path / "cache"))
    file = tmp_path / "out.txt"
    for edit in (10, 20):
        write(file, template % 1, kind)
        write(file, template % 2, kind)
        file.write_text(template % edit)
    write(file, template % 3, kind)
    expected = {"out.txt": template % 3, "out.kept-1.txt": template % 10, "out.kept-2.txt": template % 20}
    assert {path.name: path.read_text() for path in tmp_path.glob("out*")} == expected


def test_certificate_is_replaceable_only_as_its_manifest_lists_it(tmp_path):
    (proof := tmp_path / "proof.elect").write_bytes(CLAUSE)
    files = {"proof.elect": hashlib.sha256(CLAUSE).hexdigest()}
    (manifest := tmp_path / "manifest.json").write_text(json.dumps({"format": "other", "files": files}))
    assert not is_replaceable(tmp_path, kinds.CERTIFICATE)
    manifest.write_text(json.dumps({"format": "oneleader-proof", "files": files}))
    assert is_replaceable(tmp_path, kinds.CERTIFICATE)
    assert not is_replaceable(tmp_path, kinds.CERTIFICATE, [proof])
    proof.write_bytes(CLAUSE * 2)
    assert not is_replaceable(tmp_path, kinds.CERTIFICATE)


def test_file_that_appears_during_the_work_is_kept(tmp_path):
    (folder := tmp_path / "proof").mkdir()
    with pytest.raises(ForeignFileError), replace_directory_atomically(folder, kinds.CERTIFICATE):
        (folder / "notes.txt").write_text("mine")
    assert [path.name for path in tmp_path.rglob("*")] == ["proof", "notes.txt"]
