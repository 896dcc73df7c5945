# Procedures can change variables, which makes the type checker's narrowing unreliable.
# mypy: disable-error-code="comparison-overlap"
"""The state machine of a client in lease: A lease (a lock that expires) with fencing tokens.

Generated from lease.elect by Oneleader. Do not edit: change the spec and generate again.

This module performs no I/O and reads no clock. Each step is a pure function of a state and an event, and returns the
new state with the effects for the runtime to perform.

Each handler in the spec becomes a function that updates `now`, the working state of the current step, and returns
whether it handled the event. The runtime calls the entry points at the end of the module.
"""

import msgspec

from oneleader.runtime.protocol.process import Everyone, Process, Timer
from oneleader.runtime.protocol.scope import PackageScope
from oneleader.runtime.protocol.steps import Step, Turn, within

from .messages import (
    KINDS,
    MESSAGES,
    PROTOCOL,
    SPEC_NAMES,
    SPEC_SHA256,
    Acquire,
    Freed,
    Granted,
    Message,
    Refused,
    Release,
    Renew,
    Write,
)


class State(msgspec.Struct, frozen=True):
    """The variables and armed timers of a client. Stored on disk: life."""

    life: int = 0
    asking: bool = False
    round: int = 0
    late: bool = False
    holding: bool = False
    token: int = 0
    armed: frozenset[str] = frozenset()


class Now(Turn[Message]):
    """The mutable state of a client during a step."""

    __slots__ = (
        "asking",
        "everyone",
        "holding",
        "late",
        "life",
        "round",
        "token",
    )

    def __init__(self, me: int, everyone: Everyone, state: State) -> None:
        super().__init__(me, state.armed)
        self.everyone = everyone
        self.life: int = state.life
        self.asking: bool = state.asking
        self.round: int = state.round
        self.late: bool = state.late
        self.holding: bool = state.holding
        self.token: int = state.token

    def done(self) -> Step[State, Message]:
        """Return the finished step."""
        state = State(
            life=self.life,
            asking=self.asking,
            round=self.round,
            late=self.late,
            holding=self.holding,
            token=self.token,
            armed=self.armed,
        )
        return Step(state, tuple(self.effects))


# Definitions and procedures


def ask(now: Now) -> None:
    """lease.elect:65

    procedure ask() at client:
        if not asking:
            asking := true
            round := 1 - round
            late := false
            reset asked
        if holding:
            broadcast renew(token, life, round)
        else:
            broadcast acquire(life, round)
        reset pace
    """
    if not now.asking:
        now.asking = True
        now.round = within(1 - now.round, 0, 1)
        now.late = False
        now.reset("asked")
    if now.holding:
        now.broadcast(
            "lock_service", now.everyone["lock_service"], Renew(token=now.token, life=now.life, round=now.round)
        )
    else:
        now.broadcast("lock_service", now.everyone["lock_service"], Acquire(life=now.life, round=now.round))
    now.reset("pace")


def drop(now: Now) -> None:
    """lease.elect:126

    procedure drop() at client:
        holding := false
        stop deadline
    """
    now.holding = False
    now.stop("deadline")


# Handlers


def on_start(now: Now) -> bool:
    """lease.elect:56

    on start at client:
        life := life + 1
        ask()
    """
    now.life = now.life + 1
    ask(now)
    return True


def on_timeout_pace(now: Now) -> bool:
    """lease.elect:77

    on timeout pace at client:
        ask()
    """
    ask(now)
    return True


def on_freed(now: Now, service: int) -> bool:
    """lease.elect:80

    on freed() from service if not holding and not asking:
        ask()
    """
    if not (not now.holding and not now.asking):
        return False
    ask(now)
    return True


def on_granted(now: Now, service: int, new_token: int, of_life: int, of_round: int) -> bool:
    """lease.elect:105

    on granted(new_token, of_life, of_round) from service if asking
            and of_life == life
            and of_round == round:
        asking := false
        if not late:
            holding := true
            token := new_token
            reset deadline since asked
            stop asked
    """
    if not (now.asking and of_life == now.life and of_round == now.round):
        return False
    now.asking = False
    if not now.late:
        now.holding = True
        now.token = new_token
        now.reset("deadline", "asked")
        now.stop("asked")
    return True


def on_timeout_asked(now: Now) -> bool:
    """lease.elect:115

    on timeout asked:
        late := true
    """
    now.late = True
    return True


def on_refused(now: Now, service: int, of_life: int, of_round: int) -> bool:
    """lease.elect:118

    on refused(of_life, of_round) from service if asking and of_life == life and of_round == round:
        asking := false
        stop asked
        drop()
    """
    if not (now.asking and of_life == now.life and of_round == now.round):
        return False
    now.asking = False
    now.stop("asked")
    drop(now)
    return True


def on_timeout_deadline(now: Now) -> bool:
    """lease.elect:123

    on timeout deadline:
        drop()
    """
    drop(now)
    return True


def on_give_up(now: Now) -> bool:
    """lease.elect:130

    input give_up() at client if holding:
        drop()
        late := true                          # do not mistake an in-flight renewal for a new grant
        broadcast release(token)
    """
    if not now.holding:
        return False
    drop(now)
    now.late = True
    now.broadcast("lock_service", now.everyone["lock_service"], Release(token=now.token))
    return True


def on_save(now: Now) -> bool:
    """lease.elect:141

    input save() at client if holding:
        broadcast write(token)
    """
    if not now.holding:
        return False
    now.broadcast("storage", now.everyone["storage"], Write(token=now.token))
    return True


# Entry points


def initial(everyone: Everyone) -> State:
    """Return the state of a new client."""
    return State()


def restarted(everyone: Everyone, state: State) -> State:
    """Return the state after a crash, in which only the durable variables survive."""
    return State(
        life=state.life,
    )


def start(me: int, everyone: Everyone, state: State) -> Step[State, Message]:
    """Return the step of a client that starts or restarts."""
    now = Now(me, everyone, state)
    _ = on_start(now)
    return now.done()


def receive(me: int, everyone: Everyone, state: State, sender: int, message: Message) -> Step[State, Message]:
    """Return the step of a client that receives a message. An unhandled message changes nothing."""
    now = Now(me, everyone, state)
    match message:
        case Granted():
            _ = on_granted(now, sender, message.token, message.life, message.round)
        case Refused():
            _ = on_refused(now, sender, message.life, message.round)
        case Freed():
            _ = on_freed(now, sender)
        case _:
            raise TypeError(f"a client cannot receive {type(message).__name__}")
    return now.done()


def timeout(me: int, everyone: Everyone, state: State, timer: str) -> Step[State, Message]:
    """Return the step of a client whose timer fires. The timer is disarmed first."""
    now = Now(me, everyone, state)
    now.armed -= {timer}
    match timer:
        case "asked":
            _ = on_timeout_asked(now)
        case "deadline":
            _ = on_timeout_deadline(now)
        case "pace":
            _ = on_timeout_pace(now)
        case _:
            raise TypeError(f"a client has no timer {timer}")
    return now.done()


def give_up(me: int, everyone: Everyone, state: State) -> Step[State, Message] | None:
    """Handle an input from the application. Return None if no handler is enabled."""
    now = Now(me, everyone, state)
    return now.done() if on_give_up(now) else None


def save(me: int, everyone: Everyone, state: State) -> Step[State, Message] | None:
    """Handle an input from the application. Return None if no handler is enabled."""
    now = Now(me, everyone, state)
    return now.done() if on_save(now) else None


def leader(me: int, everyone: Everyone, state: State) -> int | None:
    """Return the fencing token if the client is the leader in this state, and otherwise None."""
    now = Now(me, everyone, state)
    return now.token if now.holding else None


PROCESS: Process[State, Message] = Process(
    protocol=PROTOCOL,
    kind="client",
    spec_sha256=SPEC_SHA256,
    spec_names=SPEC_NAMES,
    kinds=KINDS,
    initial=initial,
    state_type=State,
    message_types=MESSAGES,
    receives={
        "granted": "lock_service",
        "refused": "lock_service",
        "freed": "lock_service",
    },
    durable=("life",),
    names={},
    timers={
        "asked": Timer("asked", 5.0, 5.0),
        "deadline": Timer("deadline", 5.0, 5.0),
        "pace": Timer("pace", 2.0, 2.0),
    },
    restarted=restarted,
    start=start,
    receive=receive,
    timeout=timeout,
    leader=leader,
    until="deadline",
    counts_from=("asked",),
    timed=True,
    checked_timers=(
        "asked",
        "deadline",
    ),
    restarts=True,
    scope=PackageScope(spec="lease.elect", sized="client", proved=((None, 1, 1),)),
    inputs={
        "give_up": give_up,
        "save": save,
    },
)
