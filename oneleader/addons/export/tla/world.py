"""Generate the TLA+ actions for the faults that `spec.environment` defines, and the initialization of a process."""

from typing import assert_never

from oneleader.addons.export.instance import find_start_handlers
from oneleader.addons.export.tla.actions import Action, TlaModule, are, create_effects, define_action, to_camel_case
from oneleader.addons.export.tla.effects import Effects, run
from oneleader.addons.export.tla.expressions import FALSE, TRUE, Text, binary, translate_constant
from oneleader.spec.environment import (
    HEALING,
    RECOVERY,
    RESUMPTION,
    Flag,
    NetworkStep,
    ProcessStep,
    StateLoss,
)
from oneleader.spec.protocol import Arm, Fault, If, ProcessKind, Variable
from oneleader.spec.source import NOWHERE
from oneleader.spec.types import MapType


def translate_initial_value(variable: Variable, effects: Effects) -> Text:
    """Return the declared initial value of a variable."""
    if variable.founders:
        assert effects.tla_names.founders is not None
        return Text(effects.tla_names.founders)
    if isinstance(variable.type, MapType):
        key = effects.tla_names.kinds[variable.type.key.kind]
        return Text(f"[k \\in {key} |-> {translate_constant(variable.initial).text}]")
    return translate_constant(variable.initial)


def start(module: TlaModule, kind: ProcessKind, effects: Effects) -> None:
    """Symbolically execute the first `on start` handler whose guard holds."""
    handlers = find_start_handlers(module.instance.protocol, kind.name)
    if handlers:
        run((If(tuple(Arm(h.guard, h.body, h.point, h.span) for h in handlers), NOWHERE),), effects)


def define_fault_actions(module: TlaModule) -> None:
    """Define the actions for the allowed faults and for recovery from them."""
    tla_names, instance = module.tla_names, module.instance
    for fault, step in instance.steps_of_faults:
        match step:
            case ProcessStep():
                for kind in (kind for kind in instance.protocol.kinds if fault.happens_to(kind.name)):
                    _define_process_action(module, kind, step, fault)
            case NetworkStep():
                _split(module, step, fault)
                _heal(module)
            case _:
                assert_never(step)
    for kind in instance.protocol.kinds:
        if module.get_pause_variable(kind.name):
            _define_process_action(module, kind, RESUMPTION)
        if kind.name in tla_names.up:
            _define_process_action(module, kind, RECOVERY)


def _count_fault(module: TlaModule, fault: Fault | None) -> tuple[list[Text], dict[str, str]]:
    """Return the guards under which a fault may occur again, and the update of its counter."""
    counter = module.counters.get(fault) if fault is not None else None
    if fault is None or counter is None:
        return [], {}
    assert fault.up_to is not None
    limit = module.tla_names.limit(fault, counter, fault.up_to)
    return [binary(Text(counter), "<", limit)], {counter: f"{counter} + 1"}


def _define_process_action(module: TlaModule, kind: ProcessKind, step: ProcessStep, fault: Fault | None = None) -> None:
    guards, counter_update = _count_fault(module, fault)
    title = to_camel_case(step.name.replace(" ", "_"), *([kind.name] if len(module.instance.sizes) > 1 else []))
    effects = create_effects(module, kind.name)
    action = Action(
        title, ("self",), [*are(module, kind.name, step.needs), *guards], effects, changes=dict(counter_update)
    )
    # A fault that was added by an option has no source location in the spec.
    action.spans = tuple(declared.span for declared in module.instance.protocol.faults if declared is fault)
    _forget(kind, step.forgets, effects)
    for flag, value in step.sets:
        _set_flag(module, kind, flag, TRUE if value else FALSE, action)
    if step.starts:
        start(module, kind, effects)
        # A fault that changes only its own counter is not a step.
        action.unless_idle = next(iter(counter_update), "")
    action.handled = step.starts
    define_action(module, action, f"self \\in {module.tla_names.kinds[kind.name]}")


def _forget(kind: ProcessKind, what: StateLoss, effects: Effects) -> None:
    """Reset the lost variables to their initial values, and disarm all timers."""
    if what is StateLoss.NOTHING:
        return
    for variable in kind.variables:
        if what is StateLoss.DISK or not variable.durable:
            effects.values[variable.name] = translate_initial_value(variable, effects)
    for timer in kind.timers:
        effects.armed[timer.name] = FALSE


def _set_flag(module: TlaModule, kind: ProcessKind, flag: Flag, value: Text, action: Action) -> None:
    match flag:
        case Flag.UP:
            up = module.tla_names.up[kind.name]
            action.changes[up] = f"[{up} EXCEPT ![self] = {value.text}]"
        case Flag.PAUSED:
            clocks = module.instance.protocol.clocks
            pause = clocks.pause(kind.name) if clocks is not None else None
            assert pause is not None
            action.effects.values[pause.variable] = value
            if pause.lasted is not None:
                action.effects.values[pause.lasted] = translate_constant(0)
        case _:
            assert_never(flag)


def _split(module: TlaModule, step: NetworkStep, fault: Fault) -> None:
    guards, counter_update = _count_fault(module, fault)
    sides = "{side, Processes \\ side}"
    cut = [Text("side # {}"), Text("side # Processes"), *guards, Text(f"{module.sides} # {sides}")]
    effects = create_effects(module, module.instance.protocol.kinds[0].name)
    action = Action(to_camel_case(step.name), ("side",), cut, effects, handled=False)
    action.changes = {**counter_update, module.sides: sides}
    define_action(module, action, "side \\in SUBSET Processes")


def _heal(module: TlaModule) -> None:
    effects = create_effects(module, module.instance.protocol.kinds[0].name)
    action = Action(to_camel_case(HEALING.name), (), [Text(f"{module.sides} # {{}}")], effects, handled=False)
    action.changes = {module.sides: "{}"}
    define_action(module, action, "")
