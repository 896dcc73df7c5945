"""Find the key of each step, which is its clock afterwards, and refuse an order that does not fit the spec."""

from collections.abc import Iterable, Iterator

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import Scope, encode_condition, encode_leadership
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view, is_message_symbol, spent_symbol
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import Clock, Order
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit, actor_term
from oneleader.spec.protocol import Property
from oneleader.spec.types import NAT

HISTORY = "led"


class Keys:
    """An order that is well formed for a setting.

    Raises:
        UnprovableError: The order or the setting violates a condition. The methods also raise this.
    """

    def __init__(self, setting: Setting, order: Order) -> None:
        self.setting = setting
        self.order = order
        _require_untimed_set_of_messages(setting)
        _require_own_clocks(setting, order)
        _require_one_role_for_each_message(setting, order)
        self._main = {clock.kind: clock for clock in order.clocks}
        self._owners = dict(self._iter_owners())
        self._require_leader_in_main_layer()

    def find_clock(self, unit: Unit) -> Clock:
        """Return the clock of the one layer that a step uses (conditions 5 and 6).

        The history of leaders is left out. A step of another layer only records a leader that is already recorded.
        """
        changes = {name: change for name, change in unit.changes.items() if name != HISTORY}
        terms = (unit.enabled, unit.fails, *(change.body for change in changes.values()))
        clocks = self._list_clocks((*changes, *_iter_symbols(terms))) or {self._main[unit.actor]}
        if len(clocks) > 1 or any(clock.kind != unit.actor for clock in clocks):
            raise UnprovableError(f"sorted runs in which the step `{unit.name}` uses two layers")
        return clocks.pop()

    def read_key(self, unit: Unit) -> logic.Term:
        return unit.after(base_view(self.setting))(self.find_clock(unit).symbol, (actor_term(unit.actor),))

    def read_stamp(self, message: str, columns: tuple[logic.Term, ...]) -> logic.Term:
        fields = self.setting.messages[message].parameters[: self.order.find_stamp(message)]
        return columns[sum(len(self.setting.columns(type_)) for _, type_ in fields)]

    def is_local(self, claim: Property, watched: Iterable[str]) -> bool:
        """Return whether a step property reads and watches only one layer of `self` (condition 12)."""
        if claim.about is None:
            return False
        process = logic.apply("the-process", process_sort(claim.about))
        plain = base_view(self.setting)
        reads: set[tuple[str, tuple[logic.Term, ...]]] = set()

        def read(symbol: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
            reads.add((symbol, arguments[:1]))
            return plain(symbol, arguments)

        encode_condition(claim.expression, Scope(self.setting, read, process, locals={}, own=None, after=read))
        is_own = all(owner == (process,) and symbol in self._owners for symbol, owner in reads)
        is_own = is_own and not any(is_message_symbol(symbol) or symbol == HISTORY for symbol, _ in reads)
        return is_own and len(self._list_clocks((*watched, *(symbol for symbol, _ in reads)))) <= 1

    def _list_clocks(self, symbols: Iterable[str]) -> set[Clock]:
        """Return the clocks of some symbols. Only the symbols of the state have one."""
        clocks = set()
        for symbol in (symbol for symbol in symbols if symbol in self.setting.symbols):
            if symbol not in self._owners:
                raise UnprovableError(f"sorted runs with `{symbol}`, which belongs to no layer")
            clocks.add(self._owners[symbol])
        return {clock for clock in clocks if clock is not None}

    def _iter_owners(self) -> Iterator[tuple[str, Clock | None]]:
        """Yield each symbol with the clock of its layer, or with None if it is a constant or only grows."""
        setting = self.setting
        layers = {(layer.clock.kind, name): layer.clock for layer in self.order.layers for name in layer.variables}
        for kind in setting.protocol.kinds:
            main = self._main[kind.name]
            for variable in kind.variables:
                clock = None if variable.given else layers.get((kind.name, variable.name), main)
                yield from ((cell.name, clock) for cell in setting.cells(f"{kind.name}.{variable.name}", variable.type))
            yield from ((f"{kind.name}/armed/{timer.name}", main) for timer in kind.timers)
            yield f"{kind.name}/up", main
        yield from ((f"sent/{message.name}", None) for message in setting.protocol.messages)
        yield from ((spent_symbol(fault), None) for fault in setting.counted)
        yield HISTORY, None

    def _require_leader_in_main_layer(self) -> None:
        """Check condition 7."""
        if (leader := self.setting.protocol.leader) is None:
            return
        terms = encode_leadership(self.setting, base_view(self.setting), actor_term(leader.kind))
        if not self._list_clocks(_iter_symbols(terms)) <= {self._main[leader.kind]}:
            raise UnprovableError("sorted runs in which the leader's condition or token is outside the main layer")


def _iter_symbols(terms: Iterable[logic.Term]) -> Iterator[str]:
    seen: set[logic.Term] = set()
    return (part.name for term in terms for part in logic.subterms(term, seen) if part.operator == "apply")


def _require_untimed_set_of_messages(setting: Setting) -> None:
    """Check condition 14."""
    if setting.protocol.timed or setting.protocol.clocks is not None:
        raise UnprovableError("sorted runs of a timed spec")
    if setting.has_positions:
        raise UnprovableError("sorted runs on a network that does not duplicate and reorder messages")


def _require_own_clocks(setting: Setting, order: Order) -> None:
    """Check condition 1."""
    if sorted(clock.kind for clock in order.clocks) != sorted(setting.kinds):
        raise UnprovableError("sorted runs without exactly one main clock for each process type")
    variables = {
        (kind.name, item.name): item for kind in setting.protocol.kinds for item in kind.variables if not item.given
    }
    for clock in order.all_clocks:
        if (clock.kind, clock.variable) not in variables or variables[clock.kind, clock.variable].type != NAT:
            raise UnprovableError(f"sorted runs with the clock `{clock.symbol}`, which is no `nat` variable")
    places = [(clock.kind, clock.variable) for clock in order.clocks]
    places += [(layer.clock.kind, name) for layer in order.layers for name in layer.variables]
    if len(set(places)) < len(places) or not variables.keys() >= set(places):
        raise UnprovableError("sorted runs whose layers are not disjoint sets of variables")
    if any(layer.clock.variable not in layer.variables for layer in order.layers):
        raise UnprovableError("sorted runs with a clock outside its own layer")


def _require_one_role_for_each_message(setting: Setting, order: Order) -> None:
    """Check conditions 2 and 10."""
    names = [*(name for name, _ in order.stamps), *order.replies]
    if len(set(names)) < len(names) or not setting.messages.keys() >= set(names):
        raise UnprovableError("sorted runs in which a message is unknown, or is listed twice")
    for name, index in order.stamps:
        if [type_ for _, type_ in setting.messages[name].parameters[index : index + 1]] != [NAT]:
            raise UnprovableError(f"sorted runs in which the stamp of `{name}` is no `nat` field")
    if order.replies and order.layers:
        raise UnprovableError("sorted runs with both layers and replies that have no stamp")
