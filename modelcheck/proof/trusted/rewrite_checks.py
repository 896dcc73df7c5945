"""Check that what a proof is about, after all of the prover's rewrites, means what the text of the spec says."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial, reduce
from math import prod

from oneleader.modelcheck.proof.trusted.completeness import check_obligations
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import add_by_cases, encode_by_cases
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, finite_values
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import is_order_entry
from oneleader.modelcheck.proof.trusted.encoding_check.check import BRIEF, THOROUGH, check_encoding, check_sorted_steps
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip
from oneleader.modelcheck.proof.trusted.recovery.confirmation import check_schedules
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.rewrites.counter_sets import Rewriting, rewrite_counters
from oneleader.modelcheck.proof.trusted.rewrites.lockstep import compare_counter_rewriting
from oneleader.modelcheck.proof.trusted.rewrites.majorities import rewrite_majorities
from oneleader.modelcheck.proof.trusted.runtime_models.confirmation import check_guarantee_encoding
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.set_sizes import expand_small_count, match_majority_of, split_conditional
from oneleader.modelcheck.source_check.background import check_source
from oneleader.modelcheck.source_check.result import SourceCheck
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import transform_tree, walk_with_callees
from oneleader.spec.types import NAT, NUMBER, is_number

REWRITTEN_FORM = "the prover's rewriting"
MAX_MESSAGE_INSTANCES = 256
"""A limit for checking expanded quantifiers. A safety proof uses that form only to select its hypotheses."""


def check_proof_against_text(proof: Proof) -> SourceCheck:
    """Check a proof's spec, encoding and obligations, and those of its inner proofs. Raises SourceMismatchError."""
    counters = proof.counters
    for part in filter(None, [proof.reduced, counters.lemma if counters else None]):
        check_proof_against_text(part)
    rewriting = counters.rewriting if counters else None
    result = check_rewrites(proof.original, proof.protocol, rewriting)
    _check_proved_sizes(proof)
    check_obligations(proof)
    return result


def find_skips(proof: Proof) -> set[Skip]:
    """Return what the encoding check has skipped in any part of a proof."""
    inner = filter(None, [proof.reduced, proof.counters.lemma if proof.counters else None])
    return _check_proved_sizes(proof).union(
        *map(find_skips, inner),
        *(check_schedules(proof.setting(recovery.size), recovery) for recovery in proof.recovery),
        *(check_guarantee_encoding(proof.original, result.largest) for result in proof.guarantees if not result.unmet),
    )


def _check_proved_sizes(proof: Proof) -> set[Skip]:
    base, skips = rebuild_base(proof.original, proof.counters.rewriting if proof.counters else None), set[Skip]()
    for part in proof.parts:
        sizes = [size.size for size in part.sizes if size.proved]
        for size in sizes:
            is_main = size == choose_main_size(sizes)
            skips |= check_size_encoding(part.setting(size), base, part.protocol, part.clauses, is_main=is_main)
    return skips


def rebuild_base(original: Protocol, rewriting: Rewriting | None) -> Protocol:
    """Return the spec to which a proof has added its invariants."""
    return (rewriting and rewrite_counters(original, rewriting)) or original


def choose_main_size(sizes: Sequence[int | None]) -> int | None:
    """Return the size whose encoding is checked thoroughly."""
    return None if None in sizes else sizes[0]


def check_size_encoding(
    setting: Setting, base: Protocol, extended: Protocol, clauses: Iterable[str] = (), *, is_main: bool
) -> set[Skip]:
    """Run the encoding check on a proved size of `extended`, without the invariants that it adds to `base`.

    An invariant needs no particular meaning, so this check can start before one has been found.
    """
    protocol, names = setting.protocol, {claim.name for claim in base.properties}
    added = {item.name for item in extended.definitions} - {item.name for item in _list_used(extended, base)}
    written = replace(
        protocol,
        source=base.source,
        properties=tuple(claim for claim in protocol.properties if claim.name in names),
        definitions=tuple(item for item in protocol.definitions if item.name not in added),
    )
    quantified = replace(setting, protocol=written, quantified=True)
    skips = check_encoding(quantified, THOROUGH if is_main else BRIEF)
    for entry in filter(is_order_entry, clauses if is_main else ()):
        skips |= check_sorted_steps(quantified, entry)
    if not setting.any_number:
        # A hard goal is retried with its quantifiers expanded. Those formulas are small only for few processes.
        small = replace(setting, protocol=written, sizes=tuple(min(size or 2, 2) for size in setting.sizes))
        with suppress(UnprovableError):
            if all(_count_instances(small, message) <= MAX_MESSAGE_INSTANCES for message in protocol.messages):
                skips |= check_encoding(small)
    return skips


def _count_instances(setting: Setting, message: ir.Message) -> int:
    """Return the number of cases into which a condition on a message expands. Those on positions are about pairs."""
    sorts = [sort for _, type_ in message.parameters for sort in setting.columns(type_)]
    domains = filter(None, (finite_values(setting, sort) for sort in sorts * (2 if setting.has_positions else 1)))
    return prod(map(len, domains))


def check_rewrites(original: Protocol, extended: Protocol, rewriting: Rewriting | None = None) -> SourceCheck:
    """Compare each form that a spec takes on its way to the solver with the text, and return what was compared.

    Args:
        original: The spec as the user wrote it.
        extended: The spec from which the obligations are built. Its added invariants need no particular meaning.
        rewriting: How `extended` replaces vote counters, if it does.

    Raises:
        SourceMismatchError: One of the forms means something else.
    """
    result = check_source(original)
    base, rewrites = rebuild_base(original, rewriting), []
    if rewriting is not None and base is not original:
        check_source(base)
        compare_counter_rewriting(original, rewriting)
        rewrites.append("vote counters")
    names = {claim.name for claim in base.properties}
    claims = tuple(claim for claim in extended.properties if claim.name in names)
    written = replace(extended, source=base.source, properties=claims, definitions=_list_used(extended, base))
    with_quorums = rewrite_majorities(written)
    restated = transform_tree(with_quorums, partial(_restate_size_test, with_quorums))
    with_cases = transform_tree(restated, partial(_split_arithmetic, make_untimed_setting(restated, None)))
    check_source(written, REWRITTEN_FORM)  # This is the form of `base` again, unless an added definition interferes.
    # A proof for a fixed size uses the form before the last two steps.
    for before, after in ((written, with_quorums), (with_quorums, with_cases)):
        if after != before:
            check_source(after, REWRITTEN_FORM, _find_changed_lines(before, after))
    rewrites += ["majority tests"] if restated != written else []
    rewrites += ["sums"] if with_cases != restated else []
    return replace(result, rewrites=tuple(rewrites))


def _list_used(extended: Protocol, base: Protocol) -> tuple[ir.Definition, ...]:
    """Return the definitions without those that only the added invariants use. A new quorum changes the rewriting."""
    names = {definition.name for definition in base.definitions}
    return tuple(item for item in extended.definitions if item.name in names or item.name.partition(":")[0] == "quorum")


def _find_changed_lines(before: Protocol, after: Protocol) -> frozenset[int]:
    """Return the line of each handler and property that a rewrite has changed, or whose callees it has changed."""
    unchanged = {*before.handlers, *before.properties, *before.definitions, *before.procedures}

    def is_changed(node: object) -> bool:
        if isinstance(node, ir.Apply | ir.Call):
            node = after.definition(node.definition) if isinstance(node, ir.Apply) else after.procedure(node.procedure)
        return isinstance(node, ir.Handler | ir.Property | ir.Definition | ir.Procedure) and node not in unchanged

    declarations: tuple[ir.Handler | ir.Property, ...] = (*after.handlers, *after.properties)
    return frozenset(item.span.line for item in declarations if any(map(is_changed, walk_with_callees(after, item))))


def _restate_size_test(protocol: Protocol, test: object) -> object:
    """Replace a comparison of sizes with the condition that the encoder for any number of processes takes it for."""
    if not isinstance(test, ir.Compare) or not is_number(test.left.type):
        return test
    if not any(isinstance(node, ir.Size) for node in walk_with_callees(protocol, test)):
        return test
    if (majority := match_majority_of(protocol, test)) is not None:
        twice = ir.Arithmetic(ir.Operator.TIMES, ir.Constant(2, NAT), ir.Size(majority.counted, NAT), NAT)
        holds = ir.Compare(ir.Comparison.GREATER, twice, ir.Size(majority.electorate, NAT), test.span)
        return ir.Not(holds) if majority.is_negated else holds
    restated = expand_small_count(protocol, test) or split_conditional(protocol, test)
    return test if restated is None else transform_tree(restated, partial(_restate_size_test, protocol))


def _split_arithmetic(setting: Setting, node: object) -> object:
    """Replace arithmetic on a small range with the case split that the encoder builds for it."""
    if not isinstance(node, ir.Arithmetic) or node.operator.notation is ir.Notation.CALL:
        return node
    left, right = (
        logic.number(operand.value) if isinstance(operand, ir.Constant) else logic.apply(name, logic.NUMBER)
        for name, operand in (("left", node.left), ("right", node.right))
    )
    literals = [term.operator == "number" for term in (left, right)]
    if all(literals) or (node.operator is ir.Operator.PLUS and any(literals)):
        return node
    split = encode_by_cases(node, left, right, setting) or add_by_cases(node, left, right, setting)
    return node if split is None else _to_expression(split, node)


def _to_expression(term: logic.Term, original: ir.Arithmetic) -> ir.Expression:
    """Translate a case split back, with the operands of `original` in place of their symbols."""
    parts = [_to_expression(argument, original) for argument in term.arguments]
    match term.operator:
        case "apply":
            return original.left if term.name == "left" else original.right
        case "number":
            return ir.Constant(term.value, NUMBER)
        case "ite":
            return ir.Conditional(parts[0], parts[1], parts[2], NUMBER)
        case "=":
            return ir.Compare(ir.Comparison.EQUAL, parts[0], parts[1])
        case "and":
            return reduce(partial(ir.Logical, ir.Connective.AND), parts)
        case sign:
            return ir.Arithmetic(ir.Operator(sign), parts[0], parts[1], NUMBER)
