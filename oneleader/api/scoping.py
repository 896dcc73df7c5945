"""Establish the scope of a package: the clusters in which its nodes may start, and the evidence for each.

A cluster needs the standard safety properties with restarts, lost messages and messages of any delay. The first cluster
also needs the spec's own safety properties. The others take the best evidence for those that a brief attempt reaches.
"""

import math
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import PurePath

from oneleader.api.errors import InputError, MissingDependencyError, UndecidedSpecError, UnsafeSpecError
from oneleader.api.real_faults import (
    ignore_time,
    include_real_faults,
    is_lease_model,
    list_exclusions,
    list_lease_claims,
    omit_claims,
    remove_delay_limit,
)
from oneleader.api.results import Counterexample
from oneleader.api.safe_sizes import Cluster, SafetyViolationError, is_known_to_be_proved, prove_sizes, search_cluster
from oneleader.api.vetting import Vetting, format_check_command, list_checks
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.inquiry import judge
from oneleader.modelcheck.evidence.facts import Method, state_run
from oneleader.modelcheck.native.compilation.build import identify_compilers
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.search.data_properties import has_data_property
from oneleader.modelcheck.proof.search.guarantees.prove import prove_guarantees
from oneleader.modelcheck.proof.trusted.clauses import omit_voters
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.proof.trusted.scope import MAX_SIZE, expand_size
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.render.next_steps import format_size_assumption
from oneleader.modelcheck.search.models import list_sizes
from oneleader.modelcheck.semantics.initial_states import is_size_allowed
from oneleader.runtime.protocol.scope import Counts, PackageScope, covers, describe_sizes
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.builtin import PROVED_IN_PART, is_correct_built_in, is_proved_built_in
from oneleader.spec.configuration import format_restrictions
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.resizing import USUAL_SIZES, find_sized_index, resize_rows
from oneleader.spec.protocol import Check, PropertyKind, Protocol

NEEDED_PROOF_FACTOR = 4
"""How much longer the prover may search if a node could otherwise not start at one of the sizes, or for data."""
SLOW_MESSAGES = "a message that takes longer than its `delay`, which no node can enforce"


@immutable
class Candidates:
    """The clusters to try.

    Attributes:
        checks: The check of each cluster. The first cluster must have all safety properties.
        required: The clusters without which there is no package.
        is_requested: Whether the user has named those, so that their searches have no budget.
    """

    checks: dict[Cluster, Check]
    required: tuple[Cluster, ...]
    is_requested: bool

    @property
    def first(self) -> Cluster:
        return next(iter(self.checks))


@immutable
class _Findings:
    """The sizes with all safety properties, and those with at least the standard ones."""

    proved: frozenset[Counts] = frozenset()
    checked: frozenset[Counts] = frozenset()
    standard: frozenset[Counts] = frozenset()

    def is_safe(self, cluster: Cluster) -> bool:
        return covers((*self.proved, *self.checked), cluster)

    def may_start(self, cluster: Cluster) -> bool:
        return self.is_safe(cluster) or covers(self.standard, cluster)


def choose_candidates(protocol: Protocol, nodes: Sequence[int] = (), deployed: Sequence[Cluster] = ()) -> Candidates:
    """Return the clusters of `nodes` or else the usual ones, those that are `deployed`, and those of the checks.

    Raises:
        InputError: The spec does not allow one of `nodes`.
    """
    checks = include_real_faults(list_checks(protocol))
    index = find_sized_index(protocol)
    if index is None and nodes:
        raise InputError("the spec has several process types and no `leader`; add the sizes to a check", "nodes")
    declared = list_sizes(checks)
    resized = [] if index is None else [resize_rows(checks, index, n)[0].sizes[0] for n in nodes or USUAL_SIZES]
    for count, cluster in zip(nodes, resized, strict=False):
        if not 0 < count <= MAX_SIZE:
            raise InputError(f"invalid size {count}; expected a number from 1 to {MAX_SIZE}", "nodes")
        if not is_size_allowed(protocol, cluster):
            raise InputError(f"an `assume` of the spec excludes {_describe(protocol, cluster)}", "nodes")
    allowed = [cluster for cluster in (*deployed, *declared, *resized) if is_size_allowed(protocol, cluster)]
    # A check of one or two nodes says little about an election among three.
    first = next((cluster for cluster in declared if sum(cluster) >= FIRST_SIZE), max(declared, key=sum))
    required = tuple(dict.fromkeys((*(resized if nodes else ()), *(item for item in deployed if item in allowed))))
    first = min((first, *(cluster for cluster in resized if nodes and sum(cluster) >= FIRST_SIZE)), key=sum)
    clusters = dict.fromkeys((first, *allowed))
    return Candidates({cluster: _fit_check(checks, index or 0, cluster) for cluster in clusters}, required, bool(nodes))


def _fit_check(checks: Sequence[Check], index: int, cluster: Cluster) -> Check:
    """Return the rows of the first check that has a cluster, or else the closest rows with its size."""
    own = ([row for row in item.rows if cluster in row.sizes] for item in checks)
    rows = next(filter(None, own), None) or resize_rows(checks, index, cluster[index])
    return Check("size", tuple(dict.fromkeys(replace(row, sizes=(cluster,)) for row in rows)))


def make_unchecked_scope(protocol: Protocol) -> PackageScope:
    return PackageScope(PurePath(protocol.source.name).name, is_unchecked=True)


def establish_scope(
    protocol: Protocol, spec: str, vetting: Vetting, candidates: Candidates, run: RunContext
) -> PackageScope:
    """Return the scope of a spec in which `vet` has found no violation. `spec` names it on the command line.

    Raises:
        UnsafeSpecError: A safety property fails with one of the candidates, or with slow messages.
        UndecidedSpecError: The first or a required candidate is not decided.
        InputError: The check of a candidate cannot run.
        MissingDependencyError: Z3 is not installed.
    """
    overlap = ""
    if is_proved_built_in(protocol.name, protocol.source.text):
        findings = _Findings(proved=frozenset({expand_size(protocol, None)}))
    elif protocol.name in PROVED_IN_PART and is_correct_built_in(protocol.name, protocol.source.text):
        findings = _Findings(checked=frozenset(vetting.safe), standard=frozenset({expand_size(protocol, None)}))
    else:
        findings, overlap = _decide(protocol, spec, vetting, candidates, run)
    first = candidates.first
    missing = [first] if not findings.is_safe(first) else []
    missing += [cluster for cluster in candidates.required if not findings.may_start(cluster)]
    if missing:
        raise UndecidedSpecError(_explain_undecided(protocol, spec, missing[0], is_requested=candidates.is_requested))
    index = find_sized_index(protocol)
    others = [cluster for cluster in candidates.checks if not covers(findings.proved, cluster)]
    standard: list[Counts] = [item for item in others if findings.may_start(item) and not findings.is_safe(item)]
    if _has_founders(protocol) and expand_size(protocol, None) in findings.standard - findings.proved:
        standard = [expand_size(protocol, None)]  # Former members count, so no list of sizes would last.
    return PackageScope(
        spec=PurePath(protocol.source.name).name,
        sized="" if index is None else protocol.kinds[index].name,
        proved=_sort(findings.proved),
        checked=_sort(cluster for cluster in others if findings.is_safe(cluster)),
        standard=_sort(standard),
        services=vetting.services,
        overlap=overlap,
    )


def _decide(
    protocol: Protocol, spec: str, vetting: Vetting, candidates: Candidates, run: RunContext
) -> tuple[_Findings, str]:
    """Return what holds with messages of any delay, and why that does not include one leader at a time."""
    assert vetting.real is not None
    subject = remove_delay_limit(vetting.real)
    overlap = ""
    while True:
        try:
            known = vetting if subject is vetting.real else Vetting()
            findings = _collect_without_time(protocol, subject, candidates, run)
            if findings is None or not findings.is_safe(candidates.first):
                findings = _collect(protocol, subject, known, candidates, run)
            elif known.safe:
                findings = replace(findings, checked=findings.checked | known.safe)
            if findings.is_safe(candidates.first) or subject is vetting.real or not list_exclusions(subject):
                return findings, overlap
            overlap = f"it is not decided whether its timers keep leaders apart after {SLOW_MESSAGES}"
            subject = omit_claims(subject, list_lease_claims(subject, protocol))
        except MissingSolverError as problem:
            raise MissingDependencyError(str(problem)) from None
        except SpecError as error:
            raise InputError(f"{spec} cannot be checked ({error.diagnostics[0].message})") from None
        except SafetyViolationError as violation:
            invariants = [claim.name for claim in subject.properties if claim.kind is PropertyKind.INVARIANT]
            lease = list_lease_claims(subject, protocol)
            if subject is vetting.real or violation.violated not in (*invariants, *lease):
                if subject is not vetting.real:
                    _require_safety_within_delay(protocol, spec, vetting, violation, candidates, run)
                raise _refuse(protocol, spec, vetting.real, violation, candidates, run) from None
            if violation.violated in invariants:  # They only serve a proof, which may rely on the limit.
                subject = omit_claims(subject, invariants)
                continue
            _require_safety_within_delay(protocol, spec, vetting, violation, candidates, run)
            overlap = f"`{violation.violated}` fails after {SLOW_MESSAGES}"
            subject = omit_claims(subject, lease)


def _require_safety_within_delay(
    protocol: Protocol,
    spec: str,
    vetting: Vetting,
    violation: SafetyViolationError,
    candidates: Candidates,
    run: RunContext,
) -> None:
    """Raise UnsafeSpecError if a cluster fails even within the limit, so that slow messages are not to blame."""
    assert vetting.real is not None
    if violation.cluster not in vetting.tried and (check := candidates.checks.get(violation.cluster)) is not None:
        try:
            search_cluster(vetting.real, check, run.quiet(), budgets.GENERATION_CHECK_SECONDS)
        except SafetyViolationError as plain:
            raise _refuse(protocol, spec, vetting.real, plain, candidates, run) from None


def _collect_without_time(
    protocol: Protocol, subject: Protocol, candidates: Candidates, run: RunContext
) -> _Findings | None:
    """Return what holds for timers of any duration, which have far fewer states. A violation there means nothing."""
    with suppress(SafetyViolationError, SpecError):
        if (untimed := ignore_time(subject)) is not None:
            return _collect(protocol, untimed, Vetting(), candidates, run)
    return None


def _collect(
    protocol: Protocol, subject: Protocol, known: Vetting, candidates: Candidates, run: RunContext
) -> _Findings:
    """Try the cheap methods first, and the long searches only for the clusters that a package cannot do without."""
    first = candidates.first
    checked = set(known.safe)

    def search(variant: Protocol, cluster: Cluster, cpu_seconds: float) -> bool:
        run.report(f"checking {_describe(protocol, cluster)}")
        is_requested = candidates.is_requested and cluster in candidates.required and cpu_seconds > brief
        try:
            return search_cluster(
                variant, candidates.checks[cluster], run.quiet(), math.inf if is_requested else cpu_seconds
            )
        except SpecError:  # A usual size may be impossible, for example with too few distinct constants.
            if cluster in (first, *candidates.required):
                raise
            return False

    brief = budgets.GENERATION_CHECK_SECONDS
    for cluster in candidates.checks:  # Most bugs of one size take less time to find than a proof takes to fail.
        seconds = brief if cluster == first else budgets.GENERATION_GLANCE_SECONDS
        is_new = cluster not in known.tried and not is_known_to_be_proved(subject, cluster, run)
        if is_new and search(subject, cluster, seconds):
            checked.add(cluster)
    standard = _list_standard_sizes(protocol, subject, run)
    findings = _Findings(checked=frozenset(checked), standard=frozenset(standard))
    run.report("proving the safety properties")
    seconds = _choose_proof_seconds(subject, findings, candidates)
    is_optional = all(map(findings.may_start, candidates.checks)) and findings.is_safe(first)
    proved = prove_sizes(subject, _list_proof_sizes(subject, candidates), run.quiet(), seconds, is_optional=is_optional)
    findings = replace(findings, proved=frozenset(proved))
    for cluster in candidates.checks:
        if not findings.is_safe(cluster) and cluster not in (first, *known.tried) and search(subject, cluster, brief):
            findings = replace(findings, checked=findings.checked | {cluster})
    if not findings.is_safe(first):
        if not search(subject, first, budgets.GENERATION_REQUIRED_SECONDS):
            return findings
        findings = replace(findings, checked=findings.checked | {first})
    reduced = omit_own_claims(subject)
    is_open = _has_founders(subject) or not all(map(findings.may_start, candidates.checks))
    if reduced is not subject and is_open and expand_size(subject, None) not in findings.proved:
        run.report("proving one leader per term")
        sizes = _list_proof_sizes(subject, candidates)
        proved = prove_sizes(reduced, sizes, run.quiet(), budgets.GENERATION_PROOF_SECONDS)
        findings = replace(findings, standard=findings.standard | proved)
    for cluster in candidates.required:
        if not findings.may_start(cluster) and search(subject, cluster, budgets.GENERATION_REQUIRED_SECONDS):
            findings = replace(findings, checked=findings.checked | {cluster})
    return findings


def _choose_proof_seconds(subject: Protocol, findings: _Findings, candidates: Candidates) -> float:
    """Return the CPU time of the search for an invariant, which is longest if a usual size depends on it."""
    if _has_founders(subject):  # That search rarely succeeds for changing members, whose election has another proof.
        return 0.0
    if candidates.is_requested and not all(map(findings.may_start, candidates.required)):
        return budgets.GENERATION_REQUIRED_SECONDS  # The alternative is a search that may never end.
    is_needed = has_data_property(subject) or not all(map(findings.may_start, candidates.checks))
    return budgets.GENERATION_PROOF_SECONDS * (NEEDED_PROOF_FACTOR if is_needed else 1)


def _list_standard_sizes(protocol: Protocol, subject: Protocol, run: RunContext) -> set[Counts]:
    """Return the sizes with one leader per term, by a built-in proof or by refining the model of rejoining."""
    if is_lease_model(protocol) and not list_exclusions(subject):
        return {expand_size(protocol, None)}
    results = {result.guarantee: result for result in prove_guarantees(protocol, with_models=False, jobs=run.jobs)}
    needed = [Guarantee.REJOIN]
    if list_exclusions(subject):
        needed.append(Guarantee.EXCLUSIVE)
    if any(guarantee not in results or results[guarantee].unmet for guarantee in needed):
        return set()
    limits = [limit for guarantee in needed if (limit := results[guarantee].largest) is not None]
    return {(size,) for size in range(1, min(limits) + 1)} if limits else {(None,) * len(protocol.kinds)}


def _has_founders(protocol: Protocol) -> bool:
    return bool(find_founder_variables(protocol))


def omit_own_claims(subject: Protocol) -> Protocol:
    """Return the spec with only its standard properties and one leader at a time. Without a leader, it has none."""
    if subject.leader is None:
        return subject
    exclusions = list_exclusions(subject)
    own = [claim for claim in subject.properties if claim.name not in exclusions]
    if _has_founders(subject):  # The theorem about changing members covers neither `elected by` nor any clause.
        return omit_voters(omit_claims(subject, [claim.name for claim in own]))
    names = [claim.name for claim in own if claim.kind in (PropertyKind.SAFETY, PropertyKind.STEP)]
    return omit_claims(subject, names) if names else subject


def _list_proof_sizes(subject: Protocol, candidates: Candidates) -> list[int]:
    """Return the candidates that a proof can cover, which gives the same number to each type that may have several."""
    counts = {max(cluster) for cluster in candidates.checks if expand_size(subject, max(cluster)) == cluster}
    return sorted(count for count in counts if count <= MAX_SIZE)


def _refuse(
    protocol: Protocol,
    spec: str,
    real: Protocol,
    violation: SafetyViolationError,
    candidates: Candidates,
    run: RunContext,
) -> UnsafeSpecError:
    cluster = violation.cluster
    trace = violation.trace
    has_limit = real.timing is not None and real.timing.delay is not None
    is_slow = has_limit and trace is not None and getattr(trace.model.protocol.timing, "delay", None) is None
    if trace is not None and not is_slow:
        judge(real, [state_run(trace, Method.SEARCH)], run)  # It was found in a spec with fewer claims or no timers.
    reason = violation.reason if trace is None else f"{violation.violated} fails after {len(trace)} steps"
    problem = f"{spec} is violated ({reason} with {_describe(protocol, cluster)})"
    command = format_check_command(spec, protocol, real)
    if is_slow:
        problem += f" if it meets {SLOW_MESSAGES}; remove `delay` from `timed`, and"
    else:
        problem += ";"
    if (check := candidates.checks.get(cluster)) is not None:
        counts = (f"{count} {kind.name}" for kind, count in zip(protocol.kinds, cluster, strict=True))
        command += f" --within '{', '.join((*counts, *format_restrictions(protocol, check.rows[0])))}'"
    problem += f" run `{command}` for details"
    if (intended := set(list_sizes(protocol.checks))) and cluster not in (*intended, *candidates.required):
        line = format_size_assumption(protocol, intended | set(candidates.required), cluster)
        problem += f"; to exclude sizes that you never use, add `{line}`"
    return UnsafeSpecError(problem, None if trace is None else Counterexample(trace))


def _explain_undecided(protocol: Protocol, spec: str, cluster: Cluster, *, is_requested: bool) -> str:
    problem = f"the safety of {spec} is neither proved nor checked for {_describe(protocol, cluster)}"
    index = find_sized_index(protocol)
    if not identify_compilers():
        return f"{problem}; install a C compiler, or run `oneleader prove {spec}` first"
    if is_requested or index is None:
        return f"{problem}; lower the bounds of its check, or run `oneleader prove {spec}` first"
    return f"{problem}; to search without a time limit, run `oneleader generate {spec} --nodes {cluster[index]}`"


def _describe(protocol: Protocol, cluster: Cluster) -> str:
    return describe_sizes([kind.name for kind in protocol.kinds], [cluster])


def _sort(sizes: Iterable[Counts]) -> tuple[Counts, ...]:
    return tuple(sorted(sizes, key=lambda size: [count or math.inf for count in size]))
