"""Generate the C calls of event functions, with action labels if the search needs them."""

from oneleader.modelcheck.native.generation.emit_context import EmitContext
from oneleader.modelcheck.native.generation.values import kind_name
from oneleader.modelcheck.native.states.labels import RECOVER, ActionKind


def run(
    context: EmitContext, index: int, name: str, base: str, arguments: tuple[str, ...] = (), step: str = "STEP"
) -> str:
    """Return C code in which process `me` handles the event `name`, such as `timeout_patience`.

    The row of `me` is in `y`, and all other rows are in `base`. If the event has no handler, the step ends with `y`.
    Pass FAULT as `step` for a step that is discarded if it leaves the process unchanged.
    """
    kind = context.model.protocol.kinds[index].name
    function = context.function(kind, name)
    label = _emit_label(context, kind, name, step)
    if function is None:
        return f"LABEL({label}); commit_{kind_name(kind)}(w, from, {base}, me, y, nothing, {step});"
    # The random walks weigh a step by its event and its process. See `LABEL_EVENT` in search.h.
    names = [*(item.name for item in context.functions()), function.name]  # A product of two specs adds its own.
    event = 2 * names.index(function.name) + name.startswith("message_")
    process = f"{sum(context.model.sizes[:index])} + me"
    extra = "".join(f", {argument}" for argument in arguments)
    return f"LABEL_EVENT({label}, {event}, {process}); {function.name}(w, from, {base}, y, me, {step}{extra});"


def _emit_label(context: EmitContext, kind: str, name: str, step: str) -> str:
    """Return a C expression for the label of a step of process `me`. For a delivery, the sender is `j`."""
    event, _, subject = name.partition("_")
    match event:
        case "message":
            senders, receivers = (
                context.model.size(context.model.protocol.message(subject).sender),
                context.model.size(kind),
            )
            return (
                f"{context.emit_label(ActionKind.DELIVER, subject, kind)} + (index * {senders} + j) * {receivers} + me"
            )
        case "timeout":
            return f"{context.emit_label(ActionKind.TIMEOUT, subject, kind)} + me"
        case "action" | "input":
            return f"{context.emit_label(ActionKind.REQUEST, subject, kind)} + me"
        case _ if step == "FAULT":
            return context.emit_label(ActionKind.FAULT)
        case _:
            return f"{context.emit_label(ActionKind.RETURN, RECOVER, kind)} + me"


def fault_label(context: EmitContext) -> str:
    return f"LABEL({context.emit_label(ActionKind.FAULT)});"
