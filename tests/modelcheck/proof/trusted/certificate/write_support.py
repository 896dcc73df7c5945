"""Specs and helpers that `test_write.py` shares with other test modules."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

from oneleader.modelcheck.proof.trusted.certificate.layout import MANIFEST, digest
from oneleader.modelcheck.proof.trusted.certificate.recheck import CertificateVerdict, recheck
from oneleader.modelcheck.proof.trusted.certificate.report import render_report
from oneleader.modelcheck.proof.trusted.certificate.verify_size import Cvc5Options
from oneleader.spec.protocol import Protocol

SPEC = """protocol one_vote

"Whoever has a quorum of the only vote that there is leads, forever."

process node:
    durable voted_for: node? = none
    votes: set of node = {}
    leads: bool = false

message ask()
message vote()

action stand if voted_for == none:
    voted_for := self
    votes := {self}
    broadcast ask()

on ask() from candidate if voted_for in {none, candidate}:
    voted_for := candidate
    send vote() to candidate

on vote() from voter if voted_for == self:
    votes := votes + {voter}
    if quorum(votes):
        leads := true

leader if leads with token 1, elected by {n in node if n.voted_for == self}

invariant sent: forall vote() from v to c: v.voted_for == c
invariant counted: forall n, m in node: m in n.votes implies m.voted_for == n
invariant leading: leads implies quorum({n in node if n.voted_for == self})
invariant led: forall n led with t: quorum({m in node if m.voted_for == n}) and t == 1

check small: 3 nodes
"""


def unheard(_: object) -> None:
    pass


def rechecked(folder: Path, spec: Protocol | None = None, seconds: float = 1.0) -> CertificateVerdict:
    return recheck(folder, spec, Cvc5Options(seconds), unheard)


def changed(folder: Path, change: Callable[[dict[str, Any]], None], sealed: bool = True) -> None:
    """Changes the manifest and, if `sealed`, makes all hashes and the report fit again, as a forger would."""
    manifest = json.loads((folder / MANIFEST).read_text())
    change(manifest)
    if sealed:
        (folder / "report.md").write_text(render_report(manifest))
        names = [str(p.relative_to(folder)) for p in folder.rglob("*") if p.is_file() and p.name != MANIFEST]
        manifest["files"] = {name: digest((folder / name).read_bytes()) for name in names}
    (folder / MANIFEST).write_text(json.dumps(manifest))
