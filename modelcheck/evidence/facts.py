"""Define the facts that the engines return. Each names a property, a scope and the method that has established it."""

from dataclasses import field
from enum import Enum, auto

from oneleader.modelcheck.semantics.initial_states import Beginning, describe_cluster
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, Network, Protocol

type Size = tuple[int | None, ...]
"""The number of processes of each type, or None for any number."""


class Method(Enum):
    """How a fact was established. The facts of one method are cases, all of which must hold."""

    SEARCH = auto()
    COVERAGE = auto()
    """The judgement of a finished search. It refutes by what never happens, so it contradicts no proof."""
    WALKS = auto()
    TIMELY_RUNS = auto()
    """Runs with realistic timing. They contradict no recovery proof, which lets a timer fire at any time."""
    SIMULATION = auto()
    REPLAY = auto()
    BOUNDED_MODEL_CHECKING = auto()
    FAULT_SCENARIOS = auto()
    INDUCTION = auto()
    RECOVERY_PROOF = auto()
    ELECTION_PROOF = auto()
    """A proof that every quorum can elect a leader. Its goal is no property of the spec, so it has no row."""


@immutable
class Scope:
    """The systems that a fact is about.

    Attributes:
        bounds: The limits on numbers, in the syntax of a check. Only a search and a test have any.
        given: The values of the constants, or none for all values.
    """

    sizes: Size
    network: Network
    faults: tuple[Fault, ...]
    bounds: str = ""
    given: Beginning = ()
    pace: Pace = Pace()

    @staticmethod
    def of_spec(protocol: Protocol, sizes: Size, bounds: str = "") -> Scope:
        return Scope(sizes, protocol.network, protocol.faults, bounds)

    @staticmethod
    def of_model(model: Model, bounds: str = "") -> Scope:
        return Scope(model.sizes, model.network, model.faults, bounds, model.given, model.pace)


@immutable
class _Subject:
    """What every fact has.

    Attributes:
        name: The property. It is empty for a failure that has no property, and for work that belongs to none.
        detail: The engine's own result, for a reader that needs more than the fact.
    """

    name: str
    scope: Scope
    method: Method
    detail: object = field(default=None, compare=False, kw_only=True)


@immutable
class Refuted(_Subject):
    """The property is false.

    Attributes:
        run: The counterexample. Disjoint quorums and dead code have none, and neither has a simulated trial.
        is_optional: Whether the user has told this command not to fail for it. Later commands still learn of it.
    """

    reason: str
    run: Trace | None = None
    is_optional: bool = False


@immutable
class Proved(_Subject):
    """The property holds without bounds, under `conditions` such as "without restart"."""

    conditions: tuple[str, ...] = ()


@immutable
class Searched(_Subject):
    """The property holds in every state within the bounds of the scope."""

    conditions: tuple[str, ...] = ()


@immutable
class Tested(_Subject):
    """The property holds on random samples."""

    conditions: tuple[str, ...] = ()


@immutable
class Open(_Subject):
    """The method has not decided the property.

    Attributes:
        is_optional: Whether no answer depends on it, although the command requires this method.
        is_final: Whether a later command need not try again, unless the user asks it to.
    """

    reason: str
    is_optional: bool = False
    is_final: bool = False


type Fact = Refuted | Proved | Searched | Tested | Open


def state_run(run: Trace, method: Method, *, is_optional: bool = False) -> Refuted:
    """Return the fact that a run of the reference semantics establishes by violating a property."""
    violation, model = run.violation, run.model
    assert violation is not None
    reason = f"{describe_cluster(model.protocol, model.sizes)}: {violation.property}: violated after {len(run)} steps"
    return Refuted(violation.property, Scope.of_model(model), choose_method(run, method), reason, run, is_optional)


def choose_method(run: Trace | None, finder: Method) -> Method:
    """Return the method behind a violation. A stall stays a finding of the timely runs, whoever has repeated it."""
    is_stall = run is not None and run.violation is not None and run.violation.is_stall
    return Method.TIMELY_RUNS if is_stall else finder


def identify_question(fact: Fact) -> tuple[object, ...]:
    """Return a key under which a later fact of the prover takes the place of an earlier one."""
    conditions = fact.conditions if isinstance(fact, Proved) else ()
    return type(fact), fact.name, fact.scope.sizes, fact.method, conditions
