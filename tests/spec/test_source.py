"""An input file is UTF-8, with any line endings, and every other encoding is refused."""

from pathlib import Path

import pytest

from oneleader.spec.source import TextDecodeError, read_text


@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_byte_order_mark_and_line_endings_do_not_matter(encoding, line_end, tmp_path):
    path, text = tmp_path / "a.txt", "one é\n\ntwo 😀\n"
    path.write_text(text, encoding=encoding, newline=line_end)
    assert read_text(path) == text


@pytest.mark.parametrize(("text", "encoding"), [("café", "cp1252"), ("one", "utf-16"), ("one", "utf-16-le")])
def test_other_encoding_is_refused(text, encoding, tmp_path):
    path = tmp_path / "a.txt"
    path.write_text(text, encoding=encoding)
    with pytest.raises(TextDecodeError, match=r"a\.txt: .* save it as UTF-8"):
        read_text(path)


def test_endless_file_is_refused(monkeypatch):
    monkeypatch.setattr("oneleader.spec.source.MAX_FILE_BYTES", 1000)
    with pytest.raises(OSError, match="too large"):
        read_text(Path("/dev/zero"))
