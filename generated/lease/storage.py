# Procedures can change variables, which makes the type checker's narrowing unreliable.
# mypy: disable-error-code="comparison-overlap"
"""The state machine of a storage in lease: A lease (a lock that expires) with fencing tokens.

Generated from lease.elect by Oneleader. Do not edit: change the spec and generate again.

This module performs no I/O and reads no clock. Each step is a pure function of a state and an event, and returns the
new state with the effects for the runtime to perform.

Each handler in the spec becomes a function that updates `now`, the working state of the current step, and returns
whether it handled the event. The runtime calls the entry points at the end of the module.
"""

import msgspec

from oneleader.runtime.protocol.process import Everyone, Process
from oneleader.runtime.protocol.scope import PackageScope
from oneleader.runtime.protocol.steps import Step, Turn

from .messages import KINDS, MESSAGES, PROTOCOL, SPEC_NAMES, SPEC_SHA256, Message, Write


class State(msgspec.Struct, frozen=True):
    """The variables and armed timers of a storage. Stored on disk: newest."""

    newest: int = 0
    armed: frozenset[str] = frozenset()


class Now(Turn[Message]):
    """The mutable state of a storage during a step."""

    __slots__ = (
        "everyone",
        "newest",
    )

    def __init__(self, me: int, everyone: Everyone, state: State) -> None:
        super().__init__(me, state.armed)
        self.everyone = everyone
        self.newest: int = state.newest

    def done(self) -> Step[State, Message]:
        """Return the finished step."""
        state = State(
            newest=self.newest,
            armed=self.armed,
        )
        return Step(state, tuple(self.effects))


# Definitions and procedures


# Handlers


def on_write(now: Now, writer: int, with_token: int) -> bool:
    """lease.elect:144

    on write(with_token) from writer if with_token >= newest:
        newest := with_token
    """
    if with_token < now.newest:
        return False
    now.newest = with_token
    return True


# Entry points


def initial(everyone: Everyone) -> State:
    """Return the state of a new storage."""
    return State()


def restarted(everyone: Everyone, state: State) -> State:
    """Return the state after a crash, in which only the durable variables survive."""
    return State(
        newest=state.newest,
    )


def start(me: int, everyone: Everyone, state: State) -> Step[State, Message]:
    """Return the step of a storage that starts or restarts."""
    now = Now(me, everyone, state)
    _ = False
    return now.done()


def receive(me: int, everyone: Everyone, state: State, sender: int, message: Message) -> Step[State, Message]:
    """Return the step of a storage that receives a message. An unhandled message changes nothing."""
    now = Now(me, everyone, state)
    match message:
        case Write():
            _ = on_write(now, sender, message.token)
        case _:
            raise TypeError(f"a storage cannot receive {type(message).__name__}")
    return now.done()


def timeout(me: int, everyone: Everyone, state: State, timer: str) -> Step[State, Message]:
    """Return the step of a storage whose timer fires. The timer is disarmed first."""
    raise TypeError(f"a storage has no timer {timer}")


def leader(me: int, everyone: Everyone, state: State) -> int | None:
    """Return the fencing token if the storage is the leader in this state, and otherwise None."""
    return None


PROCESS: Process[State, Message] = Process(
    protocol=PROTOCOL,
    kind="storage",
    spec_sha256=SPEC_SHA256,
    spec_names=SPEC_NAMES,
    kinds=KINDS,
    initial=initial,
    state_type=State,
    message_types=MESSAGES,
    receives={
        "write": "client",
    },
    durable=("newest",),
    names={},
    timers={},
    restarted=restarted,
    start=start,
    receive=receive,
    timeout=timeout,
    leader=leader,
    timed=True,
    scope=PackageScope(spec="lease.elect", sized="client", proved=((None, 1, 1),)),
)
