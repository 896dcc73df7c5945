"""A text is decoded alike whichever editor saved it, and invalid bytes are reported with their location."""

from __future__ import annotations

import codecs
from contextlib import suppress
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from oneleader.spec.text_file import TextDecodeError, decode_text, read_text, to_utf8

FORMS = {
    "as it is": (b"", "utf-8"),
    "with a mark": (codecs.BOM_UTF8, "utf-8"),
    "by PowerShell": (codecs.BOM_UTF16_LE, "utf-16-le"),
    "in UTF-16, big end first": (codecs.BOM_UTF16_BE, "utf-16-be"),
}


@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize("form", FORMS)
def test_read_text_normalizes_encoding_and_line_endings(form: str, line_end: str, tmp_path: Path) -> None:
    (mark, encoding), text = FORMS[form], "one é\n\ntwo 😀\n"
    path = tmp_path / "a.txt"
    path.write_bytes(mark + text.replace("\n", line_end).encode(encoding))
    assert read_text(path) == text


@pytest.mark.parametrize(
    ("content", "said"),
    [
        (
            b"one\r\ncaf\xe9",
            "a:2:4: the file is not valid UTF-8: it contains the byte 0xE9, which is `é` in Windows-1252; save",
        ),
        (
            b"\xef\xbb\xbfone\rtwo\x81",
            "a:2:4: the file is not valid UTF-8: it contains the byte 0x81; save the file as UTF-8",
        ),
        ("é".encode()[:1], "a:1:1: the file is not valid UTF-8"),
        ("one\n".encode("utf-16") + b"t", "a:2:1: the file is not valid UTF-16: it contains the byte 0x74; save"),
        ("one".encode("utf-16-le"), "a:1:2: the file contains a NUL byte, so it is binary or UTF-16 without a byte"),
    ],
)
def test_decode_error_gives_location_and_fix(content: bytes, said: str) -> None:
    with pytest.raises(TextDecodeError) as problem:
        decode_text(content, "a")
    assert str(problem.value).startswith(said)


@pytest.mark.parametrize("line_end", ["\n", "\r\n", "\r"])
@pytest.mark.parametrize("form", FORMS)
def test_to_utf8_normalizes_encoding_and_line_endings(form: str, line_end: str) -> None:
    mark, encoding = FORMS[form]
    content = to_utf8(mark + line_end.join(("one é", "two")).encode(encoding), "a")
    assert content.removeprefix(codecs.BOM_UTF8) == "one é\ntwo".encode()


@given(st.binary(max_size=40) | st.text(max_size=20).map(lambda text: text.encode("utf-16", "surrogatepass")))
def test_random_bytes_decode_or_raise_decode_error(content: bytes) -> None:
    with suppress(TextDecodeError):
        text = decode_text(content, "a")
        assert "\r" not in text
        assert decode_text(to_utf8(content, "a"), "a") == text


def test_read_text_rejects_endless_file(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.spec.text_file.MAX_FILE_BYTES", 1000)
    with pytest.raises(OSError, match="too large"):
        read_text(Path("/dev/zero"))
