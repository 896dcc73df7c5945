"""Format the result of `prove` as lines of text."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.analysis.number_bounds import list_inferred_bounds
from oneleader.modelcheck.base.words import COLUMNS, count, format_heading, format_section, format_table
from oneleader.modelcheck.evidence.table import Mark, Table
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure, Suggestion
from oneleader.modelcheck.proof.explain.findings import Announcement, list_proved_names
from oneleader.modelcheck.proof.explain.lease_advice import describe_lease_templates, iter_clock_advice, lacks_invariant
from oneleader.modelcheck.proof.explain.undecided_goals import iter_rewriting_advice
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import LEARNED_ROLE, count_learned
from oneleader.modelcheck.proof.invariants.counters.obstacles import find_obstacle
from oneleader.modelcheck.proof.search.attempts import NOT_FINISHED, has_only_fixed_sizes
from oneleader.modelcheck.proof.trusted.clauses import format_clauses
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import RULE_TEXT, has_order_entry
from oneleader.modelcheck.proof.trusted.recovery.claims import (
    describe_goal,
)
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import VoteCounter
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee, GuaranteeResult
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import THEOREM_TEXT
from oneleader.modelcheck.proof.trusted.scope import describe_sizes
from oneleader.modelcheck.proof.trusted.solvers import UNDECIDED
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names, format_fault_kinds
from oneleader.modelcheck.render.claims import Claim, format_claims, state_safety
from oneleader.modelcheck.render.durations import warn_of_durations
from oneleader.modelcheck.render.facts import Summary, format_beside_claims, format_briefly, format_in_full
from oneleader.modelcheck.render.labels import (
    describe_property,
    describe_timers,
    list_property_names,
    summarize_properties,
)
from oneleader.modelcheck.render.overlap import format_warnings
from oneleader.modelcheck.render.proof.caveats import (
    list_assumptions,
    list_gaps,
    list_unassumed_faults,
    summarize_proof_faults,
    warn_of_unproved_exclusion,
)
from oneleader.modelcheck.render.proof.open_goals import (
    describe_gap,
    describe_open_goals,
    describe_open_step,
    list_failing_steps,
)
from oneleader.modelcheck.render.proof.recovery_summary import list_recovery_claims
from oneleader.modelcheck.render.proof.wording import (
    describe_guarantees,
    describe_restriction,
    join_sizes,
    list_claim_names,
    list_guarantee_claims,
    list_recovery,
    name_counters,
)
from oneleader.modelcheck.render.stale_messages import warn_of_stale_message
from oneleader.modelcheck.render.verdict_table import format_differences
from oneleader.modelcheck.render.violation import format_violation
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.analysis.time_assumptions import suggest_smaller_tick, warn_of_unused_timing
from oneleader.spec.protocol import LIVENESS_KINDS, Compare, Everyone, Protocol, Row, Size
from oneleader.spec.traversal import walk_nodes
from oneleader.spec.types import NAT

FIXED_SIZES_ADVICE = "If the fixed sizes are enough for you, leave out `any` with --nodes."
OPTIONAL_SIZE_ADVICE = "For a longer attempt at any number of processes, pass `--nodes any`."
OPEN_STEP_ADVICE = (
    "If a run can reach that state, the spec has a bug, so raise the bounds of `oneleader check --within`.",
    "If not, write the reason as an `invariant` in a file, and run the command again with --clauses FILE.",
    "The search supplies the other clauses. Yours may use `latest(t)`, which says that no term is higher than t.",
)


def describe_proof(
    proof: Proof,
    failure: ProofFailure | None,
    seconds: float,
    warnings: Sequence[str],
    *,
    verbose: bool = False,
    found_count: int = 0,
    width: int = COLUMNS,
    restoring: Sequence[str] = (),
) -> Iterator[str]:
    """Describe a proof attempt, and end with its verdict. With `verbose`, include the invariant and the formulas.

    `found_count` is the number of clauses from which the user can continue, and `restoring` says how a node gets back
    the data of a lost disk.
    """
    has_proof = _has_proof(proof, failure)
    if verbose and has_proof:
        yield from _describe_in_full(proof)
    yield format_heading(proof.original)
    if has_proof:
        parts = (*proof.parts, *(proof.wider.parts if proof.wider else ()))
        yield from format_table([row for part in parts for row in _list_size_rows(part)])
    yield ""
    yield from format_section("Proved", _list_proved(proof) if has_proof else (), width)
    recovered = [(recovery.goal, recovery.size) for recovery in proof.recovery]
    yield from format_section("Recovery", list_recovery(recovered, partial(describe_property, proof.original)), width)
    yield from format_section("At run time", [*describe_guarantees(proof.guarantees), *restoring], width)
    yield from format_in_full("Assumptions", list_assumptions(proof, failure), width)
    yield from format_section("Timers", describe_timers(proof.original), width)
    yield from format_in_full("Not covered", list_gaps(proof, failure), width)
    yield from _format_warnings(proof, failure, warnings, width)
    yield from format_section("Method", _describe_method(proof, seconds, verbose) if has_proof else (), width)
    yield from _explain_answer(proof, failure, found_count, (), width)


def summarize_proof(
    proof: Proof,
    failure: ProofFailure | None,
    warnings: Sequence[str],
    found_count: int,
    spec: str,
    width: int,
    restoring: Sequence[str] = (),
    table: Table | None = None,
) -> Summary:
    """Return the short form of `describe_proof`. `spec` has the arguments that named the spec and its clauses."""
    has_proof = _has_proof(proof, failure)
    claims = (
        *(_list_safety_claims(proof) if has_proof else ()),
        *list_recovery_claims(proof.original, [(recovery.goal, recovery.size) for recovery in proof.recovery]),
        *list_guarantee_claims(proof.guarantees, restoring),
    )
    format_assumptions = format_beside_claims if claims and has_proof else format_briefly
    context = (
        format_heading(proof.original),
        *format_claims((replace(claim, mark=Mark.PROVED.value) for claim in claims), width),
        *(format_differences(_omit_unproved_liveness(table), width) if table is not None and has_proof else ()),
        *format_section("Faults", [summarize_proof_faults(proof)] if claims and has_proof else (), width),
        *format_assumptions("Assumptions", list_assumptions(proof, failure), width),
        *format_briefly("Not covered", list_gaps(proof, failure), width),
        *_format_warnings(proof, failure, warnings, width),
    )
    is_proved = proof.is_sufficient and (failure is None or not failure.is_real)
    sizes = [item.size for item in proof.sizes]
    command = f"oneleader report {spec}" + ("" if None in sizes else f" --nodes {','.join(map(str, sizes))}")
    # A report uses the spec's own faults, so it would not be about this proof.
    is_reportable = is_proved and not list_unassumed_faults(proof)
    advice = [f"Run `{command}`, or pass -v for details."] if is_reportable else []
    return Summary(context, tuple(_explain_answer(proof, failure, found_count, advice, width)))


def _omit_unproved_liveness(table: Table) -> Table:
    """Leave out the properties that the summary leaves to `check`, although a brief check has filled some cells."""
    liveness = {claim.name for claim in table.protocol.properties if claim.kind in LIVENESS_KINDS}
    omitted = liveness - {cell.name for cell in table.cells if cell.mark is Mark.PROVED}
    return replace(table, cells=tuple(cell for cell in table.cells if cell.name not in omitted))


def _has_proof(proof: Proof, failure: ProofFailure | None) -> bool:
    """Return whether there is a proof attempt to describe. Safety can be proved although liveness is violated."""
    return failure is None or not failure.is_real or proof.proved


def _format_warnings(proof: Proof, failure: ProofFailure | None, warnings: Sequence[str], width: int) -> Iterator[str]:
    unused = warn_of_unused_timing(proof.original, proof.original.timing, proof.faults)
    return format_warnings([*map(str.strip, warnings), *unused], warn_of_unproved_exclusion(proof, failure), width)


def _explain_answer(
    proof: Proof, failure: ProofFailure | None, found_count: int, advice: Sequence[str], width: int
) -> Iterator[str]:
    """Yield why the proof has failed, the next steps and the verdict."""
    if failure is not None and failure.is_real:
        warnings = (*warn_of_durations(failure.trace), *warn_of_stale_message(failure.trace))
        yield from format_section("Warning", warnings, width)
    if proof.is_sufficient and not proof.proved and failure is None:
        yield from format_section("Next step", [OPTIONAL_SIZE_ADVICE, *advice], width)
    elif proof.open_step is not None and failure is None:
        yield from describe_open_step(proof.open_step, width)
        yield from format_section("Next step", OPEN_STEP_ADVICE, width)
    elif _has_proof(proof, failure):
        problems = _list_problems(proof, None if failure is not None and failure.is_real else failure)
        yield from format_section("Problem", problems, width)
        yield from format_section("Next step", [*_list_next_steps(proof, failure, found_count), *advice], width)
        if failure is not None and failure.suggestion is not None:
            yield from _describe_suggestion(proof.original, failure.suggestion, width)
        yield from describe_lease_templates(proof, width)
    else:
        refusals = (f"{size.description}: {size.refused}" for size in proof.sizes if size.refused)
        yield from format_section("Quorums", refusals, width)
        if failure is not None and failure.trace is not None:
            model = failure.trace.model
            yield from format_section("Next step", suggest_smaller_tick(model.protocol, model.faults), width)
    yield _state_verdict(proof, failure)


def _list_safety_claims(proof: Proof) -> Iterator[Claim]:
    """Yield the properties that are proved, with the sizes and the faults for which they are."""
    listed: set[str] = set()
    for part in (*filter(None, [proof.reduced]), *proof.parts):
        if proved := [size for size in part.sizes if size.proved]:
            general = [size for size in proved if size.size is None]  # It includes the fixed sizes.
            sizes = join_sizes([size.description for size in general or proved])
            notes = [] if proof.proved else [f"for {sizes}"]  # Otherwise the verdict has the sizes.
            notes += [f"without {format_fault_kinds(part.without)}"] if part.without else []
            names = [name for name in extract_claim_names(describe_proof_claims(part)) if name != FAILURE]
            names += [] if part.without else [FAILURE]
            names = [name for name in names if name not in listed]
            listed.update(names if general and part is proof.reduced else ())
            yield from (Claim(text, tuple(notes)) for text in state_safety(proof.original, names))


def describe_announcement(announcement: Announcement) -> str:
    """Say which properties have just been proved, and name those that have not."""
    proof, proved = announcement.proof, announcement.names
    sizes = join_sizes([size.description for size in proof.sizes if size.size in announcement.sizes])
    stated = list_claim_names(proof)
    if not (others := [name for name in stated if name not in proved]):
        return _describe_claims(proof, sizes)
    parts = [part for part in proof.restricted if not proved.isdisjoint(list_claim_names(part))]
    scope = sizes + _describe_exclusions(parts)
    return f"proved some of the safety properties for {scope}; still open: {list_property_names(others)}"


def describe_interim(proof: Proof, failure: ProofFailure | None, width: int = COLUMNS) -> Iterator[str]:
    """Describe what an unfinished proof has proved and what is open. The reasons appear only in the final result."""
    proved = list_proved_names(proof)

    def list_properties(*, is_proved: bool) -> Iterator[str]:
        names_by_scope: dict[str, list[str]] = {}
        for part in proof.parts:
            for name in extract_claim_names(describe_proof_claims(part)):
                if sizes := [size.description for size in part.sizes if (name in proved[size.size]) == is_proved]:
                    scope = join_sizes(sizes) + describe_restriction(part)
                    names_by_scope.setdefault(scope, []).append(name)
        return (
            f"for {scope}: {summarize_properties(proof.original, names)}" for scope, names in names_by_scope.items()
        )

    yield from format_section("Proved", list(list_properties(is_proved=True)) or ["nothing yet"], width)
    yield from format_section("Open", list_properties(is_proved=False), width)
    if proof.open_step is not None:
        yield from describe_open_step(proof.open_step, width)
    yield from format_section("Problem", (f"{limit[0].upper()}{limit[1:]}." for limit in proof.search_limits), width)
    if any(proved.values()):
        yield from format_briefly("Assumptions", list_assumptions(proof, failure), width)


def _list_settled(proof: Proof) -> list[str]:
    """Return the properties that are proved for all requested sizes, although others may not be."""
    parts = (*proof.parts, *filter(None, [proof.reduced]))
    complete = (part for part in parts if part.is_part_proved and len(part.sizes) >= len(proof.sizes))
    return [name for part in complete for name in extract_claim_names(describe_proof_claims(part))]


def _describe_in_full(proof: Proof) -> Iterator[str]:
    for part in proof.parts:
        yield f"Properties{describe_restriction(part)}:"
        yield from (f"  {line}" for line in describe_proof_claims(part))
        yield ""
        if readable := tuple(clause for clause in part.inferred if clause.role != LEARNED_ROLE):
            yield f"Inferred invariant{describe_restriction(part)}:\n"
            yield format_clauses(readable)
    for recovery in proof.recovery:
        claim = describe_goal(recovery.goal)
        yield f"Recovery schedules for {describe_sizes(proof.setting(recovery.size))} ({claim}):"
        for schedule in dict.fromkeys(steps for strategy in recovery.strategies for steps in strategy.schedules):
            yield f"  {', '.join(map(str, schedule)) or 'no steps'}"
        yield ""


def _list_size_rows(part: Proof) -> Iterator[list[str]]:
    for size in part.sizes:
        proved = sum(obligation.shown for obligation in size.answers)
        detail = f"{proved} of {count(len(size.answers), 'obligation')}" if size.answers else ""
        yield [f"  {size.description}{describe_restriction(part)}", "proved" if size.proved else "not proved", detail]


def _list_proved(proof: Proof) -> Iterator[str]:
    listed: Collection[str] = ()
    if proof.reduced is not None and len(proof.reduced.sizes) > sum(size.proved for size in proof.sizes):
        covered = {size.size for size in proof.reduced.sizes}
        sizes = join_sizes([size.description for size in proof.sizes if size.size in covered])
        yield from (f"{line} for {sizes}" for line in _list_proved(proof.reduced))
        listed = extract_claim_names(describe_proof_claims(proof.reduced))
    for part in proof.parts:
        if any(size.proved for size in part.sizes):
            names = [name for name in extract_claim_names(describe_proof_claims(part)) if name != FAILURE]
            names += [] if part.without else [FAILURE]
            names = [name for name in names if name not in listed]
            scope = (
                ""
                if part.is_part_proved
                else f" for {join_sizes([size.description for size in part.sizes if size.proved])}"
            )
            yield from (describe_property(proof.original, name) + describe_restriction(part) + scope for name in names)


def _describe_method(proof: Proof, seconds: float, verbose: bool) -> Iterator[str]:
    has_proved_size = any(size.proved for part in proof.parts for size in part.sizes)
    if proof.reduced is not None and not has_proved_size:
        yield from _describe_method(replace(proof.reduced, inferred=()), seconds, verbose)  # Its clauses are not shown.
    if has_proved_size:
        yield f"induction, with no bound on terms, steps or messages ({proof.solver}, {seconds:.1f} s)"
        learned = count_learned(proof.inferred)
        if inferred := sum(len(part.inferred) for part in proof.parts) - learned:
            yield f"the prover added {count(inferred, 'clause')} to make the invariant inductive" + (
                "" if verbose else " (see --verbose)"
            )
        if learned:
            yield f"the prover learned {count(learned, 'clause')} for single cluster sizes (--out saves them)"
        if proof.uses_membership_theorem:
            yield THEOREM_TEXT
        if any(has_order_entry(part.clauses) for part in (*proof.parts, *filter(None, [proof.reduced]))):
            yield RULE_TEXT
    if proof.counters is not None and (sets := proof.counters.rewriting.sets):
        names = " and ".join(counter.text for counter in sets)
        yield f"the prover showed that no sender is counted twice in {names}, and used sets of senders"
        if phased := [counter for counter in sets if counter.phase]:
            yield f"at other times, the properties hold whatever the value of {name_counters(phased)} is"
    if proof.counters is not None and (ignored := proof.counters.rewriting.ignored):
        yield f"the properties hold whatever the value of {name_counters(ignored)} is"


def _list_problems(proof: Proof, failure: ProofFailure | None) -> Iterator[str]:
    if failure is not None:
        yield from [failure.reason] if failure.gap is None else describe_gap(proof, failure.gap)
    settled = _list_settled(proof)
    for part in proof.parts:
        yield from describe_open_goals(part, settled)
        for reason in dict.fromkeys(size.refused for size in part.sizes if size.refused):
            yield f"{join_sizes([size.description for size in part.sizes if size.refused == reason])}: {reason}"
        if part.unproved or any(size.refused == NOT_FINISHED for size in part.sizes):
            yield from (f"{limit[0].upper()}{limit[1:]}." for limit in part.search_limits)


def _describe_row(protocol: Protocol, row: Row) -> str:
    parts = [count(size, kind.name) for size, kind in zip(row.sizes[0], protocol.kinds, strict=True)]
    parts += [f"{bound.variable} <= {bound.limit}" for bound in (*row.bounds, *list_inferred_bounds(protocol, row))]
    parts += [f"channel <= {row.channel}"] if row.channel else []
    if isinstance(row.founders, int):
        parts.append(count(row.founders, "founder"))
    elif row.founders is not None:
        parts.append(f"founders {' and '.join(str(index + 1) for index in sorted(row.founders))}")
    return ", ".join(dict.fromkeys(parts)) + (f", without {format_fault_kinds(row.without)}" if row.without else "")


def _describe_suggestion(protocol: Protocol, suggestion: Suggestion, width: int) -> Iterator[str]:
    checked = "; ".join(dict.fromkeys(_describe_row(protocol, row) for row in suggestion.checked_rows))
    evidence = (
        "The invariant below excludes the starting state in the chart. It is not proved, and may need more clauses. "
        f"It holds in every reachable state with {checked}, but can be false beyond that."
    )
    if not suggestion.covers_all_checks:
        evidence += " Some of the spec's checks did not finish in time."
    yield from format_section("Suggestion", [evidence], width)
    yield ""
    yield format_clauses(suggestion.clauses)


def _describe_missing_clause(proof: Proof, failure: ProofFailure | None, found_count: int) -> Iterator[str]:
    rerun = "and run the command again with --clauses FILE."
    file = f"the file with the {count(found_count, 'clause')} found so far" if found_count else "a file"
    if failure is None or failure.gap is None:
        yield (
            "The spec may have a bug that only larger bounds show, so try them with `oneleader check --within`. "
            "The prover also considers states that no run reaches, unless an `invariant` excludes them. "
            f"Write such clauses in {file}, {rerun}"
        )
    elif failure.suggestion is not None:
        yield f"Add the suggestion below to {file}, {rerun}"
    else:
        yield "Work out whether a run can reach the starting state in the chart."
        yield f"If not, write the reason as an `invariant` in {file}, {rerun}"
        if not proof.original.checks:
            yield "Add a `check` to the spec, because the prover suggests only clauses that it has model-checked."


def _list_ranged_counters(proof: Proof) -> list[VoteCounter]:
    sets = () if proof.counters is None else proof.counters.rewriting.sets
    return [item for item in sets if proof.original.kind(item.kind).variable(item.variable).type != NAT]


def _list_next_steps(proof: Proof, failure: ProofFailure | None, found_count: int) -> Iterator[str]:
    if failure is not None and failure.has_disjoint_quorums:
        yield "Change `quorum` so that any two quorums intersect, or exclude this case with `assume` or --nodes."
        return
    if has_only_fixed_sizes(proof):
        yield FIXED_SIZES_ADVICE
        yield "For any number, write further invariant clauses, and run the command again with --clauses FILE."
        return
    for part in proof.parts:
        if not part.is_part_proved and not part.is_searchable:
            yield "Rewrite the construct. In a sum of two variables, give one a small range, such as `int 1..2`."
            continue
        if _lacks_only_any_size(part):
            yield FIXED_SIZES_ADVICE
        if any(
            obligation.answer in UNDECIDED
            for size in part.sizes
            if size.size is not None
            for obligation in size.answers
        ):
            yield "Allow more time for each solver query with --time."
        yield from iter_rewriting_advice(part)
        if part.unproved or (found_count and any(size.refused == NOT_FINISHED for size in part.sizes)):
            yield from _describe_missing_clause(proof, failure, found_count)
        if list_failing_steps(part) and (failure is None or failure.gap is None):
            yield "To exclude a runtime error, state what the step relies on, such as a range or `armed(TIMER)`."
        is_lease = part.original.timed and lacks_invariant(part)
        if not part.is_part_proved and is_lease:
            yield from iter_clock_advice(part)
        if not part.is_part_proved and part.was_out_of_time and not proof.has_unused_time and not is_lease:
            yield "The search for an invariant ran out of time. Allow more with --search-time."
        if any(size.is_unsupported for size in part.sizes) and (ranged := _list_ranged_counters(proof)):
            yield f"Declare {name_counters(ranged)} as `nat`, because a large cluster would exceed any range."
        elif not part.is_part_proved and (obstacle := find_obstacle(part.original)):
            yield from () if part.unproved else [f"{obstacle[0].upper()}{obstacle[1:]}."]
        elif not part.is_part_proved and (line := _find_counted_majority(part.original)):
            yield f"If line {line} tests for a majority, collect the voters in a set and use `quorum(voters)`."
        if any(size.is_unsupported for size in part.sizes):
            yield "Leave out the unsupported sizes with --nodes, or use `oneleader check`."


def _lacks_only_any_size(part: Proof) -> bool:
    """Return whether the solver has proved the fixed sizes, and given up on an obligation for any number."""
    return len(part.sizes) > 1 and [(size.size, bool(size.answers)) for size in part.sizes if not size.proved] == [
        (None, True)
    ]


def _find_counted_majority(protocol: Protocol) -> int | None:
    """Return the line at which a handler or the leader condition compares a number with the number of processes."""
    code = protocol.handlers, protocol.procedures, protocol.leader and protocol.leader.condition
    for comparison in (node for node in walk_nodes(code) if isinstance(node, Compare)):
        if any(isinstance(node, Size) and isinstance(node.set, Everyone) for node in walk_nodes(comparison)):
            return comparison.span.line
    return None


def _state_verdict(proof: Proof, failure: ProofFailure | None) -> str:
    name = proof.original.name
    if failure is not None and failure.is_real:
        safety = f"; {describe_safety(proof)}" if proof.proved else ""
        return f"{name}: violated ({format_violation(failure.reason)}){safety}"
    # A size counts as proved only if every property is proved for it.
    open_sizes = {size.size for part in proof.parts for size in part.sizes if not size.proved}
    proved = join_sizes([size.description for size in proof.sizes if size.size not in open_sizes])
    unknown = join_sizes([size.description for size in proof.sizes if size.size in open_sizes])
    exclusive = _summarize_exclusivity(proof.guarantees)
    if proof.proved:
        return f"{name}: {describe_safety(proof)}"
    if proved and open_sizes == {None}:
        return "; ".join(filter(None, (f"{name}: {_describe_mixed_result(proof, proved, unknown)}", exclusive)))
    if failure is not None and failure.has_disjoint_quorums and not proved:
        return f"{name}: unknown, because two quorums do not intersect"
    partly = f" for {unknown} (proved for {proved})" if proved else ""
    only = f"; the safety properties are not proved, but {exclusive}" if exclusive else ""
    if proof.reduced is not None:
        only = "; only some safety properties are proved"
        only += f", and {exclusive}" if exclusive else ""
    return f"{name}: unknown{partly}{only}"


def _describe_mixed_result(proof: Proof, fixed: str, general: str) -> str:
    """Start with the proof only if the fixed sizes are all that the command requires."""
    settled = list_proved_names(proof)[None]
    others = [name for name in list_claim_names(proof) if name not in settled]
    names = f" ({list_property_names(others)})" if settled else ""
    if proof.is_sufficient:
        return f"{_describe_claims(proof, fixed)}; other sizes are unknown{names}"
    return f"unknown for {general}{names}, but {_describe_claims(proof, fixed)}"


def _summarize_exclusivity(results: Sequence[GuaranteeResult]) -> str:
    for result in results:
        if result.guarantee is Guarantee.EXCLUSIVE and not result.unmet:
            nodes = f"up to {result.largest} generated nodes" if result.largest else "generated nodes"
            return f"{nodes} have one leader at a time under the conditions above"
    return ""


def describe_safety(proof: Proof) -> str:
    """Say what a complete proof shows. It need not make the spec safe, because it may omit a property or faults."""
    # It includes the fixed sizes.
    general = [size.description for size in (proof.wider or proof).sizes if size.size is None]
    return _describe_claims(proof, join_sizes(general or [size.description for size in proof.sizes]))


def _describe_claims(proof: Proof, sizes: str) -> str:
    if set(list_claim_names(proof)) <= {FAILURE}:
        return f"proved free of runtime errors for {sizes} (the spec has no safety property)"
    return f"proved the safety properties for {sizes}{_describe_exclusions(proof.restricted)}"


def _describe_exclusions(parts: Sequence[Proof]) -> str:
    excluded = format_fault_kinds(frozenset(kind for part in parts for kind in part.without))
    return f" (some of them without {excluded})" if excluded else ""
