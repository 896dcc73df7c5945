"""Another name for something."""

from pathlib import Path

import pytest

from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.tools.lsp.diagnostics import collect_diagnostics
from oneleader.tools.lsp.document import read
from oneleader.tools.lsp.rename import RenameError, find_occurrences, plan_rename, replace_spans
from tests.support.sweeps import sample_specs
from tests.tools.lsp.texts import CURSOR, SMALL, SPECS, locate_in_text

pytestmark = pytest.mark.slow


def apply_rename(at: str, name: str, text: str = SMALL) -> str:
    reading, place = locate_in_text(text, at)
    return replace_spans(reading.source.text, plan_rename(reading, place, name), name)


def test_rename_process_type_updates_plurals() -> None:
    after = apply_rename(f"process {CURSOR}node", "server")
    assert "3 servers" in after
    assert "node" not in after


def test_rename_local_stays_in_scope() -> None:
    after = apply_rename(f"on request({CURSOR}t)", "theirs")
    assert "on request(theirs) from candidate if theirs > term:\n    catch_up(theirs)\n    send reply(theirs" in after
    assert "on reply(t, granted)" in after


def test_rename_message_field_leaves_variable_unchanged() -> None:
    assert apply_rename(f"request({CURSOR}term: nat)", "of") == SMALL.replace("request(term: nat)", "request(of: nat)")


PARTS = """protocol parts
type ballot = (round: nat, seen: bool)
process node:
    promised: ballot = (0, false)
    promised_seen_once: bool = false
    log: list 0..2 of nat = {}
    heard: map from node to ballot = (0, false)
message prepare(b: ballot)
action begin if log_size == 0 and not promised_seen_once:
    promised_round := 1
    broadcast prepare(promised)
on prepare(proposal) from sender if proposal_round > heard_round[sender]: promised := proposal
safety small: forall n in node: n.promised_round <= 1
check quick: 2 nodes, promised_round <= 1
"""


@pytest.mark.parametrize("old", ["promised", "round", "log", "heard", "proposal"])
def test_rename_updates_the_names_of_parts(old: str) -> None:
    check(Source("parts.elect", PARTS))
    start = PARTS.index(old)
    after = apply_rename(f"{PARTS[:start]}{CURSOR}{old}", "other", PARTS)
    assert after == PARTS.replace(old, "other").replace("other_seen_once", "promised_seen_once")


def test_rename_enum_value_updates_all_uses() -> None:
    assert apply_rename(f"role := {CURSOR}leading", "in_charge") == SMALL.replace("leading", "in_charge")


@pytest.mark.parametrize(
    ("at", "name", "why"),
    [
        (f"durable {CURSOR}term", "2nd", "is not a valid name"),
        (f"durable {CURSOR}term", "my term", "is not a valid name"),
        (f"durable {CURSOR}term", "size", "is a reserved name"),
        (f"durable {CURSOR}term", "role", "declared twice"),
        (f"durable {CURSOR}term", "t", "would shadow a variable"),
        (f"on request({CURSOR}t)", "candidate", "would shadow"),
        (f"    {CURSOR}role: follower", "send", "would cause an error"),
        (f"message {CURSOR}request", "reply", "declared twice"),
        (f"{CURSOR}durable term", "x", "is a keyword"),
        (f"type mood {CURSOR}= calm", "x", "there is no name to rename here"),
    ],
)
def test_rename_rejects_invalid_name_with_reason(at: str, name: str, why: str) -> None:
    with pytest.raises(RenameError, match=why):
        apply_rename(at, name)


def test_rename_rejects_name_that_shadows_another() -> None:
    """A local name may hide a value, so that nothing is wrong with the text, and it means something else."""
    text = SMALL.replace("    if granted:", "    let was = role\n    if granted and was == follower:")
    with pytest.raises(RenameError, match="would change the spec's meaning"):
        apply_rename(f"let {CURSOR}was", "follower", text)


def test_rename_rejects_spec_with_syntax_errors() -> None:
    with pytest.raises(RenameError, match="lines with syntax errors"):
        apply_rename(f"t > {CURSOR}term", "x", SMALL.replace("term := t\n", "term = = t\n"))


@pytest.mark.parametrize("path", sample_specs(SPECS), ids=lambda path: path.stem)
def test_renaming_every_symbol_preserves_meaning(path: Path) -> None:
    """All names at once: one that was overlooked somewhere would be unknown there."""
    text = path.read_text(encoding="utf-8")
    reading = read(text)
    meanings = dict.fromkeys(one.meaning for one in reading.occurrences if one.meaning.name != "quorum")
    names = {span: f"zz{number}" for number, one in enumerate(meanings) for span in find_occurrences(reading, one)}
    after = text
    for span in sorted(names, reverse=True):
        after = replace_spans(after, (span,), names[span])
    protocol, warnings = check(Source("after", after))
    before, _ = check(Source("before", text))
    assert [len(one.variables) for one in protocol.kinds] == [len(one.variables) for one in before.kinds]
    assert len(collect_diagnostics(read(after))) == len(collect_diagnostics(reading)) == len(warnings)
