"""Compare text with golden files.

`UPDATE_GOLDEN=1 python -m pytest ...` rewrites the files. Review the changes before you commit them.
"""

import os
from pathlib import Path


def assert_golden(path: Path, text: str) -> None:
    """Fails where the text is not what the file holds."""
    if os.environ.get("UPDATE_GOLDEN"):
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")
    assert text == path.read_text(encoding="utf-8"), f"{path} differs; UPDATE_GOLDEN=1 rewrites it"
