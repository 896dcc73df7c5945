"""Export an invariant to TLA+, so that TLC and Apalache can check that it is inductive in a bounded instance.

The invariant is a state predicate that TLC can enumerate. TLC works from left to right: it picks a value for each
variable in turn, and continues only if the preceding conjuncts are true. Their order therefore determines how many
states it visits. Each clause is placed as soon as its variables have values. The messages in flight and the leader
history come late, and their elements are filtered before subsets are formed. Variables that no clause reads come last.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from oneleader.addons.export.instance import compute_link_capacity
from oneleader.addons.export.tla.actions import TlaModule, set_of_values
from oneleader.addons.export.tla.effects import record
from oneleader.addons.export.tla.expressions import Text
from oneleader.addons.export.tla.module import Export, build_export, format_constants, format_header, format_module
from oneleader.addons.export.tla.properties import StateInvariant, translate_property
from oneleader.addons.export.tla.time import iter_clock_invariants
from oneleader.addons.export.tla.typing import NONE_OF, PROCESS, annotate
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Instance
from oneleader.spec.traversal import inline_definitions, walk_expression
from oneleader.spec.types import NatType, ProcessType, Type, find_numeric_type


@immutable
class InductionCheck:
    """A TLA+ module, with the TLC configurations for the initiation check and the consecution check."""

    name: str
    module: str
    start: str
    step: str


@immutable
class _Names:
    """The names of the operators that this module adds."""

    inductive: str
    stay: str
    constants: str
    message: str
    recorded: str
    underway: str
    may_have_led: str
    one: str
    on_links: Mapping[str, str]


@immutable
class _Conjunct:
    """A conjunct of the invariant, and the variables that it reads."""

    text: str
    reads: frozenset[str]


def export_induction_check(instance: Instance, symmetry: bool = False) -> InductionCheck:
    """Return the module and configurations that check whether the invariant is inductive.

    The invariant consists of the spec's `safety` and `invariant` properties, the standard properties, and the facts
    that hold of every state by construction.

    Raises:
        InexpressibleError: A construct cannot be expressed in TLA+.
    """
    name = f"{instance.protocol.name}_inductive"
    reasons: list[str] = []
    export = build_export(instance, name, symmetry, lambda module: reasons.extend(annotate(module)))
    module = export.module
    new = module.tla_names.names.allocate
    names = _Names(
        inductive=new("IndInv"),
        stay=new("Stay"),
        constants=new("ConstInit"),
        message=new("Message"),
        recorded=new("leaders_are_recorded"),
        underway=new("MayBeUnderWay"),
        may_have_led=new("MayHaveLed"),
        one=new("one"),
        on_links={link: new(f"Message_on_{link}") for link in module.links.values()},
    )
    sets = _build_domains(module, names)
    conjuncts = [_Conjunct(invariant.name, _find_variables_read(invariant, module)) for invariant in export.stated]
    recorded = ""
    if module.led:
        conjuncts.append(_Conjunct(names.recorded, _find_leadership_variables(module) | {module.led}))
        comment_line = "\\* Every current leader is in the leader history. This holds by construction."
        recorded = f"{comment_line}\n{names.recorded} == Leaders \\subseteq {module.led}\n"
    counted = [(new(wanted), text, reads) for wanted, text, reads in iter_clock_invariants(module)]
    conjuncts += [_Conjunct(operator, reads) for operator, _, reads in counted]
    narrowed = {
        module.messages: _define_element_filter(export, names.underway, names.one, ir.MessageQuantification),
        module.led: _define_element_filter(export, names.may_have_led, names.one, ir.LeaderQuantification),
    }
    parts = [
        *export.behaviour,
        *_define_message_sets(module, names),
        "\\* The type invariant, within the bounds.\nTypeOK ==\n"
        + "".join(f"  /\\ {variable} \\in {values}\n" for variable, values in sets.items()),
        *(invariant.definition for invariant in export.stated),
        recorded,
        *(f"\\* This holds by construction.\n{operator} == {text}\n" for operator, text, _ in counted),
        *(definition for _, definition in export.steps),
        *narrowed.values(),
        _define_invariant(module, names, sets, conjuncts, {v for v, definition in narrowed.items() if definition}),
        f"\\* A stuttering step, used to check only the initial states.\n{names.stay} == UNCHANGED vars\n",
        _define_constants(module, names),
        export.symmetry,
    ]
    constants = format_constants(module)
    invariants = ["INVARIANTS", "  TypeOK", *(f"  {conjunct.text}" for conjunct in conjuncts), f"  {names.inductive}"]
    symmetric = ["SYMMETRY Symmetry"] if export.symmetry else []
    steps = ["PROPERTIES", *(f"  {item}" for item, _ in export.steps)] if export.steps else []
    start = ["INIT Init", f"NEXT {names.stay}", *constants, *invariants, *symmetric, "CHECK_DEADLOCK FALSE"]
    step = [f"INIT {names.inductive}", "NEXT Next", *constants, *invariants, *steps, *symmetric]
    written = format_module(
        name, [format_header(module, *_describe_usage(module, name, names, reasons)), *(part for part in parts if part)]
    )
    return InductionCheck(name, written, "\n".join(start) + "\n", "\n".join([*step, "CHECK_DEADLOCK FALSE"]) + "\n")


def _describe_usage(module: TlaModule, name: str, names: _Names, reasons: list[str]) -> Iterator[str]:
    invariant = names.inductive
    yield from ("", f"{invariant} is an inductive invariant within the bounds if both of these hold:")
    yield from (f"  1. Init => {invariant}", f"  2. {invariant} /\\ Next => {invariant}'", "", "TLC:")
    yield f"  tlc -config {name}_init.cfg {name}.tla"
    yield f"  tlc -config {name}_step.cfg {name}.tla"
    yield "The second command enumerates every state that satisfies the invariant, reachable or not, so keep the"
    yield "model small. If a step violates a clause, TLC names the clause and prints two states. They are a"
    yield from ("counterexample to induction, not a run: the first state may be unreachable.", "")
    if reasons:
        yield f"Apalache cannot check this module: {reasons[0]}."
        yield from (f"  {reason}." for reason in reasons[1:])
    else:
        command = f"apalache-mc check --cinit={names.constants}"
        yield "Apalache checks both conditions symbolically. It ignores Assert, so only TLC detects failed assertions"
        yield "and out-of-range values."
        yield f"  {command} --init=Init --inv={invariant} --length=0 {name}.tla"
        yield f"  {command} --init={invariant} --inv={invariant} --length=1 {name}.tla"
    yield from (
        "",
        "A successful check shows that, at this cluster size, every step within the bounds preserves the",
    )
    yield "invariant. It does not cover other sizes, states beyond the bounds, or steps that would exceed a bound,"
    yield "because the actions disable such steps. A counterexample remains valid without the bounds, because its"
    yield "step is a step of the protocol."
    broadcast = [m.name for m in module.instance.protocol.messages if m.name in module.tla_names.broadcast_only]
    if broadcast:
        yield from (
            "",
            f"These messages are only ever broadcast: {', '.join(broadcast)}. One record represents all copies, so",
        )
        yield "the model assumes, without a clause, that a message is in flight to all other processes or to none."


# Variable domains ----------------------------------------------------------------------------------------------------


def _build_domains(module: TlaModule, names: _Names) -> dict[str, str]:
    """Return the set of values of each state variable within the bounds."""
    tla_names, instance = module.tla_names, module.instance
    domains: dict[str, str] = {}
    for kind in instance.protocol.kinds:
        members = tla_names.kinds[kind.name]
        for variable in kind.variables:
            where = (kind.name, variable.name)
            cap = instance.caps.variables.get(where)
            naturals = _interval(
                module, where, variable.name, cap, module.ranges.between_steps.get(where), variable.type
            )
            type_ = set_of_values(variable.type, tla_names, naturals)
            domains[tla_names.variables[where]] = f"[{members} -> {type_}]"
        for timer in kind.timers:
            domains[tla_names.armed[kind.name, timer.name]] = f"[{members} -> BOOLEAN]"
        if kind.name in tla_names.up:
            domains[tla_names.up[kind.name]] = f"[{members} -> BOOLEAN]"
    if module.sides:
        domains[module.sides] = (
            "{{}} \\cup {{side, Processes \\ side} : side \\in ((SUBSET Processes) \\ {{}, Processes})}"
        )
    for fault, counter in module.counters.items():
        assert fault.up_to is not None
        domains[counter] = f"0 .. {tla_names.limit(fault, counter, fault.up_to).text}"
    if module.messages:
        domains[module.messages] = f"SUBSET {names.message}"
    for (sender, receiver), link in module.links.items():
        waiting = _build_link_domain(module, names.on_links[link])
        domains[link] = f"[{tla_names.kinds[sender]} \\X {tla_names.kinds[receiver]} -> {waiting}]"
    if module.led:
        domains[module.led] = f"SUBSET ({_build_history_domain(module)})"
    return domains


def _build_history_domain(module: TlaModule) -> str:
    leader = module.instance.protocol.leader
    assert leader is not None
    low, high = module.ranges.token
    return f"{module.tla_names.kinds[leader.kind]} \\X ({low} .. {high})"


def _interval(
    module: TlaModule, where: object, base_name: str, cap: int | None, held: tuple[int, int] | None, type_: Type
) -> str:
    """Return the range of a `nat` between steps: up to its bound, or to its initial value if that is larger."""
    if held is None or not isinstance(find_numeric_type(type_), NatType):
        return "Nat"
    high = module.tla_names.limit(where, base_name, cap).text if cap is not None and cap == held[1] else str(held[1])
    return f"(0 .. {high})"


def _build_link_domain(module: TlaModule, message: str) -> str:
    """Return the set of a link's possible contents: up to its bound, or to what initialization sends if more."""
    instance = module.instance
    most = compute_link_capacity(instance)
    inside = module.tla_names.names.open_scope()
    if not instance.network.reordering:
        limit = (
            module.tla_names.limit("channel", "channel", instance.channel).text if most == instance.channel else most
        )
        length = inside.allocate("length")
        return f"UNION {{[1 .. {length} -> {message}] : {length} \\in 0 .. {limit}}}"
    kinds = ["{EmptyBag}"]
    names = [inside.allocate("m") for _ in range(most)]
    for count in range(1, most + 1):
        picked = names[:count]
        bag = " (+) ".join(f"SetToBag({{{item}}})" for item in picked)
        kinds.append(f"{{{bag} : {', '.join(picked)} \\in {message}}}")
    return "(" + " \\cup ".join(kinds) + ")"


def _define_message_sets(module: TlaModule, names: _Names) -> Iterator[str]:
    """Yield the definitions of all possible messages: one set, or one for each pair of linked process types."""
    messages = module.instance.protocol.messages
    if module.messages:
        yield f"\\* All messages that can be in flight.\n{names.message} ==\n{_union(module, messages)}\n"
    for pair, link in module.links.items():
        on_link = [message for message in messages if (message.sender, message.receiver) == pair]
        comment_line = f"\\* All messages that can be in flight from a {pair[0]} to a {pair[1]}."
        yield f"{comment_line}\n{names.on_links[link]} ==\n{_union(module, on_link)}\n"


def _union(module: TlaModule, messages: Iterable[ir.Message]) -> str:
    each = [_build_message_set(module, message) for message in messages]
    return " \\cup\n".join(f"  {item}" for item in each) or "  {}"


def _build_message_set(module: TlaModule, message: ir.Message) -> str:
    tla_names, instance = module.tla_names, module.instance
    inside = tla_names.names.open_scope()
    binders: list[str] = []

    def bound(base_name: str, values: str) -> Text:
        name = inside.allocate(base_name)
        binders.append(f"{name} \\in {values}")
        return Text(name)

    sender = Text("")
    receiver = None
    if module.messages:
        sender = bound("sender", tla_names.kinds[message.sender])
        if message.name not in tla_names.broadcast_only:
            receiver = bound("receiver", tla_names.kinds[message.receiver])
    given = []
    for position, (name, type_) in enumerate(message.parameters):
        where = (message.name, position)
        cap = instance.caps.arguments.get(where)
        naturals = _interval(module, where, f"{message.name}_{name}", cap, module.ranges.arriving.get(where), type_)
        given.append(bound(name, set_of_values(type_, tla_names, naturals)))
    message_record = record(message, given, sender, receiver, tla_names).text
    return f"{{{message_record} : {', '.join(binders)}}}" if binders else f"{{{message_record}}}"


# The invariant -------------------------------------------------------------------------------------------------------


def _define_invariant(
    module: TlaModule, names: _Names, sets: dict[str, str], conjuncts: list[_Conjunct], narrowed: set[str]
) -> str:
    read = frozenset(variable for conjunct in conjuncts for variable in conjunct.reads)
    late = [module.messages, *module.links.values(), module.led]
    early = [variable for variable in sets if variable not in late]
    order = [variable for variable in early if variable in read]
    order += [variable for variable in late if variable in sets]
    order += [variable for variable in early if variable not in read]
    lines = []
    pending = list(conjuncts)
    assigned = set[str]()

    def add_ready_conjuncts() -> None:
        for conjunct in [candidate for candidate in pending if candidate.reads <= assigned]:
            lines.append(conjunct.text)
            pending.remove(conjunct)

    add_ready_conjuncts()
    for variable in order:
        values = sets[variable]
        if variable == module.messages and variable in narrowed:
            values = f"SUBSET {{{names.one} \\in {names.message} : {names.underway}({names.one})}}"
        elif variable == module.led and variable in narrowed:
            values = f"SUBSET {{{names.one} \\in {_build_history_domain(module)} : {names.may_have_led}({names.one})}}"
        lines.append(f"{variable} \\in {values}")
        assigned.add(variable)
        add_ready_conjuncts()
    assert not pending, "a conjunct reads what is no variable"
    comment_line = "\\* TypeOK and the clauses of the invariant, ordered so that TLC enumerates the states quickly.\n"
    return f"{comment_line}{names.inductive} ==\n" + "".join(f"  /\\ {line}\n" for line in lines)


def _define_element_filter(
    export: Export, name: str, one: str, sort: type[ir.MessageQuantification] | type[ir.LeaderQuantification]
) -> str:
    """Return a filter on single messages or leader history entries, or "" if no clause provides one.

    The filter consists of the clauses that constrain each element independently, applied to a singleton set.
    """
    module, tla_names = export.module, export.module.tla_names
    if sort is ir.MessageQuantification:
        subject = "a single message"
        tla_names = replace(tla_names, messages=f"{{{one}}}")
        barred: tuple[type[ir.MessageQuantification] | type[ir.LeaderQuantification], ...] = (
            ir.MessageQuantification,
            ir.LeaderQuantification,
        )
    else:
        # The leader history is enumerated after the messages, so its filter may refer to them.
        subject = "a single entry of the leader history"
        tla_names = replace(tla_names, led=f"{{{one}}}")
        barred = (ir.LeaderQuantification,)
    if not (module.messages if sort is ir.MessageQuantification else module.led):
        return ""
    parts = [
        translate_property(stated.declared, replace(module, tla_names=tla_names))
        for stated in export.stated
        if stated.declared is not None and _of_each(_inline(stated.declared.expression, module), sort, barred)
    ]
    if not parts:
        return ""
    comment_line = f"\\* The clauses that constrain {subject}. TLC skips sets with an element that violates them."
    return f"{comment_line}\n{name}({one}) ==\n" + "".join(f"  /\\ {part}\n" for part in parts)


def _of_each(
    expression: ir.Expression,
    sort: type[ir.MessageQuantification] | type[ir.LeaderQuantification],
    barred: tuple[type[ir.MessageQuantification] | type[ir.LeaderQuantification], ...],
) -> bool:
    """Return whether a formula is syntactically known to hold of a set exactly if it holds of each singleton subset."""

    def free(part: ir.Expression) -> bool:
        return not any(isinstance(inner, barred) for inner in walk_expression(part))

    match expression:
        case ir.Quantification(ir.Quantifier.FORALL, _, domain, body):
            return free(domain) and _of_each(body, sort, barred)
        case ir.Logical(connective=ir.Connective.IMPLIES, left=left, right=right):
            return free(left) and _of_each(right, sort, barred)
        case ir.Logical(connective=ir.Connective.AND, left=left, right=right):
            return _of_each(left, sort, barred) and _of_each(right, sort, barred)
        case ir.MessageQuantification(ir.Quantifier.FORALL) | ir.LeaderQuantification(ir.Quantifier.FORALL) if (
            isinstance(expression, sort)
        ):
            later = expression.later if isinstance(expression, ir.MessageQuantification) else None
            return later is None and free(expression.body)
        case _:
            return False


def _inline(expression: ir.Expression, module: TlaModule) -> ir.Expression:
    return inline_definitions(expression, module.instance.protocol)


def _find_variables_read(state_invariant: StateInvariant, module: TlaModule) -> frozenset[str]:
    """Return the state variables that a property reads."""
    variables = frozenset(
        variable for expression in state_invariant.expressions for variable in _read_by(expression, module)
    )
    if state_invariant.declared is None and state_invariant.expressions:
        variables |= _up_of_leader(module)
    return variables | {module.led} if state_invariant.looks_at_led else variables


def _find_leadership_variables(module: TlaModule) -> frozenset[str]:
    leader = module.instance.protocol.leader
    assert leader is not None
    read = (variable for part in (leader.condition, leader.token) for variable in _read_by(part, module))
    return frozenset(read) | _up_of_leader(module)


def _up_of_leader(module: TlaModule) -> frozenset[str]:
    leader = module.instance.protocol.leader
    return frozenset(up for kind, up in module.tla_names.up.items() if leader is not None and kind == leader.kind)


def _read_by(expression: ir.Expression, module: TlaModule) -> Iterator[str]:
    tla_names, protocol = module.tla_names, module.instance.protocol
    for part in walk_expression(_inline(expression, module)):
        match part:
            case ir.Read(process, variable) if isinstance(process.type, ProcessType):
                yield tla_names.variables[process.type.kind, variable]
            case ir.IsArmed(process, timer) if isinstance(process.type, ProcessType):
                yield tla_names.armed[process.type.kind, timer]
            case ir.IsUp(process) if isinstance(process.type, ProcessType) and process.type.kind in tla_names.up:
                yield tla_names.up[process.type.kind]
            case ir.MessageQuantification():
                message = protocol.message(part.message)
                yield module.messages or module.links[message.sender, message.receiver]
            case ir.LeaderQuantification():
                yield module.led
            case _:
                pass


def _define_constants(module: TlaModule, names: _Names) -> str:
    """Return the operator that initializes the constants for Apalache."""
    tla_names, instance = module.tla_names, module.instance
    if not tla_names.types:
        return ""
    lines = [f"none = {NONE_OF[tla_names.types['none']]}"]
    for kind, count in zip(instance.protocol.kinds, instance.sizes, strict=True):
        if not kind.ordered:
            members = ", ".join(f'"{kind.name}{number + 1}_OF_{PROCESS}"' for number in range(count))
            lines.append(f"{tla_names.kinds[kind.name]} = {{{members}}}")
    lines += [f"{name} = {value}" for name, value in tla_names.bounds.items()]
    return f"\\* The values of the constants, for Apalache.\n{names.constants} ==\n" + "".join(
        f"  /\\ {line}\n" for line in lines
    )
