"""Find messages that answer each other forever, without any timeout."""

from random import Random

from oneleader.modelcheck.liveness.timely.outages import Outage
from oneleader.modelcheck.liveness.timely.runs import MAX_EXCHANGE

WATCHED_TIMEOUTS = 4
ROUNDS = 3


def find_endless_messages(outage: Outage) -> tuple[str, ...]:
    """Keep watching a run, and return the types of the messages that never stop. Raises UndecidedRunError."""
    trials, run = outage.trials, outage.run.fork(Random(0))
    steps, names = trials.cluster.steps, set[str]()
    end = run.timeouts + WATCHED_TIMEOUTS
    while not run.has_endless_burst and (run.timeouts < end or not run.is_quiet) and run.advance():
        pass
    for _ in range(ROUNDS):  # A timeout may still end the exchange, as when a request bounces until there is a leader.
        if not run.has_endless_burst:
            return ()
        run.has_endless_burst = False
        for _ in trials.follow(run, 2, (), 0):
            pass

    def note(event: int, has_answer: object) -> None:
        if has_answer and (packet := steps[event].packet) is not None:
            names.add(packet.message)

    run.on_step = lambda event, effect: note(event, effect.deliveries)
    for number in range(MAX_EXCHANGE):
        if number == MAX_EXCHANGE // 2:
            names.clear()
        if not run.deliver_next():
            return ()
    return tuple(sorted(names))
