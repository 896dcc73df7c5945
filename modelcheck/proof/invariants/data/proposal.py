"""Turn the result of the search into declarations, and into the hypotheses that each goal of the proof needs."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import reduce
from itertools import chain

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import ProposedInvariant
from oneleader.modelcheck.proof.invariants.data.clause import Condition, DataClause, Part, Role
from oneleader.modelcheck.proof.invariants.data.comparisons import at_most
from oneleader.modelcheck.proof.invariants.data.facts import Facts
from oneleader.modelcheck.proof.invariants.data.instances import Instances
from oneleader.modelcheck.proof.invariants.data.search import DataSearch
from oneleader.modelcheck.proof.invariants.data.world.step import Step
from oneleader.modelcheck.proof.invariants.printing.clause_names import describe_data_clause
from oneleader.modelcheck.proof.invariants.printing.clause_order import negate_condition
from oneleader.modelcheck.proof.invariants.printing.declarations import declare_part
from oneleader.modelcheck.proof.invariants.relational.fact import Fact, everyone
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.conditions import CLOCK_DOES_NOT_FALL, SENDS_ARE_IN_ORDER
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.proof.trusted.solving.discharge import Needs
from oneleader.modelcheck.semantics.properties import LEADER_HOLDS_QUORUM
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.latest import LATEST, find_term, is_limit
from oneleader.spec.formatting.show import show
from oneleader.spec.traversal import contains_node, find_nodes, substitute_locals, transform_tree
from oneleader.spec.types import BOOL, NAT, ProcessType, kind_of

type Support = Mapping[str, Mapping[int, Collection[str]]]
"""For each goal and the index of each step of a cluster, the names of the hypotheses."""


def propose_invariant(facts: Facts, search: DataSearch, setting: Setting, protocol: ir.Protocol) -> ProposedInvariant:
    """Return the goals of a search with the clauses that they need, as an addition to `protocol`."""
    needed = search.list_needed()
    clauses = [part for part in needed if isinstance(part, DataClause)]
    clauses.sort(key=lambda clause: (len(clause.frame.members), clause.cost))
    basics = dict(_iter_basic_lemmas(facts))
    copies = [
        Lemma(lemma, "leader copy of term", "a leader's copy of its term is current") for lemma in facts.sorting.lemmas
    ]
    lemmas = [*basics.values(), *copies, *(_state_clause(facts, clause) for clause in clauses)]
    declarations = _declare(protocol, lemmas, is_sorted=facts.sorting.is_sorted)
    basic_names = dict(zip(basics, (item.name for item in declarations), strict=False))
    given = [item.name for item in declarations[len(basics) : len(basics) + len(copies)]]
    names: dict[Part, str] = {part: part for part in needed if isinstance(part, str)}
    names |= zip(clauses, (item.name for item in declarations[len(basics) + len(copies) :]), strict=False)
    stated = {claim.name: claim.expression for claim in protocol.properties}
    stated |= {item.name: item.expression for item in declarations}

    def add_basics(step: Step, used: Sequence[str]) -> list[str]:
        quantifiers = find_nodes(tuple(stated[name] for name in used if name in stated), ir.MessageQuantification)
        messages = (step.name, *(item.message for item in quantifiers))
        return [*used, *given, *(basic_names[message] for message in messages if message in basic_names)]

    steps = search.first_world.cluster.steps
    support = {
        names[goal]: {
            index: add_basics(step, [names[part] for part in (goal, *search.list_support(goal, index))])
            for index, step in enumerate(steps)
        }
        for goal in needed
    }
    instances = search.first_world.instances
    invariant = [name for name in search.goals if name in instances.hypotheses]
    invariant += (item.name for item in declarations)
    entry = [facts.sorting.order.entry] if facts.sorting.is_sorted else []
    needs = assign_needs(setting, instances, support, given)
    return ProposedInvariant(tuple(declarations), (*invariant, *entry, *instances.origins), needs)


def assign_needs(setting: Setting, instances: Instances, support: Support, given: Sequence[str]) -> Needs:
    """Give each step of the proof the hypotheses of the cluster's step that includes it. An order needs the `given`."""
    needs: dict[tuple[str, str], tuple[str, ...]] = {("", MINORITY_CANNOT_ELECT): (LEADER_HOLDS_QUORUM,)}
    steps = instances.cluster.steps
    for goal in instances.implied:
        needs["", goal] = tuple(dict.fromkeys(chain(instances.origins, *support[goal].values())))
    for unit in encode_steps(setting, base_view(setting)):
        indices = [
            at for at, step in enumerate(steps) if f"{unit.name} ".startswith(f"{step.name} ") and " " in step.name
        ]
        point = None if unit.handler is None else unit.handler.point
        indices = indices or [at for at, step in enumerate(steps) if any(item.point == point for item in step.handlers)]
        needs |= {(unit.name, goal): tuple(given) for goal in (CLOCK_DOES_NOT_FALL, SENDS_ARE_IN_ORDER)}
        for goal, known in support.items():
            origins = instances.origins if goal in instances.origins else ()
            needs[unit.name, goal] = tuple(dict.fromkeys(chain(origins, *(known.get(at, ()) for at in indices))))
    return needs


def _declare(protocol: ir.Protocol, lemmas: Sequence[Lemma], *, is_sorted: bool) -> list[ClauseDeclaration]:
    """Name the clauses. Some clause calls `latest` if they need sorted runs, so that a copy of them says so."""
    declarations: list[ClauseDeclaration] = []
    term = find_term(protocol) if is_sorted else None

    def abbreviate(node: object) -> object:
        if isinstance(node, ir.Quantification) and is_limit(node) and isinstance(node.body, ir.Compare):
            read = next(find_nodes(node.body.left, ir.Read))
            if (kind_of(node.variable.type), read.variable) == term and node.variable not in find_nodes(
                node.body.right, ir.Local
            ):
                return ir.Apply(LATEST, None, (node.body.right,), BOOL)
        return node

    def add(lemma: Lemma) -> None:
        declaration = declare_part(protocol, [item.name for item in declarations], lemma, frozenset())
        declarations.append(replace(declaration, written=show(transform_tree(declaration.expression, abbreviate))))

    for lemma in lemmas:
        add(lemma)
    if term is not None and not any(f"{LATEST}(" in item.written for item in declarations):
        add(_state_some_term_is_latest(*term))
    return declarations


def _state_some_term_is_latest(kind: str, variable: str) -> Lemma:
    one, other = (make_variable(Purpose.DATA_VARIABLE, "p", ProcessType(kind), index) for index in (0, 1))
    terms = [ir.Read(process, variable, NAT) for process in (other, one)]
    is_latest = ir.Quantification(ir.Quantifier.FORALL, other, everyone(other), at_most(terms[:1], terms[1:]))
    expression = ir.Quantification(ir.Quantifier.EXISTS, one, everyone(one), is_latest)
    return Lemma(expression, "some term is latest", "the runs are sorted by term")


def _iter_basic_lemmas(facts: Facts) -> Iterator[tuple[str, Lemma]]:
    """Yield what the circuit assumes about each type of message."""
    for subject in facts.messages:
        fact = facts.get(subject, 0)
        sender, receiver = fact.bound[:2]
        tests = []
        if subject.name in facts.broadcasts and sender.type == receiver.type:
            tests.append(negate_condition(equality(sender, receiver)))
        if (index := facts.sorting.order.find_stamp(subject.name)) is not None:
            tests.append(at_most([fact.bound[2 + index]], [facts.read_sender_clock(fact, sender)]))
        if tests:
            expression = fact.quantified(ir.Quantifier.FORALL, conjoin_expressions(tests))
            yield (
                subject.name,
                Lemma(
                    expression, f"{subject.name} sender", f"a condition on the sender of each {subject.name} message"
                ),
            )


def _state_clause(facts: Facts, clause: DataClause) -> Lemma:
    """Return a clause as an implication, whose conclusion is about a quorum or a comparison if it has one."""
    subjects = clause.frame.facts
    process_count = [sum(other.is_process for other in subjects[:at]) for at in range(len(subjects))]
    bound = [facts.get(subject, process_count[at] if subject.is_process else at) for at, subject in enumerate(subjects)]
    conditions = sorted(clause.conditions, key=_rank_conclusion)
    tests = [_state_condition(facts, clause, bound, condition) for condition in conditions]
    stamps = filter(None, map(facts.find_stamp, bound))
    premises = [*map(facts.test_latest, stamps), *tests[:-1]]
    body = negate_condition(tests[-1]) if tests else ir.Constant(False, BOOL)
    if premises:
        body = ir.Logical(ir.Connective.IMPLIES, conjoin_expressions(premises), body)
    expression = reduce(lambda inner, fact: fact.quantified(ir.Quantifier.FORALL, inner), bound[::-1], body)
    has_quorum = any(contains_node(test, ir.Comprehension) for test in tests)
    return Lemma(expression, *describe_data_clause(bound, tests, has_quorum=has_quorum))


def _state_condition(facts: Facts, clause: DataClause, bound: Sequence[Fact], condition: Condition) -> ir.Expression:
    renaming: dict[ir.Local, ir.Expression] = {}
    for place, (fact, end, subject) in enumerate(clause.frame.members[member] for member in condition.members):
        renaming |= zip(facts.get(subject, place).bound, bound[fact].bound[end or 0 :], strict=False)
    test: ir.Expression = substitute_locals(condition.atom.expression, renaming)
    return test if condition.is_true else negate_condition(test)


def _rank_conclusion(condition: Condition) -> tuple[bool, bool]:
    role = condition.atom.role
    return role is Role.EXISTENCE and not condition.is_true, role is Role.COMPARISON
