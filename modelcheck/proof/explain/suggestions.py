"""Suggest the clauses that a failed proof lacks.

A counterexample to induction has many accidental features, so most clauses that exclude it are irrelevant. A suggestion
is therefore a minimal set of clauses that excludes every counterexample to the same obligation in a small world.
Sampled states let many false clauses pass, so the set is model-checked, and a run that refutes it becomes a sample.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.budgets import SUGGESTION_CHECK_SECONDS
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.explain.counterexamples import InvariantGap, ProofFailure, Suggestion, explore_checks
from oneleader.modelcheck.proof.invariants.common.any_quorums import abstract_quorums
from oneleader.modelcheck.proof.invariants.common.atom import make_sample
from oneleader.modelcheck.proof.invariants.common.backward_search import MAX_CLAUSES_PER_CTI, minimize_core
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE, InvariantPart
from oneleader.modelcheck.proof.invariants.common.pair_tokens import make_token_bound, reduce_pair_token
from oneleader.modelcheck.proof.invariants.common.queries import Goal, WorldQueries
from oneleader.modelcheck.proof.invariants.common.search import SAMPLED_SIZES, SourceFactory
from oneleader.modelcheck.proof.invariants.common.small_state import quantify_over_self
from oneleader.modelcheck.proof.invariants.common.small_world import SmallWorld
from oneleader.modelcheck.proof.invariants.printing.declarations import declare_part
from oneleader.modelcheck.proof.invariants.relational.frame_clauses import FrameClauses
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.invariants.templates.template_clauses import TemplateClauses
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.search.searches import make_search_settings
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration, append_clauses
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import list_state_properties, list_step_goals
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import expand_size, find_singleton_kinds, resolve_assumptions
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, Row

MAX_LITERALS = 6
"""A single obligation can afford longer clauses than the search for a whole invariant."""


def suggest_clauses(failure: ProofFailure, options: ProofOptions, run: RunContext) -> Suggestion | None:
    """Return model-checked clauses that exclude a counterexample to induction, or None if none are found in time."""
    gap, trace = failure.gap, failure.trace
    if gap is None or trace is None or not gap.part.original.checks or not gap.part.is_searchable:
        return None
    if options.search and gap.part.original.timed:  # The search has tried more, and `lease_advice` has templates.
        return None
    run.report(f"looking for the clauses that {gap.broken} needs")
    # The proof may assume a weaker network, on which other clauses about messages are true.
    network = resolve_assumptions(gap.part.original, options.network, options.faults).network
    gap = replace(gap, part=replace(gap.part, network=network))
    run = run.until(options.search_deadline + options.overtime_seconds)
    for create_source in _iter_sources(gap.part):
        with suppress(OutOfTimeError, UnprovableError):
            if suggestion := _suggest_from(create_source, gap, trace, run):
                return suggestion
    return None


def _iter_sources(proof: Proof) -> Iterator[SourceFactory]:
    if proof.network.is_growing_set and not proof.original.timed:
        yield partial(FrameClauses, max_literals=MAX_LITERALS)
    for has_long_clauses in (False, True):
        yield partial(TemplateClauses, has_long_clauses=has_long_clauses, tolerates_loss=False)


def _suggest_from(create_source: SourceFactory, gap: InvariantGap, trace: Trace, run: RunContext) -> Suggestion | None:
    """Propose clauses from one source until the spec's checks no longer refute them."""
    run.check()
    candidates = _Candidates(create_source, gap, run)
    start = make_sample(trace.model, trace.start).scope
    while True:
        declarations = candidates.propose()
        clauses = tuple(declarations.values())
        if all(evaluate(clause.expression, start) for clause in clauses):
            return None
        run.report(f"model-checking {', '.join(clause.name for clause in clauses)}")
        result = check_clauses(gap.part, clauses, run)
        if not isinstance(result, ProofFailure):
            return result
        refuted = [part for part, clause in declarations.items() if clause.name in result.violated]
        candidates.reject(refuted or list(declarations), result.trace)


def check_clauses(
    proof: Proof, clauses: tuple[ClauseDeclaration, ...], run: RunContext
) -> Suggestion | ProofFailure | None:
    """Run the spec's checks on `clauses`, and return a suggestion or a violation, or None if no check finishes.

    Clauses about messages disable reductions. If that keeps every check from finishing, smaller bounds are tried.
    Many clauses hold only for small quorums, so the first check is also run at the largest size of the proof.
    """
    from oneleader.modelcheck.search.models import DEFAULT_CHANNEL

    extended = replace(proof, original=append_clauses(proof.original, clauses))
    names = frozenset(clause.name for clause in clauses)
    has_own_faults = proof.faults == proof.original.faults
    # The rows are reported, so they must state the bounds and faults that `explore_checks` really uses.
    rows = [
        replace(
            row,
            sizes=(sizes,),
            channel=None if proof.network.is_growing_set else row.channel or DEFAULT_CHANNEL,
            without=row.without if has_own_faults else frozenset(),
        )
        for check in proof.original.checks
        for row in check.rows
        for sizes in row.sizes
    ]
    size = max((size.size or SAMPLED_SIZES[-1] for size in proof.sizes), default=1)
    largest = replace(rows[0], sizes=(tuple(count or size for count in expand_size(proof.original, size)),))
    finished: list[Row] = []

    def explore(row: Row) -> ProofFailure | None:
        def record(verdict: Verdict) -> None:
            if not verdict.skipped and {exploration.answer for exploration in verdict.explorations} == {Answer.HOLDS}:
                finished.append(row)

        return explore_checks(extended, SUGGESTION_CHECK_SECONDS, run, [Check("suggestion", (row,))], record, names)

    with suppress(OutOfTimeError):
        violation = next(filter(None, map(explore, rows)), None)
        if violation is None and not finished:
            violation = next(filter(None, map(explore, _shrink_row(rows[0]))), None)
        if violation is None and max(largest.sizes[0]) > max(max(row.sizes[0]) for row in rows):
            violation = explore(largest)
        if violation is not None:
            return violation
    return Suggestion(clauses, tuple(finished), set(rows) <= set(finished)) if finished else None


def _shrink_row(row: Row) -> list[Row]:
    """Return a row with at most two processes of each kind, and one with each bound at most 1."""
    fewer = replace(row, sizes=(tuple(min(size, 2) for size in row.sizes[0]),), founders=None)
    lower = replace(row, bounds=tuple(replace(bound, limit=min(bound.limit, 1)) for bound in row.bounds))
    return [smaller for smaller in (fewer, lower) if smaller != row]


class _Candidates:
    """The clauses of one source that might close a gap. Creating it samples states, and may raise UnprovableError."""

    def __init__(self, create_source: SourceFactory, gap: InvariantGap, run: RunContext) -> None:
        self._proof = proof = gap.part
        settings = make_search_settings(proof.protocol, proof.assumptions)
        singletons = find_singleton_kinds(proof.protocol)
        original = settings[FIRST_SIZE].protocol
        reduced = reduce_pair_token(original)
        if reduced is not None:
            settings = {size: replace(setting, protocol=reduced) for size, setting in settings.items()}
        size = min(gap.size, max(settings))
        self._source = source = create_source(settings, singletons, reduced is None, run)
        world = SmallWorld(abstract_quorums(settings[size], singletons), source.list_numbers(size), run)
        self._queries = WorldQueries(world, source)
        claims = {claim.name: claim for claim in list_state_properties(world.setting)}
        self._invariant: list[InvariantPart] = [
            name if claim.expression is None else Lemma(quantify_over_self(claim.expression, claim.about), name, "")
            for name, claim in claims.items()
            if name in proof.clauses
        ]
        self._parts: list[InvariantPart] = [*source.lemmas, *([make_token_bound(original, reduced)] if reduced else [])]
        self._rejected: set[InvariantPart] = set()
        goals = {*claims, *(claim.name for claim in list_step_goals(world.setting)), FAILURE}
        aim = gap.broken if gap.step and gap.broken in claims else Goal(gap.broken)
        violations = self._queries.iter_violations(aim) if gap.broken in goals else ()
        self._violation = next((literals for _, step, literals in violations if step == gap.step), None)

    def propose(self) -> dict[InvariantPart, ClauseDeclaration]:
        """Return a minimal set of clauses that close the gap. It is empty if there is no such set."""
        protocol = self._proof.protocol
        declarations: dict[InvariantPart, ClauseDeclaration] = {}
        for part in self._find_sufficient_parts():
            assert not isinstance(part, str)
            taken = [clause.name for clause in declarations.values()]
            declarations[part] = declare_part(protocol, taken, part, self._proof.without)
            try:
                append_clauses(protocol, (declarations[part],))
            except SpecError:  # The language cannot express every clause about the parts of a record.
                self.reject([part], None)
                return self.propose()
        return declarations

    def reject(self, parts: list[InvariantPart], refutation: Trace | None) -> None:
        """Never propose `parts` again, nor any clause that is false at the end of `refutation`."""
        self._rejected.update(parts)
        if refutation is not None:
            self._source.add_sample(make_sample(refutation.model, refutation.states[-1]))
        remaining = (part for part in self._parts if part not in self._rejected)
        self._parts = [part for part in remaining if isinstance(part, Lemma) or self._source.holds(part)]

    def _find_sufficient_parts(self) -> list[InvariantPart]:
        """Exclude one counterexample after another, with clauses of the lowest rank that suffices."""
        queries, source, violation = self._queries, self._source, self._violation
        if violation is None:
            return []
        for rank in source.ranks:
            while True:
                parts = sorted((part for part in self._parts if source.weigh(part)[0] <= rank), key=source.weigh)
                if (core := queries.core(violation, [*self._invariant, *parts])) is not None:
                    minimal = minimize_core(queries, violation, self._invariant, parts, core)
                    return [part for part in parts if part in minimal]
                excluding = source.find_excluding_clauses(queries.before, queries.world.model(), rank)
                new = [part for part in excluding if part not in self._rejected and part not in self._parts]
                if not new:
                    break
                self._parts += sorted(new, key=source.weigh)[:MAX_CLAUSES_PER_CTI]
        return []
