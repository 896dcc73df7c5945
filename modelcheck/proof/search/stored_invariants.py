"""The invariants of the built-in specs and of earlier proofs. They are guesses, and are proved again on every use."""

import json
import zlib
from collections.abc import Iterator, Mapping
from dataclasses import field
from itertools import islice
from pathlib import Path

from oneleader.modelcheck.base.store.earlier_runs import RESULTS
from oneleader.modelcheck.proof.search.clause_fitting import fit_clauses, has_enough_messages, parse_clauses
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.encode.obligations import Uses
from oneleader.spec.builtin import PROTOCOLS, list_builtin_specs
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

ELECTIONS = ("production", "raft", "prevote")
LEASES = ("object_lease", "session_queue")
TEMPLATES = (*ELECTIONS, "production_register", *LEASES)
"""The specs that users copy and edit. Their invariants are also tried for a spec with another name."""


def list_stored_invariants(
    protocol: Protocol, among: tuple[str, ...] = TEMPLATES
) -> Iterator[tuple[str, tuple[ClauseDeclaration, ...]]]:
    """Yield each stored invariant that is well-typed for a spec, or else one that nearly is, with its spec's name."""
    names = sorted(among, key=lambda template: template != protocol.name)
    texts = {name: _locate(name).read_text(encoding="utf-8") for name in names}
    names = [name for name in names if has_enough_messages(protocol, texts[name])]
    yield from ((name, clauses) for name in names if (clauses := parse_clauses(protocol, texts[name])))
    if not any(parse_clauses(protocol, texts[name]) for name in names):
        yield from islice(((name, clauses) for name in names if (clauses := fit_clauses(protocol, texts[name]))), 1)


def is_unedited_template(protocol: Protocol) -> bool:
    """Return whether a spec has exactly the text for which a built-in invariant was stored."""
    if protocol.name not in TEMPLATES:
        return False
    return protocol.source.text == list_builtin_specs(PROTOCOLS)[protocol.name].read_text(encoding="utf-8")


def load_previous_invariant(protocol: Protocol, topic: str = "invariant") -> tuple[ClauseDeclaration, ...]:
    """Return the clauses that were saved for an earlier version of a spec, as far as they fit this one."""
    text = RESULTS.load(_make_key(protocol, topic))
    return () if text is None else fit_clauses(protocol, text)


def save_invariant(protocol: Protocol, text: str, topic: str = "invariant") -> None:
    """Save the clauses of a proof for the next version of the spec."""
    RESULTS.save(_make_key(protocol, topic), text)


@immutable
class SolverHints:
    """The clauses of an earlier invariant, and the hypotheses with which each goal held for any number of processes.

    The solver may time out on a goal with all hypotheses although it proves it at once with these.
    """

    clauses: tuple[str, ...] = ()
    uses: Mapping[str, Uses] = field(default_factory=dict)
    is_for_any_network: bool = False
    """Whether the invariant was proved on the weakest network, whose formulas are the simplest."""


def save_hints(protocol: Protocol, hints: SolverHints) -> None:
    """Save the hints for the invariant that `save_invariant` has saved."""
    content = zlib.compress(json.dumps([hints.clauses, hints.uses, hints.is_for_any_network]).encode())
    RESULTS.save(f"solver hints for the {_make_key(protocol)}", content.hex())


def load_hints(protocol: Protocol) -> SolverHints:
    text = RESULTS.load(f"solver hints for the {_make_key(protocol)}")
    if text is None:
        return SolverHints()
    clauses, lists, is_for_any_network = json.loads(zlib.decompress(bytes.fromhex(text)))
    uses = {name: {goal: tuple(used) for goal, used in goals.items()} for name, goals in lists.items()}
    return SolverHints(tuple(clauses), uses, is_for_any_network)


def _make_key(protocol: Protocol, topic: str = "invariant") -> str:
    # `report` leaves out the directory. The clauses of another spec with the same names would only be a poor guess.
    return f"{topic} of {protocol.name} in {Path(protocol.source.name).name}"


def _locate(name: str) -> Path:
    return list_builtin_specs(PROTOCOLS)[name].with_suffix(".invariant")
