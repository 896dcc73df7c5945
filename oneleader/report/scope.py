"""Say how much work a report includes."""

from collections.abc import Mapping

from oneleader.report.evidence import Evidence
from oneleader.report.subject import Subject
from oneleader.spec.protocol import Check, Protocol, Row


class Scope:
    """The scope of a new report, which is everything. A reader narrows it to what a stored report covers.

    A scope that `is_thorough` searches one model after the other to the end, instead of using the cheapest method.
    """

    is_thorough: bool = False

    def has_earlier_first_start(self) -> bool:
        """Return whether a new cluster starts as it did until 0.10.0."""
        return False

    def is_strict(self) -> bool:
        """Return whether the spec and the settings are judged as `check` and a node do by default today."""
        return True

    def proves_first(self) -> bool:
        """Return whether the proof replaces searches of every check, and large sizes need no liveness result."""
        return True

    def covers_leader_change(self) -> bool:
        """Return whether bounds that exclude every second leader are raised."""
        return True

    def prefers_deployed_sizes(self) -> bool:
        """Return whether the deployed sizes decide the grade of a property, and the size of the failover time."""
        return True

    def get_memory_bytes(self) -> int:
        """Return the memory limit for the search of one size. Unlike a time limit, it does not depend on the load."""
        return 2**30

    def follows_deployment(self) -> bool:
        """Return whether the figures use the author's settings, and leave out the states in which no node may lead."""
        return True

    def runs_later_checks(self, default: bool, *, is_proved: bool, has_counterexample: bool) -> bool:
        return default

    def choose_crash_row(self, subject: Subject) -> Row | None:
        """Return the bounds within which to count the crashes that are tolerated, or None not to count them."""
        return subject.row

    def list_unfinished(self) -> tuple[str, ...]:
        """Return the questions to leave out, as `TimeLimit` names them."""
        return ()

    def list_checks(self, protocol: Protocol) -> tuple[Check, ...]:
        return protocol.checks

    def list_omissions(self, protocol: Protocol) -> Mapping[str, str]:
        """Return the sections to leave out although they may be available, each with the reason."""
        return {}

    def narrow_subject(self, subject: Subject) -> Subject:
        """Return the subject of the comparison and the simulation."""
        return subject

    def narrow_evidence(self, evidence: Evidence) -> Evidence:
        return evidence
