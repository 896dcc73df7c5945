"""Define a certificate: a directory that states what was proved, with all that another solver needs to check it.

- `spec.elect`: the original spec.
- `proof.elect`: the spec with the invariant, from which every obligation is generated.
- `manifest.json`: the claims, what the source check compared, the hypotheses that each goal needs, and the SHA-256 of
  every other file.
- `report.md`: the claims in prose.
- `3/NAME.smt2`: a self-contained obligation for 3 processes. Each of its queries must be `unsat`.
- `3/NAME.GOAL.drup`: a DRUP refutation for one of its goals, if the goal has a propositional encoding.
- `any/NAME.smt2`: an obligation for any number of processes.
- `recovery/3/`: the obligations of the recovery proofs, whose schedules are in the manifest.
- `guarantees/NAME/`: the obligations of a guarantee of the runtime, on its model and on the spec.
- `counters/`: a certificate that no sender is counted twice, if `proof.elect` has sets in place of vote counters.
- `reduced/`: a certificate for the spec without some properties, if the others are proved for further sizes.
- `without-pause/`: the same layout for the properties that assume that there are no pauses.
"""

import hashlib
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, NamedTuple

from oneleader.modelcheck.proof.trusted.encode.obligations import Obligation, Uses
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.solving.size_problem import build_size_obligations
from oneleader.spec.protocol import Fault, FaultKind, Network

FORMAT = "oneleader-proof"
VERSION = 9
MANIFEST = "manifest.json"
RECOVERY = "recovery/"
GUARANTEES = "guarantees/"
COUNTERS = "counters/"
REDUCED = "reduced/"


def digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def network_to_json(network: Network) -> dict[str, bool]:
    return {"loss": network.loss, "duplication": network.duplication, "reordering": network.reordering}


def faults_to_json(faults: Iterable[Fault]) -> list[dict[str, Any]]:
    return [
        {"kind": fault.kind.value, "up_to": fault.up_to, **({} if fault.of is None else {"of": fault.of})}
        for fault in faults
    ]


def without_to_json(without: Iterable[FaultKind]) -> list[str]:
    return sorted(kind.value for kind in without)


def group_directory(without: Iterable[FaultKind]) -> str:
    """Return the directory prefix for the properties that exclude these faults. It is empty or ends in `/`."""
    words = [word.replace(" ", "-") for word in without_to_json(without)]
    return f"without-{'-'.join(words)}/" if words else ""


class PropositionalGoal(NamedTuple):
    """A goal that gets a DRUP refutation."""

    file_name: str
    title: str
    obligation: Obligation


def iter_propositional_goals(
    setting: Setting, clauses: tuple[str, ...], uses: Mapping[str, Uses]
) -> Iterator[PropositionalGoal]:
    """Yield (file name, title, obligation) for each goal of a fixed size that should get a DRUP refutation.

    Each obligation has one goal and only the hypotheses that it needs. A timed spec yields nothing, because the
    constants that clocks are compared with need too many integer axioms in CNF.
    """
    if not is_propositional(setting):
        return
    for obligation in build_size_obligations(setting, clauses):
        for goal in obligation.goals:
            needed = uses.get(obligation.name, {}).get(goal.name)
            hypotheses = tuple(
                hypotheses for hypotheses in obligation.hypotheses if needed is None or hypotheses.name in needed
            )
            yield PropositionalGoal(
                f"{obligation.name}.{goal.name}",
                f"{obligation.title}: {goal.name}",
                replace(obligation, hypotheses=hypotheses, goals=(goal,)),
            )


def is_propositional(setting: Setting) -> bool:
    return not setting.any_number and setting.protocol.clocks is None
