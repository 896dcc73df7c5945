"""Enumerate the minimal quorums at a fixed size, by testing every set with the reference semantics."""

from functools import cache
from itertools import combinations

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.semantics.properties import is_quorum


def minimal_quorums(setting: Setting, kind: str) -> tuple[frozenset[int], ...]:
    """Return the minimal quorums at a fixed size.

    Raises:
        UnprovableError: A superset of a quorum is not a quorum, or the quorums depend on constants.
    """
    if setting.has_constant_quorum(kind):
        raise UnprovableError("a `quorum` that reads `given` constants")
    return _enumerate_minimal(setting, kind)


@cache
def _enumerate_minimal(setting: Setting, kind: str) -> tuple[frozenset[int], ...]:
    size = setting.size[kind]
    assert size is not None
    everyone = range(size)
    minimal: list[frozenset[int]] = []
    for count in range(size + 1):
        for subset in map(frozenset, combinations(everyone, count)):
            quorum = is_quorum(setting.model, kind, subset)
            contains_quorum = any(smaller <= subset for smaller in minimal)
            if contains_quorum and not quorum:
                raise UnprovableError(
                    f"a non-monotonic quorum of {kind}s (adding a member makes it no longer a quorum)"
                )
            if quorum and not contains_quorum:
                minimal.append(subset)
    return tuple(minimal)
