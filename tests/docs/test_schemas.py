"""The files docs/schemas/*.schema.json match the types of the printed JSON. `UPDATE_GOLDEN=1` rewrites them."""

import pytest

from tests.docs.schemas import DOCUMENTS, schema_text
from tests.golden import assert_golden
from tests.paths import ROOT


@pytest.mark.parametrize("name", DOCUMENTS)
def test_schema_file_matches_types(name: str) -> None:
    assert_golden(ROOT / "docs/schemas" / f"{name}.schema.json", schema_text(name))
