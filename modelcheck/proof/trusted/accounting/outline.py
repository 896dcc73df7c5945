"""Define what the accounting needs to know about an obligation, and how it reports an omission."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.protocol import Fault, Network, Protocol

type Formulas = Mapping[str, frozenset[str]]
"""The symbols that each formula mentions, by its name. Those of the state after a step start with `next/`."""


class StepOutline(NamedTuple):
    """An encoded kind of step. `point` identifies the handler that runs, and `changes` lists symbols."""

    title: str
    kind: StepKind
    actor: str
    point: int | None
    changes: frozenset[str]
    may_fail: bool
    sends: bool


class Environment(NamedTuple):
    """The sizes, where None is any number, the network and the faults."""

    sizes: tuple[int | None, ...]
    network: Network
    faults: tuple[Fault, ...]


class Outline(NamedTuple):
    """An obligation without its formulas.

    Attributes:
        steps: All steps that are encoded for the environment, including those without an obligation.
        goals: The goals that the solver receives, and those that are literally `true`.
    """

    environment: Environment
    steps: tuple[StepOutline, ...]
    step: StepOutline | None
    hypotheses: Formulas
    goals: Formulas


class Script(NamedTuple):
    """An obligation for the solver. It has no outline unless it is about the spec's states."""

    name: str
    title: str
    text: str
    outline: Outline | None


def reject_omissions(spec: Protocol, omissions: Iterable[str]) -> None:
    """Raise SourceMismatchError if there is an omission."""
    for omission in omissions:
        raise SourceMismatchError(
            f"{spec.source.name}: no verdict, because the proof does not cover {omission}\n"
            "This is a bug in Oneleader. Please report it, with the spec and this message."
        )
