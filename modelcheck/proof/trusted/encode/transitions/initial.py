"""Encode the initial state."""

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.expressions import encode_leadership
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View
from oneleader.modelcheck.proof.trusted.encode.transitions.outcomes import (
    encode_local_changes,
    encode_network_changes,
    run_start_handler,
)
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Changes, IntermediateState
from oneleader.modelcheck.proof.trusted.encode.values import (
    Symbolic,
    convert_for_storage,
    extract_cell,
    from_constant,
    make_founders_set,
)
from oneleader.spec.types import kind_of


def initial_view(setting: Setting, given: str = "") -> tuple[View, logic.Term]:
    """Return the initial state, and the condition under which a start handler fails.

    The `given` constants are read from the symbols of the base state. If `given` is not empty, it prefixes their names,
    which makes them independent of that state.
    """

    def blank(symbol: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
        return blanks[symbol](arguments)

    setting.require_enough_values()
    blanks: Changes = {}
    for kind in setting.protocol.kinds:
        for declared in kind.variables:
            name = f"{kind.name}.{declared.name}"
            if declared.given is not None:
                # These are unconstrained symbols of the state itself. `claims.given` states what is known about them.
                for part in setting.cells(name, declared.type):
                    blanks[part.name] = lambda a, s=part.name, r=part.result: logic.apply(given + s, r, *a)  # type: ignore[misc]
                continue
            if declared.founders:
                value: Symbolic = make_founders_set(kind_of(declared.type))
            else:
                value = from_constant(declared.initial, declared.type)
            value = convert_for_storage(setting, value, declared.type)
            for part in setting.cells(name, declared.type):
                blanks[part.name] = lambda a, s=part.name, v=value, of=declared.type, n=name: extract_cell(
                    v, of, n, s, a[1:]
                )  # type: ignore[misc]
        for timer in kind.timers:
            blanks[f"{kind.name}/armed/{timer.name}"] = lambda _: logic.FALSE
        blanks[f"{kind.name}/up"] = lambda _: logic.TRUE
    for symbol in setting.symbols.values():
        zero = logic.number(0, symbol.result) if symbol.result in logic.NUMERIC else logic.FALSE
        blanks.setdefault(symbol.name, lambda _, zero=zero: zero)  # type: ignore[misc]
    owners = _map_symbols_to_kinds(setting)

    def view(symbol: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
        owner = owners.get(symbol)
        if symbol == "led":
            holds, token = encode_leadership(setting, view, arguments[0])
            return logic.conjunction((holds, logic.equal(arguments[1], token)))
        if owner is None:
            return blank(symbol, arguments)
        run, _ = run_start_handler(IntermediateState(setting, blank), owner, arguments[0])
        changes = {**encode_local_changes(run, blank), **encode_network_changes(run, blank)}
        return changes[symbol](arguments) if symbol in changes else blank(symbol, arguments)

    fails = [
        setting.some(
            kind.name,
            lambda p, kind=kind.name: run_start_handler(IntermediateState(setting, blank), kind, p)[0].fails,  # type: ignore[misc]
        )
        for kind in setting.protocol.kinds
    ]
    return view, logic.disjunction(fails)


def _map_symbols_to_kinds(setting: Setting) -> dict[str, str]:
    """Map each symbol to the process type whose start handler determines it: its owner, or a message's sender."""
    owners = {f"sent/{message.name}": message.sender for message in setting.protocol.messages}
    owners |= {f"end/{sender}/{receiver}": sender for sender, receiver in setting.links}
    for kind in setting.protocol.kinds:
        for declared in kind.variables:
            owners |= {part.name: kind.name for part in setting.cells(f"{kind.name}.{declared.name}", declared.type)}
        owners |= {f"{kind.name}/armed/{timer.name}": kind.name for timer in kind.timers}
    return owners
