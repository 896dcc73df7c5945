"""Select the moves that a node without a log should try first.

Such a node matters only for the messages that it sends, so a quick search lets it take only the shortest ways to send
each of them. This removes most of its states, such as those of a pre-vote that it can skip.
"""

from collections import defaultdict

from oneleader.addons.logs.moves import Move, MoveTable
from oneleader.modelcheck.base.run import RunContext


def find_direct_moves(table: MoveTable, context: RunContext) -> dict[int, set[Move]]:
    """Return, for each shape, the moves that send a message with an effect or bring the node closer to sending one."""
    moves: dict[int, list[Move]] = {}
    predecessors: dict[int, set[int]] = defaultdict(set)
    pending = [table.start(node).target for node in range(len(table.names))]
    while pending:
        context.check()
        if (shape := pending.pop()) not in moves:
            moves[shape] = [*table.list_local_moves(shape), *table.list_deliveries(shape, 0)]
            moves[shape] += table.list_deliveries(shape, 1)
            for move in moves[shape]:
                predecessors[move.target].add(shape)
                pending.append(move.target)
    effective = _find_effective_forms(table, moves)
    direct: dict[int, set[Move]] = {shape: set() for shape in moves}
    senders: dict[int, set[int]] = defaultdict(set)
    for shape, options in moves.items():
        for move in options:
            for form in effective.intersection(message % table.form_count for message in move.sent):
                direct[shape].add(move)
                senders[form].add(shape)
    for frontier in set(map(frozenset, senders.values())):
        seen = set(frontier)
        while frontier:
            farther = frozenset(shape for target in frontier for shape in predecessors[target]) - seen
            for shape in farther:
                direct[shape].update(move for move in moves[shape] if move.target in frontier)
            seen |= farther
            frontier = farther
    return direct


def _find_effective_forms(table: MoveTable, moves: dict[int, list[Move]]) -> set[int]:
    """Return the forms of the messages that can change a state, or that a line can report."""
    rules = table.log_map.rules
    received = {rule.receives.name for rule in rules if rule.receives}
    sent = {rule.sends.name for rule in rules if rule.sends}
    forms = {index for index, form in enumerate(table.forms) if form.message in received}
    for shape, options in moves.items():
        for move in options:
            replies = {table.forms[message % table.form_count].message for message in move.sent}
            if move.received is not None and (move.target != shape or move.rise or replies & sent):
                forms.add(move.received % table.form_count)
    return forms
