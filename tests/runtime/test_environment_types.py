"""The type of a setting determines how its environment variable is parsed."""

import msgspec

from oneleader.runtime.configuration.sources import read_environment


class Extended(msgspec.Struct, rename="kebab"):
    lazy_start: bool | None
    retries: int
    zones: tuple[str, ...]
    labels: dict[str, str]
    label: str


def test_new_settings_need_no_entry_in_a_list(monkeypatch):
    for name, text in {"LAZY_START": "true", "RETRIES": "1", "ZONES": "a, b", "LABELS_RACK": "7", "LABEL": "1"}.items():
        monkeypatch.setenv(f"ONELEADER_{name}", text)
    assert msgspec.convert(read_environment(Extended)[0], Extended) == Extended(True, 1, ("a", "b"), {"rack": "7"}, "1")
