"""A save never overwrites a change that the page has not seen, and a merge keeps both versions."""

import pytest

from oneleader import api
from oneleader.cli.checking.explore import write_spec
from oneleader.spec.diagnostics import SpecError
from oneleader.tools.explorer.merge import CONFLICT_END, CONFLICT_MIDDLE, CONFLICT_START, merge_texts
from oneleader.tools.explorer.spec_file import Edit, SpecFile
from tests.tools.explorer.specs import SOUND

pytestmark = pytest.mark.slow

EDIT = Edit(text="new\n", before="old\n")


@pytest.mark.parametrize(
    ("content", "outcome", "then"),
    [
        (b"old\n", "saved", b"new\n"),
        (b"\xef\xbb\xbfold\r\n", "saved", b"\xef\xbb\xbfnew\r\n"),
        (b"new\n", "saved", b"new\n"),
        (b"other\n", "conflict", b"other\n"),
        (None, "recreated", b"new\n"),
    ],
)
def test_save_depends_on_the_content_on_disk(tmp_path, content, outcome, then):
    path = tmp_path / "my.elect"
    if content is not None:
        path.write_bytes(content)
    assert (SpecFile(path, write_spec).save(EDIT), path.read_bytes()) == (outcome, then)


def test_save_into_a_deleted_folder_names_the_file(tmp_path):
    file = SpecFile(tmp_path / "gone/my.elect", write_spec)
    assert file.read() is None
    with pytest.raises(OSError, match=r"gone/my\.elect"):
        file.save(EDIT)


def test_text_that_could_not_be_read_again_is_not_saved(tmp_path):
    (path := tmp_path / "my.elect").write_text("old\n")
    with pytest.raises(ValueError, match="line 2"):
        SpecFile(path, write_spec).save(Edit(text="new\n# \0\n", before="old\n"))
    assert path.read_text() == "old\n"


def lines(letters: str) -> str:
    markers = {"<": CONFLICT_START, "=": CONFLICT_MIDDLE, ">": CONFLICT_END}
    return "".join(markers.get(letter, f"{letter}\n") for letter in letters)


@pytest.mark.parametrize(
    ("own", "other", "merged", "conflicts"),
    [
        ("Xbcde", "abcdeY", "XbcdeY", ()),
        ("acde", "abcYe", "acYe", ()),
        ("aXcde", "aXcdY", "aXcdY", ()),
        ("abcdeX", "abcdeY", "abcde<X=Y>", (6,)),
        ("acde", "aYcde", "a<=Y>cde", (2,)),
        ("XbcdX", "YbcdY", "<X=Y>bcd<X=Y>", (1, 9)),
        ("Xbcde", "", "<Xbcde=>", (1,)),
    ],
)
def test_merge_keeps_the_changes_of_both_versions(own, other, merged, conflicts):
    assert merge_texts(lines("abcde"), lines(own), lines(other)) == (lines(merged), conflicts)


def test_merge_never_joins_a_last_line_without_a_line_break_to_another():
    assert merge_texts("a\nb", "a\nb\nX", "a\nb\nY") == (lines("ab<X=Y>"), (3,))


def test_spec_with_an_open_conflict_gets_no_verdict():
    text, _ = merge_texts(SOUND, SOUND + "# mine\n", SOUND + "# theirs\n")
    with pytest.raises(SpecError):
        api.parse(text)
