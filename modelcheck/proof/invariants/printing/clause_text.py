"""Convert inferred clauses to expressions of the spec language, with short variable names."""

from dataclasses import replace
from itertools import count, zip_longest
from typing import Any

from oneleader.modelcheck.proof.invariants.common.atom import (
    Atom,
    Filling,
    conjoin_expressions,
    disjoin_expressions,
    equality,
)
from oneleader.modelcheck.proof.invariants.printing.clause_order import (
    ArrangedClause,
    arrange_clause,
    negate_condition,
)
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import list_bound_locals, substitute_locals, walk_nodes
from oneleader.spec.typechecking.names import BUILT_IN, RESERVED
from oneleader.spec.types import BOOL, NAT, OptionType, ProcessType, SetType, is_number, kind_of


class _NameGenerator:
    """A generator of short variable names that do not clash with any name in the spec."""

    def __init__(self, protocol: Protocol) -> None:
        self.taken = {*RESERVED, *BUILT_IN}
        for kind in protocol.kinds:
            self.taken |= {kind.name, *(v.name for v in kind.variables), *(t.name for t in kind.timers)}
        self.taken |= {m.name for m in protocol.messages} | {d.name for d in protocol.definitions}
        self.taken |= {p.name for p in protocol.procedures} | {v for type_ in protocol.types for v in type_.values}
        self.taken |= {v.part.of for kind in protocol.kinds for v in kind.variables if v.part is not None}

    def fresh(self, wanted: str) -> str:
        letters = "abcdefghijklmnopqrstuvwxyz"
        start = letters.index(wanted[0].lower()) if wanted[0].lower() in letters else 0
        for round_ in range(100):
            for shift in range(6):
                name = letters[(start + shift) % 26] + (str(round_) if round_ else "")
                if name not in self.taken:
                    self.taken.add(name)
                    return name
        raise AssertionError("no name is left")


def candidate_to_expression(protocol: Protocol, candidate: Candidate) -> ir.Expression:
    """Convert a clause to a closed expression, in which premises about messages and past leaders become quantifiers."""
    return ClauseWriter(protocol).whole(arrange_clause(candidate))


class ClauseWriter:
    """A builder of the expression for one clause. `known` maps the clause's variables to their printed form."""

    def __init__(self, protocol: Protocol) -> None:
        self.protocol = protocol
        self.names = _NameGenerator(protocol)
        self.known: dict[ir.Local, ir.Expression] = {}
        self._indices = count()
        self.matches: list[ir.Expression] = []  # constraints on the quantified variables
        self.binders: list[
            ir.Quantification | ir.MessageQuantification | ir.LeaderQuantification
        ] = []  # each with `true` as a placeholder body

    def local(self, wanted: str, type_: Any) -> ir.Local:
        return make_variable(Purpose.PRINTED_VARIABLE, self.names.fresh(wanted), type_, next(self._indices))

    def whole(self, clause: ArrangedClause) -> ir.Expression:
        true = ir.Constant(True, BOOL)
        for atom in clause.opened:
            self.open(atom)
        for variable in clause.used:
            if isinstance(variable.type, ProcessType) and variable not in self.known:
                bound = self.local(kind_of(variable.type), variable.type)
                self.known[variable] = bound
                self.binders.append(
                    ir.Quantification(ir.Quantifier.FORALL, bound, ir.Everyone(SetType(variable.type)), true)
                )
        for number, value in clause.given:
            self.known[number] = substitute_locals(value, self.known)
        self.matches = [substitute_locals(expression, self.known) for expression in self.matches]
        concluded = self.concluded(clause)
        apart = [
            ir.Compare(ir.Comparison.DIFFERENT, self.known[expression], self.known[other])
            for expression, other in clause.apart
        ]
        supposed = [*self.matches, *apart, *(self.renamed(expression) for expression in clause.supposed)]
        body = ir.Logical(ir.Connective.IMPLIES, conjoin_expressions(supposed), concluded) if supposed else concluded
        for binder in reversed(self.binders):
            body = replace(binder, body=body)
        return body

    def concluded(self, clause: ArrangedClause) -> ir.Expression:
        if clause.concluded:
            return disjoin_expressions([self.renamed(expression) for expression in clause.concluded])
        if clause.same is not None:
            expression, other = clause.same
            return equality(self.known[expression], self.known[other])
        if not self.matches:
            return ir.Constant(False, BOOL)
        # The last opened item cannot exist, so negate one of its constraints, preferably one on a number.
        numbers = [
            expression
            for expression in self.matches
            if isinstance(expression, ir.Compare) and is_number(expression.left.type)
        ]
        last = (numbers or self.matches)[-1]
        self.matches.remove(last)
        return negate_condition(last)

    def match(self, local: ir.Local, filling: Filling) -> None:
        """Constrain a message field to match `filling`. The first field in which a variable occurs binds it."""
        match filling:
            case None:
                pass
            case ir.Constant(bool() as value, _):
                self.matches.append(local if value else ir.Not(local))
            case ir.Local() if filling not in self.known and not isinstance(local.type, OptionType):
                self.known[filling] = local
            case _:
                self.matches.append(equality(local, filling))

    def open(self, atom: Atom) -> None:
        true = ir.Constant(True, BOOL)
        carried = atom.carried
        if carried is None:
            who, number = atom.variables
            process, token = self.local(kind_of(who.type), who.type), self.local("t", NAT)
            self.match(process, who)
            self.match(token, number)
            self.binders.append(ir.LeaderQuantification(ir.Quantifier.FORALL, process, token, true))
            return
        message = self.protocol.message(carried.message)
        parameters = self.parameters(message.name)
        sender = self.local(message.sender, ProcessType(message.sender))
        receiver = self.local(message.receiver, ProcessType(message.receiver))
        later = None
        self.match(sender, carried.sender)
        self.match(receiver, carried.receiver)
        for parameter, filling in zip(parameters, carried.pattern, strict=True):
            self.match(parameter, filling)
        if carried.later is not None:
            later = (carried.later[0], self.parameters(carried.later[0]))
            for parameter, filling in zip(later[1], carried.later[1], strict=True):
                self.match(parameter, filling)
        binder = ir.MessageQuantification(
            ir.Quantifier.FORALL, message.name, parameters, sender, receiver, true, later, is_beside=carried.is_beside
        )
        self.binders.append(binder)

    def parameters(self, name: str) -> tuple[ir.Local, ...]:
        """Return new variables for the fields of a message. The parts of a record or list are named after it."""
        message = self.protocol.message(name)
        wholes: dict[str, str] = {}
        variables = []
        for (parameter, type_), part in zip_longest(message.parameters, message.parts):
            if part is None:
                variables.append(self.local("t" if is_number(type_) else parameter, type_))
                continue
            if part.of not in wholes:
                wholes[part.of] = self.names.fresh(part.of)
            whole = wholes[part.of]
            name = whole + parameter.removeprefix(part.of)
            variables.append(make_variable(Purpose.PRINTED_VARIABLE, name, type_, next(self._indices), part_of=whole))
        return tuple(variables)

    def renamed(self, expression: ir.Expression) -> ir.Expression:
        """Return the expression with fresh names for the variables that it binds."""
        names: dict[ir.Local, ir.Expression] = dict(self.known)
        for part in walk_nodes(expression):
            if isinstance(part, ir.MessageQuantification):
                for message, parameters in filter(None, ((part.message, part.parameters), part.later)):
                    if self.protocol.message(message).parts and not names.keys() >= set(parameters):
                        names |= zip(parameters, self.parameters(message), strict=True)
            bound = list_bound_locals(part)
            names |= {local: self.local(_suggest_name(local), local.type) for local in bound if local not in names}
        result = substitute_locals(expression, names)
        assert isinstance(result, ir.Expression)
        return result


def _suggest_name(local: ir.Local) -> str:
    return kind_of(local.type) if isinstance(local.type, ProcessType) else "t" if is_number(local.type) else local.name
