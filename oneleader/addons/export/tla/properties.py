"""Generate the properties of a TLA+ export: the type invariant, the spec's own, and the standard leader properties."""

from oneleader.addons.export.instance import quorum_name, select_properties
from oneleader.addons.export.tla.actions import Lines, TlaModule, quote_source, set_of_values
from oneleader.addons.export.tla.expressions import Context, Text, binary, implies, translate_expression
from oneleader.spec.analysis.own_quorum import is_own_quorum
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import IN_EVERY_STATE, Apply, Expression, Property, PropertyKind
from oneleader.spec.types import BOOL, SetType


@immutable
class StateInvariant:
    """A state invariant.

    `expressions` are the spec expressions that it uses, and `looks_at_led` is true if it reads the leader history.
    `declared` is the spec's property, or None for a standard property.
    """

    name: str
    definition: str
    expressions: tuple[Expression, ...]
    looks_at_led: bool = False
    declared: Property | None = None


def translate_invariants(module: TlaModule) -> list[StateInvariant]:
    """Return all state invariants except `TypeOK`, with the spec's own first."""
    tla_names, protocol = module.tla_names, module.instance.protocol
    definitions = []
    for prop in select_properties(protocol, *IN_EVERY_STATE):
        name = tla_names.names.allocate(prop.name)
        definition = f"{quote_source(module, [prop.span])}{name} == {translate_property(prop, module)}\n"
        definitions.append(StateInvariant(name, definition, (prop.expression,), False, prop))
    return [*definitions, *_define_standard_properties(module)]


def translate_step_properties(module: TlaModule) -> list[tuple[str, str]]:
    """Return the names and definitions of the step properties."""
    tla_names, protocol = module.tla_names, module.instance.protocol
    definitions = []
    for prop in select_properties(protocol, PropertyKind.STEP):
        name = tla_names.names.allocate(prop.name)
        read = _state_variables(module, sorted(reads_of_step(protocol, prop)))
        reads, before = f"<<{', '.join(read)}>>", ""
        if tla_names.types:
            # Apalache needs an annotation to tell a tuple with elements of one type from a sequence.
            type_ = ", ".join(tla_names.types[variable] for variable in read)
            tuple_name = tla_names.names.allocate(f"read_by_{name}")
            before, reads = f"\\* @type: <<{type_}>>;\n{tuple_name} == {reads}\n", tuple_name
        definitions.append(
            (
                name,
                (
                    f"{before}{quote_source(module, [prop.span])}{name} == "
                    f"[][{translate_property(prop, module)}]_{reads}\n"
                ),
            )
        )
    return definitions


def translate_witnesses(module: TlaModule) -> list[tuple[str, str]]:
    """Return the names and definitions of the negated `reachable` properties. A violation of one is a witness."""
    definitions = []
    for prop in select_properties(module.instance.protocol, PropertyKind.REACHABLE):
        name = module.tla_names.names.allocate(f"never_{prop.name}")
        description = (
            "\\* The negation of a `reachable` property. A violation of this invariant is a run that reaches it."
        )
        definitions.append(
            (
                name,
                f"{quote_source(module, [prop.span])}{description}\n{name} == ~({translate_property(prop, module)})\n",
            )
        )
    return definitions


def translate_property(prop: Property, module: TlaModule) -> str:
    """Translate a property, quantified over its process type: existentially if `reachable`, otherwise universally."""
    tla_names = module.tla_names
    me = None if prop.about is None else Text("self")
    body = translate_expression(prop.expression, Context(tla_names, me, {}, tla_names.names.open_scope())).text
    if prop.about is None:
        return body
    quantifier = "\\E" if prop.kind is PropertyKind.REACHABLE else "\\A"
    return f"{quantifier} self \\in {tla_names.kinds[prop.about]} : {body}"


def define_type_invariant(module: TlaModule) -> str:
    """Return the definition of the type invariant `TypeOK`."""
    tla_names = module.tla_names
    parts = []
    for kind in module.instance.protocol.kinds:
        members = tla_names.kinds[kind.name]
        for variable in kind.variables:
            type_ = set_of_values(variable.type, tla_names)
            parts.append(f"{tla_names.variables[kind.name, variable.name]} \\in [{members} -> {type_}]")
        booleans = [tla_names.armed[kind.name, timer.name] for timer in kind.timers]
        booleans += [tla_names.up[kind.name]] if kind.name in tla_names.up else []
        parts += [f"{name} \\in [{members} -> BOOLEAN]" for name in booleans]
    return "TypeOK ==\n" + "".join(f"  /\\ {part}\n" for part in parts or ["TRUE"])


def _state_variables(module: TlaModule, places: list[tuple[str, str]]) -> Lines:
    """Return the TLA+ variables that store the given variables, timers or `up` flags of the protocol."""
    tla_names = module.tla_names
    variables = [
        tla_names.variables.get(where) or tla_names.armed.get(where) or tla_names.up.get(where[0]) for where in places
    ]
    return [variable for variable in variables if variable is not None]


def _define_standard_properties(module: TlaModule) -> list[StateInvariant]:
    tla_names, protocol = module.tla_names, module.instance.protocol
    leader = protocol.leader
    if leader is None:
        return []
    led, kind = module.led, tla_names.kinds[leader.kind]
    leads, token = tla_names.definitions["leads"], tla_names.definitions["token of"]

    def state(
        base_name: str, description: str, formula: str, looks_at_led: bool, *expressions: Expression
    ) -> StateInvariant:
        name = tla_names.names.allocate(base_name)
        return StateInvariant(name, f"\\* {description}\n{name} ==\n  {formula}\n", expressions, looks_at_led)

    definitions = [
        state(
            "one_leader_per_token",
            "No two processes have ever been leaders with the same token.",
            f"\\A k, l \\in {led} : k[2] = l[2] => k[1] = l[1]",
            True,
        ),
        state(
            "token_never_goes_backwards",
            "A leader's token is never lower than one that it has used before.",
            f"\\A k \\in {kind} : {leads}(k) => \\A l \\in {led} : l[1] = k => l[2] <= {token}(k)",
            True,
            leader.condition,
            leader.token,
        ),
    ]
    if leader.elected_by is not None:
        inside = Context(tla_names, Text("self"), {}, tla_names.names.open_scope())
        assert isinstance(leader.elected_by.type, SetType)
        type_ = leader.elected_by.type.of.kind
        quorum = quorum_name(protocol, type_)
        judged = is_own_quorum(protocol, leader.elected_by) or (
            leader.elected_by if quorum is None else Apply(quorum, None, (leader.elected_by,), BOOL)
        )
        holds = translate_expression(judged, inside)
        if quorum is None:
            holds = binary(Text(f"2 * Cardinality({holds.text})"), ">", Text(f"Cardinality({tla_names.kinds[type_]})"))
        formula = implies(Text(f"{leads}(self)"), holds)
        definitions.append(
            state(
                "leader_holds_quorum",
                "Every leader has a quorum of durable votes.",
                f"\\A self \\in {kind} : {formula.text}",
                False,
                leader.condition,
                judged,
            )
        )
    return definitions
