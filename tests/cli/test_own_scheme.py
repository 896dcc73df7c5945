"""What `check` and `prove` tell a user who models a lease without time, or without forbidding two leaders."""

from pathlib import Path

import pytest

from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.modelcheck.render.lease_support import EXCLUSION, TAKEOVER
from tests.support.commands import HOLDS, VIOLATED, run_cli

pytestmark = pytest.mark.slow

GOLDEN = Path(__file__).parent / "golden"
SMALL = TAKEOVER.replace("db.epoch <= 2", "db.epoch <= 2, channel <= 1")
PAIR = """protocol pair

process worker ordered:
    active: bool = false

action lead: active := true

leader if active with token size({w in worker if w < self})
"""


@pytest.mark.parametrize(
    ("name", "addition", "status"), [("overlap", "", HOLDS), ("durations", EXCLUSION, VIOLATED)], ids=["holds", "fails"]
)
def test_check_of_an_untimed_lease_matches_golden(name: str, addition: str, status: int, tmp_path: Path) -> None:
    (tmp_path / "takeover.elect").write_text(f"{SMALL}{addition}\n", encoding="utf-8")
    result = run_cli("check", "takeover.elect", "--engine", "python", cwd=tmp_path)
    assert result.returncode == status
    assert_golden(GOLDEN / f"check_{name}.txt", result.stdout)


@needs_compiler
def test_prove_names_the_timed_declaration_for_an_untimely_run(tmp_path: Path) -> None:
    (tmp_path / "takeover.elect").write_text(f"{SMALL}{EXCLUSION}\n", encoding="utf-8")
    result = run_cli("prove", "takeover.elect", "--nodes", "2", cwd=tmp_path)
    assert (result.returncode, "`timed:`" in result.stdout) == (VIOLATED, True)


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@needs_compiler
@pytest.mark.parametrize("options", [(), ("--verbose",)], ids=["short", "verbose"])
def test_prove_gives_the_property_to_add_even_without_a_check(options: tuple[str, ...], tmp_path: Path) -> None:
    (tmp_path / "pair.elect").write_text(PAIR, encoding="utf-8")
    result = run_cli("prove", "pair.elect", "--nodes", "2", "--no-search", *options, cwd=tmp_path)
    assert EXCLUSION in result.stdout
