"""Build the model to explore from a spec text and the page's sizes, bounds, network, faults and timing."""

import re
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import lru_cache

from msgspec import structs

from oneleader.api.loading import parse
from oneleader.given_values import GivenValuesError, choose_given_values, format_given
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.configuration import format_restrictions
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Bound, Check, Fault, Network, Protocol, Row
from oneleader.spec.source import NOWHERE, Source
from oneleader.spec.typechecking.overrides import check_from, parse_faults, parse_network, parse_timing
from oneleader.spec.types import kind_of
from oneleader.tools.explorer.schema import Part

WITHIN, NETWORK, FAULTS, TIMED, GIVEN = "sizes", "network", "faults", "time", "constants"
"""The names of the page's fields, as used in error messages."""


class Settings(Part, frozen=True):
    """The page's inputs. `within`, `network`, `faults` and `timed` use spec syntax, and default to the spec's.

    `given` fixes constants, as in `zone=east,west weight=2,1`. `run_within` and `run_given` have the size, bounds and
    constants of the run that is shown. They apply only while they suit the other inputs, and never restrict a check.
    """

    name: str
    text: str
    within: str = ""
    network: str = ""
    faults: str = ""
    timed: str = ""
    given: str = ""
    run_within: str = ""
    run_given: str = ""


@immutable
class Setup:
    """The model that the page shows, with its options.

    Attributes:
        check: The rows in which to search for a goal or a cause. The model has the first size of the first one.
        rows: The spec's own configurations.
        narrowed: The rows that the user has chosen in place of the spec's checks, if any.
    """

    protocol: Protocol
    warnings: tuple[Diagnostic, ...]
    model: Model
    check: Check
    options: Options
    rows: tuple[str, ...]
    narrowed: tuple[str, ...] | None


@lru_cache(maxsize=8)
def build_setup(settings: Settings) -> Setup:
    """Build the model. On invalid input, raise `SpecError` with the field or the spec as its source name."""
    warnings: list[Diagnostic] = []
    protocol = parse(settings.text, settings.name, on_warning=warnings.append)
    rows = tuple(
        dict.fromkeys(
            words for declared in protocol.checks for row in declared.rows for words in _format_row(protocol, row)
        )
    )
    if not settings.within and not rows:
        problem = Diagnostic(
            "E0101", "the spec has no check", NOWHERE, "enter sizes and bounds, such as: 3 nodes, term <= 2"
        )
        raise SpecError(Source(WITHIN, ""), (problem,))
    asked = check_from(settings.within or rows[0], protocol, WITHIN)
    if protocol.checks and not asked.rows[0].bounds:  # `5 nodes` alone keeps the spec's bounds
        first = protocol.checks[0].rows[0]
        more = (replace(row, bounds=first.bounds, channel=row.channel or first.channel) for row in asked.rows)
        asked = replace(asked, rows=tuple(more))
    try:
        lists = split_constants(settings.given)
        if lists:
            asked = replace(asked, rows=(_fit_row(protocol, asked.rows[0], {} if settings.within else lists),))
        given = _parse_constants(protocol, asked.rows[0], lists)
    except GivenValuesError as error:
        raise SpecError(Source(GIVEN, settings.given), (Diagnostic("E0101", str(error), NOWHERE, ""),)) from None
    options = Options(
        given=given,
        network=parse_network(settings.network, protocol, NETWORK) if settings.network else None,
        faults=parse_faults(settings.faults, protocol, FAULTS) if settings.faults else None,
        timing=parse_timing(settings.timed, protocol, TIMED) if settings.timed else None,
    )
    narrowed = None
    if settings.within or lists:
        narrowed = tuple(words for row in asked.rows for words in _format_row(protocol, row))
    if settings.run_within:
        with suppress(SpecError, GivenValuesError):
            shown = check_from(settings.run_within, protocol, WITHIN)
            given, asked = _parse_constants(protocol, shown.rows[0], lists), shown
    row = asked.rows[0]
    with suppress(GivenValuesError):
        given = _parse_constants(protocol, row, split_constants(settings.run_given) | lists)
    model = build_model(protocol, row, row.sizes[0], replace(options, given=given))
    return Setup(protocol, tuple(warnings), model, asked, options, rows, narrowed)


def list_checked_clusters(settings: Settings) -> Iterator[Setup]:
    """Yield a setup for each size and its bounds that a check with these settings covers."""
    setup = build_setup(settings)
    for row in setup.narrowed or setup.rows:
        yield build_setup(structs.replace(settings, run_within=row, run_given=""))


def choose_cluster_after_fix(settings: Settings) -> str:
    """Return the `run_within` that replaces that of a counterexample which is gone.

    It is empty, for the cluster of a new run, unless the counterexample needs a larger one of the checks.
    """
    shown = build_setup(settings).model.sizes
    if sum(shown) <= sum(build_setup(structs.replace(settings, run_within="")).model.sizes):
        return ""
    return next((format_cluster(setup) for setup in list_checked_clusters(settings) if setup.model.sizes == shown), "")


def split_constants(text: str) -> dict[str, str]:
    entries = re.sub(r" ?([=,]) ?", r"\1", " ".join(text.split())).split()
    if not all("=" in entry for entry in entries):
        raise GivenValuesError("expected NAME=VALUES, such as priority=3,1,2")
    return {name: values for name, _, values in (entry.partition("=") for entry in entries)}


def _fit_row(protocol: Protocol, row: Row, lists: dict[str, str]) -> Row:
    """Return the row with a single size, which has one process for each value in `lists`."""
    sizes = (
        next((lists[item.name].count(",") + 1 for item in kind.variables if item.name in lists), size)
        for kind, size in zip(protocol.kinds, row.sizes[0], strict=True)
    )
    return replace(row, sizes=(tuple(sizes),))


def _parse_constants(protocol: Protocol, row: Row, lists: dict[str, str]) -> Beginning:
    limits = {bound.variable: bound.limit for bound in row.bounds}
    chosen = choose_given_values(protocol, row.sizes[0], lists, limits) if lists else ()
    return tuple(entry for entry in chosen if entry[0][1] in lists)


def format_constants_field(model: Model) -> str:
    return " ".join(format_given(model.given))


def format_sizes_field(model: Model, faults: tuple[Fault, ...] = ()) -> str:
    """Format a model's sizes and bounds for the sizes field, noting which of `faults` it excludes."""
    channel = None if model.network.is_growing_set else model.channel
    bounds = tuple(Bound(kind, name, limit) for (kind, name), limit in model.caps.declared.items())
    without = frozenset(fault.kind for fault in faults) - {fault.kind for fault in model.faults}
    kept = frozenset(model.protocol.network.faults) - set(model.network.faults)
    members = find_founder_variables(model.protocol)
    founders = next((item.initial for item in members if len(item.initial) < model.size(kind_of(item.type))), None)
    row = Row((model.sizes,), bounds, channel, without=without, kept=kept, founders=founders)
    return _format_row(model.protocol, row)[0]


def format_cluster(setup: Setup) -> str:
    """Format the sizes and bounds of a setup's model, with the faults that its row excludes."""
    faults = setup.protocol.faults if setup.options.faults is None else setup.options.faults
    return format_sizes_field(setup.model, faults)


def _format_row(protocol: Protocol, row: Row) -> list[str]:
    """Format a row of a check, once for each of its sizes."""
    parts = format_restrictions(protocol, row)
    return [", ".join((*_format_sizes(protocol, sizes), *parts)) for sizes in row.sizes]


def _format_sizes(protocol: Protocol, sizes: tuple[int, ...]) -> Iterator[str]:
    for size, kind in zip(sizes, protocol.kinds, strict=True):
        yield f"{size} {kind.name}{'' if size == 1 else 's'}"


def format_default_fields(protocol: Protocol) -> dict[str, str]:
    """Return the spec's own network, faults and timing, formatted for the page's fields."""
    return {
        NETWORK: format_network(protocol.network),
        FAULTS: ", ".join(map(str, protocol.faults)) or "none",
        TIMED: "" if protocol.timing is None else str(protocol.timing),
    }


def format_network(network: Network) -> str:
    """Format a network in spec syntax."""
    flags = [word for word in ("loss", "duplication", "reordering") if getattr(network, word)]
    return ", ".join(flags) or "reliable"
