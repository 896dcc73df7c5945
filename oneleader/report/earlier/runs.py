"""Allow for the runs of another release, which can have other lengths although they are real."""

import re

from msgspec.structs import replace

from oneleader.report.earlier.lost_messages import mentions_old_messages
from oneleader.report.earlier.wordings import list_statements, map_statements
from oneleader.report.model import Report, Statement, get_kind
from oneleader.report.phrases import describe_count

TITLE = "the length of the counterexample"
OUTAGES_TITLE = "the measured recovery times"
ELECTIONS_TITLE = "the counts of needless elections"
ELECTION_KINDS = ("claim.needless_elections", "claim.needless_election")
OUTAGE_CLAIMS = ("claim.outages", "claim.paced_outages")
FIGURE = re.compile(r"[\w.,]+( m?s)?")
"""A number, a duration or the name of a timer."""
TIME = re.compile(r"([0-9][0-9,]*(?:\.[0-9]+)?) (m?s)")
SPREAD = 1.5
"""The factor by which the typical outages of two sets of random runs may differ."""
FAILOVER_SPREAD = 1.2
"""The same for the median of the many failovers of generated nodes."""


def adopt_runs(computed: Report, stored: Report) -> tuple[Report, tuple[str, ...]]:
    """Return the computed report with the figures of the stored one's runs, and the titles of those that differed."""
    with_lengths = _adopt_run_lengths(computed, stored)
    with_outages = _adopt_handovers(_adopt_failover(_adopt_outages(with_lengths, stored), stored), stored)
    with_counts = _adopt_needless_elections(with_outages, stored)
    changes = (
        (TITLE, with_lengths != computed),
        (OUTAGES_TITLE, with_outages != with_lengths),
        (ELECTIONS_TITLE, with_counts != with_outages),
    )
    return with_counts, tuple(title for title, differs in changes if differs)


def _adopt_run_lengths(computed: Report, stored: Report) -> Report:
    """Return the computed report with the lengths of the runs that the stored one shows. Its claims must state them."""
    pairs = zip(computed.runs, stored.runs, strict=False)
    lengths = [[describe_count(len(run.played.frames) - 1, "step") for run in pair] for pair in pairs]

    def adopt(statement: Statement) -> Statement:
        stated = next((old for new, old in lengths if statement.values.get("steps") == new), None)
        return statement if stated is None else replace(statement, values=statement.values | {"steps": stated})

    return map_statements(computed, adopt)


def _adopt_outages(computed: Report, stored: Report) -> Report:
    """Return the computed report with the stored figures of each outage, if other random runs could have given them."""
    # A report that needs old messages is verified on a network without loss.
    has_other_network = mentions_old_messages(stored.not_claimed)
    stated = {
        str(statement.values.get("name")): statement
        for statement in list_statements(stored.claims)
        if statement.kind in OUTAGE_CLAIMS
    }

    def adopt(statement: Statement) -> Statement:
        old = stated.get(str(statement.values.get("name")))
        if statement.kind not in OUTAGE_CLAIMS or old is None:
            return statement
        figures = {key: old.values.get(key, "") for key in ("typical", "longest")}
        parts = list_statements(figures)
        words = (str(value) for part in parts for value in part.values.values() if not isinstance(value, Statement))
        kinds = map(get_kind, (*figures.values(), *parts))
        is_plain = all(kind.startswith("outage.") for kind in kinds) and all(map(FIGURE.fullmatch, words))
        typical, own = _read_seconds(figures["typical"]), _read_seconds(statement.values["typical"])
        is_near = has_other_network or own / SPREAD <= typical <= own * SPREAD
        is_plausible = is_near and 0 <= typical <= _read_seconds(figures["longest"])
        return replace(statement, values=statement.values | figures) if is_plain and is_plausible else statement

    return map_statements(computed, adopt)


def _adopt_needless_elections(computed: Report, stored: Report) -> Report:
    """Return the computed report with the stored counts, if they agree on which disturbances depose a leader."""

    def is_count(part: Statement) -> bool:
        numbers = (part.values.get(key, 0) for key in ("deposed", "runs"))
        return part.kind.startswith("disturbance.") and all(type(number) is int for number in numbers)

    def summarize(statement: Statement) -> object:
        if statement.kind == "claim.needless_election":
            return statement.values.get("occasion"), re.sub("[0-9]+", "0", str(statement.values.get("steps")))
        parts = list_statements(statement.values.get("counts"))
        shares = [(p.values.get("occasion"), bool(p.values.get("deposed"))) for p in parts if "occasion" in p.values]
        counts = statement.values.get("counts")
        is_plain = isinstance(counts, tuple) and all(map(get_kind, counts)) and all(map(is_count, parts))
        return statement.values.get("sizes"), shares, is_plain

    stated = [part for part in list_statements(stored.claims) if part.kind in ELECTION_KINDS]

    def adopt(statement: Statement) -> Statement:
        if statement.kind not in ELECTION_KINDS:
            return statement
        return next((old for old in stated if summarize(old) == summarize(statement)), statement)

    return map_statements(computed, adopt)


def _adopt_handovers(computed: Report, stored: Report) -> Report:
    """Return the computed report with each stored hand-over that differs only in numbers, and has a similar time."""

    def mask(statement: Statement) -> object:
        gap = re.sub(r"[0-9][0-9.,]*( m?s)?", "0", str(statement.values.get("gap")))
        return {**statement.values, "gap": gap}

    def is_alike(old: Statement, new: Statement) -> bool:
        stated, own = _read_seconds(old.values.get("gap")), _read_seconds(new.values.get("gap"))
        return mask(old) == mask(new) and abs(stated) <= abs(own) * SPREAD and abs(own) <= abs(stated) * SPREAD

    stated = [part for part in list_statements(stored.claims) if part.kind == "claim.handover"]

    def adopt(statement: Statement) -> Statement:
        candidates = stated if statement.kind == "claim.handover" else ()
        return next((old for old in candidates if is_alike(old, statement)), statement)

    return map_statements(computed, adopt)


def _adopt_failover(computed: Report, stored: Report) -> Report:
    """Return the computed report with the stored median of the failovers, if other random runs could have given it."""
    stated = next((part for part in list_statements(stored.lease_terms) if part.kind == "lease.median"), None)

    def adopt(statement: Statement) -> Statement:
        if stated is None or statement.kind != stated.kind or not isinstance(stated.values.get("runs"), int):
            return statement
        own, figures = _read_seconds(statement), {key: stated.values.get(key, "") for key in ("time", "runs")}
        is_near = own / FAILOVER_SPREAD <= _read_seconds(stated) <= own * FAILOVER_SPREAD
        return replace(statement, values=statement.values | figures) if is_near else statement

    return replace(computed, lease_terms=map_statements(computed.lease_terms, adopt))


def _read_seconds(figure: object) -> float:
    """Return the time that a statement about outages has, or a negative number if it has none."""
    for part in list_statements(figure):
        if time := TIME.fullmatch(str(part.values.get("time"))):
            return float(time[1].replace(",", "")) / (1000 if time[2] == "ms" else 1)
    return -1.0
