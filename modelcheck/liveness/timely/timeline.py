"""Record a disturbed run, and select the steps that explain why it has deposed a leader."""

from collections import defaultdict, deque
from collections.abc import Container, Iterator

from oneleader.modelcheck.liveness.timely.cluster import STARTS, Effect
from oneleader.modelcheck.liveness.timely.explanation import Occurrence, describe_occurrence
from oneleader.modelcheck.liveness.timely.runs import Run
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.step_text import describe_packet
from oneleader.spec.formatting.show import show_duration, show_value

MAX_CHAIN, MAX_LATE, MAX_UNUSUAL = 8, 3, 4
"""The most steps of each kind that an explanation has."""
NOTABLE_DELAY = 2.0


class Timeline:
    """The steps of a run from now on. Positions are indices into them."""

    def __init__(self, run: Run) -> None:
        self._run, self._cluster = run, run.cluster
        self._steps: list[tuple[float, int, int, Effect]] = []
        self._marks: list[tuple[int, float, str]] = []
        self._kept: list[int] = []
        self._awaited: int | None = None
        self._calm = self._watched = 0
        self._losses = defaultdict[int, list[int]](list)
        run.on_step = self._note
        run.on_loss = lambda event: self._losses[len(self._steps)].append(event)

    def __len__(self) -> int:
        return len(self._steps)

    def mark(self, text: str) -> None:
        """Add something that is no step, such as the disturbance. Times count from the first mark."""
        self._marks.append((len(self._steps), self._run.now, text))

    def call(self, event: int) -> None:
        """Take a call of an input, which every explanation then shows."""
        self._kept.append(len(self._steps))
        self._run.take(event)

    def begin_calm(self) -> None:
        """Treat the changes from now until `watch` as the ordinary work of a settled cluster."""
        self._calm = len(self._steps)

    def watch(self) -> None:
        """Look for the cause among the steps that follow, and among the messages that are already under way."""
        self._watched = len(self._steps)

    def keep_longest_timeout(self, since: float, timers: Container[tuple[str, str]]) -> str:
        """Return the longest of some timers that has had an effect since a moment, and show that step if there is one.

        Each of the `timers` is the type of its process with its name.
        """
        cluster = self._cluster
        durations = {timer.event: timer.longest for timer in cluster.timers}
        timeouts = [
            (durations[event], position, cluster.steps[event].name)
            for position, (time, event, before, effect) in enumerate(self._steps)
            if time >= since and event in durations and (effect.deliveries or effect.local != before)
            if (cluster.owners[before].kind, cluster.steps[event].name) in timers
        ]
        if not timeouts:
            return ""
        _, self._awaited, name = max(timeouts)
        self._kept.append(self._awaited)
        return name

    def explain(self, ending: str) -> tuple[str, ...]:
        """Describe the chain of messages that leads to the last step, the late messages and the unusual changes."""
        senders, origin = self._match_senders(), self._marks[0][1]
        if not self._steps:  # Only time has passed.
            return (*(f"{_show_moment(time - origin)}, {text}" for _, time, text in self._marks), ending)
        chain = [len(self._steps) - 1]
        while chain[0] in senders and len(chain) < MAX_CHAIN:
            chain.insert(0, senders[chain[0]])
        late = [own for own, sent in senders.items() if sent < self._watched <= own and self._list_changes(own)]
        unusual = [position for position in self._iter_unusual() if position < chain[0]]
        shown = {*chain, *late[-MAX_LATE:], *unusual[-MAX_UNUSUAL:], *self._list_missed_resets(chain[0])[-1:]}
        shown.update(self._kept)
        entries = [(position - 0.5, time, text) for position, time, text in self._marks]
        for position in (position for position in shown if not self._is_restart(position)):
            text = self._describe(position, senders.get(position), is_first=position in (chain[0], self._awaited))
            entries.append((position, self._steps[position][0], text))
        entries.sort(key=lambda entry: entry[:2])
        return (*(f"{_show_moment(time - origin)}, {text}" for _, time, text in entries), ending)

    def _note(self, event: int, effect: Effect) -> None:
        run = self._run
        self._steps.append((run.now, event, run.locals[self._cluster.actors[event]], effect))

    def _is_restart(self, position: int) -> bool:
        return self._cluster.steps[self._steps[position][1]].kind in STARTS

    def _match_senders(self) -> dict[int, int]:
        """Return the step that has sent the message of each delivery. Equal messages arrive in order."""
        actors, senders, pending = self._cluster.actors, {}, defaultdict[int, deque[int]](deque)
        for position, (_, event, _, effect) in enumerate(self._steps):
            if self._is_restart(position):
                for lost in [other for other in pending if actors[other] == actors[event]]:
                    del pending[lost]
            for lost in self._losses.get(position, ()):
                if pending[lost]:
                    pending[lost].popleft()
            if pending[event]:
                senders[position] = pending[event].popleft()
            for delivery in effect.deliveries:
                pending[delivery].append(position)
        return senders

    def _list_changes(self, position: int) -> dict[str, str]:
        """Describe the change of each variable in a step, apart from the clocks."""
        cluster, (_, _, before, effect) = self._cluster, self._steps[position]
        kind, protocol = cluster.owners[before].kind, cluster.model.protocol
        written = {item.name for own in (protocol.written or protocol).kinds for item in own.variables}
        values = zip(cluster.states[before].values, cluster.states[effect.local].values, strict=True)
        return {
            item.name: f"{item.name} {show_value(old, item.type)} -> {show_value(new, item.type)}"
            for item, (old, new) in zip(cluster.model.kinds[kind].variables, values, strict=True)
            if old != new and item.name in written
        }

    def _iter_unusual(self) -> Iterator[int]:
        """Yield the steps that are the first to change a variable which the settled cluster has left alone."""
        changed = set[tuple[int, str]]()
        for position in range(self._calm, len(self._steps)):
            _, event, before, effect = self._steps[position]
            if effect.local != before and not self._is_restart(position):
                own = {(self._cluster.actors[event], name) for name in self._list_changes(position)}
                if position >= self._watched and not own <= changed:
                    yield position
                changed |= own

    def _describe(self, position: int, sent: int | None, *, is_first: bool) -> str:
        time, event, local, effect = self._steps[position]
        parts = [describe_occurrence(self._cluster, Occurrence(event, local, effect), explains_silence=False)]
        if sent is not None and (delay := time - self._steps[sent][0]) >= NOTABLE_DELAY:
            parts.append(f"the message was sent {_show_time(delay)} earlier")
        if is_first and self._cluster.steps[event].kind is StepKind.TIMEOUT:
            parts += self._describe_reset(position)
        return "; ".join(filter(None, (*parts, ", ".join(self._list_changes(position).values()))))

    def _find_reset(self, timeout: int) -> int | None:
        """Return the step that has last reset the timer of a timeout, unless that was before the recording."""
        event, timers = self._steps[timeout][1], self._cluster.timers
        resets = (own for own in range(timeout) if any(timers[t].event == event for t in self._steps[own][3].resets))
        return max(resets, default=None)

    def _list_missed_resets(self, position: int) -> list[int]:
        """Return the steps that have changed a process before its timeout, but have let the timer run on."""
        cluster, event = self._cluster, self._steps[position][1]
        if cluster.steps[event].kind is not StepKind.TIMEOUT:
            return []
        reset = self._find_reset(position)
        since = range(max(0 if reset is None else reset + 1, self._marks[0][0]), position)
        own = (other for other in since if cluster.actors[self._steps[other][1]] == cluster.actors[event])
        return [other for other in own if self._list_changes(other)]

    def _describe_reset(self, position: int) -> Iterator[str]:
        """Yield what has last reset the timer of a timeout, unless that was the timeout itself."""
        cluster, (time, timeout, _, _) = self._cluster, self._steps[position]
        if (reset := self._find_reset(position)) is None:
            yield "nothing has reset that timer since the disturbance began"
            return
        then, event, _, _ = self._steps[reset]
        if (packet := (step := cluster.steps[event]).packet) is not None:
            cause = f"{describe_packet(cluster.model, packet)} from {packet.sender}"
        else:
            cause = "the restart" if step.kind in STARTS else f"`{step.name}`"
        if event != timeout:
            yield f"nothing has reset that timer since {cause}, {_show_time(time - then)} earlier"


def _show_time(milliseconds: float) -> str:
    return show_duration(round(milliseconds))


def _show_moment(milliseconds: float) -> str:
    if round(milliseconds) < 0:
        return f"{_show_time(-milliseconds)} before"
    return f"at {_show_time(milliseconds)}"
