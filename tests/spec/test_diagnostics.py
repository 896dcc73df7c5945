"""Which known name is meant by one that is not known."""

import pytest

from oneleader.spec.diagnostics import suggest_name

KNOWN = ("someone_leads", "one_leader_per_token", "term_never_decreases")


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("one_leader", "one_leader_per_token"),
        ("never_decreases", "term_never_decreases"),
        ("someone_leeds", "someone_leads"),
    ],
)
def test_suggest_name_prefers_completion_over_typo_fix(typed: str, meant: str) -> None:
    assert suggest_name(typed, KNOWN) == f"did you mean `{meant}`?"
