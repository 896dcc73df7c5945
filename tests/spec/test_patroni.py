"""What its spec says of Patroni's durations: how long PostgreSQL may take to stop."""

import pytest

from tests.support.commands import run_cli

pytestmark = pytest.mark.slow


@pytest.mark.exhaustive_cases("loop 5 s, shutdown 5 s-0", "loop 5 s, shutdown 6 s-1")
@pytest.mark.parametrize(
    ("durations", "status"),
    [("shutdown 1 s", 1), ("loop 5 s, shutdown 5 s", 0), ("loop 5 s, shutdown 6 s", 1)],
)
def test_late_demotion_causes_dual_primaries(durations: str, status: int) -> None:
    result = run_cli("check", "patroni", "--property", "one_leads", "--timed", durations)
    assert result.returncode == status, result.output
