"""Prove quorum intersection for any number of processes by counting.

The sizes of two disjoint sets add up to at most the number of processes, and the same holds inside and outside each
fixed group. The existence of two disjoint quorums therefore becomes a query in integer arithmetic.
"""

from collections.abc import Iterator
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.encode.constant_counts import ClassCounter
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import Scope, encode_expression
from oneleader.modelcheck.proof.trusted.encode.logic import apply, conjunction, equal, implication, negation
from oneleader.modelcheck.proof.trusted.encode.quorum_systems import SAMPLE_SIZES, QuorumSystem
from oneleader.modelcheck.proof.trusted.encode.set_counts import CountTranslator
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view, resize_setting
from oneleader.modelcheck.proof.trusted.encode.smtlib import Printer, format_sexpr, iter_process_declarations
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.values import as_members
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.properties import is_quorum
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Definition, Expression


class QuorumObligation(NamedTuple):
    """An obligation about quorums, as a complete SMT-LIB script."""

    name: str
    title: str
    script: str


def iter_quorum_obligations(setting: Setting, system: QuorumSystem) -> Iterator[QuorumObligation]:
    """Yield the obligations of one quorum system.

    They show that a superset of a quorum is a quorum, and that a quorum exists, which is needed because SMT sorts are
    never empty. Raises UnprovableError.
    """
    kind, definition = system.kind, system.definition
    prefix = f"quorums-of-{kind}" if system.is_built_in else f"{definition.name}-of-{kind}"
    groups = CountTranslator(setting.protocol, definition)
    if definition != setting.constant_quorum:
        groups.condition("a")
    if groups.groups:
        _require_satisfiable(setting, kind, definition)
    grows = _render_counting_query(setting, system, system, "(<= {a} {b})", "(not {other})")
    yield QuorumObligation(f"{prefix}-grow", f"every superset of a quorum of {kind}s is a quorum", grows)
    exist = _render_counting_query(setting, system, system, related="(= {a} {n})", wrong="true", first="(not {one})")
    yield QuorumObligation(f"{prefix}-exist", f"all {kind}s together are a quorum", exist)
    for group, (name, fixed) in enumerate(groups.groups.items(), 1):
        if _is_singleton_group(setting, kind, fixed):
            title = f"{name} contains exactly one {kind}, for any number of {kind}s"
            yield QuorumObligation(f"one-{kind}-in-group-{group}", title, _render_singleton_query(setting, kind, fixed))


def build_intersection_obligation(setting: Setting, system: QuorumSystem, other: QuorumSystem) -> QuorumObligation:
    """Return the obligation that quorums of two systems intersect. Raises UnprovableError."""
    kind = system.kind
    text = _render_counting_query(setting, system, other, "(<= (+ {a} {b}) {n})", "{other}")
    if system == other and system.is_built_in:
        title = f"any two quorums of any number of {kind}s have a {kind} in common"
        return QuorumObligation(f"quorums-of-{kind}-intersect", title, text)
    names = system.definition.name, other.definition.name
    title = f"any {names[0]} and any {names[1]} of any number of {kind}s have a {kind} in common"
    return QuorumObligation(f"{names[0]}-meets-{names[1]}-of-{kind}", title, text)


def build_majority_obligation(setting: Setting, system: QuorumSystem) -> QuorumObligation:
    """Return the obligation that every quorum has more than half of the processes. Raises UnprovableError."""
    text = _render_counting_query(setting, system, system, "(= {a} {b})", "(<= (* 2 a) n)")
    return QuorumObligation(f"quorums-of-{system.kind}-are-majorities", "every quorum is a majority", text)


def _render_counting_query(
    setting: Setting, system: QuorumSystem, other: QuorumSystem, related: str, wrong: str, first: str = "{one}"
) -> str:
    """Render a query about the sizes `a` and `b` of two sets among `n` processes.

    The sizes satisfy the template `related` overall, and inside and outside each group. The templates `first` and
    `wrong` are asserted, where `{one}` says that `a` is a quorum of `system`, and `{other}` that `b` is one of `other`.
    """
    if setting.constant_quorum in (system.definition, other.definition):
        return _render_class_query(setting, system, other, related, (first, wrong))
    groups: dict[str, Expression] = {}
    conditions = {
        "one": CountTranslator(setting.protocol, system.definition, groups=groups).condition("a"),
        "other": CountTranslator(setting.protocol, other.definition, groups=groups).condition("b"),
    }
    lines = [f"; {item.definition.name}: {show(item.definition.body)}" for item in dict.fromkeys((system, other))]
    lines += ["(set-logic ALL)", *(f"(declare-const {item} Int)" for item in "nab"), "(assert (<= 1 n))"]
    parts = [("n", "a", "b")]
    for group, (name, fixed) in enumerate(groups.items(), 1):
        lines += [f"; among {name}", *(f"(declare-const {item}.{group} Int)" for item in "nab")]
        if _is_singleton_group(setting, system.kind, fixed):
            lines.append(f"(assert (= n.{group} 1))")
        parts += [
            (f"n.{group}", f"a.{group}", f"b.{group}"),
            (f"(- n n.{group})", f"(- a a.{group})", f"(- b b.{group})"),
        ]
    for n, a, b in parts:
        lines.append(f"(assert (and (<= 0 {n}) (<= 0 {a}) (<= {a} {n}) (<= 0 {b}) (<= {b} {n})))")
        lines.append(f"(assert {related.format(n=n, a=a, b=b)})")
    lines += [f"(assert {first.format(**conditions)})", f"(assert {wrong.format(**conditions)})", "(check-sat)"]
    return "\n".join(lines) + "\n"


def _render_class_query(
    setting: Setting, system: QuorumSystem, other: QuorumSystem, related: str, asserted: tuple[str, ...]
) -> str:
    """Render the same query for a quorum that reads constants. Each class of `constant_counts` is counted apart."""
    quorum = setting.constant_quorum
    assert quorum is not None
    counter = ClassCounter(setting.protocol, quorum)

    def translate(definition: Definition, some: str) -> str:
        if definition == quorum:
            return counter.translate_quorum(some)
        counts = CountTranslator(setting.protocol, definition)
        condition = counts.condition(some)
        if counts.groups:
            raise UnprovableError("a quorum that reads constants, beside one that counts fixed groups", definition.span)
        return condition

    conditions = {"one": translate(system.definition, "a"), "other": translate(other.definition, "b")}
    lines = [f"; {item.definition.name}: {show(item.definition.body)}" for item in dict.fromkeys((system, other))]
    lines.append("(set-logic ALL)")
    numbers = range(1, len(counter.classes) + 1)
    for number, values in zip(numbers, counter.classes, strict=True):
        n, a, b = (f"{item}.{number}" for item in "nab")
        lines.append(f"; among those with {', '.join(f'{name} = {value}' for name, value in values.items())}")
        lines += [f"(declare-const {item} Int)" for item in (n, a, b)]
        lines.append(f"(assert (and (<= 0 {a}) (<= {a} {n}) (<= 0 {b}) (<= {b} {n})))")
        lines.append(f"(assert {related.format(n=n, a=a, b=b)})")
    lines += [f"(define-fun {item} () Int (+ 0 {' '.join(f'{item}.{k}' for k in numbers)}))" for item in "nab"]
    lines.append("(assert (<= 1 n))")
    for assumption, condition in counter.translate_assumptions():
        lines += [f"; assume {assumption.name}: {show(assumption.expression)}", f"(assert {condition})"]
    lines += [*(f"(assert {template.format(**conditions)})" for template in asserted), "(check-sat)"]
    return "\n".join(lines) + "\n"


def _is_singleton_group(setting: Setting, kind: str, fixed: Expression) -> bool:
    """Return whether a group has exactly one process at the sampled sizes, and that claim can be encoded."""
    for size in SAMPLE_SIZES:
        model = resize_setting(setting, kind, size).model
        start = take_initial_step(model).state
        assert start is not None
        group = evaluate(fixed, build_property_scope(model, start))
        if not isinstance(group, frozenset) or len(group) != 1:
            return False
    try:
        _render_singleton_query(setting, kind, fixed)
    except UnprovableError:
        return False
    return True


def _require_satisfiable(setting: Setting, kind: str, definition: Definition) -> None:
    for size in SAMPLE_SIZES:
        if not is_quorum(resize_setting(setting, kind, size).model, kind, frozenset(range(size))):
            raise UnprovableError(
                f"a quorum definition that {size} {kind}{'s' * (size > 1)} cannot satisfy", definition.span
            )


def _render_singleton_query(setting: Setting, kind: str, fixed: Expression) -> str:
    """Render the query that a group has exactly one process, given that a finite order has a first and a last."""
    group = as_members(encode_expression(fixed, Scope(setting, base_view(setting), None, {})))
    sort = process_sort(kind)
    first, last = (apply(f"{which}/{kind}", sort) for which in ("first", "last"))
    ends = setting.every(
        kind, lambda p: conjunction((setting.precedes(kind, first, p), setting.precedes(kind, p, last)))
    )
    at_most_one = setting.every(
        kind,
        lambda p: setting.every(kind, lambda q: implication(conjunction((group.has(p), group.has(q))), equal(p, q))),
    )
    formula = conjunction((at_most_one, setting.some(kind, group.has)))
    printer = Printer(setting)
    lines = [
        "(set-logic ALL)",
        *iter_process_declarations(setting),
        f"(declare-const {first.name} {sort})",
        f"(declare-const {last.name} {sort})",
    ]
    if setting.kinds[kind].ordered:
        lines.append(format_sexpr(["assert", printer.expression(ends)]))
    lines.append(format_sexpr(["assert", printer.expression(negation(formula))]))
    return "\n".join(lines) + "\n(check-sat)\n"
