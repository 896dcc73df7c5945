"""Hold the proof obligations of one size, and the solver's answers to them."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import field, replace
from functools import cached_property

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.trusted.encode.constant_quorums import find_model_with_disjoint_quorums
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    Obligation,
    ObligationFile,
    Uses,
    build_invariant,
    build_obligations,
    render_obligation,
)
from oneleader.modelcheck.proof.trusted.encode.outlines import Outliner
from oneleader.modelcheck.proof.trusted.encode.quorums import build_quorum_obligations
from oneleader.modelcheck.proof.trusted.encode.satisfiable import reject_vacuous
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.rule import build_sorted_obligations
from oneleader.modelcheck.proof.trusted.encode.symmetry import fix_actors
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import (
    MEMBERSHIP_THEOREM,
    apply_theorem,
    build_theorem_files,
)
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, open_z3_pool, strip_push_pop, z3_answers
from oneleader.modelcheck.search.models import describe_given_constants
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT, find_disjoint_quorums
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Apply, MessageQuantification, PropertyKind, Protocol
from oneleader.spec.traversal import walk_nodes, walk_with_callees


@immutable
class ObligationResult:
    """The solver's answer for each goal of an obligation. `unsat` means that the goal is proved."""

    file: ObligationFile
    answers: tuple[str, ...]
    seconds: float

    @property
    def shown(self) -> bool:
        return not self.open

    @property
    def answer(self) -> str:
        """The combined answer: `unsat` if all goals are proved, and `sat` if some goal is false."""
        return combine_answers(self.answers)

    @property
    def open(self) -> tuple[str, ...]:
        """The goals that are not proved."""
        return tuple(goal for goal, answer in zip(self.file.goals, self.answers, strict=True) if answer != UNSAT)

    def iter_answers(self) -> Iterator[tuple[str, str]]:
        """Yield each goal with its answer."""
        return zip(self.file.goals, self.answers, strict=True)


def combine_answers(answers: Collection[str]) -> str:
    """Combine answers: `sat` takes precedence, and the result is `unsat` only if all answers are."""
    others = sorted((answer for answer in answers if answer != UNSAT), key=lambda answer: (answer != "sat", answer))
    return others[0] if others else UNSAT


@immutable
class SizeProof:
    """The result for one size.

    `refused` is the reason why no proof was attempted, if any. `uses` holds the sufficient hypotheses by obligation and
    goal.
    """

    size: int | None
    description: str
    answers: tuple[ObligationResult, ...]
    refused: str = ""
    uses: Mapping[str, Uses] = field(default_factory=dict)
    is_unsupported: bool = False
    """Whether the size was refused because the encoding does not support the spec."""
    suspects: Mapping[tuple[str, str], str] = field(default_factory=dict)
    """For some undecided obligations and goals, the clause whose instances have kept producing new terms."""

    @property
    def proved(self) -> bool:
        return not self.refused and bool(self.answers) and all(result.shown for result in self.answers)


def build_size_obligations(setting: Setting, clauses: tuple[str, ...]) -> tuple[Obligation, ...]:
    """Build the obligations of one size, except those about quorums. Raises UnprovableError."""
    return build_proof_obligations(replace(setting, quantified=True), clauses)


def build_proof_obligations(setting: Setting, clauses: tuple[str, ...]) -> tuple[Obligation, ...]:
    """Build the same with the setting's own form of quantifiers, under the rule that an entry in `clauses` selects."""
    invariant = build_invariant(setting, clauses)
    if MEMBERSHIP_THEOREM in clauses:
        if has_order_entry(clauses):
            raise UnprovableError("sorted runs together with the theorem about membership change")
        return tuple(apply_theorem(setting, build_obligations(setting, invariant)))
    if has_order_entry(clauses):
        obligations = build_sorted_obligations(setting, invariant, clauses)
    else:
        obligations = build_obligations(setting, invariant)
    return tuple(fix_actors(setting, obligations)) if setting.fixes_actor else obligations


def render_obligation_files(
    setting: Setting, clauses: tuple[str, ...], uses: Mapping[str, Uses]
) -> tuple[ObligationFile, ...]:
    """Render every obligation of one size as SMT-LIB. Raises UnprovableError."""
    return SizeProblem(None, setting, clauses).files(uses)


@immutable
class SizeProblem:
    """The obligations of one size, with caches for their SMT-LIB text.

    `earlier` is a complete proof of this size for a subset of the clauses, if there is one. `proved_alone` holds the
    obligation, the goal and the hypotheses of each query that was proved as a script of its own.
    """

    size: int | None
    setting: Setting
    clauses: tuple[str, ...]
    earlier: SizeProof | None = None
    cache: dict[object, str] = field(default_factory=dict)
    spelled_cache: dict[object, str] = field(default_factory=dict)
    proved_alone: set[tuple[str, str, tuple[str, ...]]] = field(default_factory=set)

    @property
    def proved_earlier(self) -> Mapping[str, Uses]:
        """The goals that `earlier` proves, with their hypotheses."""
        return {} if self.earlier is None else self.earlier.uses

    @cached_property
    def quorums(self) -> tuple[ObligationFile, ...]:
        """The obligations that do not depend on the invariant."""
        files = (ObligationFile(*parts, (QUORUMS_INTERSECT,)) for parts in build_quorum_obligations(self.setting))
        return (*files, *(build_theorem_files() if MEMBERSHIP_THEOREM in self.clauses else ()))

    @cached_property
    def obligations(self) -> tuple[Obligation, ...]:
        return build_size_obligations(self.setting, self.clauses)

    def text(self, one: Obligation, uses: Uses, only: Collection[str] | None = None, cores: bool = False) -> str:
        return render_obligation(self.setting, one, uses, self.cache, only, cores)

    @cached_property
    def spelled(self) -> dict[str, Obligation]:
        """The obligations with small quantifiers expanded, which makes counterexamples easier to find."""
        if self.setting.any_number:
            return {obligation.name: obligation for obligation in self.obligations}
        return {obligation.name: obligation for obligation in build_proof_obligations(self.setting, self.clauses)}

    @property
    def has_many_messages(self) -> bool:
        """Whether the size is fixed and there are too many possible messages to enumerate."""
        return self.setting.carries_sets and not self.setting.any_number

    @cached_property
    def has_quorums_of_messages(self) -> bool:
        """Whether a clause tests a quorum for every message of a type. It has too many instances to try them all."""
        protocol = self.setting.protocol
        clauses = tuple(claim for claim in protocol.properties if claim.name in self.clauses)
        bodies = tuple(node.body for node in walk_nodes(clauses) if isinstance(node, MessageQuantification))
        called = (node.definition for node in walk_with_callees(protocol, bodies) if isinstance(node, Apply))
        return any(name.partition(":")[0] == QUORUM for name in called)

    def text_alone(self, name: str, goal: str) -> str:
        """Render one goal with all hypotheses as a standalone script."""
        return strip_push_pop(
            render_obligation(self.setting, self.spelled[name], {}, self.spelled_cache, [goal], cores=True)
        )

    def file(self, one: Obligation, uses: Uses) -> ObligationFile:
        goals = tuple(goal.name for goal in one.goals)
        return ObligationFile(one.name, one.title, self.text(one, uses), goals, self._outliner.outline(one))

    @cached_property
    def _outliner(self) -> Outliner:
        quantified = replace(self.setting, quantified=True)
        return Outliner(quantified, encode_steps(quantified, base_view(quantified)))

    def files(self, uses: Mapping[str, Uses]) -> tuple[ObligationFile, ...]:
        return (
            *self.quorums,
            *(self.file(obligation, uses.get(obligation.name, {})) for obligation in self.obligations),
        )

    def refusal(self) -> str:
        """Return the reason why this size cannot be proved, or an empty string."""
        try:
            reject_vacuous(self.setting)
            if apart := describe_disjoint_quorums(self.setting):
                return apart
            _ = self.quorums, self.obligations
        except UnprovableError as problem:
            return describe_unsupported(problem, self.setting.protocol)
        return ""


def describe_disjoint_quorums(setting: Setting) -> str:
    """Describe two disjoint quorums at a fixed size, or return an empty string."""
    model = None if setting.any_number else find_model_with_disjoint_quorums(setting)
    if model is None or (disjoint := find_disjoint_quorums(model)) is None:
        return ""
    kind, first, second = disjoint
    names = [", ".join(f"{kind}{number + 1}" for number in sorted(quorum)) for quorum in (first, second)]
    constants = describe_given_constants(model, setting.kinds[kind]) if setting.constant_quorum else ""
    return f"two quorums do not intersect{constants}: {{{names[0]}}} and {{{names[1]}}}"


def is_hopeless(setting: Setting, clauses: tuple[str, ...], seconds: float, run: RunContext) -> bool:
    """Return whether no invariant could help, because the size is unsupported or the quorum assumptions are false."""
    problem = SizeProblem(None, setting, clauses)
    if problem.refusal():
        return True
    files = problem.quorums if setting.any_number else ()
    with open_z3_pool(run) as pool:
        return any(answer == "sat" for file in files for answer, _ in pool.call(z3_answers, file.text, seconds))


def describe_unsupported(problem: UnprovableError, protocol: Protocol) -> str:
    place = f" (line {problem.span.line})" if problem.span.line else ""
    for claim in protocol.properties:
        # A clause may have been appended to the spec, so its line number need not be that of any file.
        span = claim.expression.span
        if claim.kind is PropertyKind.INVARIANT and 0 < span.line <= problem.span.line <= span.end_line:
            place = f" (invariant {claim.name})"
    return f"not covered: {problem.reason}{place}"
