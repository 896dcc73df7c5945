"""What goes from one spec to the next."""

import pytest

from oneleader.spec.analysis.upgrade import (
    compare_for_upgrade,
    find_confirmation_change,
    find_missing_confirmation,
    find_unchanged_kinds,
    parse_initializers,
)
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load


def of(name: str, before: str = "", after: str = "") -> Protocol:
    """A shipped spec with a change."""
    text = list_builtin_specs()[name].read_text(encoding="utf-8")
    assert before in text
    return check(Source(name, text.replace(before, after)))[0] if before else load(list_builtin_specs()[name])[0]


def test_compare_for_upgrade_classifies_variables_and_messages() -> None:
    going = compare_for_upgrade(of("raft"), of("production", "voted_for", "choice"))
    assert (going.kept, going.begun, going.forgotten) == (
        (("node", "term"),),
        (("node", "choice"),),
        (("node", "voted_for"),),
    )
    assert (going.of_old, going.of_new) == ((), ("ask", "yes", "newer", "take_over"))


def test_find_unchanged_kinds_omits_modified_process_types() -> None:
    changed = of("lease", "timer deadline: 5 s", "timer deadline: 10 s")
    assert find_unchanged_kinds(of("lease"), changed) == {"lock_service", "storage"}


def test_changed_confirmation_timeout_is_detected() -> None:
    raft = of("raft")
    assert find_confirmation_change(compare_for_upgrade(raft, of("production"))) is None
    slower = of("raft", "300 ms .. 500 ms", "1 s .. 2 s")
    assert find_confirmation_change(compare_for_upgrade(raft, slower)) == ("election", "300 ms .. 500 ms", "1 s .. 2 s")


def test_missing_confirmation_message_is_detected() -> None:
    going = compare_for_upgrade(of("prevote"), of("production"))
    assert (find_missing_confirmation(going, going.old), find_missing_confirmation(going, going.new)) == (
        None,
        "heartbeat_ack",
    )


@pytest.mark.parametrize("said", ["term = 1", "choice", "choice =", "= 1"])
def test_initializer_must_target_variable_unique_to_one_spec(said: str) -> None:
    with pytest.raises(SpecError, match="VARIABLE=VALUE, for a durable variable that only one of the two specs has"):
        parse_initializers([said], of("raft"), of("production", "voted_for", "choice"))
