"""How found clauses are written: as a person would, and with the meaning that they were found with."""

import random
import re
from collections.abc import Iterator
from functools import cache
from itertools import product
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from oneleader.modelcheck.proof.invariants.common.atom import make_sample
from oneleader.modelcheck.proof.invariants.printing.clause_names import MAX_NAME_LENGTH, slugify
from oneleader.modelcheck.proof.invariants.printing.declarations import declare_part
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate, Shape, build_shapes
from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration, append_clauses
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import perturb, walk
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds, make_untimed_setting
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Compare, Expression, Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import ProcessType, is_number
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.properties.relation_support import (
    Encoded,
    drawn,
    protocols,
    states_of,
)
from tests.support.profiles import examples

pytestmark = pytest.mark.slow

HERE = Path(__file__).parent
PROVED = ("lock_service", "prevote", "raft", "ring")
Clause = Candidate | Expression


@cache
def loaded(name: str) -> Protocol:
    path = ROOT / "spec" / "protocols" / f"{name}.elect"
    return check(Source(path.name, path.read_text()))[0]


@cache
def shapes(name: str) -> tuple[Shape, ...]:
    protocol = loaded(name)
    return build_shapes(protocol, find_singleton_kinds(protocol))


def found(name: str) -> Iterator[Clause]:
    """Return the clauses that were inferred for a built-in spec. Each has a line per literal, or a statement about a
    quorum.
    """
    for paragraph in (HERE / "found" / f"{name}.txt").read_text().strip().split("\n\n"):
        if paragraph.startswith("claim "):
            text = f"{loaded(name).source.text}\ninvariant one: {paragraph.removeprefix('claim ')}\n"
            yield check(Source("claim.elect", text))[0].properties[-1].expression
        else:
            yield read(shapes(name), paragraph.split("\n"))


def read(among: tuple[Shape, ...], lines: list[str]) -> Candidate:
    wanted = {(line.removeprefix("not "), not line.startswith("not ")) for line in lines}
    for shape in among:
        known = {show(atom.expression): index for index, atom in enumerate(shape.atoms)}
        if all(atom in known for atom, _ in wanted):
            return Candidate(shape, tuple(sorted(2 * known[atom] + (not sign) for atom, sign in wanted)))
    raise AssertionError(lines)


def written(protocol: Protocol, clauses: list[Clause]) -> tuple[ClauseDeclaration, ...]:
    words: list[ClauseDeclaration] = []
    taken = {p.name for p in protocol.properties}
    for clause in clauses:
        part = clause if isinstance(clause, Candidate) else Lemma(clause, "leader has quorum", "a quorum elected it")
        one = declare_part(protocol, taken, part, frozenset())
        taken.add(one.name)
        words.append(one)
    return tuple(words)


@pytest.mark.parametrize("name", PROVED)
def test_builtin_spec_invariant_matches_golden(name: str) -> None:
    words = written(loaded(name), list(found(name)))
    assert_golden(HERE / "found" / f"{name}.elect", "".join(one.text for one in words))


UNTUNED = """
protocol untuned

process worker:
    is_ready: bool = false
    hears_others: bool = false
    taking_part: bool = false
    phase: idle | busy | done = idle
    colour: red | green = red
    owned_by: worker? = none
    parent: worker? = none
    seen: map from worker to nat = 0
    age: nat = 0

message offer(final: bool, whom: worker)
message thanks()

action begin if is_ready:
    broadcast offer(true, self)

on offer(f, w) from s if age >= 1:
    broadcast thanks()

on thanks() from s if age == 3:
    phase := done

leader if phase == done and is_ready with token age

network: reordering, loss
faults: crash

check small: 3 workers, age <= 2
"""

OFFER = (
    "not exists offer(final, whom) from sender to receiver: "
    "sender == p1 and receiver == p2 and final == true and whom == {}"
)
ROLES = {
    ("p1.is_ready", "p1.hears_others"): "a condition on is_ready and hears_others for each worker",
    ("p1.taking_part", "not p2.hears_others"): "a condition on taking_part and hears_others for each pair of workers",
    ("p1.age < p1.seen[p2]", "not p1.phase == done"): "a condition on phase, age and seen for each pair of workers",
    (OFFER.format("p2"), "p1.taking_part"): "a condition on taking_part for each offer message",
    (OFFER.format("p1").removeprefix("not "), "not p2.is_ready"): (
        "a condition on is_ready and offer messages for each pair of workers"
    ),
}


@pytest.mark.parametrize("lines", ROLES)
def test_clause_roles_are_assigned_for_unfamiliar_spec(lines: tuple[str, str]) -> None:
    protocol = check(Source("untuned.elect", UNTUNED))[0]
    clause = read(build_shapes(protocol, frozenset()), list(lines))
    assert written(protocol, [clause])[0].role == ROLES[lines]


# What a clause means -------------------------------------------------------------------------------------------------


def holds(model: Model, clause: Candidate, state: State) -> bool:
    """What a clause says: of different processes and of any numbers, one of its literals is true."""
    sample = make_sample(model, state)
    ranges = []
    for local in clause.used:
        kind = local.type.kind if isinstance(local.type, ProcessType) else None
        ranges.append(range(model.size(kind)) if kind is not None else (*sample.numbers, 99))
    places = {local: index for index, local in enumerate(clause.used)}
    for chosen in product(*ranges):
        processes = [(v.type, one) for v, one in zip(clause.used, chosen, strict=True) if not is_number(v.type)]
        if len(set(processes)) < len(processes):
            continue
        if not any(
            atom.test(sample, tuple(chosen[places[local]] for local in atom.variables)) == sign
            for atom, sign in clause.parts
        ):
            return False
    return True


def means_the_same(setting: Setting, clauses: list[Candidate], states: list[State]) -> int:
    """Fails where a clause, read again from its text, differs in a state; otherwise how often one is false."""
    words = written(setting.protocol, list(clauses))
    assert len({one.name for one in words}) == len(words)
    protocol = append_clauses(setting.protocol, words)
    again = {p.name: p.expression for p in protocol.properties}
    model = Setting(protocol, setting.sizes, setting.network, setting.faults).model
    false = 0
    for state in states:
        for clause, one in zip(clauses, words, strict=True):
            expected = holds(model, clause, state)
            assert bool(evaluate(again[one.name], build_property_scope(model, state, None))) == expected, (
                one.text,
                state,
            )
            false += not expected
    return false


def drawn_clause(shape: Shape, dice: random.Random) -> Candidate | None:
    """Some literals of a shape. None where nothing holds one of their numbers."""
    chosen: dict[int, bool] = {}
    binding = [index for index, atom in enumerate(shape.atoms) if atom.binds]
    if binding and dice.random() < 0.7:
        chosen[dice.choice(binding)] = False
    for _ in range(dice.randint(1, 3)):
        chosen.setdefault(dice.randrange(len(shape.atoms)), dice.random() < 0.5)
    clause = Candidate(shape, tuple(sorted(2 * at + (not sign) for at, sign in chosen.items())))
    bound = {local for atom, sign in clause.parts if atom.binds and not sign for local in atom.variables}
    return clause if bound.issuperset(v for v in clause.used if v in shape.numbers) else None


def drawn_clauses(all_shapes: tuple[Shape, ...], dice: random.Random, count: int) -> list[Candidate]:
    tried = (drawn_clause(dice.choice(all_shapes), dice) for _ in range(count))
    return [clause for clause in tried if clause is not None]


def states_for(setting: Setting, dice: random.Random, count: int) -> list[State]:
    run = walk(setting.model, dice, 12)
    return [perturb(setting.model, dice.choice(run), dice) for _ in range(count)]


@pytest.mark.parametrize("size", [1, 2, 3])
@pytest.mark.parametrize("name", PROVED)
def test_printing_preserves_meaning_of_inferred_clauses(name: str, size: int) -> None:
    setting = make_untimed_setting(loaded(name), size)
    clauses = [clause for clause in found(name) if isinstance(clause, Candidate)]
    false = means_the_same(setting, clauses, states_for(setting, random.Random(size), 60))
    assert false or size == 1, "some states are not reachable"


@pytest.mark.exhaustive_cases("lock_service", "raft")
@pytest.mark.parametrize("name", PROVED)
@settings(drawn, max_examples=examples(10))
@given(st.integers(0, 1 << 30))
def test_printing_preserves_meaning_of_random_clauses(name: str, seed: int) -> None:
    dice = random.Random(seed)
    usable = tuple(shape for shape in shapes(name) if shape.atoms)
    setting = make_untimed_setting(loaded(name), dice.choice([1, 2, 3]))
    means_the_same(setting, drawn_clauses(usable, dice, 12), states_for(setting, dice, 6))


def test_printing_preserves_meaning_with_two_bound_numbers() -> None:
    shapes = build_shapes(loaded("raft"), frozenset(), has_long_clauses=True)
    shape = next(one for one in shapes if len(one.numbers) == 2)
    equations = {
        atom.expression.left: index
        for index, atom in enumerate(shape.atoms)
        if atom.binds and isinstance(atom.expression, Compare)
    }
    clause = Candidate(shape, tuple(sorted(2 * equations[number] + 1 for number in shape.numbers)))
    setting = make_untimed_setting(loaded("raft"), 2)
    means_the_same(setting, [clause], states_for(setting, random.Random(1), 3))


@drawn
@given(protocols())
def test_printing_preserves_meaning_on_random_specs(encoded: Encoded) -> None:
    setting = encoded.setting
    dice = random.Random(encoded.seed)
    shapes = build_shapes(setting.protocol, frozenset(), has_long_clauses=encoded.seed % 2 == 1)
    usable = tuple(shape for shape in shapes if shape.atoms)
    if usable:
        means_the_same(setting, drawn_clauses(usable, dice, 8), states_of(encoded, 4))


# Names ---------------------------------------------------------------------------------------------------------------


def test_clause_names_are_unique() -> None:
    protocol = loaded("raft")
    clauses = [clause for clause in found("raft") if isinstance(clause, Candidate)]
    words = written(protocol, [*clauses, *clauses, *clauses])
    names = [one.name for one in words]
    assert len(set(names)) == len(names)
    assert all(re.fullmatch(r"[a-z_0-9]+", name) and len(name) <= MAX_NAME_LENGTH + 3 for name in names)


@given(st.text())
def test_slug_is_always_a_valid_identifier(text: str) -> None:
    assert re.fullmatch(r"[A-Za-z_][A-Za-z0-9_]*", slugify(text))
