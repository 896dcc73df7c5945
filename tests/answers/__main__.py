"""Replace the committed answers with those that tests have used on this machine."""

import argparse
from datetime import datetime

from tests.answers.archive import ARCHIVE, STORE, pack
from tests.paths import ROOT

MAX_BYTES = 4 * 2**20
"""Git keeps every version of the file in full."""


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.answers", description=__doc__)
    parser.add_argument("since", type=datetime.fromisoformat, help="drop answers that are unused since this ISO time")
    archive, count = pack(STORE, parser.parse_args().since.timestamp())
    if not count:
        parser.error(f"no answer in {STORE} was used since then")
    if len(archive) > MAX_BYTES:
        parser.error(f"the answers take {len(archive):,} bytes, and the limit is {MAX_BYTES:,}; pass a later time")
    (ROOT / ARCHIVE).write_bytes(archive)
    print(f"Wrote the answers to {count:,} queries to {ARCHIVE} ({len(archive):,} bytes).")


if __name__ == "__main__":
    main()
