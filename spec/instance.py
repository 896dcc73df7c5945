"""A finite instance of a protocol, with fixed process counts, bounds, network and faults, to explore or export."""

from collections.abc import Callable, Mapping
from dataclasses import field
from functools import cached_property
from math import prod

from oneleader.spec.environment import NetworkStep, ProcessStep, steps_of_faults
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, Network, OnInput, Property, Protocol
from oneleader.spec.types import OptionType, Type, Value, count_of, is_nat, narrow_nat


@immutable
class Caps:
    """The maximum value of every `nat` in an instance.

    `declared` holds the bounds as the check states them. The cap of a variable that never grows can be smaller.
    """

    variables: dict[tuple[str, str], int]
    """The caps by process type and variable name. For a map or an option, the cap applies to its contents."""
    arguments: dict[tuple[str, int], int]
    """The caps by message name and argument position."""
    token: int
    """The largest fencing token, or 0 if there is no leader."""
    declared: Mapping[tuple[str, str], int] = field(default_factory=dict)
    inputs: Mapping[tuple[str, str], int] = field(default_factory=dict)
    """The largest argument that is tried for each `nat` parameter of an input, by process type and qualified name."""
    representatives: Mapping[tuple[str, str], tuple[int, ...]] = field(default_factory=dict)
    """For some of these parameters, the few values that a search tries because they stand for all up to the cap."""

    @property
    def stated(self) -> dict[tuple[str, str], int]:
        """The bounds that a verdict names: those of the check, and those that it implies for inputs."""
        return {**self.declared, **self.inputs}

    @property
    def attainable(self) -> dict[tuple[str, str], int]:
        """The bounds of the check, lowered to the initial value for a variable that never grows."""
        return {place: self.variables.get(place, limit) for place, limit in self.declared.items()}

    @property
    def declared_variables(self) -> dict[tuple[str, str], int]:
        """The bounds of the check, without those on inputs."""
        return {place: limit for place, limit in self.declared.items() if place in self.variables}

    @property
    def input_bounds(self) -> tuple[str, ...]:
        """The bounds of the inputs' arguments, as text. No search covers larger arguments."""
        return tuple(dict.fromkeys(f"{name} <= {limit}" for (_, name), limit in self.inputs.items()))

    def get_representatives(self, kind: str, event: OnInput) -> tuple[tuple[Value, ...], ...]:
        """Return the values that a search tries for each parameter, or none where it tries its whole range."""
        numbers = (self.representatives.get((kind, event.qualify(item)), ()) for item in event.parameters)
        return tuple(
            (None, *values) if values and isinstance(item.type, OptionType) else values
            for item, values in zip(event.parameters, numbers, strict=True)
        )

    def count_calls(self, kind: str, event: OnInput, size: Callable[[str], int]) -> int:
        """Return the number of argument lists that a search tries for an input."""
        domains = zip(self.get_representatives(kind, event), self.narrow_parameters(kind, event), strict=True)
        return prod(len(values) or count_of(type_, size) for values, type_ in domains)

    def narrow_parameters(self, kind: str, event: OnInput) -> tuple[Type, ...]:
        """Return the finite types of the arguments that a search covers. A `nat` becomes the range up to its cap."""
        return tuple(
            narrow_nat(item.type, self.inputs[kind, event.qualify(item)]) if is_nat(item.type) else item.type
            for item in event.parameters
        )


@immutable
class Instance:
    """A protocol together with the parameters that make its state space finite.

    Attributes:
        protocol: The protocol. If it is timed, its clocks are explicit variables; see `spec.lowering.clocks`.
        sizes: The number of processes of each kind.
        caps: The bounds on numbers. A step that would exceed one is not taken.
        channel: The capacity of a link, unless messages form a monotonic set.
        left_out: The properties that do not apply, because they exclude a fault that can occur here.
    """

    protocol: Protocol
    sizes: tuple[int, ...]
    caps: Caps
    network: Network
    faults: tuple[Fault, ...]
    channel: int
    left_out: tuple[Property, ...] = ()
    given: tuple[tuple[tuple[str, str], tuple[Value, ...]], ...] = ()
    """The values of the `given` constants by process type and name, with one value per process."""

    @cached_property
    def kind_index(self) -> dict[str, int]:
        return {kind.name: index for index, kind in enumerate(self.protocol.kinds)}

    @cached_property
    def argument_types(self) -> dict[OnInput, tuple[Type, ...]]:
        """The finite types of the arguments that a search covers for each input."""
        return {
            handler.event: self.caps.narrow_parameters(handler.kind, handler.event)
            for handler in self.protocol.handlers
            if isinstance(handler.event, OnInput)
        }

    @cached_property
    def representatives(self) -> dict[OnInput, tuple[tuple[Value, ...], ...]]:
        """The result of `Caps.get_representatives` for each input."""
        return {
            handler.event: self.caps.get_representatives(handler.kind, handler.event)
            for handler in self.protocol.handlers
            if isinstance(handler.event, OnInput)
        }

    def given_to(self, kind: str, number: int, variable: str) -> Value:
        return dict(self.given)[kind, variable][number]

    def size(self, kind: str) -> int:
        """Return the number of processes of a kind."""
        return self.sizes[self.kind_index[kind]]

    @cached_property
    def steps_of_faults(self) -> tuple[tuple[Fault, ProcessStep | NetworkStep], ...]:
        """The faults that are modelled as steps, in declaration order.

        Raises `UnknownFaultError` for an undefined fault.
        """
        return tuple(steps_of_faults(self.faults, timed=self.protocol.clocks is not None))

    @cached_property
    def bounded_faults(self) -> tuple[Fault, ...]:
        """The faults that are modelled as steps and have an `up to` limit."""
        return tuple(fault for fault, _ in self.steps_of_faults if fault.up_to is not None)
