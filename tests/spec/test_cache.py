"""What is kept between runs: it saves time, and nothing depends on it."""

import os
from pathlib import Path

import pytest

from oneleader.spec.cache import writable_cache
from oneleader.spec.parsing import parser
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

SPEC = "protocol p\n\nprocess node:\n    ready: bool = false\n\naction go:\n    ready := true\n\ncheck one: 2 nodes\n"


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    parser.build_parser.cache_clear()
    return tmp_path


def test_parser_tables_are_cached_and_reused(folder: Path) -> None:
    first = check(Source("p.elect", SPEC))[0]
    (kept,) = folder.glob("grammar-*.tables")
    before = kept.stat().st_mtime_ns
    parser.build_parser.cache_clear()
    assert check(Source("p.elect", SPEC))[0] == first
    assert kept.stat().st_mtime_ns == before


@pytest.mark.parametrize("content", [b"", b"nonsense", None])
def test_corrupt_parser_tables_are_rebuilt(folder: Path, content: bytes | None) -> None:
    check(Source("p.elect", SPEC))
    (kept,) = folder.glob("grammar-*.tables")
    kept.write_bytes(kept.read_bytes()[:-100] if content is None else content)
    parser.build_parser.cache_clear()
    assert check(Source("p.elect", SPEC))[0].name == "p"


def test_unwritable_cache_falls_back_to_another_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "file").write_text("")
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path / "file"))
    assert writable_cache() != tmp_path / "file"
    assert writable_cache().is_dir()


def test_oldest_parser_tables_are_evicted(folder: Path) -> None:
    others = [folder / f"grammar-{age:016x}.tables" for age in range(parser.MAX_CACHED_TABLES + 1)]
    for age, path in enumerate(others):
        path.touch()
        os.utime(path, (1000 - age, 1000 - age))
    parser.build_parser()
    assert [path for path in others if not path.exists()] == others[-2:]
    assert len(list(folder.iterdir())) == parser.MAX_CACHED_TABLES
