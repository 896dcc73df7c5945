"""Find one path per node through a graph, such that every received message is sent first, with a SAT solver.

The clauses say that the chosen edges of each node form a path, and that a chosen edge sends each received message.
The order is checked afterwards: if the paths wait for each other, a clause forbids that and the solver runs again.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence
from functools import cached_property
from itertools import combinations, count
from types import TracebackType
from typing import Self

import networkx as nx

from oneleader.addons.logs.graph import Edge, Excuse, Graph, Vertex, list_needs
from oneleader.modelcheck.proof.trusted.solvers import create_sat_solver, solve_with_budget

CONFLICTS_PER_POLL = 500
MERGE_CYCLES = 0
"""The number of laps at which each cycle of hidden steps becomes one vertex, whose steps can occur in any order."""


class PathSolver:
    """The SAT encoding of a graph, in which variable i + 1 chooses edge i.

    Cycles of hidden steps are removed first. If they are unrolled into `laps` copies, every solution is a run of the
    spec. With `MERGE_CYCLES`, every run of the spec is a solution.
    """

    def __init__(self, graph: Graph, laps: int) -> None:
        self.graph = graph
        window = graph.window
        self.receipts = [
            receipt
            for receipt in graph.cluster.receipts
            if receipt.counter <= window.top and not any(map(window.is_available, receipt.messages))
        ]
        """The receipts of undone events whose message has to be sent in the window."""
        self._ranks: dict[int, tuple[int, ...]] = {}
        self.edges, roots = self._remove_cycles(laps)
        self._solver = create_sat_solver((), "minicard")
        self._add_variable = count(len(self.edges) + 1).__next__
        self._visits: dict[int, int] = defaultdict(self._add_variable)
        self._excuses: dict[Excuse, int] = defaultdict(self._add_variable)
        self._starts = {root: self._add_variable() for root in roots}
        self._goals: dict[tuple[int, int], int] = {}
        self._senders: dict[int, list[int]] = defaultdict(list)
        self._first_arrivals: set[tuple[frozenset[int], int]] = set()
        self._sent_flags: dict[int, int] = {}
        self._encode()
        if laps == MERGE_CYCLES:
            self._exclude_rival_messages()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type | None, error: BaseException | None, traceback: TracebackType | None) -> None:
        self._solver.delete()

    def get_vertex(self, number: int) -> Vertex:
        return self.graph.vertices[number % len(self.graph.vertices)]

    def require_counter(self, counter: int) -> None:
        """Require that some node reaches a counter value."""
        self._solver.add_clause([visit for n, visit in self._visits.items() if self.get_vertex(n).counter >= counter])

    def require_sent(self, messages: frozenset[int], *conditions: int) -> None:
        """Require that one of the messages is sent, if the literals `conditions` are true."""
        if not any(map(self.graph.window.is_available, messages)):
            self._solver.add_clause(
                [*(-literal for literal in conditions), *map(self._get_sent_flag, sorted(messages))]
            )

    def _get_sent_flag(self, message: int) -> int:
        """Return a variable that can be true only if a chosen edge sends a message."""
        if message not in self._sent_flags:
            self._sent_flags[message] = self._add_variable()
            self._solver.add_clause([-self._sent_flags[message], *self._senders[message]])
        return self._sent_flags[message]

    def _exclude_rival_messages(self) -> None:
        """Add a clause for each pair of messages that no path of their sender sends both of, such as two votes.

        The other clauses imply these, but the solver takes minutes to find that out if the logs have large gaps.
        """
        bits = {message: 1 << index for index, message in enumerate(self._sent_flags)}
        later: dict[int, int] = defaultdict(int)  # For each vertex, the messages that can be sent from there on.
        compatible = dict(bits)
        # The edges are visited backwards, and the loops of a vertex after its exits.
        for edge in sorted(self.edges, key=lambda edge: (self._get_rank(edge.source), edge.source != edge.target))[
            ::-1
        ]:
            reachable = later[edge.target] | sum({bits.get(message, 0) for message in edge.sent})
            later[edge.source] |= reachable
            for message in bits.keys() & edge.sent:
                compatible[message] |= reachable
        by_sender = defaultdict(list)
        for message in bits:
            by_sender[self.graph.cluster.table.get_sender(message)].append(message)
        for messages in by_sender.values():
            self.graph.cluster.context.check()
            for first, second in combinations(messages, 2):
                if not (compatible[first] & bits[second] or compatible[second] & bits[first]):
                    self._solver.add_clause([-self._sent_flags[first], -self._sent_flags[second]])

    def solve(self, positions: Sequence[int], *, avoid_excuses: bool = False) -> list[Edge] | None:
        """Return a run in which each node reaches at least its position, or None if there is none."""
        goals = [self._get_goal(node, position) for node, position in enumerate(positions)]
        # Preferences are given up from the end of the list, so a logged event is undone only as a last resort.
        excuses = sorted(self._excuses, key=lambda excuse: not excuse.undoes) if avoid_excuses else []
        preferences = [-self._excuses[excuse] for excuse in excuses]
        while True:
            self.graph.cluster.context.check()
            is_satisfied = solve_with_budget(self._solver, [*goals, *preferences], CONFLICTS_PER_POLL)
            if is_satisfied:
                if (run := self._interleave(self._solver.get_model())) is not None:
                    return run
            elif is_satisfied is None:
                del preferences[len(preferences) // 2 :]  # The preferences are not worth a hard search.
            else:
                core = set(self._solver.get_core() or ())
                conflicting = [literal for literal in preferences if literal in core]
                if not conflicting:
                    return None
                preferences.remove(conflicting[-1])

    def _remove_cycles(self, laps: int) -> tuple[list[Edge], list[int]]:
        """Return the edges and roots of a graph whose only cycles are loops. Copy k of vertex v is `v + k * size`."""
        vertices = self.graph.vertices
        size = len(vertices)
        awaited = {edge.received for edge in self.graph.edges}
        awaited.update(*{need for edge in self.graph.edges for need in list_needs(edge.excuse)})
        awaited.update(*(receipt.messages for receipt in self.receipts))
        edges = [edge for edge in self.graph.edges if edge.source != edge.target or not awaited.isdisjoint(edge.sent)]
        hidden: nx.DiGraph[int] = nx.DiGraph()
        hidden.add_edges_from(
            (source, target)
            for source, target, *_ in edges
            if source != target and vertices[source][1::2] == vertices[target][1::2]
        )
        cycles: dict[int, int] = {}
        # Tarjan's algorithm yields the components in reverse topological order.
        for index, component in enumerate(nx.strongly_connected_components(hidden)):
            for number in component:
                self._ranks[number] = (-index,)
            if len(component) > 1:
                cycles.update(dict.fromkeys(component, min(component)))
        self.graph.cluster.context.check()
        if laps == MERGE_CYCLES:
            merged = (
                edge._replace(source=cycles.get(edge.source, edge.source), target=cycles.get(edge.target, edge.target))
                for edge in edges
            )
            distinct = {
                (edge[:4], list_needs(edge.excuse)): edge for edge in merged if edge.source != edge.target or edge.sent
            }
            return list(distinct.values()), [cycles.get(root, root) for root in self.graph.roots]
        unrolled = []
        for edge in edges:
            if edge.source not in cycles:
                unrolled.append(edge)
                continue
            stays = cycles[edge.source] == cycles.get(edge.target)
            for lap in range(laps):
                next_lap = lap + (edge.target < edge.source) if stays else 0
                if next_lap < laps:
                    unrolled.append(Edge(edge.source + lap * size, edge.target + next_lap * size, *edge[2:]))
        return unrolled, self.graph.roots

    def _get_rank(self, number: int) -> tuple[int, ...]:
        """Return a key that grows along every path."""
        vertex = self.get_vertex(number)
        return vertex.position, vertex.counter, *self._ranks.get(number % len(self.graph.vertices), (0,)), number

    def _encode(self) -> None:
        add_clause = self._solver.add_clause
        visits = self._visits
        is_available = self.graph.window.is_available
        entering: dict[int, list[int]] = defaultdict(list, {root: [start] for root, start in self._starts.items()})
        leaving: dict[int, list[int]] = defaultdict(list)
        receivers: dict[int, list[int]] = defaultdict(list)
        for variable, (source, target, received, sent, _, excuse) in enumerate(self.edges, 1):
            add_clause([-variable, visits[source]])
            if source != target:
                entering[target].append(variable)
                leaving[source].append(variable)
            if received is not None:
                receivers[received].append(variable)
            if excuse is not None:
                add_clause([-variable, self._excuses[excuse]])
            for message in sent:
                self._senders[message].append(variable)
        self.graph.cluster.context.check()
        for number in {*visits, *entering}:
            add_clause([-visits[number], *entering.get(number, ())])
        starts_by_node = defaultdict(list)
        for root, start in self._starts.items():
            starts_by_node[self.get_vertex(root).node].append(start)
        for alternatives in (*leaving.values(), *starts_by_node.values()):
            if len(alternatives) > 1:
                self._solver.add_atmost(alternatives, 1)
        for excuse, variable in self._excuses.items():
            for need in excuse.needs:
                self.require_sent(need, variable)
        for message, variables in receivers.items():
            if not is_available(message):
                is_sent = self._get_sent_flag(message)
                for variable in variables:
                    add_clause([-variable, is_sent])

    def _get_goal(self, node: int, position: int) -> int:
        if (node, position) not in self._goals:
            goal = self._goals[node, position] = self._add_variable()
            visits = ((self.get_vertex(number), visit) for number, visit in self._visits.items())
            self._solver.add_clause([-goal, *(v for at, v in visits if at.node == node and at.position >= position)])
        return self._goals[node, position]

    def _interleave(self, model: list[int]) -> list[Edge] | None:
        """Order the chosen edges, lowest counter first. If they wait for each other, forbid that and return None."""
        loops: dict[int, list[int]] = defaultdict(list)
        exits: dict[int, list[int]] = defaultdict(list)
        for variable in model[: len(self.edges)]:
            if variable > 0:
                source, target, *_ = self.edges[variable - 1]
                (loops if source == target else exits)[source].append(variable)
        current = {self.get_vertex(root).node: root for root, start in self._starts.items() if model[start - 1] > 0}
        sent: set[int] = set()
        run: list[Edge] = []
        is_consistent = True
        counters = {node: self.get_vertex(number).counter for node, number in current.items()}
        while counters:
            blocked = {}
            for node in sorted(counters, key=counters.__getitem__):
                pending = loops.get(current[node]) or exits.get(current[node])
                if not pending:
                    del counters[node]
                    break
                if (edge := self._pop_enabled(pending, sent)) is not None:
                    run.append(edge)
                    sent.update(edge.sent)
                    current[node] = edge.target
                    counters[node] += edge.move.rise if edge.move else 0
                    break
                blocked[node] = pending
            else:
                is_consistent = False
                sent.update(self._forbid_deadlock(blocked, current, sent))  # Go on, to find other deadlocks.
        return run if is_consistent else None

    def _pop_enabled(self, variables: list[int], sent: set[int]) -> Edge | None:
        for variable in variables:
            if not self._find_awaited(variable, sent):
                variables.remove(variable)
                return self.edges[variable - 1]
        return None

    def _find_awaited(self, variable: int, sent: set[int]) -> Collection[int]:
        """Return messages of which one has yet to be sent before an edge, or none if the edge is enabled."""
        edge = self.edges[variable - 1]
        for need in list_needs(edge.excuse) if edge.received is None else [(edge.received,)]:
            if sent.isdisjoint(need) and not any(map(self.graph.window.is_available, need)):
                return need
        return ()

    def _forbid_deadlock(self, blocked: dict[int, list[int]], current: dict[int, int], sent: set[int]) -> set[int]:
        """Add a clause: if all blocked edges are chosen, an earlier edge sends one of their messages. Return those."""
        get_sender = self.graph.cluster.table.get_sender
        waits: nx.DiGraph[int] = nx.DiGraph()
        awaited_by_node = {
            node: {message for variable in variables for message in self._find_awaited(variable, sent)}
            for node, variables in blocked.items()
        }
        for node, messages in awaited_by_node.items():
            waits.add_edges_from((node, sender) for sender in map(get_sender, messages) if sender in blocked)
        nodes = frozenset(next(nx.attracting_components(waits)))
        stuck = {variable for node in nodes for variable in blocked[node]}
        for variable in stuck:
            edge = self.edges[variable - 1]
            if (counter := self.get_vertex(edge.target).counter) > self.get_vertex(edge.source).counter:
                self._require_first_arrival(nodes, counter)
        awaited = {message for node in nodes for message in awaited_by_node[node]}
        clause = [-variable for variable in stuck]
        for message in awaited:
            if get_sender(message) not in nodes:  # This node has finished without sending the message.
                clause += self._senders[message]
                continue
            number = current[get_sender(message)]
            for variable in self._senders[message]:
                source, target, *_ = self.edges[variable - 1]
                if self._get_rank(source) < self._get_rank(number) or (
                    source == target == number and variable not in stuck
                ):
                    clause.append(variable)
        self._solver.add_clause(clause)
        return awaited

    def _require_first_arrival(self, nodes: frozenset[int], counter: int) -> None:
        """Add clauses: the first of some nodes to reach a counter value cannot have learned it from the others.

        They rule out all variants of the most common deadlock at once.
        """
        roots = (root for root in self.graph.window.roots if root.node in nodes)
        if (nodes, counter) in self._first_arrivals or any(root.counter >= counter for root in roots):
            return
        self._first_arrivals.add((nodes, counter))
        arrivals = [
            variable for variable, (node, low, high) in self._rises.items() if node in nodes and low < counter <= high
        ]

        def is_independent(message: int | None) -> bool:
            return (
                message is None
                or self.graph.cluster.table.get_sender(message) not in nodes
                or self.graph.window.is_available(message)
                or any(
                    self.get_vertex(self.edges[sender - 1].target).counter < counter
                    for sender in self._senders[message]
                )
            )

        has_first = self._add_variable()
        self._solver.add_clause([-has_first, *(v for v in arrivals if is_independent(self.edges[v - 1].received))])
        for variable in arrivals:
            self._solver.add_clause([-variable, has_first])

    @cached_property
    def _rises(self) -> dict[int, tuple[int, int, int]]:
        """The node and the counter values before and after each edge that raises the counter, by variable."""
        ends = ((self.get_vertex(edge.source), self.get_vertex(edge.target)) for edge in self.edges)
        return {
            variable: (before.node, before.counter, after.counter)
            for variable, (before, after) in enumerate(ends, 1)
            if before.counter < after.counter
        }
