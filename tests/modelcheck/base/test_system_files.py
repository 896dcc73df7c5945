"""Files that the operating system puts into a directory are distinguished from the user's files."""

from __future__ import annotations

from pathlib import Path

from oneleader.modelcheck.base.system_files import has_user_files


def test_has_user_files_ignores_os_metadata_files(tmp_path: Path) -> None:
    for name in (".DS_Store", "Thumbs.db", "desktop.ini", "._notes.txt", "notes.txt:Zone.Identifier"):
        (tmp_path / name).touch()
    assert not has_user_files(tmp_path)
    (tmp_path / "._kept").mkdir()
    assert has_user_files(tmp_path)


def test_has_user_files_ignores_name_of_the_directory_itself(tmp_path: Path) -> None:
    folder = tmp_path / "__MACOSX"
    folder.mkdir()
    (folder / "notes.txt").touch()
    assert has_user_files(folder)
