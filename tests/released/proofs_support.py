"""Specs and helpers that `test_proofs.py` shares with other test modules."""

import json
import lzma
import shutil

from tests.released.places import DEBF372C
from tests.released.today import answer


def unpack(archive, directory):
    shutil.unpack_archive(archive, directory)
    return directory / "certificate"


def recheck(certificate):
    status, output = answer("recheck", str(certificate), "--json")
    return status, json.loads(output)


def read_report(name, release=DEBF372C):
    return lzma.decompress((release / f"{name}-report.html.xz").read_bytes()).decode()


def check_report(html, directory):
    path = directory / "report.html"
    path.write_text(html, encoding="utf-8")
    return answer("report", "--check", str(path))
