"""Compare a typed form of a spec with its text."""

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from random import Random

from oneleader.modelcheck.source_check import subjects
from oneleader.modelcheck.source_check.declarations import check_inferred_kinds, compare_declarations, find_kind
from oneleader.modelcheck.source_check.derived import compare_facts, iter_derived_facts
from oneleader.modelcheck.source_check.forms import Form
from oneleader.modelcheck.source_check.lowerings import iter_clock_facts, iter_founder_facts, iter_pair_facts
from oneleader.modelcheck.source_check.result import TYPED_FORM, SourceCheck, report_mismatch
from oneleader.modelcheck.source_check.sampling import Sample, Sampler
from oneleader.modelcheck.source_check.search import Decision, Search, explore_paths
from oneleader.modelcheck.source_check.subjects import Subject
from oneleader.modelcheck.source_check.text import settings
from oneleader.modelcheck.source_check.text.declarations import Cluster, Declarations, Type, iter_nodes, name_type
from oneleader.modelcheck.source_check.text.values import MeaninglessError, Value
from oneleader.modelcheck.source_check.type_claims import check_type_claims
from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.lowering.clocks import with_clocks
from oneleader.spec.parsing.parser import parse
from oneleader.spec.source import NOWHERE, Source
from oneleader.spec.types import kind_of

SIZES = (1, 2, 3, 4, 5)
"""The cluster sizes that are always compared. The largest size in the spec's checks is added."""
MAX_SIZE = 15
MAX_NAMED_SIZES = 4
QUORUM_SIZE = 8
"""A further size for quorums and assumptions alone, which are cheap and depend on the size more than other code."""
ASSUMPTION_STATES = 400

type Witnesses = tuple[Subject, list[list[Sample]]]
"""A declaration, and for each outcome of each of its decisions the states in which that occurs."""

_latest_searches: deque[tuple[ir.Protocol, list[Search]]] = deque(maxlen=4)


def compare_with_text(
    protocol: ir.Protocol, form_name: str = TYPED_FORM, lines: frozenset[int] | None = None
) -> SourceCheck:
    """Compare a protocol with the text in its `source`, and return what was compared.

    Args:
        protocol: The typed form without clocks, or a rewriting of it that should mean the same.
        form_name: What to call it in an error.
        lines: If given, only the handlers and properties that start on these lines are compared.

    Raises:
        SourceMismatchError: They differ.
    """
    spec = Declarations(parse(protocol.source))
    compare_declarations(spec, protocol)
    if form_name == TYPED_FORM:
        check_inferred_kinds(spec, protocol)
        check_type_claims(protocol)
        compare_facts(protocol.source, iter_derived_facts(spec, protocol))
        compare_facts(protocol.source, iter_founder_facts(protocol))
    rng, leader_kind = Random(0), protocol.leader.kind if protocol.leader else None
    clusters = list(_make_clusters(spec, protocol))
    large = Cluster(spec, [QUORUM_SIZE] * len(spec.kinds), {}, None)
    searches: list[Search] = []
    for without, group in _group_subjects(spec, protocol).items():
        faults = [fault for fault in settings.read_faults(spec) if fault.name not in without]
        samplers = [Sampler(cluster, faults, leader_kind, rng) for cluster in clusters]
        typed_faults = tuple(fault for fault in protocol.faults if fault.kind.value not in without)
        timed = with_clocks(protocol, typed_faults)
        if form_name == TYPED_FORM:
            compare_facts(protocol.source, iter_clock_facts(spec, protocol, typed_faults, timed))
            compare_facts(protocol.source, iter_pair_facts(Form(timed, large).model))
        forms = {cluster: (Form(timed, cluster), Form(protocol, cluster)) for cluster in clusters}
        for subject in (subject for subject in group if lines is None or subject.is_on(lines)):
            # Generated nodes come from the form without clocks, in which a property about time has no value.
            count = 2 if protocol.timed and isinstance(subject, subjects.Event | subjects.Leadership) else 1
            compare = partial(_compare_state, subject, {key: both[:count] for key, both in forms.items()}, form_name)
            searches.append(Search(subject, samplers, compare, rng))
            searches[-1].run()
            if isinstance(subject, subjects.Assumption):
                # A layout of zones or weights shows a difference only if several counts are right at once.
                crowded = [sampler for sampler in samplers if _count_largest(sampler.cluster) >= SIZES[-1]]
                Search(subject, crowded, compare, rng).walk_true_states(ASSUMPTION_STATES)
            if isinstance(subject, subjects.Quorum | subjects.Assumption):
                compare = partial(_compare_state, subject, {large: (Form(timed, large),)}, form_name)
                search = Search(subject, [Sampler(large, faults, leader_kind, rng)], compare, rng)
                search.run(factor=8)
                search.walk_true_states(ASSUMPTION_STATES if isinstance(subject, subjects.Assumption) else 0)
    explore_paths(searches, is_whole_spec=lines is None)
    if form_name == TYPED_FORM and lines is None:
        _latest_searches.appendleft((protocol, searches))
    return _summarize(searches)


def find_witnesses(source: Source, load: Callable[[], ir.Protocol]) -> tuple[ir.Protocol, list[Witnesses]]:
    """Return the typed form of a text and the states of its check, which is run on `load()` unless it was just done."""
    while not (known := [entry for entry in list(_latest_searches) if entry[0].source.text == source.text]):
        compare_with_text(load())
    protocol, searches = known[0]
    return protocol, [(search.subject, search.list_witnesses()) for search in searches]


def _count_largest(cluster: Cluster) -> int:
    return max(map(len, cluster.processes.values()))


def _compare_state(
    subject: Subject, forms: dict[Cluster, tuple[Form, ...]], form_name: str, sample: Sample, meaning: Value
) -> None:
    for form in forms[sample.cluster]:
        is_meaningless = isinstance(meaning, MeaninglessError)
        expected = None if is_meaningless else subject.encode(meaning, form, sample)
        try:
            actual = subject.run_form(form, sample)
        except subjects.FORM_ERRORS as problem:
            actual, by_form = problem, f"no value ({problem!r})"
        else:
            if actual == expected and not is_meaningless:
                continue
            by_form = subject.describe(actual, expected, form, sample)
        by_text = f"no value, because {meaning}" if is_meaningless else subject.describe(expected, actual, form, sample)
        state = sample.describe([name for name, _ in subject.arguments])
        line = subject.find_line(meaning, form, sample)
        raise report_mismatch(form.protocol.source, line, by_text, by_form, state, form_name)


def _summarize(searches: Sequence[Search]) -> SourceCheck:
    """Combine the searches. A condition in a definition counts once, whoever calls it."""
    conditions: dict[object, list[Decision]] = {}
    for search in searches:
        for key, decision in search.decisions.items():
            if decision.is_condition:
                conditions.setdefault(key, []).append(decision)
    one_way = (uses[0].line for uses in conditions.values() if len({way for use in uses for way in use.witnesses}) < 2)
    return SourceCheck(
        declarations=len(searches),
        states=sum(search.states for search in searches),
        largest_size=max((search.largest_size for search in searches), default=0),
        conditions=len(conditions),
        one_way_lines=tuple(sorted(one_way)),
    )


def _make_clusters(spec: Declarations, protocol: ir.Protocol) -> Iterator[Cluster]:
    """Yield clusters in which each process type has each size, and in which different types have different sizes."""
    endpoints = {message.name: (message.sender, message.receiver) for message in protocol.messages}
    # The encoding of a pair ends with the processes that precede its second part.
    token = None if protocol.leader is None else protocol.leader.token
    ranked = token.right if isinstance(token, ir.Arithmetic) else None
    token_kind = kind_of(ranked.set.type) if isinstance(ranked, ir.Size) else None
    kinds = range(len(spec.kinds))
    rows = [tuple(SIZES[(start + kind) % len(SIZES)] for kind in kinds) for start in range(len(SIZES))]
    checked = [
        sizes for check in protocol.checks for row in check.rows for sizes in row.sizes if max(sizes) > SIZES[-1]
    ]
    named = [(size,) * len(kinds) for size in _list_named_sizes(spec)]
    for sizes in dict.fromkeys([(1,) * len(kinds), (2,) * len(kinds), *rows, *sorted(checked, key=max)[-1:], *named]):
        yield Cluster(spec, sizes, endpoints, token_kind)


def _list_named_sizes(spec: Declarations) -> list[int]:
    """Return a few sizes beyond `SIZES` on either side of a number that the spec compares with the size of a set."""
    numbers: set[int] = set()
    for node in spec.nodes:
        if isinstance(node, syntax.Binary) and node.operator not in ("and", "or", "implies"):
            parts = list(iter_nodes(node))
            if any(isinstance(part, syntax.CallOf) and part.function.text == "size" for part in parts):
                numbers |= {part.value + step for part in parts if isinstance(part, syntax.Number) for step in (0, 1)}
    return [size for size in sorted(numbers) if SIZES[-1] < size <= MAX_SIZE][-MAX_NAMED_SIZES:]


def _group_subjects(spec: Declarations, protocol: ir.Protocol) -> dict[frozenset[str], list[Subject]]:
    """Group all subjects by the faults that they exclude, if that changes the clocks."""
    groups: dict[frozenset[str], list[Subject]] = {
        # A wrong quorum also changes the code that uses it, but should be reported at its definition.
        frozenset(): [*_list_quorums(protocol), *_list_events(spec, protocol), *_list_clauses(spec, protocol)]
    }
    about = {claim.name: claim.about for claim in protocol.properties}
    for item in spec.select(syntax.PropertyItem):
        without = frozenset(map(str, item.without if protocol.timed else ()))
        claim = (subjects.Step if item.keyword == "step" else subjects.PropertySubject)(
            item, spec.resolve_kind(item.kind) or about[item.name.text]
        )
        groups.setdefault(without, []).append(claim)
    if (leader := protocol.leader) is not None and leader.exclusion is not None:
        (declaration,) = spec.select(syntax.LeaderItem)
        is_written = any(item.name.text == leader.exclusion for item in spec.select(syntax.PropertyItem))
        exclusion = subjects.Exclusion(declaration, leader.kind, leader.exclusion, is_written)
        groups.setdefault(frozenset({"pause"}), []).append(exclusion)
    return groups


def _list_events(spec: Declarations, protocol: ir.Protocol) -> Iterator[Subject]:
    """Yield each event that has a handler, and each timeout, because clocks add handlers for those."""
    events: dict[tuple[str, str, str], list[syntax.HandlerItem]] = {
        (kind, "timeout", name): [] for kind, timers in spec.timers.items() for name in timers
    }
    indexed = [(kind, item) for kind, timers in spec.timers.items() for item in timers.values() if item.index]
    for item in spec.select(syntax.HandlerItem):
        events.setdefault((str(find_kind(item, spec, protocol)), item.event, str(item.name or "")), []).append(item)
    for kind, timer in indexed:
        events.setdefault((kind, "start", ""), [])
        yield subjects.Expiry(kind, timer.name.text, timer.span.line)
    for (kind, sort, name), handlers in events.items():
        declared = spec.messages[name].parameters if sort == "message" else handlers[0].parameters if handlers else ()
        arguments: list[tuple[str, Type]] = [
            (parameter.name.text, parameter.type) for parameter in declared if isinstance(parameter, syntax.Parameter)
        ]
        if sort == "message":
            arguments.append(("the sender", name_type(protocol.message(name).sender)))
        elif sort == "timeout" and (index := spec.timers[kind][name].index) is not None:
            arguments.append(("the index", name_type(index.text)))
        line = (handlers[0] if handlers else spec.timers[kind].get(name) or spec.kinds[kind]).span.line
        yield subjects.Event(kind, sort, name, handlers, line, arguments)


def _list_clauses(spec: Declarations, protocol: ir.Protocol) -> Iterator[Subject]:
    leader = protocol.leader
    for item in spec.items:
        if isinstance(item, syntax.LeaderItem) and leader is not None:
            yield subjects.Leadership(item, leader.kind, kind_of(leader.elected_by.type) if leader.elected_by else "")
        elif isinstance(item, syntax.WritesItem):
            (inferred,) = (claim.about for claim in protocol.properties if claim.name == subjects.WRITES_FOLLOW_TOKENS)
            yield subjects.Writes(item, str(spec.resolve_kind(item.kind) or inferred))
        elif isinstance(item, syntax.AssumeItem):
            yield subjects.Assumption(item)
        elif isinstance(item, syntax.RefinesItem) and protocol.refines is not None:
            for entry, typed in zip(item.seen, protocol.refines.seen, strict=True):
                yield subjects.Mapping(entry, spec.resolve_kind(entry.kind) or typed.kind)


def _list_quorums(protocol: ir.Protocol) -> Iterator[Subject]:
    for definition in protocol.definitions:
        if definition.name.partition(":")[0] == "quorum":
            counted = kind_of(definition.parameters[0].type)
            members = [("the set", syntax.SetOfType(name_type(counted), NOWHERE))]
            yield subjects.Quorum(definition.name, counted, definition.kind, max(definition.span.line, 1), members)
