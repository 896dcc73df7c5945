"""Turn the lemmas of one size into `invariant` declarations, with hints for the checker."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import count

from oneleader.modelcheck.proof.invariants.common.inferred_clauses import LEARNED_ROLE, ProposedInvariant
from oneleader.modelcheck.proof.invariants.ic3.clauses import find_unused_prefix, name_processes, write_lemma
from oneleader.modelcheck.proof.invariants.ic3.goals import Violation
from oneleader.modelcheck.proof.invariants.ic3.supports import Hypothesis, Supports
from oneleader.modelcheck.proof.invariants.ic3.system import System
from oneleader.modelcheck.proof.invariants.ic3.vocabulary import Cube, Vocabulary
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT, list_well_formedness_claims
from oneleader.modelcheck.proof.trusted.encode.instance_hints import format_instance_hint
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.semantics.properties import FAILURE, LEADER_HOLDS_QUORUM
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.lowering.indexed_timers import restore_indexed_timers

MAX_QUANTIFIED_PROCESSES = 2
"""The solver gets only the necessary instances of a lemma about more processes."""


def propose_invariant(
    vocabulary: Vocabulary,
    setting: Setting,
    facts: Mapping[str, int],
    lemmas: Sequence[Cube],
    excluded: Sequence[tuple[Violation, int]],
) -> ProposedInvariant:
    """Return the clauses for inductive `lemmas`, which exclude the literal of each violation, given the `facts`."""
    declared = dict(zip(lemmas, _iter_declarations(vocabulary, lemmas), strict=True))
    supports, steps = Supports(vocabulary, facts, lemmas), list(_iter_steps(vocabulary.system, setting))
    variables = {lemma: name_processes(vocabulary.describe(lemma), vocabulary.system.domains) for lemma in lemmas}
    needs: dict[tuple[str, str], tuple[str, ...]] = {}

    def list_names(*parts: Hypothesis) -> list[str]:
        groups = ([part] if isinstance(part, str) else [item.name for item in declared[part]] for part in parts)
        return [name for group in groups for name in group]

    def record(step: str, targets: Iterable[str], hints: Sequence[str]) -> None:
        for target in targets:
            needs[step, target] = tuple(dict.fromkeys((*needs.get((step, target), ()), *hints)))

    def iter_hints(goal: Cube, is_taken: int) -> Iterator[str]:
        used = [goal, *supports.find([is_taken, *supports.list_entry_literals(goal)])]
        wide = [item for item in used if not isinstance(item, str) and len(variables[item]) > MAX_QUANTIFIED_PROCESSES]
        narrow = [item for item in used if item not in wide]
        yield from list_names(*narrow)
        if wide:
            entry = [is_taken, -vocabulary.system.gates.conjoin(*goal), *(vocabulary.next[item] for item in goal)]
            # The goal's own instance names all of its processes, so that the further ones differ from them.
            for lemma, image in [(goal, goal), *supports.find_images(entry, narrow, wide)]:
                values = (variables[goal].get(name, name.number) for name in vocabulary.list_images(lemma)[image])
                chosen = dict(zip(variables[lemma].values(), values, strict=True))
                yield from (format_instance_hint(clause, chosen) for clause in list_names(lemma))

    for lemma in lemmas:
        for step, is_taken in steps:
            record(step, list_names(lemma), list(iter_hints(lemma, is_taken)))
    consequences = {
        LEADER_HOLDS_QUORUM: [MINORITY_CANNOT_ELECT],
        FAILURE: [claim.name for claim in list_well_formedness_claims(setting)],
    }
    for violation, bad in excluded:
        targets = [violation.claim.name, *consequences.get(violation.claim.name, ())]
        for step, is_taken in steps if violation.is_step else [("", bad)]:
            record(step, targets, list_names(*supports.find([is_taken, bad])))
    declarations = tuple(item for group in declared.values() for item in group)
    return ProposedInvariant(declarations, tuple(list_names(*lemmas)), needs)


def _iter_declarations(vocabulary: Vocabulary, lemmas: Sequence[Cube]) -> Iterator[list[ClauseDeclaration]]:
    """Yield the clauses of each lemma. They are conditional on the size, so that one invariant serves all sizes."""
    domains = vocabulary.system.domains
    size, kind = max((len(names), kind) for kind, names in domains.processes.items())
    everyone = ir.Everyone(types.SetType(types.ProcessType(kind)))
    has_size = ir.Compare(ir.Comparison.EQUAL, ir.Size(everyone, types.NAT), ir.Constant(size, types.NAT))
    prefix, numbers = find_unused_prefix(domains.protocol, f"learned_{size}"), count(1)
    for lemma in lemmas:
        written = write_lemma(vocabulary.describe(lemma), domains)
        formulas = (restore_indexed_timers(formula, domains.protocol) for formula in written)
        guarded = (ir.Logical(ir.Connective.IMPLIES, has_size, formula) for formula in formulas)
        yield [ClauseDeclaration(f"{prefix}{next(numbers)}", LEARNED_ROLE, formula) for formula in guarded]


def _iter_steps(system: System, setting: Setting) -> Iterator[tuple[str, int]]:
    """Yield the name of each of the checker's steps, and a literal that holds whenever the circuit takes it."""
    starts = {handler.point for handler in system.protocol.handlers if isinstance(handler.event, ir.OnStart)}
    handled = {point: runs for item in system.effects for point, runs in item.handled.items() if point not in starts}
    for unit in encode_steps(setting, base_view(setting)):
        events = (holds for event, holds in system.event.cases.items() if event is None or event.step is unit.step)
        other = system.gates.conjoin(system.gates.disjoin(*events), -system.gates.disjoin(*handled.values()))
        yield unit.name, other if unit.handler is None else handled.get(unit.handler.point, other)
