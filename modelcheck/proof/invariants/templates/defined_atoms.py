"""Build atoms from the spec's own Boolean definitions over one or two processes."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import product

from oneleader.modelcheck.proof.invariants.common.atom import Atom, Sample
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.spec.protocol import Apply, Local, Protocol
from oneleader.spec.types import BOOL, ProcessType, Value, kind_of


def iter_definition_atoms(protocol: Protocol, processes: tuple[Local, ...]) -> Iterator[Atom]:
    for definition in protocol.definitions:
        types = [parameter.type for parameter in definition.parameters]
        if definition.kind is None or definition.body.type != BOOL or len(types) > 1:
            continue
        if not all(isinstance(type_, ProcessType) for type_ in types):
            continue
        for process, *arguments in product(processes, repeat=1 + len(types)):
            if kind_of(process.type) == definition.kind and [argument.type for argument in arguments] == types:
                applied = Apply(definition.name, process, tuple(arguments), BOOL)
                yield Atom(applied, tuple(dict.fromkeys((process, *arguments))), _DefinitionTest(applied).holds)


class _DefinitionTest:
    """The test of such an atom, which evaluates it with the reference semantics."""

    def __init__(self, applied: Apply) -> None:
        self.applied = applied
        locals = (applied.process, *applied.arguments)
        self.variables = tuple(dict.fromkeys(local for local in locals if isinstance(local, Local)))

    def holds(self, sample: Sample, values: tuple[Value, ...]) -> bool:
        named = {local.identity: value for local, value in zip(self.variables, values, strict=True)}
        return bool(evaluate(self.applied, replace(sample.scope, locals=named)))
