"""State sizes, networks and faults for the sentences of a report."""

from collections.abc import Iterable, Sequence

from oneleader.modelcheck.liveness.models.needs import Need
from oneleader.modelcheck.render.claims import is_token_a_term
from oneleader.modelcheck.search.models import describe_bounds
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.renaming import are_all_founders
from oneleader.report.model import Statement, Text, state
from oneleader.spec.analysis.founders import founders_among
from oneleader.spec.formatting.render import sanitize_line
from oneleader.spec.protocol import Fault, FaultKind, Network, Protocol

Sizes = tuple[int | None, ...]
"""The number of processes of each type, in the spec's order. None means any number."""
type Founders = int | tuple[str, ...]
"""The number of founders, or their names if the processes are ordered, because each choice then has its own search."""
NETWORK_FAULTS = ("loss", "duplication", "reordering")


def name_leadership(protocol: Protocol) -> dict[str, Text]:
    """Return the values for a statement about leaders: their process type, and what their token is called."""
    kind = "process" if protocol.leader is None else protocol.leader.kind
    return {"kind": kind, "token": state("token.term" if is_token_a_term(protocol) else "token.other")}


def as_seen(text: str) -> str:
    """Make characters that could hide or reorder text visible, keeping line breaks."""
    return text if text.isprintable() else "\n".join(map(sanitize_line, text.split("\n")))


def pair_backticks(text: str) -> str:
    """Return the author's words without an unpaired backtick, which would swap code and prose in a sentence."""
    return text.replace("`", "'") if text.count("`") % 2 else text


def format_percent(fraction: float) -> str:
    return f"{fraction * 100:.12g}"


def convert_to_ms(seconds: float) -> int | str:
    """Return a duration in milliseconds, as text if it has a fraction, because statements hold no floats."""
    text = f"{seconds * 1000:.12g}"
    return int(text) if text.isdecimal() else text


def quote_names(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(f"`{name}`" for name in names)


def join_statements(separator: str, items: Sequence[Text]) -> Text:
    """Join items with `and`, `or`, `commas` or `semicolons`."""
    if len(items) < 2:
        return items[0] if items else ""
    return state(f"list.{separator}", items=tuple(items))


def describe_count(count: int | None, kind: str) -> Statement:
    """State a count: `1 node`, `3 nodes` or `any number of nodes`."""
    if count is None:
        return state("count.any", kind=kind)
    return state("count.one", kind=kind) if count == 1 else state("count.many", numbers=(count,), kind=kind)


def describe_sizes(protocol: Protocol, sizes: Sequence[Sizes]) -> Text:
    """Describe sizes, as in `3, 4 and 5 nodes` or `any number of clients with 1 lock_service`.

    An unbounded size is described alone, without the fixed sizes.
    """
    unbounded = [size for size in sizes if None in size]
    if unbounded:
        return _describe_size(protocol, unbounded[0])
    differing = [index for index in range(len(protocol.kinds)) if len({size[index] for size in sizes}) > 1]
    if not differing:
        return _describe_size(protocol, sizes[0])
    if len(differing) > 1:
        return join_statements("or", [_describe_size(protocol, size) for size in sizes])
    index = differing[0]
    numbers = tuple(sorted({size[index] or 0 for size in sizes}))
    counts = state("count.many", numbers=numbers, kind=protocol.kinds[index].name)
    return _describe_size(protocol, sizes[0], {index: counts})


def describe_conditions(needs: Iterable[Need]) -> Text:
    """State the conditions on which a `recovers` property relies."""
    conditions = []
    for need in needs:
        aids = [state("condition.old_messages")] if need.has_old_messages else []
        aids += [state("condition.inputs", names=quote_names(need.inputs))] if need.inputs else []
        aids += [state("condition.untimely_timeouts")] if need.has_untimely_timeouts else []
        doubt = "condition.tested" if need.has_untimely_timeouts else "condition.assuming"
        conditions.append(state("condition.only_if" if need.is_certain else doubt, aids=tuple(aids)))
    return join_statements("and", conditions)


def describe_recovery_sizes(protocol: Protocol, sizes: Sequence[int | None]) -> Text:
    """Describe the sizes of a recovery proof, which never covers a single node as part of "any number"."""
    if None in sizes:
        return state("count.two_or_more", kind=protocol.kinds[0].name)
    return describe_sizes(protocol, [(size,) for size in sizes])


def _describe_size(protocol: Protocol, sizes: Sizes, overrides: dict[int, Statement] | None = None) -> Text:
    """Describe one size, naming process types with a single instance last."""
    overrides = overrides or {}
    parts = [overrides.get(index, describe_count(sizes[index], kind.name)) for index, kind in enumerate(protocol.kinds)]
    single = [index for index, size in enumerate(sizes) if size == 1 and index not in overrides]
    many = tuple(part for index, part in enumerate(parts) if index not in single)
    alone = tuple(parts[index] for index in single)
    if many and alone:
        return state("count.with_singletons", many=many, single=alone)
    return join_statements("and", many or alone)


def describe_bounded_sizes(
    protocol: Protocol, explorations: Sequence[Exploration], form: str = "count.within", *, is_example: bool = False
) -> Text:
    """Describe sizes with their bounds: `3 nodes within term <= 3; 4 and 5 nodes within term <= 2`.

    Bounds are omitted if no search reached them. `form` is the kind of statement that adds them. The founders are named
    unless all nodes are founders, or the result `is_example` of a run, which claims nothing about other runs.
    """
    parts = []
    for (founders, bounds), sizes in group_by_bounds(explorations, is_example=is_example).items():
        text = describe_sizes(protocol, sizes)
        if founders is not None:
            text = state("count.with_founders", sizes=text, founders=describe_founders(founders))
        parts.append(state(form, sizes=text, bounds=bounds) if bounds else text)
    return join_statements("semicolons", parts)


def group_by_bounds(
    explorations: Sequence[Exploration], *, is_example: bool = False
) -> dict[tuple[Founders | None, str], list[Sizes]]:
    """Return the sizes that were searched with each choice of founders and bounds, unless another search has more."""
    searched = [None if is_example else find_founders(search.model) for search in explorations]
    complete = [search.model for search, own in zip(explorations, searched, strict=True) if own is None]
    # An equal search in which all nodes are founders takes this one's place, so that stored reports keep their order.
    founders = [
        None
        if own is None or any(_is_within(search.model, m) and _is_within(m, search.model) for m in complete)
        else own
        for search, own in zip(explorations, searched, strict=True)
    ]

    def is_subsumed(index: int, by: int) -> bool:
        return founders[by] in (None, founders[index]) and _is_within(explorations[index].model, explorations[by].model)

    groups: dict[tuple[Founders | None, str], list[Sizes]] = {}
    for index, search in enumerate(explorations):
        # Searches that subsume each other differ in their constants, and the first one stands for all of them.
        if any(is_subsumed(index, other) for other in reversed(range(index))):
            continue
        wider = [other for other in range(index, len(explorations)) if is_subsumed(index, other)]
        if all(is_subsumed(other, index) for other in wider):
            alike = (other for other in wider if not is_example and searched[other] == founders[index])
            searches = (explorations[other] for other in (index, *alike))
            # A proof of safety replaces the search that would show whether a bound is reached.
            is_bounded = any(own.is_proved or own.outcome is None or own.outcome.reached for own in searches)
            bounds = describe_bounds(search.model) if is_bounded else ""
            groups.setdefault((founders[index], bounds), []).append(search.model.sizes)
    return groups


def find_founders(model: Model) -> Founders | None:
    """Return the founders of a model, or None if all processes are founders or the spec has none."""
    for kind in model.protocol.kinds:
        if not are_all_founders(model, kind.name):
            numbers = sorted(founders_among(model.protocol, kind.name) or ())
            return tuple(f"{kind.name}{number + 1}" for number in numbers) if kind.ordered else len(numbers)
    return None


def describe_founders(founders: Founders) -> Statement:
    if isinstance(founders, int):
        return describe_count(founders, "founder")
    return state("count.named_founders", count=describe_founders(len(founders)), names=founders)


def _is_within(model: Model, other: Model) -> bool:
    """Return whether, judging by the bounds, the second model reaches every state that the first does."""
    bounds, other_bounds = model.caps.stated, other.caps.stated
    same = (model.sizes, model.network, model.faults) == (other.sizes, other.network, other.faults)
    return (
        same
        and model.channel <= other.channel
        and all(bounds.get(name, limit + 1) <= limit for name, limit in other_bounds.items())
    )


def describe_environment(
    network: Network, faults: Sequence[Fault], *, timed: bool, with_partitions: bool = False
) -> Statement:
    """Describe the network and faults, as in `under message loss, duplication, reordering and restarts`.

    `with_partitions` also names partitions, unless `faults` has its own entry for them.
    """
    of_network = [state(f"network.{flag}") for flag in NETWORK_FAULTS if getattr(network, flag)]
    of_network[:1] = [state("network.first", fault=fault) for fault in of_network[:1]]
    if with_partitions and all(fault.kind is not FaultKind.PARTITION for fault in faults):
        of_network.append(state("network.partitions"))
    assumed = (*of_network, *(_describe_fault(fault) for fault in faults if fault.up_to != 0))
    kind = "unreliable" if of_network else "reliable" if assumed else "perfect"
    environment = state(f"environment.{kind}", faults=assumed)
    return state("environment.timed", environment=environment) if timed else environment


def name_fault(kind: FaultKind) -> Statement:
    return state(f"fault.{kind.name.lower()}")


def _describe_fault(fault: Fault) -> Statement:
    described = name_fault(fault.kind)
    if fault.of is not None:
        described = state("fault.of", fault=described, kind=fault.of)
    return described if fault.up_to is None else state("fault.up_to", fault=described, count=fault.up_to)
