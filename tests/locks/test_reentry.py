"""The check for reentry tests itself, because it reads bytecode."""

from functools import cache

import pytest

from oneleader import Lock
from oneleader.locks import reentry


@pytest.mark.parametrize(("instructions", "warnings"), [(reentry.AWAIT_INSTRUCTIONS, 0), (("CACHE",), 1)])
def test_unknown_bytecode_causes_one_warning(instructions, warnings, file_url, monkeypatch, caplog):
    monkeypatch.setattr(reentry, "AWAIT_INSTRUCTIONS", instructions)
    monkeypatch.setattr(reentry, "_test_detection", cache(reentry._test_detection.__wrapped__))
    with Lock(file_url, "a"), Lock(file_url, "b"):
        assert [record.levelname for record in caplog.records if record.module == "reentry"] == ["WARNING"] * warnings
