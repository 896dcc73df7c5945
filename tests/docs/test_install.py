"""The install page agrees with the package's extras and with the hints for missing ones."""

import re
import tomllib

from oneleader import format_install_command
from tests.paths import ROOT

ROW = re.compile(r"^\| .+ \| `(pip install .+?)` \| (.+) \|$", re.MULTILINE)


def test_install_page_has_the_command_for_every_extra():
    extras = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["optional-dependencies"]
    features = re.fullmatch(r"oneleader\[(.+)\]", extras["all"][0])[1].split(",")
    expected = {
        extra: [format_install_command(line.partition(">=")[0]) for line in extras[extra]] for extra in features
    }
    rows = ROW.findall((ROOT / "docs" / "install.md").read_text(encoding="utf-8"))
    assert {extra: [command] for command, names in rows for extra in re.findall(r"`(\w+)`", names)} == expected
