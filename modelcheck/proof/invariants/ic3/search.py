"""Find lemmas for the open properties of a spec, one size after another. Each size starts from those of the last."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import ProposedInvariant
from oneleader.modelcheck.proof.invariants.ic3 import goals
from oneleader.modelcheck.proof.invariants.ic3.atoms import Lemma, iter_extensions
from oneleader.modelcheck.proof.invariants.ic3.domains import Domains, Precision
from oneleader.modelcheck.proof.invariants.ic3.frames import Frames
from oneleader.modelcheck.proof.invariants.ic3.gates import Gates
from oneleader.modelcheck.proof.invariants.ic3.goals import Anchors, Violation
from oneleader.modelcheck.proof.invariants.ic3.proposal import propose_invariant
from oneleader.modelcheck.proof.invariants.ic3.replay import replay_path
from oneleader.modelcheck.proof.invariants.ic3.supports import Supports
from oneleader.modelcheck.proof.invariants.ic3.system import System
from oneleader.modelcheck.proof.invariants.ic3.vocabulary import Cube, Vocabulary
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import Trace

MAX_FACT_INSTANCES = 3000
"""A proved clause with more instances would slow the search down more than learning its consequences does."""
HEAD_START_QUERIES = 10_000
"""The number of queries after which the next choice of anchors begins to take turns with the earlier ones."""
MAX_QUERIES = 200_000
"""The number of queries after which the search gives up on one case of a property."""


class AbstractViolationError(Exception):
    """The abstraction violates the property `name`. That says nothing about the spec unless a real `trace` is given."""

    def __init__(self, name: str, trace: Trace | None = None) -> None:
        super().__init__(name)
        self.name, self.trace = name, trace


class NoProgressError(Exception):
    """The search has given up on the property that is the argument."""


class _Solution(NamedTuple):
    anchors: Anchors
    lemmas: Sequence[Lemma]


class LemmaSearch:
    """The search for one spec. With `counts_copies`, it relies on a network that does not duplicate messages."""

    def __init__(self, *, counts_copies: bool) -> None:
        self._counts_copies = counts_copies
        self._precision = Precision.ORDER
        self._solutions: dict[tuple[str, int], _Solution] = {}

    def find_invariant(
        self, setting: Setting, names: Collection[str], known: Collection[str], model: Model, run: RunContext
    ) -> ProposedInvariant:
        """Return clauses that hold trivially for all sizes but that of `setting`.

        Args:
            setting: The spec and the size.
            names: The properties to prove.
            known: The properties that are inductive, and so may be assumed.
            model: The model in which to replay a violation.
            run: The run that limits the search.

        Raises:
            AbstractViolationError: No choice of anchors proves some property.
            NoProgressError: The search has given up.
            UnprovableError: The abstraction does not support the spec.
            OutOfTimeError: The deadline has passed.
        """
        sizes = dict(zip(setting.kinds, model.sizes, strict=True))
        while True:
            domains = Domains(setting.protocol, sizes, self._precision)
            system = System(domains, setting.faults, Gates(run), counts_copies=self._counts_copies)
            try:
                return self._search(Vocabulary(system), setting, names, dict(_iter_facts(system, known)), model)
            except AbstractViolationError as violation:
                if violation.trace is not None or domains.next_precision is None:
                    raise
                self._precision = domains.next_precision

    def _search(
        self, vocabulary: Vocabulary, setting: Setting, names: Collection[str], facts: Mapping[str, int], model: Model
    ) -> ProposedInvariant:
        protocol = setting.protocol
        lemmas: list[Cube] = []
        excluded: list[tuple[Violation, int]] = []
        for claim in (claim for claim in goals.list_claims(protocol) if claim.name in names):
            for index, violation in enumerate(goals.list_violations(protocol, claim)):
                key = f"{claim.about}.{claim.name}", index
                anchors, bad, found = _exclude(vocabulary, violation, facts, lemmas, self._solutions.get(key), model)
                if found:
                    found = Supports(vocabulary, facts, (*lemmas, *found)).list_needed(bad, (*facts, *lemmas))
                self._solutions[key] = _Solution(anchors, list(map(vocabulary.describe, found)))
                lemmas += found
                excluded.append((violation, bad))
        return propose_invariant(vocabulary, setting, facts, lemmas, excluded)


def _iter_facts(system: System, known: Collection[str]) -> Iterator[tuple[str, int]]:
    for claim in goals.list_claims(system.protocol):
        with suppress(UnprovableError):
            if claim.name in known and goals.count_instances(system, claim.expression) <= MAX_FACT_INSTANCES:
                yield claim.name, goals.encode_hypothesis(system, claim)


def _list_seeds(
    vocabulary: Vocabulary, facts: Mapping[str, int], proved: Sequence[Cube], lemmas: Sequence[Lemma]
) -> list[Cube]:
    """Return the lemmas of the last size, and extensions of those that are no longer inductive."""
    cubes = list(filter(None, map(vocabulary.translate, lemmas)))
    broken = Supports(vocabulary, facts, (*proved, *cubes)).list_not_inductive(cubes)
    processes = vocabulary.system.domains.processes
    extended = (longer for cube in broken for longer in iter_extensions(vocabulary.describe(cube), processes))
    return [*cubes, *filter(None, map(vocabulary.translate, extended))]


def _exclude(
    vocabulary: Vocabulary,
    violation: Violation,
    facts: Mapping[str, int],
    proved: Sequence[Cube],
    earlier: _Solution | None,
    model: Model,
) -> tuple[Anchors, int, list[Cube]]:
    """Return anchors, the literal of a violation with them, and lemmas that exclude it. The choices take turns."""
    system, name = vocabulary.system, violation.claim.name
    waiting = goals.list_anchorings(violation, system.domains)
    waiting.sort(key=lambda anchors: earlier is None or anchors != earlier.anchors)
    seeds = _list_seeds(vocabulary, facts, proved, earlier.lemmas) if earlier else []
    head_start = MAX_QUERIES if earlier else HEAD_START_QUERIES
    running: dict[Frames, tuple[Anchors, int, Iterator[None]]] = {}
    while running or waiting:
        if waiting and all(item.query_count > head_start for item in running):
            bad = goals.encode_violation(system, violation, waiting[0])
            frames = Frames(vocabulary, list(facts.values()), proved, bad)
            running[frames] = waiting.pop(0), bad, frames.search(seeds)
        # Each choice gets a quarter of the effort of the one before it.
        _, frames = min(enumerate(running), key=lambda entry: entry[1].query_count * 4 ** entry[0])
        anchors, bad, steps = running[frames]
        next(steps, None)
        if frames.invariant is not None:
            return anchors, bad, frames.invariant
        if frames.path is not None:
            if real := replay_path(system, frames.path, model):
                raise AbstractViolationError(name, real)
            del running[frames]
        if sum(item.query_count for item in running) > MAX_QUERIES:
            raise NoProgressError(name)
    raise AbstractViolationError(name)
