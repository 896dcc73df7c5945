"""Inspect the obligations that an attempt left unproved, to decide whether more lemmas can help."""

from __future__ import annotations

from oneleader.modelcheck.proof.discharge import SizeProof
from oneleader.modelcheck.proof.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.encode.obligations import IMPLIED_PREFIX


def list_open_obligations(sizes: tuple[SizeProof, ...]) -> list[str]:
    """Return the names of the obligations that are unproved at some size."""
    return list(dict.fromkeys(answer.file.name for size in sizes for answer in size.answers if not answer.shown))


def only_implications_fail(sizes: tuple[SizeProof, ...]) -> bool:
    """Return whether the clauses are inductive, so that at most their implication of some properties is unproved."""
    return all(
        item.startswith(IMPLIED_PREFIX) and item != IMPLIED_PREFIX + MINORITY_CANNOT_ELECT
        for item in list_open_obligations(sizes)
    ) and not any(item.refused for item in sizes)


def select_lemmas(sizes: tuple[SizeProof, ...]) -> tuple[str, ...]:
    """Return the properties that follow from the invariant, if it is inductive but does not imply all of them.

    The remaining properties may follow once these are added as lemmas.
    """
    if not list_open_obligations(sizes) or not only_implications_fail(sizes):
        return ()
    names = dict.fromkeys(
        answer.file.name for size in sizes for answer in size.answers if answer.file.name.startswith(IMPLIED_PREFIX)
    )
    missing = {*list_open_obligations(sizes), IMPLIED_PREFIX + MINORITY_CANNOT_ELECT}
    return tuple(name.removeprefix(IMPLIED_PREFIX) for name in names if name not in missing)
