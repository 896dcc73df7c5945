"""Name the errata that may explain why the report of an earlier release is rejected.

The earlier release is not run, so a match never shows that the report is unedited, and never changes the verdict.
"""

import re
from collections.abc import Callable, Iterator, Sequence

from oneleader.modelcheck.search.verdict import Result
from oneleader.report.earlier.wordings import list_statements
from oneleader.report.model import Report, get_kind
from oneleader.report.verify import OMITTED_CONDITION, ReceivedReport
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.analysis.own_quorum import list_progress_numbers
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import OnInput, PropertyKind, Protocol
from oneleader.spec.types import IntType, NatType

STAYS, RECOVERS, LEADS_TO = PropertyKind.STAYS.value, PropertyKind.RECOVERS.value, PropertyKind.LEADS_TO.value
DEADLINE, SCOPE, CERTIFICATE, OMISSION = "deadline", "scope", "certificate", "omission"
COMPARED = "compared"
SAFETY_PARTS = (PropertyKind.SAFETY.value, PropertyKind.STEP.value, PropertyKind.INVARIANT.value)
TABLES = ("tolerance", COMPARED)
PROPERTY_PATH = re.compile(r"properties\[([0-9]+)\]\.(answer|where|remark)\b")


@immutable
class Erratum:
    """A row of the errata that can make a report fail.

    Attributes:
        fixed_in: The first release without it.
        construct: The start of the row.
        parts: What it can change, in the terms of `list_changed_parts`.
        applies: Whether a spec can have the construct.
    """

    fixed_in: str
    construct: str
    parts: tuple[str, ...]
    applies: Callable[[Protocol], object] = lambda _: True


def _list_inputs(protocol: Protocol) -> list[OnInput]:
    return [handler.event for handler in protocol.handlers if isinstance(handler.event, OnInput)]


def _takes_nat(protocol: Protocol) -> bool:
    return any(
        isinstance(parameter.type, NatType) for event in _list_inputs(protocol) for parameter in event.parameters
    )


def _has_messages(protocol: Protocol) -> bool:
    return bool(protocol.messages)


def _has_delay(protocol: Protocol) -> bool:
    return protocol.timing is not None and protocol.timing.delay is not None


def _has_constants(protocol: Protocol) -> bool:
    return any(variable.given for kind in protocol.kinds for variable in kind.variables)


def _limits_founders(protocol: Protocol) -> bool:
    return any(row.founders is not None for check in protocol.checks for row in check.rows)


def _excludes_network_fault(protocol: Protocol) -> bool:
    return any(row.kept for check in protocol.checks for row in check.rows)


def _is_timed(protocol: Protocol) -> bool:
    return protocol.timing is not None


def _has_int_progress(protocol: Protocol) -> bool:
    return any(isinstance(read.type, IntType) for read in list_progress_numbers(protocol))


ERRATA = (
    Erratum(
        "0.10.0",
        "`recovers` on a network with `loss`, `duplication` and `reordering`",
        (RECOVERS, *TABLES),
        lambda protocol: protocol.network.is_growing_set,
    ),
    Erratum("0.10.0", "`recovers ... within` in a `timed` spec without `loss`", (DEADLINE,), _is_timed),
    Erratum("0.9.0", "Safety in a `timed` spec whose check states no `channel`", SAFETY_PARTS, _is_timed),
    Erratum(
        "0.9.0",
        "A deadline, a `leads_to` or a `stays` without a quorum, if a link fills up within the `delay`",
        (DEADLINE, LEADS_TO, STAYS),
        _is_timed,
    ),
    Erratum(
        "0.9.0",
        "`recovers ... with a quorum`, if an `int` counts membership changes",
        (RECOVERS, CERTIFICATE),
        _has_int_progress,
    ),
    Erratum("0.8.0", "`stays ... with a quorum`, if some runs do not settle or leaders are at a bound", (STAYS,)),
    Erratum("0.8.0", "`stays ... with a quorum`, if a message bounces between nodes", (STAYS,)),
    Erratum(
        "0.8.0", "A `leads_to`, if a step only sends a message that can have no effect", (LEADS_TO,), _has_messages
    ),
    Erratum("0.8.0", "A `leads_to` in a spec with a `delay`, if a link cannot be emptied", (LEADS_TO,), _has_delay),
    Erratum("0.8.0", "A `stays` without a quorum, if links can stay full permanently", (STAYS,), _has_messages),
    Erratum("0.8.0", "A `recovers` in a spec with an input that takes a `nat`", (RECOVERS, *TABLES), _takes_nat),
    Erratum("0.8.0", "A `leads_to` in a spec that sends or stores a `nat` argument", (LEADS_TO,), _takes_nat),
    Erratum("0.8.0", "A leader that can resume with its token", TABLES),
    Erratum(
        "0.7.0",
        "A deadline or a `leads_to` in a spec with an input that takes a `nat`",
        (DEADLINE, LEADS_TO),
        _takes_nat,
    ),
    Erratum("0.7.0", "A `nat` argument that a definition compares with a number", (RECOVERS, *TABLES), _takes_nat),
    Erratum("0.7.0", "`stays ... with a quorum` in a spec with inputs", (STAYS,), _list_inputs),
    Erratum("0.7.0", "A report on a spec whose checks have fewer `founders` than nodes", (SCOPE,), _limits_founders),
    Erratum("0.7.0", "A report on a spec with `given` constants", (SCOPE,), _has_constants),
    Erratum(
        "0.7.0", "A report on a spec whose checks exclude a fault of the network", (SCOPE,), _excludes_network_fault
    ),
    Erratum("0.6.0", "A `quorum` that reads the constants of other nodes", TABLES, find_constant_quorum),
    Erratum("0.6.0", "`founders` together with `confirmed by`", (CERTIFICATE,), find_founder_variables),
    Erratum("0.6.0", 'A comparison that says "not measured"', (COMPARED,)),
    Erratum("0.6.0", "A report with a comparison, written after `prove`", (COMPARED,)),
    Erratum("0.5.0", "A `quorum` that reads a constant of other nodes", (CERTIFICATE,), find_constant_quorum),
    Erratum("0.5.0", "A check that ends after only some assignments of the constants", (SCOPE,), _has_constants),
    Erratum("0.4.0", "A `step` property that reads only a part of a record", (PropertyKind.STEP.value,)),
    Erratum("0.4.0", "`stays ... with a quorum`, if the cluster can settle in several ways", (STAYS,)),
    Erratum("0.4.0", "A deadline, if a link fills up within the `delay`", (DEADLINE,)),
    Erratum("0.4.0", "`compare` with fewer `founders` than nodes", (COMPARED,), _limits_founders),
    Erratum("0.4.0", "A `recovers` property in a spec with inputs", (OMISSION,), _list_inputs),
)


def find_errata(received: ReceivedReport, protocol: Protocol, parts: Sequence[str]) -> list[Erratum]:
    """Return the errata of the report's release that fit its spec, and can change one of the `parts`."""
    return [
        erratum
        for erratum in ERRATA
        if received.version is not None and _parse_version(received.version) < _parse_version(erratum.fixed_in)
        if not set(erratum.parts).isdisjoint(parts) and erratum.applies(protocol)
    ]


def _parse_version(version: str) -> list[tuple[int, str]]:
    """Return a sort key. The numbers are untrusted, and may be too long for `int`."""
    return [(len(number), number) for number in re.findall("[0-9]+", version)]


def list_changed_parts(stored: Report, computed: Report, protocol: Protocol, differences: Sequence[str]) -> list[str]:
    """Return the tables and the kinds of properties that the `differences` of `compare_reports` concern.

    `SCOPE` stands for the sizes, bounds and caveats of a result, and `OMISSION` for a condition that a report lacks.
    """

    def classify(name: str) -> Iterator[str]:
        for claim in protocol.properties:
            if claim.name == name:
                has_deadline = claim.kind is PropertyKind.RECOVERS and claim.within is not None
                yield DEADLINE if has_deadline else claim.kind.value

    old, new = (
        {row.name for row in report.properties if row.answer == Result.VIOLATED.value} for report in (stored, computed)
    )
    if old != new:  # A violation ends the checks, which changes unrelated results too.
        return [part for name in sorted(old ^ new) for part in classify(name)]
    parts = [table for table in TABLES if any(text.startswith(table) for text in differences)]
    parts += [OMISSION for text in differences if text.startswith(OMITTED_CONDITION)]
    if any(text.startswith("claims") for text in differences) and "claim.deadline" in map(
        get_kind, list_statements(stored.claims)
    ):
        parts.append(DEADLINE)
    for path in filter(None, map(PROPERTY_PATH.match, differences)):
        parts += classify(stored.properties[int(path[1]) - 1].name)
        parts += [] if path[2] == "answer" else [SCOPE]
    return parts
