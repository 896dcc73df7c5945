"""Model time in TLA+ with a tick action that advances all clocks together. See `spec.lowering.clocks`."""

from collections.abc import Iterator
from typing import NamedTuple

from oneleader.addons.export.tla.actions import Action, TlaModule, create_effects, define_action, emit_can_step
from oneleader.addons.export.tla.expressions import COMPARISON, OTHER, Text, all_of, implies
from oneleader.spec.lowering.clocks import AGE
from oneleader.spec.protocol import Clocks


def define_tick(module: TlaModule) -> None:
    """Define the tick action if the spec is timed.

    A tick is enabled unless a running process must act first, a message must be delivered or lost, or a pause must end.
    """
    clocks = module.instance.protocol.clocks
    if clocks is None:
        return
    guards = [*_pauses_may_last(module, clocks), *_timers_may_wait(module, clocks)]
    changes = {**_advance_pauses(module, clocks), **_advance_timers(module, clocks)}
    if clocks.delay is not None:
        guards += _messages_may_wait(module, clocks.delay)
        changes |= _age_messages(module, clocks.delay)
    kind = module.instance.protocol.kinds[0].name
    action = Action("Tick", (), guards, create_effects(module, kind), handled=False)
    action.changes = changes
    action.remark = "Time advances by one tick on all clocks."
    define_action(module, action, "")


# Pauses and timers ---------------------------------------------------------------------------------------------------


def _for_all(module: TlaModule, kind: str, condition: Text) -> Text:
    return Text(f"\\A self \\in {module.tla_names.kinds[kind]} : {condition.text}", OTHER)


def _update_clock(module: TlaModule, kind: str, variable: str, more: str) -> tuple[str, str]:
    """Return a clock variable and its next value, which is `more` for each process. `COUNT` is the old value."""
    target = module.tla_names.variables[kind, variable]
    return target, f"[self \\in {module.tla_names.kinds[kind]} |-> {more.replace('COUNT', f'{target}[self]')}]"


def _pauses_may_last(module: TlaModule, clocks: Clocks) -> Iterator[Text]:
    for pause in clocks.pauses:
        if pause.lasted is not None:
            lasted = module.tla_names.variables[pause.kind, pause.lasted]
            paused = Text(f"{module.get_pause_variable(pause.kind)}[self]")
            yield _for_all(module, pause.kind, implies(paused, Text(f"{lasted}[self] < {pause.longest}", COMPARISON)))


def _advance_pauses(module: TlaModule, clocks: Clocks) -> dict[str, str]:
    """Advance the duration of each pause. It stays 0 for a process that is not paused."""
    lasting = [(pause.kind, pause.lasted) for pause in clocks.pauses if pause.lasted is not None]
    return dict(
        _update_clock(module, kind, lasted, f"IF {module.get_pause_variable(kind)}[self] THEN COUNT + 1 ELSE COUNT")
        for kind, lasted in lasting
    )


def _timers_may_wait(module: TlaModule, clocks: Clocks) -> Iterator[Text]:
    for clock in clocks.timers:
        if clock.longest <= clock.top:
            count = module.tla_names.variables[clock.kind, clock.variable]
            early = Text(f"{count}[self] < {clock.longest}", COMPARISON)
            paused = module.get_pause_variable(clock.kind)
            either = Text(f"{early.text} \\/ {paused}[self]", OTHER) if paused else early
            yield _for_all(module, clock.kind, either)


def _advance_timers(module: TlaModule, clocks: Clocks) -> dict[str, str]:
    return dict(
        _update_clock(
            module, clock.kind, clock.variable, f"IF COUNT \\in 0 .. {clock.top - 1} THEN COUNT + 1 ELSE COUNT"
        )
        for clock in clocks.timers
    )


# Messages ------------------------------------------------------------------------------------------------------------


def _messages_may_wait(module: TlaModule, delay: int) -> Iterator[Text]:
    """Yield the conditions that no message is due for delivery."""
    for (_, receiver), link in module.links.items():
        reached = [Text("Connected(l[1], l[2])")] if module.sides else []
        ready = all_of((*emit_can_step(module, receiver, "l[2]"), *reached))
        waiting = f"\\A m \\in BagToSet({link}[l]) : m.{AGE}"
        if not module.instance.network.reordering:
            waiting = f"\\A k \\in 1 .. Len({link}[l]) : {link}[l][k].{AGE}"
        young = implies(ready, Text(f"{waiting} < {delay}", OTHER))
        yield Text(f"\\A l \\in DOMAIN {link} : {young.text}", OTHER)


def _age_messages(module: TlaModule, delay: int) -> dict[str, str]:
    """Age each message in flight by one tick. Messages at the maximum age cannot be delivered, and stay at that age."""
    older = module.tla_names.names.allocate("Older")
    module.definitions.append(
        f"{older}(m) == [m EXCEPT !.{AGE} = IF @ < {delay} THEN @ + 1 ELSE @]  \\* a tick later\n"
    )
    changes = {}
    for link in module.links.values():
        after = f"BagOfAll({older}, {link}[l])"
        if not module.instance.network.reordering:
            after = f"[k \\in 1 .. Len({link}[l]) |-> {older}({link}[l][k])]"
        changes[link] = f"[l \\in DOMAIN {link} |-> {after}]"
    return changes


# Clock invariants ----------------------------------------------------------------------------------------------------


class ClockInvariant(NamedTuple):
    """A TLA+ invariant about clocks, with the variables that it reads."""

    name: str
    formula: str
    variables: frozenset[str]


def iter_clock_invariants(module: TlaModule) -> Iterator[ClockInvariant]:
    """Yield the clock invariants that hold for any protocol, each as its name, its formula and the variables it reads.

    A timer counts exactly while it is armed, a paused process is up, and a running process has a pause duration of 0.
    """
    tla_names, clocks = module.tla_names, module.instance.protocol.clocks
    if clocks is None:
        return
    for timer in clocks.timers:
        armed, count = tla_names.armed[timer.kind, timer.timer], tla_names.variables[timer.kind, timer.variable]
        text = f"\\A self \\in {tla_names.kinds[timer.kind]} : {armed}[self] <=> {count}[self] >= 0"
        yield ClockInvariant(f"{timer.timer}_is_counted", text, frozenset({armed, count}))
    for pause in clocks.pauses:
        paused = tla_names.variables[pause.kind, pause.variable]
        up = tla_names.up.get(pause.kind)
        lasted = None if pause.lasted is None else tla_names.variables[pause.kind, pause.lasted]
        parts = [] if up is None else [f"({paused}[self] => {up}[self])"]
        parts += [] if lasted is None else [f"({paused}[self] \\/ {lasted}[self] = 0)"]
        if parts:
            both = " /\\ ".join(parts)
            text = f"\\A self \\in {tla_names.kinds[pause.kind]} : {both}"
            yield ClockInvariant(
                f"pauses_of_{pause.kind}", text, frozenset(name for name in (paused, up, lasted) if name)
            )
