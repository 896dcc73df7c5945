"""Specs and helpers that `test_relation.py` shares with other test modules."""

import random
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import product

from hypothesis import HealthCheck, Phase, settings
from hypothesis import strategies as st
from hypothesis.vendor.pretty import RepresentationPrinter

from oneleader.modelcheck.proof.trusted.encode.logic import (
    Term,
)
from oneleader.modelcheck.proof.trusted.encode.minimal_quorums import minimal_quorums
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.smtlib import Printer, quorum_kinds
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit
from oneleader.modelcheck.proof.trusted.encoding_check import claims, random_states, steps
from oneleader.modelcheck.proof.trusted.encoding_check.evaluation import evaluate_formula
from oneleader.modelcheck.proof.trusted.encoding_check.formulas import read_script
from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import Interpretation
from oneleader.modelcheck.proof.trusted.encoding_check.scripts import Scripts
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.likely_arguments import combine_arguments
from oneleader.modelcheck.semantics.model import (
    Model,
    State,
    StepKind,
)
from oneleader.modelcheck.semantics.reference import (
    list_partitions,
)
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import OnInput, Property
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import (
    NatType,
    ProcessType,
)
from tests.properties.declarations import Tape
from tests.properties.expressions import Spot
from tests.properties.protocols import Writer, choosing, founding, renamed, waiting
from tests.support.profiles import examples

SLOW = (HealthCheck.too_slow, HealthCheck.data_too_large, HealthCheck.filter_too_much)
WITHOUT_SHRINKING = tuple(phase for phase in Phase if phase is not Phase.shrink)
drawn = settings(max_examples=examples(30), deadline=None, suppress_health_check=SLOW, phases=WITHOUT_SHRINKING)
"""Shrinking encodes thousands of protocols; whoever looks into a failure may leave `phases` out."""


def looking(writer: Writer) -> Iterator[str]:
    """Draw properties about the messages in flight and the history."""
    choose, around = writer.choose, writer.around
    spot = Spot(around, None, observes=True, reads_self=False)
    for count in range(choose.number(1, 3)):
        message = choose.pick(writer.messages)
        names = [around.fresh("c") for _ in message.parameters]
        ends = [around.fresh("s"), around.fresh("r")]
        inner = spot
        for name, of in zip(names, message.parameters, strict=True):
            inner = inner.binding(name, of)
        for name, kind in zip(ends, (message.sender, message.receiver), strict=True):
            inner = inner.binding(name, ProcessType(kind))
        head = f"{message.name}({', '.join(names)}) from {ends[0]} to {ends[1]}"
        others = [m for m in writer.messages if (m.sender, m.receiver) == (message.sender, message.receiver)]
        if choose.chance(50):
            later = choose.pick(others)
            more = [around.fresh("c") for _ in later.parameters]
            for name, of in zip(more, later.parameters, strict=True):
                inner = inner.binding(name, of)
            head += f" {choose.pick(['before', 'beside'])} {later.name}({', '.join(more)})"
        quantifier = choose.pick(["forall", "exists"])
        yield f"safety looking{count}: {quantifier} {head}: {writer.expressions.condition(inner, 2).text}"


def remembering(writer: Writer, kind: str) -> Iterator[str]:
    choose, around = writer.choose, writer.around
    spot = Spot(around, None, observes=True, reads_self=False)
    process, token = around.fresh("l"), around.fresh("t")
    inner = spot.binding(process, ProcessType(kind)).binding(token, NatType())
    quantifier = choose.pick(["forall", "exists"])
    yield f"safety remembering: {quantifier} {process} led with {token}: {writer.expressions.condition(inner, 2).text}"


def text_of(tape: bytes, *, wide: bool = False) -> str:
    writer = Writer(Tape(tape, wide=wide))
    text = writer.text()
    sizes = ", ".join(f"{size} {kind}s" for kind, size in zip(writer.kinds, writer.sizes, strict=True))
    lines = list(looking(writer))
    if "\nleader" in text:
        head = text.partition("\nleader")[2]
        kind = "client" if head.startswith(" at client") else "node"
        lines += remembering(writer, kind)
    return renamed(f"{text}\n" + "\n".join(lines) + f"\n\ncheck all: {sizes}\n", writer.choose)


@dataclass(frozen=True, eq=False)
class Encoded:
    """A protocol, and the formulas of its steps and properties."""

    setting: Setting
    seed: int
    meant: Setting
    """The setting whose formulas are looked at: of the same sizes, or of any number of processes."""

    @property
    def model(self) -> Model:
        return self.setting.model

    @cached_property
    def units(self) -> tuple[Unit, ...]:
        return encode_steps(self.meant, base_view(self.meant))

    @cached_property
    def scripts(self) -> Scripts:
        return Scripts(self.meant)

    @cached_property
    def cluster(self) -> Interpretation:
        cluster = Interpretation(self.meant, self.model.sizes, random.Random(self.seed), max_work=10**9)
        cluster.model = self.model
        for kind in quorum_kinds(self.setting):
            minimal_quorums(self.setting, kind)  # This rejects a quorum that the formulas cannot represent.
        cluster.define(self.scripts.preamble)
        return cluster

    def is_true(self, term: Term, state: State, values: Mapping[str, object] | None = None) -> bool:
        """Evaluate a formula in a state, with further or other `values` for some symbols."""
        (formula,) = read_script(Printer(self.meant).render_assertion(term)).assertions
        return evaluate_formula(formula, self.cluster.interpret(state, state) | dict(values or {}))

    def __repr__(self) -> str:
        return f"\n{self.setting.protocol.source.text}\n{self.setting.sizes} seed {self.seed}"

    def _repr_pretty_(self, printer: RepresentationPrinter, cycle: bool) -> None:
        printer.text(repr(self))


def encoded(tape: bytes, seed: int, *, wide: bool = False) -> Encoded | None:
    text = text_of(tape, wide=wide)
    text = {0: waiting, 1: choosing, 2: founding}.get(seed % 5, str)(text)
    try:
        protocol, _ = check(Source("drawn.elect", text))
        sizes = protocol.checks[0].rows[0].sizes[0]
    except SpecError:
        return None
    setting = Setting(protocol, sizes, protocol.network, protocol.faults)
    return Encoded(setting, seed, setting)


def protocols() -> st.SearchStrategy[Encoded]:
    tapes = st.binary(min_size=Tape.LENGTH, max_size=Tape.LENGTH)
    found = st.builds(encoded, tapes, st.integers(0, 1 << 30))
    return found.filter(lambda one: one is not None).map(_certain)


def _certain(found: Encoded | None) -> Encoded:
    assert found is not None
    return found


def states_of(found: Encoded, count: int) -> list[State]:
    rng = random.Random(found.seed)
    run = random_states.walk(found.model, rng, 12)
    chosen = rng.sample(run, min(count, len(run)))
    return chosen + [random_states.perturb(found.model, state, rng) for state in chosen]


def compared(found: Encoded, state: State) -> set[steps.Transition]:
    """Return all steps that the formulas allow in a state, which must be those of the reference semantics."""
    model = found.model
    inputs = {
        handler.event: list(combine_arguments(model, range(4), handler.event))
        for handler in model.protocol.handlers
        if isinstance(handler.event, OnInput)
    }
    everyone = [name for names in model.names for name in names]
    selection = random_states.Selection(set(StepKind), everyone, inputs, list_partitions(model))
    return steps.compare_steps(found.scripts, found.cluster, state, selection)


def reference_holds(model: Model, declared: Property, state: State) -> bool:
    names = [None] if declared.about is None else model.names[model.kind_index[declared.about]]
    return all(evaluate(declared.expression, build_property_scope(model, state, name)) for name in names)


def for_any_number(found: Encoded) -> Encoded:
    """Return the formulas for any number of processes, to be evaluated at the sizes of `found`."""
    return replace(found, meant=replace(found.setting, sizes=(None,) * len(found.setting.sizes)))


def compare_initial_state(found: Encoded) -> None:
    steps.compare_initial_state(found.scripts, found.cluster, found.model)


def compare_state_properties(found: Encoded) -> None:
    for state in states_of(found, 4):
        claims.compare_claims(found.scripts, found.cluster, found.scripts.claims, state)


def compare_step_properties(found: Encoded) -> None:
    names = [name for name in found.scripts.claims if name in found.model.reads_of_steps]
    for before, after in product(states_of(found, 3) if names else [], repeat=2):
        claims.compare_claims(found.scripts, found.cluster, names, before, after)
