"""A timer that counts from when another was reset: emitted text that says another thing is found to."""

import pytest

from tests.codegen.python.emitted import found_in, protocol_at, protocol_of, texts_of
from tests.modelcheck.translation_validation.since_support import SMALL
from tests.paths import ROOT

LEASE = protocol_at(ROOT / "spec/protocols/lease.elect")


def test_generated_timer_resets_match_spec() -> None:
    assert found_in(LEASE, texts_of(LEASE)) == ()
    small = protocol_of(SMALL)
    assert found_in(small, texts_of(small)) == ()


@pytest.mark.parametrize(
    ("said", "instead"),
    [
        ('now.reset("deadline", "asked")', 'now.reset("deadline")'),
        ('now.reset("deadline", "asked")', 'now.reset("deadline", "pace")'),
        ('now.reset("asked")', 'now.reset("asked", "pace")'),
    ],
)
def test_wrong_timer_origin_is_detected(said: str, instead: str) -> None:
    texts = texts_of(LEASE)
    assert said in texts["client.py"]
    assert found_in(LEASE, {**texts, "client.py": texts["client.py"].replace(said, instead)})


@pytest.mark.parametrize(
    ("said", "instead"),
    [
        # The order of the two decides since when the second one counts.
        (
            'now.reset("second", "first")\n    now.reset("first")\n',
            'now.reset("first")\n    now.reset("second", "first")\n',
        ),
        ('now.reset("third", "second")', 'now.reset("third", "first")'),
        ('now.reset("third", "second")', 'now.reset("third")'),
    ],
)
def test_wrong_order_or_origin_of_chained_resets_is_detected(said: str, instead: str) -> None:
    small = protocol_of(SMALL)
    texts = texts_of(small)
    assert said in texts["node.py"]
    assert found_in(small, {**texts, "node.py": texts["node.py"].replace(said, instead)})
