"""Define the result of a proof attempt."""

from collections import Counter
from dataclasses import replace
from enum import Enum, auto

from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof
from oneleader.modelcheck.proof.trusted.rewrites.counter_sets import Rewriting
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import VoteCounter
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import GuaranteeResult
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM
from oneleader.modelcheck.proof.trusted.runtime_models.spec_queries import changes_members
from oneleader.modelcheck.proof.trusted.scope import Assumptions, expand_size, make_proof_setting
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProof
from oneleader.modelcheck.proof.trusted.statements import describe_claims_under, extract_claim_names
from oneleader.modelcheck.semantics.properties import property_names
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, FaultKind, Network, Protocol


class RecoveryGap(Enum):
    """Why a recovery goal may be missing from a proof whose safety properties are proved."""

    UNSUPPORTED = auto()
    OUT_OF_TIME = auto()
    NO_SCHEDULE = auto()


@immutable
class CounterProof:
    """Why the proof of a spec whose vote counters were rewritten holds for the original on `network`.

    `lemma` proves that no sender is counted twice. It is None if no counter has become a set.
    """

    rewriting: Rewriting
    network: Network
    lemma: Proof | None


@immutable
class OpenStep:
    """A step that the search for clauses about data could not show to preserve the property `goal`.

    Attributes:
        size: The number of processes.
        settled: The properties that are inductive with the clauses that it has found.
        lines: The state before the step, and then the step.
    """

    size: int
    goal: str
    settled: tuple[str, ...]
    lines: tuple[str, ...]


@immutable
class Proof:
    """The result of a proof attempt, successful or not.

    `protocol` is the spec with the invariant appended, and `clauses` names the properties that form the invariant.

    A proof covers the properties that exclude exactly the faults in `without`, and assumes that those faults do not
    occur. If `without` is empty, it covers the properties stated under all `faults`, and `restricted` holds the
    proofs of the other groups.
    """

    original: Protocol
    protocol: Protocol
    clauses: tuple[str, ...]
    inferred: tuple[ClauseDeclaration, ...]
    sizes: tuple[SizeProof, ...]
    solver: str
    network: Network
    faults: tuple[Fault, ...]
    unproved: tuple[str, ...]
    without: frozenset[FaultKind] = frozenset()
    restricted: tuple[Proof, ...] = ()
    was_out_of_time: bool = False
    has_unused_time: bool = False
    """Whether the search that was out of time had only a share of the time limit."""
    was_interrupted: bool = False
    search_limits: tuple[str, ...] = ()
    """A description of each limit that kept a search from considering the whole spec."""
    open_step: OpenStep | None = None
    is_any_optional: bool = False
    """Whether the command succeeds without a proof for any number of processes."""
    is_searchable: bool = True
    """False if the spec has a construct that rules out every search for an invariant."""
    recovery: tuple[RecoveryProof, ...] = ()
    recovery_gap: RecoveryGap | None = None
    guarantees: tuple[GuaranteeResult, ...] = ()
    """The guarantees that the runtime could add to the spec. They do not depend on the invariant."""
    counters: CounterProof | None = None
    """Set if `protocol` extends a rewritten form of the original. `network` is then only that of the obligations."""
    reduced: Proof | None = None
    """If this proof has failed, one for the spec without the properties that may be to blame.

    It lists only the sizes that it proves.
    """
    wider: Proof | None = None
    """A proof with the same invariant for any number of the singleton types too. Certificates omit it."""

    @property
    def claimed_network(self) -> Network:
        """The network on which the properties of the original spec are proved."""
        return self.network if self.counters is None else self.counters.network

    @property
    def ignored_counters(self) -> tuple[VoteCounter, ...]:
        """The counters whose tests are assumed to have any outcome."""
        return () if self.counters is None else self.counters.rewriting.approximated

    @property
    def uses_membership_theorem(self) -> bool:
        """Whether `one_leader_per_token` follows from the model of membership change, and not from the invariant."""
        return MEMBERSHIP_THEOREM in self.clauses

    @property
    def is_certifiable(self) -> bool:
        """Whether a size is proved, or a guarantee for changing members, whose own invariant the search cannot find.

        Any other spec gets no certificate without a size, so that a script cannot take it for proved.
        """
        is_any_size_proved = any(size.proved for part in self.parts for size in part.sizes)
        has_guarantee = any(not result.unmet for result in self.guarantees)
        return is_any_size_proved or (has_guarantee and changes_members(self.original))

    @property
    def parts(self) -> tuple[Proof, ...]:
        return (self, *self.restricted)

    @property
    def is_part_proved(self) -> bool:
        """Whether the properties of this part are proved for all sizes."""
        return bool(self.sizes) and all(size.proved for size in self.sizes)

    @property
    def proved(self) -> bool:
        """Whether the properties of all parts are proved for all sizes."""
        return all(part.is_part_proved for part in self.parts)

    @property
    def is_sufficient(self) -> bool:
        """Whether the properties of all parts are proved for all sizes that are required."""
        required = self.required_sizes
        return bool(required) and all(required <= part.proved_sizes for part in self.parts)

    @property
    def required_sizes(self) -> frozenset[int | None]:
        return frozenset(size.size for size in self.sizes if size.size or not self.is_any_optional)

    @property
    def proved_sizes(self) -> frozenset[int | None]:
        return frozenset(size.size for size in self.sizes if size.proved)

    @property
    def not_decided(self) -> list[str]:
        """The properties of the spec that are not proved for every required size."""
        required = self.required_sizes
        proved = {
            name
            for part in (*self.parts, *filter(None, [self.reduced]))
            if required and required <= part.proved_sizes
            for name in extract_claim_names(describe_proof_claims(part))
        }
        claimed = required | self.proved_sizes
        counts = Counter(recovery.goal for recovery in self.recovery if recovery.size in claimed)
        proved |= {goal for goal, count in counts.items() if count == len(claimed)}
        return [name for name in property_names(self.original) if name not in proved]

    @property
    def assumptions(self) -> Assumptions:
        return Assumptions(self.network, self.faults, self.without)

    def attribute_to(self, original: Protocol) -> Proof:
        """Return the proof as one of the spec to which the user's clauses were appended."""
        restricted = tuple(replace(part, original=original) for part in self.restricted)
        return replace(self, original=original, restricted=restricted)

    def setting(self, size: int | None) -> Setting:
        return make_proof_setting(self.protocol, expand_size(self.protocol, size), self.assumptions)


def describe_proof_claims(proof: Proof) -> tuple[str, ...]:
    """Return `name: definition` for each property that this part of a proof covers."""
    return describe_claims_under(proof.original, proof.assumptions)
