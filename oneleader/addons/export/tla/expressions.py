"""Translate expressions to TLA+.

Sets become sets, maps become functions, an option is its value or `none`, and enumeration values become strings.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import assert_never

from oneleader.addons.export.instance import Names
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Instance
from oneleader.spec.lowering.pairs import expand_pair_quantifier
from oneleader.spec.traversal import inline_definitions, walk_expression
from oneleader.spec.types import Value, kind_of

ATOM, SUM, COMPARISON, OTHER = range(4)
OPPOSITE = {"=": "#", "#": "=", "\\in": "\\notin", "\\notin": "\\in", "<": ">=", ">=": "<", ">": "<=", "<=": ">"}

KEYWORDS = """ACTION ASSUME ASSUMPTION AXIOM BOOLEAN BY CASE CHOOSE CONSTANT CONSTANTS COROLLARY DEF DEFINE DEFS DOMAIN
    ELSE ENABLED EXCEPT EXTENDS FALSE HAVE HIDE IF IN INSTANCE LAMBDA LEMMA LET LOCAL MODULE NEW OBVIOUS OMITTED ONLY
    OTHER PICK PROOF PROPOSITION PROVE QED RECURSIVE SF_ STATE STEP STRING SUBSET SUFFICES TAKE TEMPORAL THEN THEOREM
    TRUE UNCHANGED UNION USE VARIABLE VARIABLES WF_ WITH WITNESS
    Nat Int Seq Len Head Tail Append SubSeq SelectSeq Cardinality IsFiniteSet Assert Print PrintT Permutations SortSeq
    JavaTime TLCGet TLCSet RandomElement Any ToString TLCEval
    IsABag BagToSet SetToBag BagIn EmptyBag CopiesIn BagUnion SubBag BagOfAll BagCardinality Sum
    Init Next Spec vars Symmetry TypeOK Leaders Remember Connected Processes Minimum Maximum
    self msg l r k at type from to none side rest"""
"""The names that TLA+ and its standard modules reserve, and the names that every export uses."""


@immutable
class Text:
    """The source of a TLA+ expression and its precedence level.

    For an IF, `branches` holds the condition and the two values. For a comparison, `sides` holds the left operand, the
    operator and the right operand.
    """

    text: str
    level: int = ATOM
    branches: tuple[Text, Text, Text] | None = None
    sides: tuple[str, str, str] | None = None

    def as_operand(self) -> str:
        """Return the source, parenthesized if necessary, for use as any operand."""
        return self.text if self.level == ATOM else f"({self.text})"


TRUE, FALSE, NONE = Text("TRUE"), Text("FALSE"), Text("none")


@dataclass
class TlaNames:
    """The identifiers of a TLA+ export.

    The processes of an ordered type are consecutive numbers that start at its entry in `bases`. The ranges of different
    types are disjoint.
    """

    instance: Instance
    names: Names
    kinds: dict[str, str] = field(default_factory=dict)
    variables: dict[tuple[str, str], str] = field(default_factory=dict)
    armed: dict[tuple[str, str], str] = field(default_factory=dict)
    up: dict[str, str] = field(default_factory=dict)
    definitions: dict[str, str] = field(default_factory=dict)
    bases: dict[str, int] = field(default_factory=dict)
    links: dict[tuple[str, str], str] = field(default_factory=dict)
    """The variables for messages in flight, by sender and receiver type, unless the network is a monotonic set."""
    messages: str = ""
    """The variable for messages in flight if the network is a monotonic set."""
    led: str = ""
    """The history variable that records each past leader with its fencing token."""
    fields: dict[tuple[str, str], str] = field(default_factory=dict)
    """The record field for each message and parameter."""
    broadcast_only: frozenset[str] = frozenset()
    """The messages in a monotonic set that have no receiver field, because they are addressed to all others."""
    bounds: dict[str, int] = field(default_factory=dict)
    """The values of the constants that bound the search, for those that are used."""
    founders: str | None = None
    """The constant for the set of initial members."""
    bound_names: dict[object, str] = field(default_factory=dict)
    uses: set[str] = field(default_factory=set)
    """The optional helper operators that are used, and must therefore be defined."""
    types: dict[str, str] = field(default_factory=dict)
    """The Apalache types of the variables and constants, or empty if the export has no type annotations."""
    padding: dict[str, str] = field(default_factory=dict)
    """A default for every message field, because Apalache requires all messages to have the same fields.

    An empty default stands for the sender.
    """

    def limit(self, what: object, base_name: str, number: int) -> Text:
        """Return the constant for the bound `what`, and declare it on first use."""
        if what not in self.bound_names:
            self.bound_names[what] = self.names.allocate(f"max_{base_name}")
            self.bounds[self.bound_names[what]] = number
        return Text(self.bound_names[what])


@immutable
class Context:
    """The context of an expression: the process that `self` denotes, the locals, and the identifier allocator.

    During a handler, `own` returns the updated value of one of its process's variables, or None if it is unchanged.
    """

    tla_names: TlaNames
    me: Text | None
    locals: Mapping[int, Text]
    names: Names
    own: Callable[[str], Text | None] = lambda variable: None


# Operators -----------------------------------------------------------------------------------------------------------


def all_of(parts: Iterable[Text]) -> Text:
    return _chain(parts, "/\\", TRUE, FALSE)


def any_of(parts: Iterable[Text]) -> Text:
    return _chain(parts, "\\/", FALSE, TRUE)


def _chain(parts: Iterable[Text], sign: str, neutral: Text, absorbing: Text) -> Text:
    operands = [part for part in parts if part != neutral]
    if absorbing in operands:
        return absorbing
    if len(operands) < 2:
        return operands[0] if operands else neutral
    return Text(f" {sign} ".join(p.text if p.level in (ATOM, COMPARISON) else f"({p.text})" for p in operands), OTHER)


def negate(part: Text) -> Text:
    if part in (TRUE, FALSE):
        return FALSE if part == TRUE else TRUE
    if part.sides is not None and part.sides[1] in OPPOSITE:
        left, sign, right = part.sides
        return Text(f"{left} {OPPOSITE[sign]} {right}", COMPARISON, None, (left, OPPOSITE[sign], right))
    return Text(part.text[1:]) if part.text.startswith("~") and part.level == ATOM else Text(f"~{part.as_operand()}")


def implies(left: Text, right: Text) -> Text:
    if TRUE in (left, right):
        return right
    if left == FALSE:
        return TRUE
    return Text(f"{_side(left)} => {_side(right)}", OTHER)


def _side(part: Text) -> str:
    return part.text if part.level in (ATOM, COMPARISON) else f"({part.text})"


def conditional(condition: Text, yes: Text, no: Text) -> Text:
    if condition in (TRUE, FALSE):
        return yes if condition == TRUE else no
    if yes == no:
        return yes
    if yes.branches is not None and yes.branches[2] == no:
        return conditional(all_of((condition, yes.branches[0])), yes.branches[1], no)
    return Text(f"IF {condition.text} THEN {_branch(yes)} ELSE {_branch(no)}", OTHER, (condition, yes, no))


def _branch(part: Text) -> str:
    return f"({part.text})" if part.branches is not None else part.text


def binary(left: Text, sign: str, right: Text, level: int = COMPARISON) -> Text:
    def side(part: Text) -> str:
        return part.text if part.level == SUM and level == COMPARISON else part.as_operand()

    sides = (side(left), sign, side(right))
    return Text(" ".join(sides), level, None, sides if level == COMPARISON else None)


def equal(left: Text, right: Text) -> Text:
    if left == right:
        return TRUE
    if TRUE in (left, right):
        return right if left == TRUE else left
    if FALSE in (left, right):
        return negate(right if left == FALSE else left)
    return binary(left, "=", right)


def wrap_expression(what: Text, width: int) -> list[str]:
    """Format an expression on one line if it fits, and otherwise with each branch of an IF on its own line."""
    if len(what.text) <= width or what.branches is None:
        return [what.text]
    condition, yes, no = what.branches
    lines = [f"IF {condition.text}"]
    for word, branch in (("THEN", yes), ("ELSE", no)):
        first, *rest = wrap_expression(branch, width - 5)
        lines += [f"{word} {first}", *(f"     {line}" for line in rest)]
    return lines


# Expressions ---------------------------------------------------------------------------------------------------------


def translate_constant(value: Value) -> Text:
    """Translate a Boolean, a number, a string, `none` or the empty set."""
    match value:
        case None:
            return NONE
        case bool():
            return TRUE if value else FALSE
        case int():
            return Text(str(value), SUM if value < 0 else ATOM)
        case str():
            return Text(f'"{value}"')
        case _:
            return Text("{}")


def translate_expression(expression: ir.Expression, context: Context) -> Text:
    """Translate an expression to TLA+."""
    tla_names = context.tla_names

    def visit(part: ir.Expression) -> Text:
        return translate_expression(part, context)

    match expression:
        case ir.Constant():
            return translate_constant(expression.value)
        case ir.Local():
            return context.locals[expression.identity]
        case ir.Self():
            assert context.me is not None
            return context.me
        case ir.Read():
            changed = context.own(expression.variable) if isinstance(expression.process, ir.Self) else None
            if changed is not None:
                return changed
            variable = tla_names.variables[kind_of(expression.process.type), expression.variable]
            return Text(f"{variable}[{visit(expression.process).text}]")
        case ir.Entry():
            return Text(f"{_format_operator(visit(expression.map))}[{visit(expression.key).text}]")
        case ir.Not():
            return negate(visit(expression.operand))
        case ir.Logical():
            left, right = visit(expression.left), visit(expression.right)
            match expression.connective:
                case ir.Connective.AND:
                    return all_of((left, right))
                case ir.Connective.OR:
                    return any_of((left, right))
                case ir.Connective.IMPLIES:
                    return implies(left, right)
                case _:
                    assert_never(expression.connective)
        case ir.Compare():
            left, right = visit(expression.left), visit(expression.right)
            if expression.comparison is ir.Comparison.EQUAL:
                return equal(left, right)
            signs = {ir.Comparison.DIFFERENT: "#", ir.Comparison.LESS_EQUAL: "<=", ir.Comparison.GREATER_EQUAL: ">="}
            return binary(left, signs.get(expression.comparison, expression.comparison.value), right)
        case ir.Arithmetic():
            return _translate_arithmetic(
                expression.operator, visit(expression.left), visit(expression.right), tla_names
            )
        case ir.OneOf():
            alternatives = ", ".join(visit(alternative).text for alternative in expression.alternatives)
            return binary(visit(expression.value), "\\in", Text(f"{{{alternatives}}}"))
        case ir.Member():
            return binary(visit(expression.element), "\\in", visit(expression.set))
        case ir.Subset():
            return binary(visit(expression.left), "\\subseteq", visit(expression.right))
        case ir.SetOf():
            return Text("{" + ", ".join(visit(element).text for element in expression.elements) + "}")
        case ir.Everyone():
            return Text(tla_names.kinds[expression.type.of.kind])
        case ir.Comprehension():
            name, inner = bind_variable(expression.variable, context)
            return Text(
                f"{{{name} \\in {visit(expression.domain).text} : "
                f"{translate_expression(expression.condition, inner).text}}}"
            )
        case ir.SetOperation():
            signs_of = {
                ir.SetOperator.UNION: "\\cup",
                ir.SetOperator.DIFFERENCE: "\\",
                ir.SetOperator.INTERSECTION: "\\cap",
            }
            return binary(visit(expression.left), signs_of[expression.operator], visit(expression.right), SUM)
        case ir.Size():
            return Text(f"Cardinality({visit(expression.set).text})")
        case ir.Quantification():
            name, inner = bind_variable(expression.variable, context)
            every = _get_quantifier_symbol(expression.quantifier)
            inside = translate_expression(expression.body, inner).text
            return Text(f"{every} {name} \\in {visit(expression.domain).as_operand()} : {inside}", OTHER)
        case ir.MessageQuantification():
            return _translate_in_flight(expression, context)
        case ir.LeaderQuantification():
            name = context.names.allocate("past")
            bound_to = {expression.process.identity: Text(f"{name}[1]"), expression.token.identity: Text(f"{name}[2]")}
            body = translate_expression(expression.body, _extend_context(context, bound_to))
            return _quantify(expression.quantifier, f"{name} \\in {tla_names.led}", [], body)
        case ir.Conditional():
            return conditional(visit(expression.condition), visit(expression.yes), visit(expression.no))
        case ir.Neighbour():
            return _translate_neighbour(expression, visit(expression.process), tla_names)
        case ir.Apply():
            return _translate_application(expression, context)
        case ir.IsArmed():
            variable = tla_names.armed[kind_of(expression.process.type), expression.timer]
            return Text(f"{variable}[{visit(expression.process).text}]")
        case ir.IsUp():
            up = tla_names.up.get(kind_of(expression.process.type))
            return TRUE if up is None else Text(f"{up}[{visit(expression.process).text}]")
        case ir.Next():
            now = visit(expression.operand)
            simple = re.fullmatch(r"(\w+)(\[\w+\])", now.text)
            return Text(f"{simple[1]}'{simple[2]}" if simple is not None else f"({now.text})'")
        case ir.ElapsedTicks() | ir.IsPaused():
            raise TypeError(f"no variable, see spec.clocks: {expression}")
        case _:
            assert_never(expression)


def _format_operator(function: Text) -> str:
    return function.as_operand()


def bind_variable(variable: ir.Local, context: Context) -> tuple[str, Context]:
    """Allocate a name for a bound variable, and return it with the extended context."""
    name = context.names.allocate(variable.name)
    return name, _extend_context(context, {variable.identity: Text(name)})


def _extend_context(context: Context, locals_of: Mapping[int, Text]) -> Context:
    return replace(context, locals={**context.locals, **locals_of})


def _translate_in_flight(expression: ir.MessageQuantification, context: Context) -> Text:
    """Translate a quantifier over the messages in flight, which are in one set or on per-link queues or bags."""
    tla_names = context.tla_names
    growing = tla_names.instance.network.is_growing_set
    if expression.is_beside and growing:
        expression = expand_pair_quantifier(expression)
    if expression.later is not None and tla_names.instance.network.reordering and not expression.is_beside:
        return TRUE if expression.quantifier is ir.Quantifier.FORALL else FALSE
    declared = tla_names.instance.protocol.message(expression.message)
    present: list[Text] = []
    bindings: dict[int, Text] = {}

    def bind_message(message: ir.Message, parameters: tuple[ir.Local, ...], record: str) -> None:
        present.append(binary(Text(f"{record}.type"), "=", translate_constant(message.name)))
        for parameter, (name, _) in zip(parameters, message.parameters, strict=True):
            bindings[parameter.identity] = Text(f"{record}.{tla_names.fields[message.name, name]}")

    if growing:
        name = context.names.allocate("m")
        binders = f"{name} \\in {tla_names.messages}"
        bind_message(declared, expression.parameters, name)
        sender = bindings[expression.sender.identity] = Text(f"{name}.from")
        bindings[expression.receiver.identity] = Text(f"{name}.to")
        if declared.name in tla_names.broadcast_only:
            receiver, context = bind_variable(expression.receiver, context)
            del bindings[expression.receiver.identity]
            binders += f", {receiver} \\in {tla_names.kinds[declared.receiver]}"
            if declared.sender == declared.receiver:
                present.append(binary(Text(receiver), "#", sender))
    else:
        sender_name, context = bind_variable(expression.sender, context)
        receiver, context = bind_variable(expression.receiver, context)
        link = f"{tla_names.links[declared.sender, declared.receiver]}[<<{sender_name}, {receiver}>>]"
        senders = tla_names.kinds[declared.sender]
        binders = f"{sender_name} \\in {senders}, {receiver} \\in {tla_names.kinds[declared.receiver]}"
        wanted = [(declared, expression.parameters)]
        if expression.later is not None:
            wanted.append((tla_names.instance.protocol.message(expression.later[0]), expression.later[1]))
        bag = tla_names.instance.network.reordering
        names = [context.names.allocate("m" if bag else "i") for _ in wanted]
        binders += f" : {_get_quantifier_symbol(expression.quantifier)} {', '.join(names)} \\in "
        binders += f"BagToSet({link})" if bag else f"1 .. Len({link})"
        if expression.is_beside:
            first, second = names
            twice = f" \\/ CopiesIn({first}, {link}) > 1" if bag else ""
            present.append(Text(f"({first} # {second}{twice})"))
        elif len(names) > 1:
            present.append(binary(Text(names[0]), "<", Text(names[1])))
        for name, (message, parameters) in zip(names, wanted, strict=True):
            bind_message(message, parameters, name if bag else f"{link}[{name}]")
    return _quantify(
        expression.quantifier,
        binders,
        present,
        translate_expression(expression.body, _extend_context(context, bindings)),
    )


def _get_quantifier_symbol(quantifier: ir.Quantifier) -> str:
    return "\\E" if quantifier is ir.Quantifier.EXISTS else "\\A"


def _quantify(quantifier: ir.Quantifier, binders: str, present: list[Text], body: Text) -> Text:
    """Quantify `body` over the bindings that satisfy the conditions in `present`."""
    exists = quantifier is ir.Quantifier.EXISTS
    inside = all_of((*present, body)) if exists else implies(all_of(present), body)
    return Text(f"{_get_quantifier_symbol(quantifier)} {binders} : {inside.text}", OTHER)


def _translate_arithmetic(operator: ir.Operator, left: Text, right: Text, tla_names: TlaNames) -> Text:
    match operator:
        case ir.Operator.MINIMUM | ir.Operator.MAXIMUM:
            name = "Minimum" if operator is ir.Operator.MINIMUM else "Maximum"
            tla_names.uses.add(name)
            return Text(f"{name}({left.text}, {right.text})")
        case ir.Operator.MINUS | ir.Operator.PLUS | ir.Operator.TIMES:
            return binary(left, operator.value, right, SUM)
        case _:
            assert_never(operator)


def _translate_neighbour(expression: ir.Neighbour, process: Text, tla_names: TlaNames) -> Text:
    kind = expression.type.kind
    count = tla_names.instance.size(kind)
    base = tla_names.bases[kind]
    offset = expression.offset % count
    if base == 0:
        return Text(f"({process.as_operand()} + {offset}) % {count}", SUM)
    return Text(f"{base} + ((({process.as_operand()} - {base}) + {offset}) % {count})", SUM)


def _translate_application(expression: ir.Apply, context: Context) -> Text:
    """Translate a use of a definition. It is inlined if it reads a variable that the handler has already changed."""
    protocol = context.tla_names.instance.protocol
    body = inline_definitions(expression, protocol)
    own = [
        part.variable
        for part in walk_expression(body)
        if isinstance(part, ir.Read) and isinstance(part.process, ir.Self)
    ]
    if any(context.own(variable) is not None for variable in own):
        return translate_expression(body, context)
    process = [] if expression.process is None else [translate_expression(expression.process, context).text]
    arguments = [*process, *(translate_expression(argument, context).text for argument in expression.arguments)]
    name = context.tla_names.definitions[expression.definition]
    return Text(f"{name}({', '.join(arguments)})" if arguments else name)
