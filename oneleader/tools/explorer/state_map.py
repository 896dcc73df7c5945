"""Draw the state graph of a small model, merging states that agree on the chosen features into abstract states."""

from collections import Counter
from collections.abc import Callable, Sequence
from statistics import fmean

from oneleader.modelcheck.analysis.reductions import DEAD_MESSAGES, SYMMETRY, compute_reductions
from oneleader.modelcheck.native.bindings.engine import build_explorer
from oneleader.modelcheck.native.errors import NativeUnavailableError
from oneleader.modelcheck.render.state_graph import TooManyStatesError, build_state_graph
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.semantics.properties import is_hit_in_state, iter_leaders, list_checked_properties
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.tools.explorer.frames import describe_process
from oneleader.tools.explorer.schema import MapEdge, MapState, ProcessStatus, StateMap
from oneleader.tools.explorer.steps import is_said_here

MAX_REFERENCE_STATES = 6000
"""The state limit for the reference interpreter, which is too slow for more."""
MAX_NATIVE_STATES = 30_000
"""The state limit for the native engine, up to symmetry."""
SWEEPS = 8
"""The number of barycenter sweeps that order the nodes within the layers."""

ROLE, NUMBER, PROCESS = "role", "number", "process"
FOLDS = (ROLE, NUMBER, PROCESS)
"""The features that can distinguish states: process roles, numbers such as terms, and process identities."""


@immutable
class Survey:
    """A state graph in breadth-first order.

    `cut` marks the states in which a bound blocks a step. The native search does not compute it.
    """

    states: tuple[State, ...]
    depths: tuple[int, ...]
    steps: tuple[tuple[int, int], ...]
    cut: tuple[bool, ...]
    symmetric: bool


def build_state_map(trace: Trace, folds: Sequence[str]) -> StateMap:
    """Build the map. Raise `TooManyStatesError`, or `ValueError` if there is no initial state."""
    model = trace.model
    survey = _enumerate_states(model, named=PROCESS in folds)
    look = _make_abstraction(model, frozenset(folds))
    looks = [look(state) for state in survey.states]
    places: dict[tuple[str, ...], int] = {}
    members: list[list[int]] = []
    for number, seen in enumerate(looks):
        if seen not in places:
            places[seen] = len(places)
            members.append([])
        members[places[seen]].append(number)
    ways = Counter((places[looks[source]], places[looks[target]]) for source, target in survey.steps)
    apart = [way for way in ways if way[0] != way[1]]
    order = _lay_out([survey.depths[group[0]] for group in members], apart)
    claims = [
        item
        for item in list_checked_properties(model)
        if item.is_violation and not item.in_step and is_said_here(model, item)
    ]
    return StateMap(
        states=len(survey.states),
        symmetric=survey.symmetric,
        places=tuple(
            MapState(
                lines=_count_labels(seen),
                states=len(group),
                x=at[0],
                y=at[1],
                leads=any(_has_leader(model, survey.states[number]) for number in group),
                violates=any(
                    is_hit_in_state(model, item, survey.states[number]) for number in group for item in claims
                ),
                cut=any(survey.cut[number] for number in group),
            )
            for seen, group, at in zip(places, members, order, strict=True)
        ),
        ways=tuple(MapEdge(start=source, end=target, steps=ways[source, target]) for source, target in apart),
        passed=tuple(places[look(state)] for state in trace.states if look(state) in places),
    )


def _has_leader(model: Model, state: State) -> bool:
    return next(iter_leaders(model, state), None) is not None


def _enumerate_states(model: Model, *, named: bool) -> Survey:
    """Enumerate all states, up to symmetry if identities do not matter and a compiler is available."""
    if not named:
        try:
            return _enumerate_natively(model)
        except NativeUnavailableError:
            pass
    graph = build_state_graph(model, MAX_REFERENCE_STATES)
    nodes = [graph.nodes[number] for number in graph]
    return Survey(
        tuple(node["state"] for node in nodes),
        tuple(node["depth"] for node in nodes),
        tuple(graph.edges()),
        tuple(node["cut"] for node in nodes),
        False,
    )


def _enumerate_natively(model: Model) -> Survey:
    """Enumerate the states natively.

    Raise `CompilerNotFoundError`, `CompilationError`, `UnsupportedModelError` or `TooManyStatesError`.
    """
    engine = build_explorer(model, compute_reductions(model, frozenset({SYMMETRY, DEAD_MESSAGES})))
    numbers = dict.fromkeys(engine.successors(None), 0)
    level = list(numbers)
    depths = [0]
    steps = []
    while level:
        following = []
        for source in level:
            for target in set(engine.successors(source)):
                if target not in numbers:
                    numbers[target] = len(numbers)
                    depths.append(depths[numbers[source]] + 1)
                    following.append(target)
                steps.append((numbers[source], numbers[target]))
            if len(numbers) > MAX_NATIVE_STATES:
                raise TooManyStatesError(model, MAX_NATIVE_STATES)
        level = following
    states = tuple(engine.decode(words) for words in numbers)
    return Survey(states, tuple(depths), tuple(steps), (False,) * len(states), engine.reductions.symmetry)


def _make_abstraction(model: Model, folds: frozenset[str]) -> Callable[[State], tuple[str, ...]]:
    """Return a function that maps a state to one label per process, sorted if identities do not matter."""
    names = [name for names in model.names for name in names]

    def look(state: State) -> tuple[str, ...]:
        seen = [f"{name.kind} {_label_process(describe_process(model, state, name), folds)}".strip() for name in names]
        if PROCESS in folds:
            return tuple(f"{name}{label.removeprefix(name.kind)}" for name, label in zip(names, seen, strict=True))
        return tuple(sorted(seen))

    return look


def _label_process(process: ProcessStatus, folds: frozenset[str]) -> str:
    words = [process.role] if ROLE in folds else []
    if process.token is not None:
        words.append("leads")
    if not process.up:
        words.append("down")
    if NUMBER in folds:
        words.append(process.number)
    return " ".join(dict.fromkeys(word for word in words if word))


def _count_labels(look: tuple[str, ...]) -> tuple[str, ...]:
    """Merge equal labels and add their count."""
    counts = {text: look.count(text) for text in look}
    return tuple(text if count == 1 else f"{text} ({count} of them)" for text, count in counts.items())


def _lay_out(depths: Sequence[int], ways: Sequence[tuple[int, int]]) -> list[tuple[int, int]]:
    """Lay out the nodes in layers by depth, and order each layer with the barycenter heuristic."""
    layers = {depth: layer for layer, depth in enumerate(sorted(set(depths)))}
    rows = [[place for place in range(len(depths)) if layers[depths[place]] == layer] for layer in layers.values()]
    near: dict[int, list[int]] = {place: [] for place in range(len(depths))}
    for source, other in ways:
        near[source].append(other)
        near[other].append(source)
    at = {place: float(position) for row in rows for position, place in enumerate(row)}
    for _ in range(SWEEPS):
        for row in rows:
            row.sort(key=lambda place: fmean([at[other] for other in near[place]] or [at[place]]))
            at.update({place: position - len(row) / 2 for position, place in enumerate(row)})
    coordinates = [(0, 0)] * len(depths)
    for layer, row in enumerate(rows):
        for position, place in enumerate(row):
            coordinates[place] = layer, position
    return coordinates
