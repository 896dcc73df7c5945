"""Generate the spec of a mixed-version cluster, in which each node runs either the old or the new spec.

The new spec can be installed at any time, and a node runs it from its next start. As for a generated node, an
upgrade is therefore a restart that keeps the durable state. Liveness after faults stop cannot rely on an upgrade,
because no node restarts then. Messages that were in flight before an upgrade remain in flight.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import astuple, replace
from itertools import islice

from oneleader.modelcheck.analysis.lower_bounds import lower_bounds
from oneleader.modelcheck.upgrades.merge_specs import QUORUM, Sides, conjoin, rename_apart
from oneleader.modelcheck.upgrades.renaming import Renaming, apply_renaming
from oneleader.modelcheck.upgrades.shapes import collect_spellings
from oneleader.modelcheck.upgrades.shared_properties import SharedProperty, iter_forms
from oneleader.modelcheck.upgrades.transitions import (
    ExclusiveVariables,
    Names,
    UpgradeMode,
    build_switch_handlers,
    declare_version_variables,
    find_initial_values,
    format_expression,
)
from oneleader.spec import syntax
from oneleader.spec.analysis.founders import FOUNDERS
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.analysis.upgrade import (
    IncompatibleSpecsError,
    Initializer,
    Place,
    SpecChange,
    compare_for_upgrade,
    find_reshaped,
    find_unchanged_kinds,
    is_founded_anew,
)
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.environment import (
    StateLoss,
    find_state_losses,
    list_faults_losing,
)
from oneleader.spec.formatting.format import format_declaration, format_source
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.indexed_timers import list_written_handlers
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import Bound, Check, Fault, FaultKind, Network, ProcessKind, Protocol, Timing
from oneleader.spec.source import NOWHERE, Source
from oneleader.spec.syntax import Word
from oneleader.spec.traversal import walk_nodes
from oneleader.spec.typechecking.names import BUILT_IN, RESERVED
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check

Item = syntax.Item
Sizes = tuple[int, ...]
"""The number of processes of each type of the new spec."""
CHECK = "upgrade"
CHANNEL = "channel"
SOMEBODY_CAN_LEAD = "somebody_can_lead"


@immutable
class World:
    """The environment of the mixed cluster. None for `network` or `faults` selects what both specs allow.

    `begun` gives initial values for the durable variables that only one spec has.
    """

    network: Network | None = None
    faults: tuple[Fault, ...] | None = None
    within: str | tuple[str, ...] | None = None
    begun: tuple[Initializer, ...] = ()
    by_old: bool = False
    """Whether to use the bounds of the old spec's first check, so that a rollback has the same bounds as the
    upgrade.
    """
    claims: frozenset[str] = frozenset()
    """The properties of both specs to state for the mixed cluster."""
    max_bound: int | None = None
    """The most that the bounds of the first check may be. Constants keep theirs, and so all their values."""
    sizes: tuple[Sizes, ...] = ()
    """The clusters that may be upgraded. Random walks test them, whatever the sizes of the searches are."""
    has_real_links: bool = False
    """Whether a message may be lost or take any time, whatever the specs assume. An explicit `network` applies."""
    may_overlap: bool = False
    """Whether to leave out the standard property of one leader at a time."""


@immutable
class MixedCluster:
    """A mixed cluster as one `protocol`, in which the variable `names.runs` says which spec a process runs."""

    succession: SpecChange
    protocol: Protocol
    names: Names
    mode: UpgradeMode
    renaming: Renaming
    """The renaming that was applied to the old spec."""
    new_renaming: Renaming
    """The renaming that was applied to the new spec, which affects only locals."""
    lemmas: Protocol | None = None
    """`protocol` with the invariants of both specs, if they have any. These need not hold in a mixed cluster."""
    shared: tuple[SharedProperty, ...] = ()
    """The properties of both specs that `protocol` states."""

    @property
    def check(self) -> Check:
        return self.protocol.checks[0]


def build_mixed_cluster(old: Protocol, new: Protocol, world: World, mode: UpgradeMode) -> MixedCluster:
    """Build a mixed cluster in which all nodes initially run the old spec.

    Raises:
        IncompatibleSpecsError: The specs cannot be combined, or `world` does not allow an upgrade.
        SpecError: `world.within` is invalid.
    """
    if StateLoss.DISK in find_state_losses(world.faults or ()):
        raise IncompatibleSpecsError(("upgrades cannot be checked with disk loss; remove `disk loss` from --faults",))
    cluster, sides = _build_without_check(old, new, world, mode)
    protocol, source = cluster.protocol, cluster.protocol.source
    if world.within is not None:
        rows = check_from(world.within, protocol, "--within").rows
        if any(FaultKind.RESTART in declared.without for declared in rows):
            raise IncompatibleSpecsError(("an upgrade consists of restarts; remove `without restart` from --within",))
        if is_founded_anew(cluster.succession) and any(declared.founders is not None for declared in rows):
            raise IncompatibleSpecsError(("all existing nodes become the founders; remove `founders` from --within",))
    row = world.within or _merge_bounds(sides, cluster.succession, world)
    if world.within is not None:
        row = _bound_old_records(row, cluster)
    body = row if isinstance(row, str) else "".join(f"\n    {line}" for line in row)
    shared = _state_shared_properties(cluster, sides, world.claims)
    parts = source.text, *(item.text for item in shared), f"check {CHECK}: {body}\n"
    text = format_source(replace(source, text="\n\n".join(parts)))
    source = replace(source, text=text)
    return replace(cluster, protocol=_compile(source), lemmas=_add_invariants(source, sides), shared=shared)


def _bound_old_records(rows: str | tuple[str, ...], cluster: MixedCluster) -> str | tuple[str, ...]:
    """Apply the bounds on a record whose fields differ between the specs to the old spec's copy too."""
    reshaped = find_reshaped(cluster.succession.old, cluster.succession.new)
    shared = {(kind, part) for (kind, _), parts in reshaped.items() for part in parts}

    def extend(row: str) -> str:
        bounds = check_from(row, cluster.protocol, "--within").rows[0].bounds
        limits = {(bound.kind, bound.variable): bound.limit for bound in bounds}
        copies = {(kind, cluster.renaming.values[name]): limits[kind, name] for kind, name in shared & limits.keys()}
        added = (f"{kind}.{name} <= {copies[kind, name]}" for kind, name in sorted(copies.keys() - limits.keys()))
        return ", ".join((row, *added))

    if not shared:
        return rows
    return extend(rows) if isinstance(rows, str) else tuple(map(extend, rows))


def _state_shared_properties(cluster: MixedCluster, sides: Sides, claims: frozenset[str]) -> tuple[SharedProperty, ...]:
    """Return the most exact form of each property that is well-typed in the mixed cluster."""
    source, names = cluster.protocol.source, cluster.names

    def is_valid(*items: SharedProperty) -> bool:
        try:
            check(replace(source, text="\n\n".join([source.text, *(item.text for item in items), ""])))
        except SpecError:
            return False
        return True

    switching = [kind.name for kind in cluster.protocol.kinds if any(v.name == names.runs for v in kind.variables)]
    ordered = (claim.name for claim in cluster.succession.new.properties if claim.name in claims)
    choices = [list(iter_forms(name, sides, names, cluster.mode, switching)) for name in ordered]
    preferred = tuple(forms[0] for forms in choices if forms)
    if not preferred or is_valid(*preferred):
        return preferred
    return tuple(form for forms in choices for form in islice(filter(is_valid, forms), 1))


def _add_invariants(source: Source, sides: Sides) -> Protocol | None:
    """Compile a mixed cluster with the invariants of both specs, or return None if there are none that fit."""
    properties = (item for item in (*sides.new, *sides.old) if isinstance(item, syntax.PropertyItem))
    invariants = {format_expression(item.body): item for item in properties if item.keyword == "invariant"}
    declarations = [
        format_declaration(replace(item, name=Word(f"lemma_{number}", NOWHERE)))
        for number, item in enumerate(invariants.values())
    ]
    try:
        return check(replace(source, text="\n\n".join([source.text, *declarations, ""])))[0] if declarations else None
    except SpecError:
        return None


def build_unchecked_cluster(old: Protocol, new: Protocol, begun: tuple[Initializer, ...] = ()) -> MixedCluster:
    """Build a mixed cluster without a check, in which nodes switch specs freely. Raises IncompatibleSpecsError."""
    return _build_without_check(old, new, World(begun=begun), UpgradeMode.FREELY)[0]


def _build_without_check(old: Protocol, new: Protocol, world: World, mode: UpgradeMode) -> tuple[MixedCluster, Sides]:
    lineage = compare_for_upgrade(old, new, world.begun, talk=mode is not UpgradeMode.STOPPED)
    names = _choose_names(old, new)
    own = frozenset(astuple(names))
    sides = rename_apart(old, new, own, f"{names.old}_", talk=mode is not UpgradeMode.STOPPED)
    text = "\n\n".join(_generate_spec(lineage, names, sides, world, mode))
    protocol = _compile(Source(f"{names.old}_to_{names.new}.elect", text))
    _require_closed(old, sides.old, sides.renaming)
    _require_closed(new, sides.new, sides.new_renaming)
    return MixedCluster(lineage, protocol, names, mode, sides.renaming, sides.new_renaming), sides


def _require_closed(spec: Protocol, items: tuple[Item, ...], renaming: Renaming) -> None:
    """Raise IncompatibleSpecsError unless the renamed code of one spec compiles without the other spec.

    In the mixed cluster, a name that the renaming missed would silently refer to the other spec's declaration.
    """
    unused = syntax.PropertyItem | syntax.CheckItem | syntax.FairnessItem | syntax.RefinesItem | syntax.TimedItem
    declarations = [
        format_declaration(
            replace(item, confirmed_by=None, until=None) if isinstance(item, syntax.LeaderItem) else item
        )
        for item in items
        if not isinstance(item, unused)
    ]
    if spec.timing is not None:
        declarations.append(f"timed: {replace(spec.timing, free=_rename_free_timers(spec.timing, renaming))}")
    _compile(Source(f"{spec.name}.elect", "\n\n".join([*declarations, ""])))


def _compile(source: Source) -> Protocol:
    try:
        return check(source)[0]
    except SpecError as error:
        first = error.diagnostics[0]
        where = " ".join(source.line(first.span.line).split())
        raise IncompatibleSpecsError((f"the specs cannot be combined: {first.message}, in `{where}`",)) from error


def _choose_names(old: Protocol, new: Protocol) -> Names:
    taken = {*RESERVED, *BUILT_IN}.union(*(collect_spellings(parse(spec.source).items, spec) for spec in (old, new)))

    def reserve(name: str) -> str:
        while name in taken:
            name += "_"
        taken.add(name)
        return name

    called = (old.name, new.name) if old.name != new.name else ("old", "new")
    own = ("runs", "installed", *called, "leads", "stopped", "absent")
    return Names(*map(reserve, own))


# Network, faults and bounds ------------------------------------------------------------------------------------------


def _network(old: Network, new: Network) -> str:
    """Format the network faults that both specs allow."""
    words = ("loss", "duplication", "reordering")
    return ", ".join(word for word in words if getattr(old, word) and getattr(new, word)) or "reliable"


def _intersect_faults(old: Protocol, new: Protocol) -> Iterator[Fault]:
    """Yield the faults that both specs allow, each with the lower limit.

    Disk loss is excluded, because the process would forget which spec it runs.
    """
    for fault in (candidate for candidate in new.faults if candidate.kind not in list_faults_losing(StateLoss.DISK)):
        for other in old.faults:
            if other.kind is fault.kind and (None in (other.of, fault.of) or other.of == fault.of):
                limits = [candidate.up_to for candidate in (fault, other) if candidate.up_to is not None]
                yield Fault(fault.kind, min(limits, default=None), of=fault.of or other.of)


def _add_restarts(faults: tuple[Fault, ...], kinds: Iterable[ProcessKind], same: frozenset[str]) -> tuple[Fault, ...]:
    """Add unlimited restarts for the process types that change, because an upgrade consists of restarts."""
    changing = {kind.name for kind in kinds} - same
    if not changing:
        return faults
    before = [fault for fault in faults if fault.kind is FaultKind.RESTART]
    restarting = changing | {fault.of for fault in before}
    restart = Fault(FaultKind.RESTART, of=next(iter(changing)) if same and len(restarting) == 1 else None)
    return (restart, *(fault for fault in faults if fault not in before))


def _merge_timing(old: Timing, new: Timing, renaming: Renaming) -> Timing:
    """Return the new spec's assumptions about time, with the free timers of both specs."""
    return replace(new, free=tuple(dict.fromkeys((*new.free, *_rename_free_timers(old, renaming)))))


def _rename_free_timers(timing: Timing, renaming: Renaming) -> tuple[str, ...]:
    return tuple(renaming.timers.get(name, name) for name in timing.free)


def has_bounds_above(spec: Protocol, max_bound: int) -> bool:
    return _list_first_bounds(spec, max_bound) != _list_first_bounds(spec, None)


def _list_first_bounds(spec: Protocol, max_bound: int | None) -> tuple[Bound, ...]:
    if not spec.checks:
        return ()
    row = spec.checks[0].rows[0]
    return (row if max_bound is None else lower_bounds(spec, row, max_bound)).bounds


def _merge_bounds(sides: Sides, change: SpecChange, world: World) -> str:
    """Format the first check of one spec, adding the other's bounds for the variables that it does not bound.

    The number of founders is omitted if all nodes are initial members.
    """
    by_old = world.by_old
    first = next((item for item in (sides.old if by_old else sides.new) if isinstance(item, syntax.CheckItem)), None)
    if first is None:
        raise IncompatibleSpecsError(("the new spec has no check; pass one, such as --within '3 nodes'",))
    # The type checker has resolved each way to write a bound to a process type and a flattened variable.
    limits: dict[Place, int] = {}
    arguments: dict[tuple[str, str], int] = {}
    specs = [(change.new, sides.new_renaming), (change.old, sides.renaming)]
    for spec, renaming in reversed(specs) if by_old else specs:
        for bound in _list_first_bounds(spec, world.max_bound):
            if bound.is_on_input:
                event, _, name = bound.variable.partition(".")
                arguments.setdefault((renaming.requests.get(event, event), renaming.local.get(name, name)), bound.limit)
            else:
                limits.setdefault((bound.kind, renaming.values.get(bound.variable, bound.variable)), bound.limit)
    several = len(change.new.kinds) > 1
    bounds = (
        syntax.BoundPart(
            Word(kind, NOWHERE) if several or name == CHANNEL else None, Word(name, NOWHERE), limit, NOWHERE
        )
        for (kind, name), limit in limits.items()
    )
    input_bounds = (
        syntax.BoundPart(Word(event, NOWHERE), Word(name, NOWHERE), limit, NOWHERE)
        for (event, name), limit in arguments.items()
    )

    def is_kept(part: syntax.SizePart | syntax.BoundPart | syntax.ExcludedFaultPart) -> bool:
        if isinstance(part, syntax.SizePart):
            return not (is_founded_anew(change) and str(part.kind) == FOUNDERS)
        if isinstance(part, syntax.BoundPart):
            return part.kind is None and part.variable.text == CHANNEL
        return part.fault.text != "restart"  # An upgrade consists of restarts.

    row = replace(first.rows[0], parts=(*filter(is_kept, first.rows[0].parts), *bounds, *input_bounds))
    return format_declaration(syntax.CheckItem(Word(CHECK, NOWHERE), (row,), False, NOWHERE)).partition(":")[2].strip()


# The text ------------------------------------------------------------------------------------------------------------


def _generate_spec(lineage: SpecChange, names: Names, sides: Sides, world: World, mode: UpgradeMode) -> Iterator[str]:
    old, new = lineage.old, lineage.new
    ways = {
        UpgradeMode.NEVER: "All nodes run the same spec.",
        UpgradeMode.ONCE: f"Each node runs {names.old}, and switches to {names.new} at some restart.",
        UpgradeMode.FREELY: f"Each node switches between {names.old} and {names.new} any number of times, "
        "by restarting.",
        UpgradeMode.STOPPED: f"All nodes run {names.old}, then all are stopped, and then all run {names.new}.",
    }
    yield f"# {ways[mode]}\nprotocol {names.old}_to_{names.new}"
    same = _find_shared_kinds(old, new) if mode is not UpgradeMode.STOPPED else frozenset[str]()
    yield from _generate_declarations(names, sides, mode, same)
    network = world.network
    own = (replace(spec.network, loss=spec.network.loss or world.has_real_links) for spec in (old, new))
    yield f"network: {_network(network, network) if network is not None else _network(*own)}"
    allowed = tuple(_intersect_faults(old, new)) if world.faults is None else world.faults
    faults = _add_restarts(allowed, new.kinds, same)
    yield f"faults: {', '.join(map(str, faults)) or 'none'}"
    if old.timing is not None and new.timing is not None:
        timing = _merge_timing(old.timing, new.timing, sides.renaming)
        yield f"timed: {replace(timing, delay=None) if world.has_real_links else timing}"
    several = len(new.kinds) > 1
    for kind in new.kinds:
        kept = _collect_switch_values(lineage, sides, kind.name)
        kind_way = UpgradeMode.NEVER if kind.name in same else mode
        yield from build_switch_handlers(names, sides, kind_way, kind.name, f" at {kind.name}" if several else "", kept)
    called = (
        item for item in (*sides.new, *sides.old) if isinstance(item, syntax.DefinitionItem | syntax.ProcedureItem)
    )
    yield from dict.fromkeys(map(format_declaration, called))
    # The nodes of each spec enforce its assumptions, so a cluster that runs both satisfies all of them.
    assumed = {
        format_expression(item.body): item for item in (*sides.old, *sides.new) if isinstance(item, syntax.AssumeItem)
    }
    for number, item in enumerate(assumed.values(), 1):
        yield format_declaration(replace(item, name=Word(f"{item.name}_{number}", NOWHERE)))
    yield from _generate_handlers(names, lineage, sides, mode, same)
    is_alike = new.leader is not None and new.leader.kind in same
    # If quorums are per process and differ between the specs, neither determines which processes may be down.
    is_known = QUORUM not in sides.renaming.called or (
        find_local_quorum(old) is None and find_local_quorum(new) is None
    )
    spares = _both_use_quorums(sides) and is_known
    yield from _generate_properties(
        names, sides, mode, several, alike=is_alike, spares=spares, may_overlap=world.may_overlap
    )


def _find_shared_kinds(old: Protocol, new: Protocol) -> frozenset[str]:
    """Return the process types for which the new spec can stand in for the old one, including in its timers."""
    before, after = (set(spec.timing.free if spec.timing is not None else ()) for spec in (old, new))
    unchanged = (old.kind(name) for name in find_unchanged_kinds(old, new))
    return frozenset(kind.name for kind in unchanged if not (before ^ after) & {timer.name for timer in kind.timers})


def _find_declared_names(spec: Protocol, kind: str, places: Iterable[Place]) -> set[str]:
    """Return the declared names of a process type's variables. `places` lists a map of records by its parts."""
    wholes = {variable.name: variable.whole for variable in spec.kind(kind).variables}
    return {wholes.get(name) or name for of, name in places if of == kind}


def _collect_switch_values(lineage: SpecChange, sides: Sides, kind: str) -> ExclusiveVariables:
    """Collect the values that a process's version-specific durable variables get when it switches specs."""
    called = sides.renaming.values
    forgotten = _find_declared_names(lineage.old, kind, lineage.forgotten)
    old = find_initial_values(sides.old, kind, {called.get(name, name) for name in forgotten})
    new = find_initial_values(sides.new, kind, _find_declared_names(lineage.new, kind, lineage.begun))
    if is_founded_anew(lineage):  # These have their value from the start, and the old spec never changes them.
        new = {name: value for name, value in new.items() if value != FOUNDERS}
    derived = {begun.name: begun.value for begun in lineage.values}
    to_old = {
        called.get(name, name): format_expression(derived[name])
        for name in derived
        if (kind, name) in lineage.forgotten
    }
    to_new = {
        name: format_expression(apply_renaming(derived[name], sides.renaming))
        for name in derived
        if (kind, name) in lineage.begun
    }
    # Each spec has its own copy of a record whose fields differ, so a switch copies the shared ones.
    for (owner, name), parts in find_reshaped(lineage.old, lineage.new).items():
        if owner == kind:
            old |= find_initial_values(sides.old, kind, {called[name]})
            new |= find_initial_values(sides.new, kind, {name})
            to_old |= {called[part]: part for part in parts}
            to_new |= {part: called[part] for part in parts}
    return ExclusiveVariables({**old, **to_old}, {**new, **to_new}, old, new)


def _generate_declarations(names: Names, sides: Sides, mode: UpgradeMode, same: frozenset[str]) -> Iterator[str]:
    yield from dict.fromkeys(
        format_declaration(one)
        for one in (*sides.old, *sides.new)
        if isinstance(one, syntax.RecordItem | syntax.TypeItem)
    )
    processes = {one.name.text: one for one in sides.old if isinstance(one, syntax.ProcessItem)}
    for item in sides.new:
        if isinstance(item, syntax.ProcessItem):
            other = processes[item.name.text].members
            had = {member.name.text: member for member in other}
            members = [had.get(one.name.text, one) if _is_durable(one) else one for one in item.members]
            known = {(isinstance(one, syntax.TimerMember), one.name.text) for one in members}
            members += [one for one in other if (isinstance(one, syntax.TimerMember), one.name.text) not in known]
            head, *rest = format_declaration(replace(item, members=tuple(members))).split("\n")
            kind = item.name.text
            own = [] if kind in same else [f"    {line}" for line in declare_version_variables(names, mode, kind)]
            yield "\n".join([head if members or not own else f"{head}:", *own, *rest])
    messages = {
        one.name.text: format_declaration(one)
        for one in (*sides.old, *sides.new)
        if isinstance(one, syntax.MessageItem)
    }
    yield "\n".join([*messages.values(), *([f"message {names.absent}()"] if mode is UpgradeMode.STOPPED else [])])


def _is_durable(member: syntax.Member) -> bool:
    return isinstance(member, syntax.VariableMember) and member.durable


def _generate_handlers(
    names: Names, lineage: SpecChange, sides: Sides, mode: UpgradeMode, same: frozenset[str]
) -> Iterator[str]:
    """Yield the handlers of both specs. Identical ones appear once; others are guarded by the spec being run."""
    old, new = _group_by_event(sides.old, lineage.old), _group_by_event(sides.new, lineage.new)
    for event in dict.fromkeys((*new, *old)):
        ours, theirs = new.get(event, ()), old.get(event, ())
        is_shared = mode is not UpgradeMode.STOPPED and [format_declaration(handler) for handler in ours] == [
            format_declaration(handler) for handler in theirs
        ]
        if event[0] in same or is_shared:
            yield from map(format_declaration, ours)
            continue
        for value, handlers in ((names.new, ours), (names.old, theirs)):
            runs = _build_runs_condition(names, value)
            yield from (
                format_declaration(replace(handler, guard=conjoin(runs, handler.guard))) for handler in handlers
            )


def _build_runs_condition(names: Names, value: str) -> syntax.Expression:
    variable, word = (syntax.NameOf(Word(name, NOWHERE), NOWHERE) for name in (names.runs, value))
    return syntax.Binary("==", variable, word, NOWHERE)


def _group_by_event(
    items: tuple[Item, ...], protocol: Protocol
) -> Mapping[tuple[str, str, str], tuple[syntax.HandlerItem, ...]]:
    """Group the handlers by process type, kind of event and name."""
    groups: dict[tuple[str, str, str], tuple[syntax.HandlerItem, ...]] = {}
    handlers = (item for item in items if isinstance(item, syntax.HandlerItem))
    # A guard that can have a runtime error becomes two handlers, which have the same span.
    kinds = {handler.span: kind for kind, handler in list_written_handlers(protocol)}
    for item, span in zip(handlers, sorted(kinds), strict=True):
        if item.event != "start":
            key = kinds[span], item.event, str(item.name)
            groups[key] = (*groups.get(key, ()), item)
    return groups


# Properties ----------------------------------------------------------------------------------------------------------


def _generate_properties(
    names: Names, sides: Sides, mode: UpgradeMode, several: bool, *, alike: bool, spares: bool, may_overlap: bool
) -> Iterator[str]:
    """Yield the leader declaration for both specs, and the property that a leader can be elected.

    If `spares` is true, the property must hold with only a quorum up.
    """
    old, new = (next(item for item in items if isinstance(item, syntax.LeaderItem)) for items in (sides.old, sides.new))
    at = f" at {new.kind or old.kind}" if several else ""
    overlap = ", may overlap" if may_overlap or old.may_overlap or new.may_overlap else ""
    old = new if alike else old
    conditions = [format_expression(item.condition) for item in (old, new)]
    tokens = [format_expression(item.token) for item in (old, new)]
    condition, token = conditions[1], tokens[1]
    if conditions[0] != conditions[1] or mode is UpgradeMode.STOPPED:
        sides_of = zip((names.old, names.new), conditions, strict=True)
        condition = " or ".join(f"{names.runs} == {value} and ({item})" for value, item in sides_of)
    if tokens[0] != tokens[1]:
        token = f"(if {names.runs} == {names.old} then {tokens[0]} else {tokens[1]})"
    voters = [format_expression(item.elected_by) if item.elected_by is not None else "" for item in (old, new)]
    # `elected by` is kept only if both specs agree on the voters and on what a quorum is.
    is_shared = voters[0] == voters[1] and QUORUM not in sides.renaming.called
    elected = f",\n    elected by {voters[1]}" if voters[1] and is_shared else ""
    yield f"define {names.leads}(){at}: {condition}"
    yield f"leader{at} if {names.leads}() with token {token}{elected}{overlap}"
    first = next(item.name for item in sides.new if isinstance(item, syntax.ProcessItem))
    kind = new.kind or old.kind or first
    if mode is UpgradeMode.STOPPED:  # The property applies once all processes have restarted.
        yield f"recovers {SOMEBODY_CAN_LEAD}: exists n in {kind}: n.{names.runs} != {names.new} or n.{names.leads}()"
    if mode in (UpgradeMode.ONCE, UpgradeMode.NEVER):
        quorum = " with a quorum" + (f" of {kind}" if several else "") if spares else ""
        yield f"recovers {SOMEBODY_CAN_LEAD}{quorum}: exists n in {kind}: n.{names.leads}()"


def _both_use_quorums(sides: Sides) -> bool:
    """Return whether both specs use quorums, in which case the processes outside a quorum may be down."""
    return all(
        any(isinstance(part, syntax.CallOf) and part.function.text.endswith("quorum") for part in walk_nodes(items))
        for items in (sides.old, sides.new)
    )
