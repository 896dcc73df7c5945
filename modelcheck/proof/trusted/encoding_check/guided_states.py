"""Take the states in which the source check's search has made each condition of the spec true and false."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache
from random import Random
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.encode.claims import ASSUMED_PREFIX
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import MESSAGE_STEPS, Selection
from oneleader.modelcheck.semantics.model import Name, State, StepKind
from oneleader.modelcheck.source_check import subjects
from oneleader.modelcheck.source_check.compare import find_witnesses
from oneleader.modelcheck.source_check.forms import Form
from oneleader.modelcheck.source_check.sampling import Sample, Sampler
from oneleader.modelcheck.source_check.text.declarations import Cluster
from oneleader.modelcheck.source_check.text.values import Message, World
from oneleader.spec.protocol import OnInput, Protocol
from oneleader.spec.typechecking.typecheck import check

STEPS_OF_EVENTS = {
    "message": MESSAGE_STEPS,
    "timeout": {StepKind.TIMEOUT},
    "action": {StepKind.ACTION},
    "input": {StepKind.INPUT},
    "start": {StepKind.RESTART, StepKind.DISK_LOSS, StepKind.RECOVER},
}


class GuidedState(NamedTuple):
    """A state whose messages are all in queues, and its `target`.

    That is the steps or the name of the claim that the state was chosen for, or None for the standard properties.
    """

    sizes: tuple[int, ...]
    state: State
    target: Selection | str | None
    after: State | None = None


def iter_guided_states(setting: Setting, repeats: int, rng: Random) -> Iterator[GuidedState]:
    """Yield about `repeats` states for each outcome of each condition, moved to the fixed sizes of the setting.

    There are none for a protocol that a program has derived, and whose variables are not those of its text.
    """
    source = setting.protocol.source
    written, witnesses = find_witnesses(source, lambda: check(source)[0])
    if _list_layout(written) != _list_layout(setting.protocol):
        return

    @cache
    def resize(cluster: Cluster) -> tuple[Sampler, Form]:
        sizes = [setting.size[kind] or len(processes) for kind, processes in cluster.processes.items()]
        resized = Cluster(cluster.spec, sizes, cluster.endpoints, cluster.token_kind)
        return Sampler(resized, (), None, rng), Form(setting.protocol, resized)

    @cache
    def fits(cluster: Cluster) -> bool:
        return all(setting.size[kind] in (None, len(processes)) for kind, processes in cluster.processes.items())

    for subject, outcomes in witnesses:
        groups = [[sample for sample in samples if fits(sample.cluster)] or samples for samples in outcomes]
        for sample in _cover(groups, repeats, rng):
            sampler, form = resize(sample.cluster)
            is_whole = len(sample.world.processes) == sum(map(len, sample.cluster.processes.values()))
            yield from _convert(subject, sampler.adopt(sample, is_whole=is_whole), sampler, form)


def _list_layout(protocol: Protocol) -> list[object]:
    """Return the variables and the message fields, without those of the clocks."""
    clocks = protocol.clocks
    added = set() if clocks is None else {clock.variable for clock in clocks.timers}
    added |= {name for pause in (clocks.pauses if clocks else ()) for name in (pause.variable, pause.lasted) if name}
    end = None if clocks is None or clocks.delay is None else -1
    variables = [
        (k.name, item.name, item.type) for k in protocol.kinds for item in k.variables if item.name not in added
    ]
    return [*variables, *((message.name, message.parameters[:end]) for message in protocol.messages)]


def _cover(groups: Sequence[Sequence[Sample]], repeats: int, rng: Random) -> list[Sample]:
    """Choose `repeats` samples of each group. Those for the rare outcomes usually serve the common ones too."""
    chosen: dict[int, Sample] = {}
    for samples in sorted(groups, key=len):
        unused = [sample for sample in samples if id(sample) not in chosen]
        missing = min(repeats - (len(samples) - len(unused)), len(unused))
        chosen |= {id(sample): sample for sample in rng.sample(unused, max(missing, 0))}
    return list(chosen.values())


def _convert(subject: subjects.Subject, sample: Sample, sampler: Sampler, form: Form) -> Iterator[GuidedState]:
    everyone = (name for names in sample.cluster.processes.values() for name in names)
    processes = {name: sample.world.processes.get(name) or sampler.pick_state(name.kind) for name in everyone}
    world = sample.world._replace(processes=processes)
    target: Selection | str | None = None
    if isinstance(subject, subjects.Event):
        world, target = _enable_event(subject, sample, world, form)
    elif isinstance(subject, subjects.PropertySubject | subjects.Assumption):
        target = ASSUMED_PREFIX * isinstance(subject, subjects.Assumption) + subject.item.name.text
    elif isinstance(subject, subjects.Writes):
        target = subjects.WRITES_FOLLOW_TOKENS
    after = None if sample.after is None else form.encode_world(sample.after)
    yield GuidedState(form.model.sizes, form.encode_world(world), target, after)


def _enable_event(event: subjects.Event, sample: Sample, world: World, form: Form) -> tuple[World, Selection]:
    """Return a state in which the process can handle the event, and the steps in which it does."""
    me, clocks = sample.me, form.protocol.clocks
    assert me is not None
    timers = dict(world.processes[me].timers)
    if (fired := event.name_fired_timer(sample)) is not None:
        clock = None if clocks is None else clocks.timer(me.kind, event.name)
        timers[fired] = 0 if clock is None else clock.shortest
    ready = replace(world.processes[me], timers=timers, is_up=True, is_paused=False)
    world = world._replace(processes={**world.processes, me: ready})
    if event.sort == "message":
        world = world._replace(messages=(Message(event.name, sample.arguments[-1], me, sample.arguments[:-1]),))
    requests = form.model.spontaneous[me.kind] if event.sort == "input" else ()
    inputs = {
        item: [tuple(form.encode_all(sample.arguments))]
        for item in requests
        if isinstance(item, OnInput) and item.name == event.name
    }
    return world, Selection(STEPS_OF_EVENTS[event.sort], [Name(*me)], inputs)
