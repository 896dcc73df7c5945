"""Guess what the proof of a guarantee can rely on: the variables that play each part, and an invariant.

Every guess comes from the spec's syntax. The obligations prove whatever a guess states, so a wrong one only fails.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import product

from oneleader.modelcheck.proof.trusted.runtime_models.basis import PLAIN, Basis, list_local_clauses, list_terms
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.roles import (
    find_election_roles,
    find_token_variable,
    list_elected_roles,
    list_flags,
    list_stored,
)
from oneleader.spec.protocol import Protocol
from oneleader.spec.types import NatType, OptionType, ProcessType


def list_lease_guesses(protocol: Protocol, terms: Sequence[str], *, needs_disk: bool = False) -> Iterator[Basis]:
    """Yield the bases to try for one leader at a time, simplest first. Allowing for refusals never hurts."""
    has_variable = bool(find_token_variable(protocol))
    guesses = [Basis(term, has_refusals=has_variable, needs_disk=needs_disk) for term in terms]
    if "" in terms and not needs_disk:
        yield from dict.fromkeys((PLAIN, Basis(has_refusals=has_variable)))
    yield from _add_invariants(protocol, guesses)


def list_rejoin_guesses(protocol: Protocol) -> Iterator[Basis]:
    """Yield the bases to try for rejoining, simplest first. Raises UnmetError."""
    guesses: list[Basis] = []
    if elected := list_elected_roles(protocol):
        with suppress(UnmetError):
            guesses += _iter_rejoin_guesses(protocol, elected)
    try:
        guesses += _iter_rejoin_guesses(protocol, ())
    except UnmetError:
        if not guesses:
            raise
    yield from guesses


def _iter_rejoin_guesses(protocol: Protocol, elected: tuple[str, ...]) -> Iterator[Basis]:
    assert protocol.leader is not None
    token = find_token_variable(protocol)
    stored = [item.name for item in list_stored(protocol) if isinstance(item.type, NatType) and item.initial == 0]
    terms = [term for term in list_terms(protocol) if (term or token) in stored] or [""]
    roles = find_election_roles(protocol, terms[0], elected=elected)
    optional = OptionType(ProcessType(protocol.leader.kind))
    votes = [variable.name for variable in list_stored(protocol, optional) if variable.name != roles.vote]
    flags = (*list_flags(protocol, roles.ballot), ())
    guesses = [Basis(*guess, elected=elected) for guess in product(terms, ("", *votes), flags)]
    yield from (guess for guess in guesses if not guess.term)
    yield from _add_invariants(protocol, guesses)


def _add_invariants(protocol: Protocol, guesses: Sequence[Basis]) -> Iterator[Basis]:
    return (replace(guess, invariant=tuple(list_local_clauses(protocol, guess))) for guess in guesses)
