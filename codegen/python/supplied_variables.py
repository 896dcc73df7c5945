"""Find the durable variables whose values only the application supplies."""

from collections import defaultdict

from oneleader.codegen.python.history_variables import find_history_variables
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import walk_with_callees


def find_supplied_variables(protocol: ir.Protocol, kind: ir.ProcessKind) -> dict[ir.Variable, tuple[str, ...]]:
    """Return each durable variable that affects a node's behaviour and that only inputs assign, with those inputs."""
    inputs = defaultdict[str, dict[str, None]](dict)
    excluded = find_history_variables(protocol, kind)
    for handler in (handler for handler in protocol.handlers if handler.kind == kind.name):
        for node in walk_with_callees(protocol, handler):
            if isinstance(node, ir.Assign) and isinstance(handler.event, ir.OnInput):
                inputs[node.variable][handler.event.name] = None
            elif isinstance(node, ir.Assign):
                excluded.add(node.variable)
    return {
        variable: tuple(inputs[variable.name])
        for variable in kind.variables
        if variable.durable and variable.name in inputs and variable.name not in excluded
    }
