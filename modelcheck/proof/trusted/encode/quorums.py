"""Build the obligations about quorums. Intersection is proved from the spec's definition and never assumed."""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode.constant_quorums import build_fixed_intersection_obligation
from oneleader.modelcheck.proof.trusted.encode.counted_quorums import (
    QuorumObligation,
    build_intersection_obligation,
    iter_quorum_obligations,
)
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import Scope, encode_condition
from oneleader.modelcheck.proof.trusted.encode.logic import BOOL, NUMBER, Term, apply, subterms
from oneleader.modelcheck.proof.trusted.encode.member_majorities import NEAR_LEMMA
from oneleader.modelcheck.proof.trusted.encode.minimal_quorums import minimal_quorums
from oneleader.modelcheck.proof.trusted.encode.set_counts import CountTranslator
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.smtlib import Printer, format_sexpr, quorum_kinds
from oneleader.modelcheck.proof.trusted.encode.values import from_columns
from oneleader.modelcheck.proof.trusted.set_sizes import match_majority_of, split_conditional
from oneleader.modelcheck.semantics.properties import quorum_definitions
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.formatting.show import show
from oneleader.spec.traversal import contains_node, find_nodes, inline_definitions, walk_with_callees
from oneleader.spec.types import ProcessType, kind_of

# Obligations ---------------------------------------------------------------------------------------------------------


def build_quorum_obligations(setting: Setting) -> tuple[QuorumObligation, ...]:
    """Return the obligations about quorums. Raises UnprovableError."""
    _reject_local_quorum(setting)
    files = list(_list_member_majorities(setting))
    for kind, definition in quorum_definitions(setting.model):
        size = setting.size[kind]
        if size is not None and setting.has_constant_quorum(kind):
            files.append(build_fixed_intersection_obligation(setting, kind))
        elif size is not None:
            files += _build_fixed_size_obligations(setting, kind, definition, size)
    return (*files, *build_axiom_obligations(setting))


def build_axiom_obligations(setting: Setting) -> tuple[QuorumObligation, ...]:
    """Return the obligations behind the axioms of the quorum systems, which are only guessed at small sizes."""
    files = [build_intersection_obligation(setting, first, second) for first, second in setting.meeting_quorums]
    for system in setting.quorum_systems.values():
        files += iter_quorum_obligations(setting, system)
    return tuple(_name_apart(files))


def _name_apart(obligations: list[QuorumObligation]) -> Iterator[QuorumObligation]:
    """Give different obligations different file names. Each quorum system numbers its groups from 1."""
    for obligation in obligations:
        index = [item for item in dict.fromkeys(obligations) if item.name == obligation.name].index(obligation)
        yield obligation._replace(name=f"{obligation.name}-{index + 1}") if index else obligation


def _reject_local_quorum(setting: Setting) -> None:
    """Reject a quorum that depends on the state of a process and counts any number of processes in another way."""
    definition = find_local_quorum(setting.protocol)
    if definition is not None and any(setting.size[kind] is None for kind in quorum_kinds(setting)):
        for test in find_nodes(inline_definitions(definition.body, setting.protocol), ir.Compare):
            if contains_node(test, ir.Size) and match_majority_of(setting.protocol, test) is None:
                reason = "a `quorum` that depends on the state of a process, other than a majority of a set"
                raise UnprovableError(reason, definition.span)


def _list_member_majorities(setting: Setting) -> Iterator[QuorumObligation]:
    """Yield the lemma behind the axiom of `member_majorities`, if the encoding may need that axiom."""
    protocol = setting.protocol
    definitions = tuple(item for item in protocol.definitions if item.name not in setting.quorum_systems)
    tests = find_nodes(replace(protocol, definitions=definitions), ir.Compare) if setting.any_number else ()
    majorities = filter(None, (match_majority_of(protocol, test) for test in _iter_cases(protocol, tests)))
    if any(setting.size[kind_of(majority.counted.type)] is None for majority in majorities):
        yield QuorumObligation("near-majorities-intersect", NEAR_LEMMA.partition("\n")[0][2:], NEAR_LEMMA)


def _iter_cases(protocol: ir.Protocol, tests: Iterable[ir.Compare]) -> Iterator[ir.Compare]:
    """Yield some comparisons, and those into which the encoder splits a conditional sum."""
    for test in tests:
        yield test
        if (cases := split_conditional(protocol, test)) is not None:
            yield from _iter_cases(protocol, find_nodes(cases, ir.Compare))


def _build_fixed_size_obligations(
    setting: Setting, kind: str, definition: ir.Definition, size: int
) -> list[QuorumObligation]:
    """Build the obligations that the enumerated quorums match the definition, and that any two intersect."""
    names = [f"in.{index + 1}" for index in range(size)]
    others = [f"also.in.{index + 1}" for index in range(size)]
    render = _make_definition_renderer(setting, kind, definition, size)
    smallest = [[names[index] for index in sorted(members)] for members in minimal_quorums(setting, kind)]
    enumerated = "(or false" + "".join(f" (and true {' '.join(members)})" for members in smallest) + ")"

    def declare(members: list[str]) -> str:
        return "".join(f"(declare-const {name} Bool)\n" for name in members)

    header = f"; quorum: {show(definition.body)}\n(set-logic ALL)\n"
    exact = f"{header}{declare(names)}(assert (not (= {render(names)} {enumerated})))\n(check-sat)\n"
    disjoint = "".join(
        f"(assert (not (and {in_first} {in_second})))\n" for in_first, in_second in zip(names, others, strict=True)
    )
    intersection = (
        f"{header}{declare([*names, *others])}(assert {render(names)})\n(assert {render(others)})\n"
        f"; and nobody is in both\n{disjoint}(check-sat)\n"
    )
    return [
        QuorumObligation(
            f"quorum-of-{kind}-is-as-defined", f"the encoded quorums of {kind}s match the definition", exact
        ),
        QuorumObligation(
            f"quorums-of-{kind}-intersect", f"any two quorums of {size} {kind}s have a {kind} in common", intersection
        ),
    ]


def _make_definition_renderer(
    setting: Setting, kind: str, definition: ir.Definition, size: int
) -> Callable[[list[str]], str]:
    """Return a function that renders the definition over named membership bits.

    A definition that depends only on the set's size is printed directly. Any other goes through the expression encoder.
    """

    counts = CountTranslator(setting.protocol, definition, str(size))

    def render_count(member_names: list[str]) -> str:
        return counts.condition("(+ 0" + "".join(f" (ite {name} 1 0)" for name in member_names) + ")")

    try:
        render_count([])
    except UnprovableError:
        return _make_expanded_renderer(setting, kind, definition)
    return _make_expanded_renderer(setting, kind, definition) if counts.groups else render_count


def _make_expanded_renderer(setting: Setting, kind: str, definition: ir.Definition) -> Callable[[list[str]], str]:
    for other, count in setting.size.items():
        if count is None and other in _collect_kinds(setting, definition):
            raise UnprovableError(f"a quorum of {kind}s that depends on the number of {other}s", definition.span)
    fixed = replace(setting, sizes=tuple(1 if count is None else count for count in setting.sizes), quantified=False)

    def render(member_names: list[str]) -> str:
        formula = encode_set_predicate(fixed, definition, tuple(apply(name, BOOL) for name in member_names))
        if any(part.sort not in (BOOL, NUMBER) for part in subterms(formula)):
            raise UnprovableError("a quorum that chooses between processes", definition.span)
        return format_sexpr(Printer(fixed).expression(formula))

    return render


def encode_set_predicate(setting: Setting, definition: ir.Definition, inside: tuple[Term, ...]) -> Term:
    """Encode a predicate on one set over the membership bits `inside`. All sizes must be fixed."""
    parameter = definition.parameters[0]
    members = from_columns(setting, inside, parameter.type)
    return encode_condition(definition.body, Scope(setting, base_view(setting), None, {parameter.identity: members}))


def _collect_kinds(setting: Setting, definition: ir.Definition) -> frozenset[str]:
    """Return the process types that a definition mentions, directly or through other definitions."""
    nodes = walk_with_callees(setting.protocol, definition.body)
    return frozenset(node.kind for node in nodes if isinstance(node, ProcessType))
