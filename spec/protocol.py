"""The typed, immutable intermediate representation of a spec.

The type checker produces a `Protocol`, which is the only input that the model checker, the prover and the code
generators take from the language. All names are resolved and all types are checked.

Source spans are excluded from equality, so specs that differ only in layout give equal protocols. Every local (a
parameter, a `let` or a quantified variable) has an identity that is unique within the protocol, so there is no
shadowing. A "kind" is a process type, such as `node`.
"""

from dataclasses import field, replace
from enum import Enum
from typing import assert_never

from oneleader.spec.builtin import name_spec
from oneleader.spec.fairness import Fairness
from oneleader.spec.immutable import immutable
from oneleader.spec.source import NOWHERE, Source, Span
from oneleader.spec.types import BOOL, EnumType, ProcessType, SetType, Type, Value


def _span_field() -> Span:
    return field(default=NOWHERE, compare=False, repr=False)


# Expressions ---------------------------------------------------------------------------------------------------------


@immutable
class Constant:
    """A literal: a boolean, a number, an enumeration's value, `none` (None) or the empty set (frozenset())."""

    value: Value
    type: Type
    span: Span = _span_field()


@immutable
class Local:
    """A local name: a parameter, a `let` binding, a quantified variable or the sender of a message."""

    identity: int
    name: str
    type: Type
    span: Span = _span_field()
    part_of: str | None = field(default=None, compare=False, repr=False)
    """Where the local is bound, the name of the record or list that it is a part of."""


@immutable
class Self:
    type: ProcessType
    span: Span = _span_field()


@immutable
class Read:
    """A read of a process's variable. `process` is `Self` in handlers, except for the constants in `quorum`."""

    process: Expression
    variable: str
    type: Type
    span: Span = _span_field()
    arms: str | None = field(default=None, compare=False, repr=False)
    """If the spec has written this as `armed(T[p])`, the timer `T`. It is needed only to display the read."""


@immutable
class Entry:
    """A map lookup, `map[key]`."""

    map: Expression
    key: Expression
    type: Type
    span: Span = _span_field()


@immutable
class Not:
    operand: Expression
    span: Span = _span_field()
    type: Type = BOOL


class Connective(Enum):
    AND = "and"
    OR = "or"
    IMPLIES = "implies"


@immutable
class Logical:
    """A short-circuiting `and`, `or` or `implies`."""

    connective: Connective
    left: Expression
    right: Expression
    span: Span = _span_field()
    type: Type = BOOL


class Comparison(Enum):
    EQUAL = "=="
    DIFFERENT = "!="
    LESS = "<"
    LESS_EQUAL = "<="
    GREATER = ">"
    GREATER_EQUAL = ">="


@immutable
class Compare:
    """A comparison of two values.

    Equality applies to any comparable types, including an option and its inner type. Ordering applies to two numbers or
    to two processes of the same `ordered` kind.
    """

    comparison: Comparison
    left: Expression
    right: Expression
    span: Span = _span_field()
    type: Type = BOOL


class Notation(Enum):
    """An infix operator with the precedence of a sum or of a product, or a function call."""

    SUM = "sum"
    PRODUCT = "product"
    CALL = "call"


class Operator(Enum):
    PLUS = "+"
    MINUS = "-"
    TIMES = "*"
    MINIMUM = "min"
    MAXIMUM = "max"

    @property
    def notation(self) -> Notation:
        """How the operator is written, in specs and in the languages that they are translated to."""
        match self:
            case Operator.PLUS | Operator.MINUS:
                return Notation.SUM
            case Operator.TIMES:
                return Notation.PRODUCT
            case Operator.MINIMUM | Operator.MAXIMUM:
                return Notation.CALL
            case _:
                assert_never(self)


@immutable
class Arithmetic:
    operator: Operator
    left: Expression
    right: Expression
    type: Type
    span: Span = _span_field()


@immutable
class OneOf:
    """The test `value in {a, b}`, where the alternatives need not be processes."""

    value: Expression
    alternatives: tuple[Expression, ...]
    span: Span = _span_field()
    type: Type = BOOL


@immutable
class Member:
    """The test `process in set`. The element may be an option; `none` belongs to no set."""

    element: Expression
    set: Expression
    span: Span = _span_field()
    type: Type = BOOL


@immutable
class Subset:
    left: Expression
    right: Expression
    span: Span = _span_field()
    type: Type = BOOL


@immutable
class SetOf:
    """A set literal, `{a, b}`. Its elements cannot be options."""

    elements: tuple[Expression, ...]
    type: SetType
    span: Span = _span_field()


@immutable
class Everyone:
    """The set of all processes of a kind."""

    type: SetType
    span: Span = _span_field()


@immutable
class Comprehension:
    """A set comprehension, `{variable in domain if condition}`."""

    variable: Local
    domain: Expression
    condition: Expression
    type: SetType
    span: Span = _span_field()


class SetOperator(Enum):
    UNION = "+"
    DIFFERENCE = "-"
    INTERSECTION = "&"


@immutable
class SetOperation:
    operator: SetOperator
    left: Expression
    right: Expression
    type: SetType
    span: Span = _span_field()


@immutable
class Size:
    set: Expression
    type: Type
    span: Span = _span_field()


class Quantifier(Enum):
    EXISTS = "exists"
    FORALL = "forall"


@immutable
class Quantification:
    quantifier: Quantifier
    variable: Local
    domain: Expression
    body: Expression
    span: Span = _span_field()
    type: Type = BOOL


@immutable
class Conditional:
    """The expression `if condition then yes else no`."""

    condition: Expression
    yes: Expression
    no: Expression
    type: Type
    span: Span = _span_field()


@immutable
class Neighbour:
    """`successor(p)` (`offset` 1) or `predecessor(p)` (-1) on the ring of an `ordered` kind."""

    process: Expression
    offset: int
    type: ProcessType
    span: Span = _span_field()


@immutable
class Apply:
    """A call of a definition. The body reads the variables of `process`, which is None if it reads no variables."""

    definition: str
    process: Expression | None
    arguments: tuple[Expression, ...]
    type: Type
    span: Span = _span_field()


@immutable
class IsArmed:
    """A test of whether a process's timer is armed. It is allowed only in properties.

    `key` selects an element of an indexed timer. Engines see none, because `spec.lowering.indexed_timers` removes it.
    """

    process: Expression
    timer: str
    span: Span = _span_field()
    type: Type = BOOL
    key: Expression | None = field(default=None, repr=False)


@immutable
class IsUp:
    """A test of whether a process is up. It is allowed only in properties."""

    process: Expression
    span: Span = _span_field()
    type: Type = BOOL


@immutable
class ElapsedTicks:
    """The number of ticks for which a process's timer has been armed, or -1 if it is not armed.

    It is allowed only in the properties of a `timed` spec. `spec.lowering.clocks` replaces it when it turns clocks into
    variables. `key` selects an element of an indexed timer.
    """

    process: Expression
    timer: str
    type: Type
    span: Span = _span_field()
    key: Expression | None = field(default=None, repr=False)


@immutable
class IsPaused:
    """A test of whether a process is paused. Like `ElapsedTicks`, it is limited to `timed` specs and later replaced."""

    process: Expression
    span: Span = _span_field()
    type: Type = BOOL


@immutable
class Next:
    """The value of the operand in the successor state. It appears only in step properties and is never nested."""

    operand: Expression
    type: Type
    span: Span = _span_field()


@immutable
class MessageQuantification:
    """A quantifier over in-flight messages, as in `forall vote(t) from v to c: body`. It is allowed only in properties.

    If `later` is set, it holds the name and parameters of a second message. The quantifier then ranges over pairs of
    messages on one link in which the first is ahead of the second, as in `forall granted(t) from s to c before
    granted(u): body`. There are no such pairs if the network reorders messages. With `is_beside`, the two messages may
    be in either order, and the network need not preserve order.
    """

    quantifier: Quantifier
    message: str
    parameters: tuple[Local, ...]
    sender: Local
    receiver: Local
    body: Expression
    later: tuple[str, tuple[Local, ...]] | None = None
    span: Span = _span_field()
    type: Type = BOOL
    is_beside: bool = False


@immutable
class LeaderQuantification:
    """A quantifier over all past and present leaders and their fencing tokens: `forall n led with t: body`.

    It is allowed only in properties.
    """

    quantifier: Quantifier
    process: Local
    token: Local
    body: Expression
    span: Span = _span_field()
    type: Type = BOOL


Expression = (
    Constant
    | Local
    | Self
    | Read
    | Entry
    | Not
    | Logical
    | Compare
    | Arithmetic
    | OneOf
    | Member
    | Subset
    | SetOf
    | Everyone
    | Comprehension
    | SetOperation
    | Size
    | Quantification
    | Conditional
    | Neighbour
    | Apply
    | IsArmed
    | IsUp
    | ElapsedTicks
    | IsPaused
    | Next
    | MessageQuantification
    | LeaderQuantification
)


# Statements ----------------------------------------------------------------------------------------------------------


@immutable
class Assign:
    """An assignment, `variable := value` or `variable[key] := value`.

    A whole map can be assigned another map, or a single value for all keys. In the latter case `value` has the map's
    value type.
    """

    variable: str
    key: Expression | None
    value: Expression
    span: Span = _span_field()


@immutable
class Arm:
    """One branch of an `if`. `condition` is None for `else`, and `point` is the branch's coverage point."""

    condition: Expression | None
    body: tuple[Statement, ...]
    point: int
    span: Span = _span_field()


@immutable
class If:
    """A conditional statement that runs the first branch whose condition holds, if there is one."""

    arms: tuple[Arm, ...]
    span: Span = _span_field()


@immutable
class Send:
    """A send to one process. Nothing is sent if the receiver is `none`."""

    message: str
    arguments: tuple[Expression, ...]
    receiver: Expression
    span: Span = _span_field()


@immutable
class Broadcast:
    """A send to every process of the message's receiver kind except the sender."""

    message: str
    arguments: tuple[Expression, ...]
    span: Span = _span_field()


@immutable
class Reset:
    """A restart of a timer. With `since`, it counts from the last reset of that other timer, which must be armed."""

    timer: str
    span: Span = _span_field()
    since: str | None = None


@immutable
class Stop:
    timer: str
    span: Span = _span_field()


@immutable
class Let:
    local: Local
    value: Expression
    span: Span = _span_field()


@immutable
class For:
    """A loop that runs its body once for each element of a set.

    The body can only send messages and assign map entries keyed by the element, so the iteration order is not
    observable.
    """

    variable: Local
    domain: Expression
    body: tuple[Statement, ...]
    span: Span = _span_field()


@immutable
class Call:
    procedure: str
    arguments: tuple[Expression, ...]
    span: Span = _span_field()


@immutable
class Pass:
    span: Span = _span_field()


@immutable
class Assert:
    condition: Expression
    span: Span = _span_field()
    says: str = field(default="the assertion is false", compare=False, repr=False)
    """The error message to report if the condition is false."""


@immutable
class Unreachable:
    """A statement that is a violation if reached. A branch or handler that starts with it is exempt from coverage."""

    span: Span = _span_field()


@immutable
class Wait:
    """A statement that leaves the message in flight, as if it had not arrived.

    It must be the whole body of a message handler. The delivery step is disabled while that handler applies.
    """

    span: Span = _span_field()


@immutable
class Choose:
    """A nondeterministic choice of a process from a set. The model checker explores every choice.

    It appears at the start of a handler. The step is disabled if the set is empty.
    """

    local: Local
    domain: Expression
    span: Span = _span_field()


Statement = (
    Assign | If | Send | Broadcast | Reset | Stop | Let | For | Call | Pass | Assert | Unreachable | Wait | Choose
)


# Declarations --------------------------------------------------------------------------------------------------------


@immutable
class Part:
    """The record or list that a flattened variable or parameter belongs to.

    The first part of a list is its length. This information is needed only to display values.
    """

    of: str
    is_list: bool


class GivenConstraint(Enum):
    """The constraint on the values of a per-process constant."""

    ANY = "any"
    DISTINCT = "distinct"


@immutable
class Variable:
    """A state variable of a process.

    `initial` is a value of the variable's type. For a map it is the single value that all entries start with. A
    process-valued variable can only start as `none`, because no process of a kind is distinguished.

    If `given` is set, the variable is a per-process constant: each process starts with its own value, which never
    changes. `initial` is then only one of the possible values.
    """

    name: str
    type: Type
    initial: Value
    durable: bool
    span: Span = _span_field()
    given: GivenConstraint | None = None
    part: Part | None = field(default=None, compare=False)
    founders: bool = False
    """Whether the initial value is the set of initial cluster members. `founders` then fills in `initial`."""
    whole: str | None = field(default=None, compare=False, repr=False)
    """The declared variable that this is a part of. Unlike `part`, it is also set for a map of records or lists."""
    output: bool = field(default=False, repr=False)
    """Whether the application reads the variable. This has no effect on the protocol's behaviour."""
    arms: str | None = field(default=None, repr=False)
    """The indexed timer whose armed elements this map records. See `spec.lowering.indexed_timers`."""

    def survives(self, disk_loss: bool) -> bool:
        """Return whether the variable retains its value across a restart."""
        return self.given is not None or (self.durable and not disk_loss)


@immutable
class Timer:
    """A timer with a duration range in milliseconds, which untimed models ignore. A fixed timer has `low == high`."""

    name: str
    low: int
    high: int
    span: Span = _span_field()
    index: str | None = field(default=None, repr=False)
    """The process type for which an indexed timer has one element per process. See `spec.lowering.indexed_timers`."""


@immutable
class ProcessKind:
    name: str
    ordered: bool
    variables: tuple[Variable, ...]
    timers: tuple[Timer, ...]
    span: Span = _span_field()

    def variable(self, name: str) -> Variable:
        return next(v for v in self.variables if v.name == name)

    def timer(self, name: str) -> Timer:
        return next(t for t in self.timers if t.name == name)


@immutable
class Message:
    name: str
    parameters: tuple[tuple[str, Type], ...]
    sender: str
    receiver: str
    span: Span = _span_field()
    parts: tuple[Part | None, ...] = field(default=(), compare=False)
    """The record or list that each parameter belongs to. The tuple is empty if no parameter belongs to one."""


@immutable
class OnStart:
    pass


@immutable
class OnTimeout:
    timer: str
    index: Local | None = field(default=None, compare=False, repr=False)
    """The local for the index of an indexed timer, until `spec.lowering.indexed_timers` turns it into a choice."""


@immutable
class OnMessage:
    """The delivery of a message. `parameters` and `sender` are locals that the guard and the body can read."""

    message: str
    parameters: tuple[Local, ...]
    sender: Local


@immutable
class OnInput:
    """A request from the application. It can arrive at any time with any arguments."""

    name: str
    parameters: tuple[Local, ...]

    def qualify(self, parameter: Local) -> str:
        """Return the name by which a check bounds a parameter."""
        return f"{self.name}.{parameter.name}"


@immutable
class OnAction:
    """A spontaneous step, which needs no message or timer."""

    name: str


Event = OnStart | OnTimeout | OnMessage | OnInput | OnAction


@immutable
class Handler:
    """The reaction of a process of `kind` to `event`.

    Of the handlers for one event, the first in declaration order whose `guard` holds is run. A guard of None always
    holds. `point` is the handler's coverage point.
    """

    kind: str
    event: Event
    guard: Expression | None
    body: tuple[Statement, ...]
    point: int
    span: Span = _span_field()

    @property
    def choices(self) -> tuple[Choose, ...]:
        return tuple(statement for statement in self.body if isinstance(statement, Choose))

    @property
    def waits(self) -> bool:
        """Whether the handler leaves the message in flight."""
        return len(self.body) == 1 and isinstance(self.body[0], Wait)


@immutable
class Procedure:
    name: str
    kind: str
    parameters: tuple[Local, ...]
    body: tuple[Statement, ...]
    span: Span = _span_field()


@immutable
class Definition:
    """A named pure expression with parameters.

    `kind` is the process type whose variables the body reads through `Self`, or None if it reads none. `quorum` is
    the only definition that a handler may call although it reads other processes, and it reads only their constants.

    The built-in majority quorum is a definition whose span is `NOWHERE`. There is one for each kind to whose sets the
    protocol applies it. It is named `quorum`, or `quorum:KIND` if there are several kinds.

    A definition of a record or a list becomes one definition per part, such as `best:round`.
    """

    name: str
    kind: str | None
    parameters: tuple[Local, ...]
    body: Expression
    span: Span = _span_field()


@immutable
class Confirmation:
    """The clause `confirmed by MESSAGE from a quorum within TIMER`.

    Only the deployed node uses it; the model does not. `span` is the location of the message name.
    """

    message: str
    timer: str
    span: Span = _span_field()


@immutable
class Leader:
    """The `leader` declaration, which defines when a process of `kind` considers itself leader.

    All expressions are evaluated on `Self`.

    Attributes:
        token: The leader's fencing token.
        elected_by: The quorum of processes whose durable state must record the election.
        until: A timer whose expiry ends a deployed node's leadership at once, before any handler runs. The model does
            not use it.
        may_overlap: Whether the spec accepts two leaders at once.
        exclusion: The name of the property that requires one leader at a time of a timed spec, if it has to.
    """

    kind: str
    condition: Expression
    token: Expression
    elected_by: Expression | None = None
    confirmed_by: Confirmation | None = None
    span: Span = _span_field()
    until: str | None = None
    may_overlap: bool = field(default=False, compare=False, repr=False)
    exclusion: str | None = field(default=None, compare=False, repr=False)


class PropertyKind(Enum):
    SAFETY = "safety"
    INVARIANT = "invariant"
    STEP = "step"
    REACHABLE = "reachable"
    RECOVERS = "recovers"
    LEADS_TO = "leads_to"
    STAYS = "stays"


# Consumers select properties through these groups. A kind that belongs to no group would be silently skipped.
IN_EVERY_STATE = (PropertyKind.SAFETY, PropertyKind.INVARIANT)
LIVENESS_KINDS = (PropertyKind.RECOVERS, PropertyKind.LEADS_TO, PropertyKind.STAYS)
CHECKED_BY_EXPLORATION = (*IN_EVERY_STATE, PropertyKind.STEP, PropertyKind.REACHABLE)

NO_ERRORS_SUFFIX = ".no_runtime_errors"
"""Ends the name of the safety property that excludes runtime errors in another property, or in `LEADER_CLAUSES`."""
LEADER_CLAUSES = "leader.clauses"
ONE_LEADER_AT_A_TIME = "one_leader_at_a_time"


@immutable
class Property:
    """A named property of states, steps or runs.

    Attributes:
        about: The process type that `Self` ranges over, existentially for `reachable` and universally otherwise. It is
            None for a closed expression.
        then: The right-hand side of a `leads_to`.
        quorum_of: In `recovers ... with a quorum`, the process type of which all but a quorum may fail permanently. In
            `stays`, the process type of which it is enough to hear from a quorum.
    """

    kind: PropertyKind
    name: str
    description: str
    about: str | None
    expression: Expression
    then: Expression | None = None
    span: Span = _span_field()
    quorum_of: str | None = None
    without: frozenset[FaultKind] = frozenset()
    """Excluded faults. The property applies only to runs in which none of them occurs."""
    within: int | None = None
    """A time bound in milliseconds, or None if there is none.

    For `stays`, it is the maximum delay of a message to or from the quorum. For `recovers`, it is the maximum time to
    recover. For `leads_to`, it is the maximum time from the left side to the right one, in a run without faults.
    """
    one_is_enough: bool = False
    """Whether a `recovers` must hold with a single surviving process of `quorum_of` instead of a quorum."""
    quorum_is_own: bool = False
    """Whether each process of `quorum_of` defines a quorum in terms of its own variables."""
    without_inputs: frozenset[str] = field(default=frozenset(), repr=False)
    """The inputs that may not help a `recovers`. The application can still call them until faults stop."""


@immutable
class Assumption:
    """An `assume` declaration: a closed condition that reads only `given` constants and the sets of processes."""

    name: str
    description: str
    expression: Expression
    span: Span = _span_field()


@immutable
class MappingEntry:
    """One entry of a refinement mapping: an abstract variable expressed in the variables of one process of `kind`."""

    kind: str
    variable: str
    value: Expression


@immutable
class Refines:
    """A claim that this protocol refines the abstract spec named `core`.

    Abstract variables that are not listed in `seen` map to the variables of the same name.
    """

    core: str
    seen: tuple[MappingEntry, ...]


@immutable
class Network:
    loss: bool
    duplication: bool
    reordering: bool

    @property
    def faults(self) -> tuple[str, ...]:
        """The names of the enabled network faults."""
        return tuple(name for name in ("loss", "duplication", "reordering") if getattr(self, name))

    @property
    def is_growing_set(self) -> bool:
        """Whether sent messages form a monotonic set, from which neither delivery nor loss removes anything."""
        return self.duplication and self.reordering


class FaultKind(Enum):
    RESTART = "restart"
    CRASH = "crash"
    DISK_LOSS = "disk loss"
    PARTITION = "partition"
    PAUSE = "pause"
    DRIFT = "drift"
    CUT = "cut"


@immutable
class Fault:
    """A fault that the model may inject.

    `up_to` is the maximum number of occurrences in a run, or None for no limit. `of` is the affected process type, or
    None for all types.
    """

    kind: FaultKind
    up_to: int | None = None
    span: Span = _span_field()
    of: str | None = None

    def happens_to(self, kind: str) -> bool:
        return self.of is None or self.of == kind

    def __str__(self) -> str:
        """Format the fault in spec syntax."""
        of = "" if self.of is None else f" of {self.of}"
        return f"{self.kind.value}{of}{'' if self.up_to is None else f' up to {self.up_to}'}"


@immutable
class Timing:
    """The timing assumptions of a `timed` spec. Durations are in milliseconds.

    Attributes:
        tick: The unit in which time advances.
        drift: A fraction, as (numerator, denominator). A drifting clock runs at a rate between 1 - drift and 1 + drift.
        offset: The total amount by which a drifting clock may jump forwards or backwards while a timer runs.
        delay: The maximum delay of a message that is not lost, or None for no limit.
        pause: The maximum length of a process pause, or None for no limit.
        free: Timers that may fire at any time once armed, or never. This covers every possible duration.
        timers: Overrides of the declared timer durations, as (name, shortest, longest).
    """

    tick: int
    drift: tuple[int, int] | None = None
    offset: int = 0
    delay: int | None = None
    pause: int | None = None
    free: tuple[str, ...] = ()
    timers: tuple[tuple[str, int, int], ...] = ()
    span: Span = _span_field()

    def duration(self, timer: Timer) -> tuple[int, int]:
        """Return the shortest and longest duration of a timer, measured on its process's clock."""
        return next(((low, high) for name, low, high in self.timers if name == timer.name), (timer.low, timer.high))

    def __str__(self) -> str:
        """Format the settings in spec syntax."""
        settings = [f"tick {self.tick} ms"]
        if self.drift is not None:
            settings.append(f"drift {self.drift[0]} in {self.drift[1]}")
        limits = {"offset": self.offset or None, "delay": self.delay, "pause": self.pause}
        settings += [f"{word} {length} ms" for word, length in limits.items() if length is not None]
        settings += [f"free {timer}" for timer in self.free]
        settings += [f"{name} {low} ms" + (f" .. {high} ms" if high != low else "") for name, low, high in self.timers]
        return ", ".join(settings)


@immutable
class TimerClock:
    """The clock variable of a timer.

    `variable` counts the ticks of real time since the last reset and is -1 while the timer is not armed. The timer
    cannot fire before `shortest`. Time cannot advance past `longest` while the process is able to fire it. The count
    saturates at `top`, because nothing distinguishes larger values.

    If `index` is set, the variable is a map from that process type, with such a count for each element of the timer.
    """

    kind: str
    timer: str
    variable: str
    shortest: int
    longest: int
    top: int
    index: str | None = field(default=None, repr=False)


@immutable
class PauseClock:
    """The variables that track pauses of a process type.

    `variable` records whether the process is paused. If pauses are bounded, `lasted` counts the ticks of the current
    pause, up to `longest`.
    """

    kind: str
    variable: str
    lasted: str | None = None
    longest: int = 0


@immutable
class Clocks:
    """The clock variables that `spec.lowering.clocks` added to a timed protocol.

    `delay` is the age in ticks by which a message must be delivered; the age is the message's last argument. It is None
    if delays are unbounded.
    """

    timing: Timing
    timers: tuple[TimerClock, ...]
    pauses: tuple[PauseClock, ...]
    delay: int | None = None

    def timer(self, kind: str, timer: str) -> TimerClock | None:
        """Return the clock of a timer, or None if the timer is `free`."""
        return next((clock for clock in self.timers if (clock.kind, clock.timer) == (kind, timer)), None)

    def pause(self, kind: str) -> PauseClock | None:
        return next((clock for clock in self.pauses if clock.kind == kind), None)


@immutable
class Bound:
    """The bound `variable <= limit`, applied to every process of `kind`."""

    kind: str
    variable: str
    """The name of a variable, or the qualified name of an input's parameter."""
    limit: int

    @property
    def is_on_input(self) -> bool:
        return "." in self.variable


@immutable
class Row:
    """One line of a `check`: a set of model configurations to explore under the same bounds.

    Attributes:
        sizes: For each configuration, the number of processes of each kind, in declaration order.
        channel: The capacity of a link. It applies only if messages do not form a monotonic set.
        without: The faults that are disabled.
        kept: The network faults that are disabled, as names of `Network` fields.
    """

    sizes: tuple[tuple[int, ...], ...]
    bounds: tuple[Bound, ...]
    channel: int | None
    span: Span = _span_field()
    without: frozenset[FaultKind] = frozenset()
    kept: frozenset[str] = frozenset()
    founders: int | frozenset[int] | None = None
    """The number or the set of initial cluster members, for variables that start with them. None means all."""

    def network_of(self, network: Network) -> Network:
        """Return `network` without the network faults that this row disables."""
        return replace(network, **dict.fromkeys(self.kept, False))


@immutable
class Check:
    name: str
    rows: tuple[Row, ...]
    span: Span = _span_field()


@immutable
class CoveragePoint:
    """A handler or `if` branch that some run must take, unless the spec marks it `unreachable`."""

    label: str
    unreachable: bool
    span: Span = _span_field()


@immutable
class Protocol:
    """A complete, type-checked spec."""

    name: str
    description: str
    source: Source
    types: tuple[EnumType, ...]
    kinds: tuple[ProcessKind, ...]
    messages: tuple[Message, ...]
    definitions: tuple[Definition, ...]
    procedures: tuple[Procedure, ...]
    handlers: tuple[Handler, ...]
    leader: Leader | None
    properties: tuple[Property, ...]
    checks: tuple[Check, ...]
    network: Network
    faults: tuple[Fault, ...]
    timing: Timing | None
    points: tuple[CoveragePoint, ...]
    """Coverage points; `Handler.point` and `Arm.point` are indices into this."""
    fairness: Fairness | None = None
    clocks: Clocks | None = None
    """The clock variables added by `spec.lowering.clocks`, or None for a protocol as it was written."""
    written: Protocol | None = field(default=None, compare=False, repr=False)
    """The original protocol, if this one was derived from it by adding clocks."""
    refines: Refines | None = None
    assumptions: tuple[Assumption, ...] = ()

    @property
    def title(self) -> str:
        """The name for people to read, which includes the file of an edited copy of a built-in spec."""
        return name_spec(self.name, self.source)

    @property
    def timed(self) -> bool:
        return self.timing is not None

    @property
    def routines(self) -> tuple[Handler | Procedure, ...]:
        """Everything that has a body of statements."""
        return (*self.handlers, *self.procedures)

    def kind(self, name: str) -> ProcessKind:
        return next(k for k in self.kinds if k.name == name)

    def message(self, name: str) -> Message:
        return next(m for m in self.messages if m.name == name)

    def definition(self, name: str) -> Definition:
        return next(d for d in self.definitions if d.name == name)

    def procedure(self, name: str) -> Procedure:
        return next(p for p in self.procedures if p.name == name)
