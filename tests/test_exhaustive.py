"""No `match` passes over a new kind of expression, statement, type, fault or step in silence."""

import ast
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from enum import Enum
from importlib import import_module
from pathlib import Path
from types import ModuleType, UnionType
from typing import TypeAliasType

import pytest

from oneleader.spec.protocol import CHECKED_BY_EXPLORATION, LIVENESS_KINDS, PropertyKind
from tests.paths import ROOT

pytestmark = pytest.mark.slow

PACKAGES = ("spec", "modelcheck", "codegen", "runtime", "oneleader")
OPEN = (
    "codegen.python",
    "codegen.testing",
    "modelcheck.translation_validation",
    "modelcheck.native.generation.symmetry",
)
"""Modules that are not held to it."""
DEFAULTS = {
    "spec.lowering.clock_limits._find_counter_uses": "walks a tree, and looks for a few kinds of nodes",
    "spec.lowering.clocks._Rewriting.rewrite.changed": "walks a tree, and looks for a few kinds of nodes",
    "spec.linting.confirmation": "a warning is for what is plain: of all else it says nothing",
    "spec.typechecking.narrowing.find_narrowed_options": "other conditions say of no option that it holds something",
    "spec.typechecking.process_inference": "walks a tree, and looks for the nodes that bind or use a name",
    "modelcheck.proof.trusted.runtime_models.roles.match_role_test": "recognizes a few shapes of comparison",
    "modelcheck.proof.invariants.relational.lease_backers.merge_backer_clauses": "rewrites one shape of clause",
    "spec.typechecking.flatten": "whatever else is written has one value, and stays as it is",
    "spec.typechecking.declarations.resolve_shape": "all others are types of one value, and `type_of` is complete",
    "spec.analysis.latest.is_limit": "recognizes one shape of quantifier",
    "spec.lowering.indexed_timers.find_reset_timers": "walks a tree, and looks for a few kinds of nodes",
    "spec.lowering.indexed_timers.restore_indexed_timers": "walks a tree, and looks for a few kinds of nodes",
    "modelcheck.liveness.models.independent_timers._resets_other_element": "looks for a few kinds of statements",
    "modelcheck.proof.invariants.data.comparisons._may_equal": "only chooses atoms, so any default is sound",
    "spec.typechecking.order.decode_pair": "recognizes one shape of token",
    "modelcheck.proof.invariants.common.small_state.State._literal": "`condition` handles all other cases",
    "modelcheck.proof.invariants.common.small_state.State._open_in": "the default treats all variables as open",
    "modelcheck.proof.invariants.common.small_state.State.among_the_nearest": "looks at leading quantifiers alone",
    "modelcheck.proof.trusted.recovery.obligation._mentions_messages_throughout": (
        "other conditions are encoded and examined"
    ),
    "modelcheck.proof.trusted.runtime_models.term_skipping._match_relation": (
        "any other clause that reads the term rules out skipping"
    ),
    "addons.export.lean.expressions.match_ballot": "other numbers are no ballots",
    "addons.export.murphi.expressions.extract_parameters": "other values are given by their place",
    "addons.export.murphi.statements._assign_set": "other sets are assigned entry by entry",
    "addons.export.ranges._bind": "walks a tree, and looks for a few kinds of nodes",
    "addons.export.tla.inductive._of_each": "only these are about one thing at a time",
    "addons.export.tla.inductive._read_by": "walks a tree, and looks for a few kinds of nodes",
    "tools.demo.timeout_messages.describe_stuck_step": "all others wait for a leader",
    "modelcheck.analysis.dead_messages._stays": "all others are worked out by `abstract`, which is complete",
    "modelcheck.analysis.dead_variables._decide": "of other conditions it says that they may be true and false",
    "modelcheck.analysis.possible_effects.evaluate_if_known": "hands all others on to `abstract`, which is complete",
    "modelcheck.analysis.number_bounds._is_increment": "other assignments are taken to lower the variable",
    "modelcheck.source_check.text.process_types": "walks a tree, and looks for the nodes that bind or use a name",
    "addons.diff.product._prefix_names.other": "walks a tree, and renames a few kinds of nodes",
    "addons.mutate.operators._EditFinder.mutate_expression": "other expressions are not mutated",
    "modelcheck.liveness.models.unreachable_goals._truth": "of other conditions it says that they are not known",
    "modelcheck.analysis.shiftable_numbers._read": "numbers in other expressions are taken to be fixed, which is safe",
    "modelcheck.analysis.shiftable_numbers.sum_offsets.added": "walks a tree, and looks for a few kinds of nodes",
    "modelcheck.native.generation.enabled_messages._mask": "other conditions are asked of each message by itself",
    "modelcheck.proof.invariants.printing": "what has no wording of its own is shown as a spec would write it",
    "modelcheck.upgrades.renaming": "walks a tree, and renames a few kinds of nodes",
    "modelcheck.upgrades.merge_specs._widen_types": "only these name an enumeration",
    "modelcheck.traces.explain": "what cannot be taken apart is shown with its value",
}
"""Functions, or modules, whose last case is right for whatever comes, and why."""


def modules() -> Iterator[tuple[str, Path]]:
    for package in PACKAGES:
        for path in sorted((ROOT / package).rglob("*.py")):
            name = ".".join(path.relative_to(ROOT).with_suffix("").parts).removeprefix("oneleader.")
            if not f"{name}.".startswith(tuple(f"{one}." for one in OPEN)):
                yield f"oneleader.{name}".removesuffix(".__init__"), path


def evaluate_alias(value: object) -> object:
    """Return what a `type` statement names, unless only the type checker can evaluate it."""
    with suppress(NameError, TypeError):
        return value.__value__ if isinstance(value, TypeAliasType) else value
    return None


def sums() -> frozenset[type]:
    """Whatever is one of several: members of the unions that modules name, and enumerations."""
    found: set[type] = set()
    for name, _ in modules():
        for named in vars(import_module(name)).values():
            value = evaluate_alias(named)
            if isinstance(value, UnionType) and all(one.__module__.startswith("oneleader.") for one in value.__args__):
                found.update(value.__args__)
            elif isinstance(value, type) and issubclass(value, Enum) and value.__module__.startswith("oneleader."):
                found.add(value)
    return frozenset(found)


def heads(pattern: ast.pattern) -> Iterator[ast.expr]:
    """The classes and values that a pattern asks for first."""
    match pattern:
        case ast.MatchOr(patterns):
            for one in patterns:
                yield from heads(one)
        case ast.MatchAs(ast.pattern() as inner):
            yield from heads(inner)
        case ast.MatchClass(cls):
            yield cls
        case ast.MatchValue(ast.Attribute(value)):
            yield value


def is_over_a_sum(node: ast.Match, module: ModuleType, among: frozenset[type]) -> bool:
    named = (head for case in node.cases for head in heads(case.pattern))
    return any(eval(ast.unparse(head), vars(module)) in among for head in named)


def is_complete(node: ast.Match) -> bool:
    """Whether a type checker finds a member that is missing, or whoever comes upon it does at once."""
    match node.cases[-1]:
        case ast.match_case(ast.MatchAs(None), None, [ast.Expr(ast.Call(ast.Name("assert_never"))) | ast.Raise()]):
            return True
    return False


def find_inexhaustive_matches(text: str, module: ModuleType, among: frozenset[type]) -> Iterator[str]:
    """The functions of a module with a `match` that a new member would pass through."""

    def walk(node: ast.AST, name: str) -> Iterator[str]:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            name = f"{name}.{node.name}"
        if isinstance(node, ast.Match) and is_over_a_sum(node, module, among) and not is_complete(node):
            yield name
        for child in ast.iter_child_nodes(node):
            yield from walk(child, name)

    yield from walk(ast.parse(text), module.__name__.removeprefix("oneleader."))


def test_every_match_on_union_or_enum_is_exhaustive() -> None:
    among = sums()
    found = {
        one
        for name, path in modules()
        for one in find_inexhaustive_matches(path.read_text("utf-8"), import_module(name), among)
    }
    reasons = {name: {one for one in found if f"{one}.".startswith(f"{name}.")} for name in DEFAULTS}
    assert found == set().union(*reasons.values())
    assert all(reasons.values()), "a reason that nothing needs"


def test_an_incomplete_match_is_found() -> None:
    from oneleader.modelcheck.semantics import reference

    text = """
def told(kind):
    match kind:
        case ir.FaultKind.CRASH:
            return "down"
        case _:
            return ""
"""
    assert list(find_inexhaustive_matches(text, reference, sums())) == ["modelcheck.semantics.reference.told"]
    complete = text.replace('return ""', "assert_never(kind)")
    assert not list(find_inexhaustive_matches(complete, reference, sums()))


def test_each_property_kind_is_in_exactly_one_group() -> None:
    groups = Counter((*CHECKED_BY_EXPLORATION, *LIVENESS_KINDS))
    assert groups == Counter(PropertyKind)
