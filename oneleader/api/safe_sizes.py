"""Find the cluster sizes at which the safety properties of a spec hold, with the prover or with the model checker."""

import math
from collections.abc import Iterable, Sequence
from contextlib import suppress

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.decide.checked_models import prove_safety
from oneleader.modelcheck.decide.inquiry import decide
from oneleader.modelcheck.decide.known_proofs import recall_proofs
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.decide.search_plans import FULL_SEARCH
from oneleader.modelcheck.evidence.facts import Proved
from oneleader.modelcheck.evidence.outcome import raise_if_interrupted
from oneleader.modelcheck.evidence.scopes import proves_size
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.search.data_properties import has_data_property
from oneleader.modelcheck.proof.search.default_sizes import choose_proof_sizes
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.scope import MAX_SIZE, expand_size
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.search.options import build_default_options
from oneleader.modelcheck.search.random_runs.walk_plan import WalkScope
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.source_check.pending import check_source_beside
from oneleader.modelcheck.traces.trace import Trace
from oneleader.runtime.protocol.scope import Counts
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, Protocol

type Cluster = tuple[int, ...]


class SafetyViolationError(Exception):
    """A safety property is false with some cluster. Disjoint quorums have no `trace`."""

    def __init__(self, reason: str, cluster: Cluster, trace: Trace | None) -> None:
        super().__init__(reason)
        self.reason = reason
        self.cluster = cluster
        self.trace = trace

    @property
    def violated(self) -> str:
        """The name of the property, or an empty string."""
        return "" if self.trace is None or self.trace.violation is None else self.trace.violation.property


def list_safe_clusters(verdicts: Iterable[Verdict]) -> set[Cluster]:
    """Return the clusters of which some check has found every model safe."""
    safe: set[Cluster] = set()
    for verdict in verdicts:
        searches = [search for search in verdict.explorations if not search.model.for_proofs]
        unfinished = {search.model.sizes for search in searches if not search.is_safe}
        unfinished |= {model.sizes for model in verdict.skipped_models if not model.for_proofs}
        safe |= {search.model.sizes for search in searches} - unfinished
    return safe


def search_cluster(protocol: Protocol, check: Check, run: RunContext, cpu_seconds: float) -> bool:
    """Return whether a check of one cluster has found it safe in time. Random walks also go beyond its bounds.

    Raises:
        SafetyViolationError: The search or a walk has found a violation.
        SpecError: The check cannot run.
    """
    cluster = check.rows[0].sizes[0]
    options = build_default_options(ScheduleProver(), run.jobs)
    request = Request(protocol, (check,), options, walks=WalkScope((cluster,)), asks_liveness=False)
    with check_source_beside(protocol, run):
        inquiry = decide(request, FULL_SEARCH, run.within_cpu(cpu_seconds))
    raise_if_interrupted(inquiry)
    verdicts = inquiry.verdicts
    for search in (search for verdict in verdicts for search in verdict.explorations):
        if search.answer is Answer.VIOLATED:
            raise SafetyViolationError(search.reason, cluster, search.trace)
    return cluster in list_safe_clusters(verdicts)


def prove_sizes(
    protocol: Protocol, sizes: Sequence[int], run: RunContext, search_seconds: float, *, is_optional: bool = False
) -> set[Counts]:
    """Return the sizes for which all safety properties are proved, now or by an earlier command.

    The fixed `sizes` are tried if any number fails. Known invariants are always tried, and `search_seconds` is
    the CPU time for finding another one. If the proof `is_optional`, one about data gets only the first half of that
    time, which belongs to the search over sorted runs. The later searches rarely succeed in the other half.

    Raises:
        SafetyViolationError: The prover has found a violation.
    """
    proved = _recall_sizes(protocol, run)
    with suppress(UnprovableError, MissingSolverError, OutOfTimeError, SpecError):  # A search may still succeed.
        # The assumptions may allow only a few sizes. Otherwise a small one tells the solver what the others need.
        is_unlimited = None in choose_proof_sizes(protocol)
        is_about_data = has_data_property(protocol)  # The search then finds clauses only for fixed sizes.
        if is_unlimited and None not in proved and not (is_about_data and proved.issuperset(sizes)):
            proved |= _prove(protocol, (FIRST_SIZE, None), run, 0.0 if is_about_data else search_seconds)
        has_prospect = FIRST_SIZE in proved or is_about_data or not is_unlimited
        if None not in proved and not proved.issuperset(sizes) and has_prospect:
            fixed = sorted({*sizes, FIRST_SIZE} if is_unlimited else sizes)
            is_brief = is_optional and is_about_data and search_seconds > 0
            proved |= _prove(protocol, fixed, run.within_cpu(search_seconds / 2) if is_brief else run, search_seconds)
    return {expand_size(protocol, size) for size in ([None] if None in proved else proved)}


def is_known_to_be_proved(protocol: Protocol, cluster: Cluster, run: RunContext) -> bool:
    return proves_size(protocol, recall_proofs(protocol, run), cluster)


def _recall_sizes(protocol: Protocol, run: RunContext) -> set[int | None]:
    return _list_proved(protocol, recall_proofs(protocol, run), (None, *range(1, MAX_SIZE + 1)))


def _prove(protocol: Protocol, sizes: Sequence[int | None], run: RunContext, search_seconds: float) -> set[int | None]:
    with check_source_beside(protocol, run):
        ledger = prove_safety(protocol, sizes, search_seconds or math.inf, run, may_search=search_seconds > 0).ledger
    for violation in ledger.violations:
        if violation.run is not None:
            raise SafetyViolationError(violation.reason, violation.run.model.sizes, violation.run)
    return _list_proved(protocol, ledger.proofs, sizes)


def _list_proved(protocol: Protocol, proofs: Sequence[Proved], sizes: Iterable[int | None]) -> set[int | None]:
    return {size for size in sizes if proves_size(protocol, proofs, expand_size(protocol, size))}
