"""Find the variables that a spec keeps only for its properties."""

from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_reads, list_bodies, list_operands, list_statements


def find_history_variables(protocol: ir.Protocol, kind: ir.ProcessKind) -> set[str]:
    """Return the variables on which no guard, message, output or leadership depends, even through other variables."""

    def list_reads(*roots: object) -> set[str]:
        return {name for owner, name in find_reads(protocol, roots) if owner == kind.name}

    statements = [statement for body in list_bodies(protocol, kind.name) for statement in list_statements(body)]
    used = {variable.name for variable in kind.variables if variable.output} | list_reads(
        protocol.leader,
        *(handler.guard for handler in protocol.handlers),
        *(definition.body for definition in protocol.definitions if definition.name == "quorum"),
    )
    while True:
        relevant = (item for item in statements if not isinstance(item, ir.Assign) or item.variable in used)
        reads = list_reads(*(operand for statement in relevant for operand in list_operands(statement)))
        if reads <= used:
            return {variable.name for variable in kind.variables} - used
        used |= reads
