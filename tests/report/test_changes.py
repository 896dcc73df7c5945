"""The comparison of a spec with its baseline."""

import pytest
from msgspec.structs import replace

from oneleader.report.changes import build_changes_section, find_built_in_baseline, is_authentic
from oneleader.report.model import Baseline
from tests.modelcheck.proof.trusted.certificate.write_support import SPEC
from tests.report.made import SPECS

PRODUCTION = (SPECS / "protocols" / "production.elect").read_text(encoding="utf-8")
OLD = Baseline(name="old.elect", text=SPEC, is_built_in=False)


def test_renamed_and_edited_copy_is_traced_to_its_built_in_spec() -> None:
    copy = PRODUCTION.replace("protocol production", "protocol orders").replace("300 ms .. 500 ms", "1 s .. 2 s")
    baseline = find_built_in_baseline(copy)
    assert baseline == Baseline(name="production", text=PRODUCTION, is_built_in=True)
    assert build_changes_section(baseline, copy).changed == ("protocol", "process node")


def test_unrelated_spec_has_no_built_in_baseline() -> None:
    assert find_built_in_baseline(SPEC) is None


def test_comments_and_blank_lines_are_not_changes() -> None:
    changes = build_changes_section(OLD, "# Ours.\n" + SPEC.replace("message ask()", "\nmessage ask()  # a request"))
    assert (changes.added, changes.changed, changes.removed, changes.lines) == ((), (), (), ())


def test_hash_sign_in_a_string_starts_no_comment() -> None:
    old = replace(OLD, text=SPEC + 'safety calm "rule #1": leads or not leads\n')
    assert build_changes_section(old, SPEC + 'safety calm "rule #1": true\n').changed == ("safety calm",)


def test_changes_are_listed_by_declaration_and_by_line() -> None:
    text = SPEC.replace("        leads := true", "        leads := votes != {}")
    text = text.replace("invariant sent: forall vote() from v to c: v.voted_for == c\n", "") + "faults: restart\n"
    changes = build_changes_section(OLD, text)
    assert (changes.added, changes.changed, changes.removed) == (("faults",), ("on vote",), ("invariant sent",))
    assert [(line.mark, line.line) for line in changes.lines] == [
        *((" ", 22), ("@", 0), (" ", 24), ("-", 0), ("+", 25)),
        *(("@", 0), ("+", 34), ("@", 0), ("-", 0)),
    ]


@pytest.mark.parametrize(
    ("name", "text"), [("production", SPEC), ("../protocols/production", PRODUCTION)], ids=range(2)
)
def test_baseline_cannot_pose_as_a_built_in_spec(name: str, text: str) -> None:
    assert not is_authentic(Baseline(name=name, text=text, is_built_in=True))


def test_new_handler_takes_no_line_from_its_neighbor() -> None:
    handler = ["on timeout election if content:", "    content := false", "    reset election"]
    text = PRODUCTION.replace("# PreVote: this round", "\n".join((*handler, "# PreVote: this round")))
    changes = build_changes_section(replace(OLD, text=PRODUCTION), text)
    assert (changes.added, changes.changed) == (("on timeout election if content",), ())
    assert [(line.mark, line.text) for line in changes.lines] == [("+", line) for line in handler]


def test_swapping_the_handlers_of_an_event_is_a_change() -> None:
    first, second = "on ping() if up:\n    a := 1\n", "on ping():\n    b := 2\n"
    changes = build_changes_section(replace(OLD, text=first + second), second + first)
    assert changes.added == changes.removed != ()
