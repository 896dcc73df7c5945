"""Find out which hypotheses each part of a proof needs. With all of them, the checker would not finish."""

from collections.abc import Iterable, Mapping, Sequence

from oneleader.modelcheck.proof.invariants.ic3.frames import add_lemma
from oneleader.modelcheck.proof.invariants.ic3.gates import GateSolver
from oneleader.modelcheck.proof.invariants.ic3.vocabulary import Cube, Vocabulary

type Hypothesis = Cube | str
"""A lemma, or the name of a clause that was proved before."""


class Supports:
    """A solver in which each fact and each lemma can be switched on."""

    def __init__(self, vocabulary: Vocabulary, facts: Mapping[str, int], lemmas: Iterable[Cube]) -> None:
        system = vocabulary.system
        self._vocabulary = vocabulary
        self._solver = GateSolver(system.gates, (system.enabled, system.assumed))
        self._switches: dict[Hypothesis, int] = dict(facts.items())
        for lemma in sorted(dict.fromkeys(lemmas), key=len):
            self._switches[lemma] = system.gates.create_variable()
            add_lemma(self._solver, vocabulary, lemma, self._switches[lemma])

    def list_entry_literals(self, lemma: Cube) -> list[int]:
        """Return the literals that hold if the step violates a lemma for the first time."""
        return [self._switches[lemma], *(self._vocabulary.next[literal] for literal in lemma)]

    def find(self, literals: Sequence[int], among: Iterable[Hypothesis] | None = None) -> list[Hypothesis]:
        """Return a minimal list of hypotheses that contradict the `literals`. Short ones are preferred."""
        if not self._solver.solve(literals):
            return []
        needed = self._shrink(literals, list(self._switches if among is None else among))
        assert needed is not None, "the lemmas are inductive"
        for candidate in reversed(needed):
            if candidate in needed and len(needed) > 1:
                needed = self._shrink(literals, [item for item in needed if item != candidate]) or needed
        return needed

    def find_images(
        self, literals: Sequence[int], given: Iterable[Hypothesis], lemmas: Iterable[Cube]
    ) -> list[tuple[Cube, Cube]]:
        """Return images of the `lemmas`, each after its lemma, that contradict the `literals` with the `given` ones."""
        conjoin, list_images = self._vocabulary.system.gates.conjoin, self._vocabulary.list_images
        images = {-conjoin(*image): (lemma, image) for lemma in lemmas for image in list_images(lemma)}
        assumed, needed, count = [*literals, *(self._switches[item] for item in given)], list(images), 0
        while count != len(needed) and not self._solver.solve([*assumed, *needed]):
            core, count = self._solver.read_core(), len(needed)
            needed = [literal for literal in reversed(needed) if literal in core]
        return [images[literal] for literal in needed]

    def list_needed(self, bad: int, given: Iterable[Hypothesis]) -> list[Cube]:
        """Return the further lemmas on which the exclusion of `bad` depends, even indirectly."""
        assumed, needed, pending = [self._switches[item] for item in given], [], [[bad]]
        while pending:
            for lemma in self.find([*assumed, *pending.pop()]):
                assert not isinstance(lemma, str)
                needed.append(lemma)
                assumed.append(self._switches[lemma])
                pending.append(self.list_entry_literals(lemma))
        return needed

    def list_not_inductive(self, lemmas: Sequence[Cube]) -> list[Cube]:
        """Return the `lemmas` that are outside the largest inductive subset of the hypotheses."""
        kept, count = dict(self._switches), None
        while count != len(kept):
            count = len(kept)
            for lemma in lemmas:
                if lemma in kept and self._solver.solve([*kept.values(), *self.list_entry_literals(lemma)]):
                    del kept[lemma]
        return [lemma for lemma in lemmas if lemma not in kept]

    def _shrink(self, literals: Sequence[int], hypotheses: list[Hypothesis]) -> list[Hypothesis] | None:
        used = [self._switches[item] for item in hypotheses]
        if self._solver.solve([*literals, *used]):
            return None
        core = self._solver.read_core().difference(literals)
        return [item for item in hypotheses if self._switches[item] in core]
