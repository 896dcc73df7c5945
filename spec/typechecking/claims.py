"""Type-check what a spec claims: its `leader`, `writes`, `refines` and `assume` declarations and properties."""

from dataclasses import replace

from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.formatting.show import show
from oneleader.spec.linting.writes import WRITES_FOLLOW_TOKENS
from oneleader.spec.source import Span
from oneleader.spec.traversal import contains_node, walk_expression
from oneleader.spec.typechecking.definitions import declare_majority, find_state_read
from oneleader.spec.typechecking.expressions import check_condition, check_expression
from oneleader.spec.typechecking.flatten import split_pair
from oneleader.spec.typechecking.names import (
    STANDARD_PROPERTIES,
    Context,
    Names,
    reject_reserved_name,
    to_milliseconds,
)
from oneleader.spec.typechecking.narrowing import find_narrowed_options, reject_unbound_options
from oneleader.spec.typechecking.order import encode_pair
from oneleader.spec.typechecking.requirements import Requirement, derive_requirement
from oneleader.spec.typechecking.settings import resolve_fault
from oneleader.spec.typechecking.timers import require_single_timer
from oneleader.spec.typechecking.type_rules import expect_order, is_natural
from oneleader.spec.types import NatType, OptionType, ProcessType, SetType, is_number


def check_leader(item: syntax.LeaderItem, names: Names) -> tuple[ir.Leader, tuple[ir.Property, ...]]:
    """Type-check a `leader` declaration. Raise `AlreadyReportedError` if it is invalid.

    Returns:
        The declaration, and a property that excludes runtime errors in it if it can have any.
    """
    kind = names.resolve_optional_kind(item.kind, item.condition.span, "`leader` declaration")
    context = Context(kind, {})
    condition = check_condition(item.condition, context, names)
    leading = context.narrow(find_narrowed_options(condition, True))
    token = _check_token(item.token, leading, names)
    reject_unbound_options(names)
    as_leader = derive_requirement(item.token, leading, names)
    elected_by = None
    if item.elected_by is not None:
        elected_by = check_expression(item.elected_by, Context(kind, {}, others=True), names)
        reject_unbound_options(names)
        if not isinstance(elected_by.type, SetType):
            raise names.report(
                "E0304", f"unexpected type `{elected_by.type}`", item.elected_by.span, "expected a set of processes"
            )
        as_leader &= derive_requirement(item.elected_by, Context(kind, {}, others=True), names)
        quorum = names.definitions.get("quorum")
        if quorum is not None and quorum.kind not in (None, kind):
            raise names.report(
                "E0313",
                f"`quorum` is defined for `{quorum.kind}`",
                item.elected_by.span,
                f"but the leader is a `{kind}`",
            )
        if quorum is not None and quorum.kind is not None and quorum.parameters[0].type != elected_by.type:
            raise names.report(
                "E0313",
                f"each leader judges its voters by its own `quorum`, which takes a `{quorum.parameters[0].type}`",
                item.elected_by.span,
                f"this is a `{elected_by.type}`",
                "give that definition another name, so that these voters are judged by the majority",
            )
        if quorum is None or quorum.parameters[0].type != elected_by.type:
            # The leader must hold a quorum, so define one even if nothing else in the spec uses it.
            declare_majority(elected_by.type.of, names)
    confirmed = None
    if item.confirmed_by is not None:
        message, timer = item.confirmed_by
        if message.text not in names.messages:
            raise names.report_undeclared("E0404", "message", message, names.messages)
        confirmed = ir.Confirmation(message.text, require_single_timer(timer, kind, "within", names), message.span)
    until = None if item.until is None else require_single_timer(item.until, kind, "until", names)
    requirement = derive_requirement(item.condition, context, names) & as_leader.when(condition)
    # A process that is down is no leader, whatever its variables are.
    requirement = requirement.when(ir.IsUp(ir.Self(ProcessType(kind), item.span), item.span))
    leader = ir.Leader(kind, condition, token, elected_by, confirmed, item.span, until, item.may_overlap)
    return leader, _claim_requirement(requirement, ir.LEADER_CLAUSES, kind, item.span)


def _claim_requirement(
    requirement: Requirement, name: str, kind: str | None, span: Span, without: frozenset[ir.FaultKind] = frozenset()
) -> tuple[ir.Property, ...]:
    """Return the safety property that a requirement is always met, unless it requires nothing."""
    if not requirement:
        return ()
    description = f"it never happens that {', or that '.join(requirement.errors)}"
    about = kind if contains_node(requirement.condition, ir.Self) else None
    claim = ir.Property(ir.PropertyKind.SAFETY, name + ir.NO_ERRORS_SUFFIX, description, about, requirement.condition)
    return (replace(claim, span=span, without=without),)


def _check_token(tree: syntax.Expression, context: Context, names: Names) -> ir.Expression:
    """Type-check a fencing token: a `nat`, or a pair of a `nat` and a process, which is encoded as one number."""
    span = tree.span
    pair = split_pair(tree, context, names)
    if pair is None:
        token = check_expression(tree, context, names)
        if not is_natural(token):
            help = "a fencing token is a number that increases with each new leader"
            help = "a fencing token cannot be negative" if is_number(token.type) else help
            label = "expected `nat`, or a range without negative numbers"
            raise names.report("E0304", f"the token has type `{token.type}`", span, label, help)
        return token
    number, process = (check_expression(component, context, names) for component in pair)
    if not (isinstance(number.type, NatType) and isinstance(process.type, ProcessType)):
        pair_type = f"`({number.type}, {process.type})`"
        help = (
            "the process may be `none`; name the leader, as in `(term, self)`"
            if isinstance(process.type, OptionType)
            else ""
        )
        raise names.report(
            "E0304", f"the token has type {pair_type}", span, "expected `nat`, or a `nat` and a process", help
        )
    expect_order(process.type, span, "fencing tokens must be comparable", names)
    names.pair_token_process = process.type
    return encode_pair(number, process, span, names.create_local)


def writes_of(item: syntax.WritesItem, names: Names) -> ir.Property:
    """Build the step property for a `writes` declaration: the storage's newest fencing token never decreases."""
    kind = names.resolve_optional_kind(item.kind, item.variable.span, "`writes` declaration")
    variables = {variable.name: variable for variable in names.kinds[kind].variables}
    if item.variable.text not in variables:
        raise names.report_undeclared("E0201", "variable", item.variable, variables, kind)
    type_ = variables[item.variable.text].type
    if not isinstance(type_, NatType):
        raise names.report(
            "E0304",
            f"`{item.variable}` has type `{type_}`",
            item.variable.span,
            "expected a fencing token of type `nat`",
        )
    newest = ir.Read(ir.Self(ProcessType(kind), item.span), item.variable.text, type_, item.variable.span)
    never_decreases = ir.Compare(ir.Comparison.GREATER_EQUAL, ir.Next(newest, type_, item.span), newest, item.span)
    description = "no write with an older token lands after one with a newer token"
    return ir.Property(
        ir.PropertyKind.STEP, WRITES_FOLLOW_TOKENS, description, kind, never_decreases, then=None, span=item.span
    )


def check_refines(item: syntax.RefinesItem, names: Names) -> ir.Refines:
    """Type-check a refinement mapping. The abstract spec's variables are checked later, with the refinement itself."""
    mapping: dict[tuple[str, str], ir.MappingEntry] = {}
    for entry in item.seen:
        kind = names.resolve_optional_kind(entry.kind, entry.variable.span, "variable")
        name = entry.variable.text
        if (kind, name) in mapping:
            raise names.report("E0209", f"`{name}` is mapped twice", entry.variable.span, "remove this duplicate")
        own_type = next((variable.type for variable in names.kinds[kind].variables if variable.name == name), None)
        mapping[kind, name] = ir.MappingEntry(
            kind, name, check_expression(entry.value, Context(kind, {}), names, own_type)
        )
        reject_unbound_options(names)
    return ir.Refines(item.core.text, tuple(mapping.values()))


def check_property(item: syntax.PropertyItem, names: Names) -> tuple[ir.Property, ...]:
    """Type-check a property. Raise `AlreadyReportedError` if it is invalid.

    A condition with a runtime error is false. That violates a safety property. Any other property that can have such an
    error is followed by a safety property that excludes it.
    """
    reject_reserved_name(item.name, names)
    if item.name.text in STANDARD_PROPERTIES:
        raise names.report(
            "E0208", f"`{item.name}` is the name of a standard property", item.name.span, "choose another name"
        )
    kind = names.resolve_kind(item.kind) if item.kind else names.sole_kind()
    keyword = ir.PropertyKind(item.keyword)
    is_state_property = keyword in (*ir.IN_EVERY_STATE, ir.PropertyKind.REACHABLE)
    context = Context(
        kind, {}, others=True, steps=keyword is ir.PropertyKind.STEP, observes=True, network=is_state_property
    )
    expression, requirement = _check_claimed_condition(item.body, context, names)
    then = None
    if item.then is not None:
        then, then_requirement = _check_claimed_condition(item.then, context, names)
        requirement &= then_requirement
    uses_self = any(
        isinstance(part, ir.Self)
        for is_state_property in (expression, then)
        if is_state_property
        for part in walk_expression(is_state_property)
    )
    about = kind if uses_self else None
    quorum_of = _resolve_quorum_kind(item.quorum, names) if item.quorum is not None else None
    inputs = _resolve_excluded_inputs(item, names)
    without = frozenset(resolve_fault(word, names) for word in item.without)
    span = item.name.span
    bound_ms = _check_time_bound(item, about, names)
    one_is_enough = item.quorum is not None and item.quorum.one
    is_own = quorum_of is not None and not one_is_enough and _has_per_process_quorum(quorum_of, span, names)
    common_fields = (keyword, item.name.text, item.description, about, expression, then, span)
    if is_own and keyword is ir.PropertyKind.STAYS and about != quorum_of:
        problem = f"`quorum` depends on the variables of a `{quorum_of}`, but this property is about a `{about}`"
        raise names.report(
            "E0313", problem, span, "the quorum is ambiguous", f"state the property about a `{quorum_of}`"
        )
    claim = ir.Property(*common_fields, quorum_of, without, bound_ms, one_is_enough, is_own, inputs)
    if keyword in (*ir.IN_EVERY_STATE, ir.PropertyKind.STEP):
        return (claim,)
    return claim, *_claim_requirement(requirement, claim.name, kind, span, without)


def _resolve_excluded_inputs(item: syntax.PropertyItem, names: Names) -> frozenset[str]:
    known = [event.name for _, event in names.inputs]
    is_recovers = item.keyword == ir.PropertyKind.RECOVERS.value
    for word in item.without:
        if is_recovers and word.text in known and word.text not in {fault.value for fault in ir.FaultKind}:
            raise names.report("E0504", f"`{word}` is not a fault", word.span, "an input", f"write `input {word}`")
    for word in item.without_inputs:
        if not is_recovers:
            problem, fix = "only a `recovers` property can exclude an input", f"remove `input {word}`"
            raise names.report("E0504", problem, word.span, f"not allowed in `{item.keyword}`", fix)
        if word.text not in known:
            raise names.report_undeclared("E0201", "input", word, known)
    return frozenset(word.text for word in item.without_inputs)


def check_assumption(item: syntax.AssumeItem, names: Names) -> ir.Assumption:
    """Type-check an `assume` declaration. Raise `AlreadyReportedError` if it is invalid.

    A condition with a runtime error is false, so the assumption excludes the constants that cause the error.
    """
    reject_reserved_name(item.name, names)
    # The scope allows too much, so that one diagnostic can explain the rule.
    context = Context(names.sole_kind(), {}, others=True, observes=True, network=True)
    expression, _ = _check_claimed_condition(item.body, context, names)
    if (part := find_state_read(expression, names)) is not None:
        raise names.report(
            "E0321",
            f"the assumption `{item.name}` reads `{show(part)}`, which is not a `given` constant",
            part.span,
            "this can change during a run",
            "to require something of every state, use `safety`",
        )
    for part in walk_expression(expression):
        if isinstance(part, ir.Self):
            raise names.report(
                "E0321",
                f"the assumption `{item.name}` does not say which process it is about",
                part.span,
                "an assumption is about the whole cluster",
                f"name the process, as in `forall n in {part.type.kind}: n.NAME`",
            )
    return ir.Assumption(item.name.text, item.description, expression, item.name.span)


def _check_claimed_condition(
    tree: syntax.Expression, context: Context, names: Names
) -> tuple[ir.Expression, Requirement]:
    condition = check_condition(tree, context, names)
    requirement = derive_requirement(tree, context, names)
    return requirement.conjoin(condition), requirement


def _check_time_bound(item: syntax.PropertyItem, about: str | None, names: Names) -> int | None:
    """Return the `within` bound in milliseconds, or None if there is none.

    For `recovers` and `leads_to` it is a deadline. For `stays`, which must then be about a single process, it bounds
    the delay of messages to and from the quorum.
    """
    if item.within is None:
        return None
    stays = item.keyword == ir.PropertyKind.STAYS.value
    if stays and about is None:
        problem = "expected a condition on the process's own variables, such as `role == leader`"
        raise names.report("E0203", "`stays ... with a quorum` must be about one process", item.body.span, problem)
    length = to_milliseconds(item.within, names)
    if length == 0:
        problem = "the message delay must be positive" if stays else "the deadline must be positive"
        raise names.report("E0508", problem, item.within.span, "expected more than 0")
    return length


def _has_per_process_quorum(kind: str, span: Span, names: Names) -> bool:
    """Return whether each process of `kind` defines its quorums in terms of its own variables.

    If the spec defines no quorums of that type, declare the built-in majority as a side effect.
    """
    quorum = names.definitions.get("quorum")
    if quorum is None or [parameter.type for parameter in quorum.parameters] != [SetType(ProcessType(kind))]:
        declare_majority(ProcessType(kind), names)
        return False
    if quorum.kind is None:
        return False
    if quorum.kind != kind:
        problem = f"`quorum` depends on the variables of a `{quorum.kind}`, but is a quorum of `{kind}`"
        raise names.report(
            "E0313",
            problem,
            span,
            "the quorum is ambiguous",
            "remove `with a quorum`, and state in the condition which processes are up",
        )
    return True


def _resolve_quorum_kind(tree: syntax.QuorumPart, names: Names) -> str:
    """Return the process type that the `with a quorum` clause of a `recovers` or `stays` refers to."""
    kind = names.resolve_kind(tree.kind) if tree.kind is not None else names.leading or names.sole_kind()
    if kind is None:
        raise names.report_missing_kind(
            "E0203", "`with a quorum` needs a process type", tree.span, "", "use `with a quorum of PROCESS_TYPE`"
        )
    return kind
