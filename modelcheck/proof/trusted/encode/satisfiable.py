"""Make sure that some constants satisfy a spec's assumptions, because everything could be proved otherwise."""

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.semantics.initial_states import find_given_values, require_satisfiable
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol

TRIED_SIZES = (3, 4, 5, 6, 7, 8, 9, 2, 1)
"""A claim about any number of processes is not vacuous if the assumptions can hold for one of these sizes.

The sizes of the spec's checks count too.
"""


def require_satisfiable_sizes(protocol: Protocol, sizes: tuple[int | None, ...]) -> None:
    """Raise SpecError unless the assumptions can hold for these numbers of processes, where None is any number."""
    if not protocol.assumptions:
        return
    choices = [tuple(size or number for size in sizes) for number in TRIED_SIZES]
    declared = (counts for check in protocol.checks for row in check.rows for counts in row.sizes)
    choices += [tuple(size or count for size, count in zip(sizes, counts, strict=True)) for counts in declared]
    if all(find_given_values(protocol, choice) is None for choice in choices):
        require_satisfiable(protocol, choices[0])


def reject_vacuous(setting: Setting) -> None:
    """Raise UnprovableError unless the assumptions can hold in a setting."""
    try:
        require_satisfiable_sizes(setting.protocol, setting.sizes)
    except SpecError:
        span = setting.protocol.assumptions[0].span
        raise UnprovableError("a size for which no constants satisfy the assumptions", span) from None
