"""The encoding for any number of processes admits every real step.

Each case pins a concrete state in the guard of an input, runs a random body, and sets `hit` if the result is the one
that the reference semantics computes. A proof that `hit` stays false, or that a failing body cannot fail, is unsound.
"""

import re
from random import Random

import pytest
import z3

from oneleader import api
from oneleader.modelcheck.proof.search.attempts import make_setting
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    build_invariant,
    build_obligations,
    render_combined_query,
)
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_rewrites
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.semantics.handlers import on_request
from oneleader.modelcheck.semantics.model import Model, Name, ProcessState
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import OnAction

pytestmark = pytest.mark.slow

HEAD = """protocol any_size
process node ORDERED:
    a: nat = 0
    b: nat = 0
    k: int 0..3 = 0
    j: int 1..2 = 1
    w: int -2..2 = 0
    q: nat? = none
    f: bool = false
    s: set of node = {}
    t: set of node = {}
    hit: bool = false
define enough(n: nat): 2 * n > size(node)
define big(v: set of node): 2 * size(v) > size(node)
define lower(n: nat): max(n - 1, 0)
define others(): node - {self}
procedure put(n: nat):
    b := n + k
procedure small(n: int 0..3):
    a := n + j
safety never: not hit
"""
VARIABLES = "abkjwqfst"
SOLVER_STEPS = 150_000
"""Z3's resource limit for one query, which does not depend on the speed of the machine."""

LEAVES = ("a", "b", "a", "k", "j", "0", "1", "2", "size(node)")
FORMS = {
    "number": (
        *("(<number> - <digit>)", "(<number> + <addend>)", "(<small> <sign> <addend>)", "lower(<small>)", "lower(a)"),
        *("min(<number>, <number>)", "max(<number>, <number>)", "(if <test> then <number> else <number>)", "<ballot>"),
    ),
    "test": (
        *("<number> <order> <number>", "<number> <order> <number>", "q == <number>", "q != <number>"),
        *("w <order> -1", "w <order> w - 1", "enough(size(<set>))", "big(<set>)", "quorum(<set>)"),
        "2 * (size(<set>) + <own_vote>) <order> size(<electorate>) <sign> <digit>",
        "2 * (size(<set>) + <own_vote>) <order> size(<electorate>)",
        *("size(<set>) <order> <count>", "<number> in {<number>, <number>}"),
        "2 * size(<set>) in {size(node) + 1, size(node) + 2}",
    ),
    "statement": (
        *("a := <number>", "b := <number>", "k := <number>", "q := <number>", "f := <test>", "f := <test>"),
        *("put(<number>)", "small(<number>)", "w := w <sign> 1", "let @ = <number>\n    a := @"),
        "let @ = size(<set>)\n    s := <set>\n    f := 2 * @ > size(node)",
    ),
    "set": ("s", "t", "s + {self}", "s - {self}", "s & t", "node - s", "s + t"),
    "electorate": ("node", "node", "node - {self}", "others()", "t"),
    "count": ("0", "1", "2", "size(node)", "size(node) - 1", "size(node - s)"),
    "own_vote": ("0", "1", "(if f then 1 else 0)"),
    "order": ("==", "!=", "<", "<=", ">", ">="),
    "ballot": ("(a * size(node) + size({n in node if n < self}))", "(k * size(node) + size({n in node if n <= self}))"),
    "addend": ("1", "2", "k", "j"),
    "small": ("k", "j"),
    "digit": ("1", "1", "2"),
    "sign": ("+", "-"),
}


def write_body(rng, is_ordered):
    def expand(form, depth):
        def fill(hole):
            is_leaf = hole[1] == "number" and (depth <= 0 or rng.random() < 0.25)
            is_leaf |= hole[1] == "ballot" and not is_ordered
            return rng.choice(LEAVES) if is_leaf else expand(rng.choice(FORMS[hole[1]]), depth - 1)

        return re.sub(r"<(\w+)>", fill, form)

    return "".join(f"    {expand('<statement>', 3).replace('@', f'v{line}')}\n" for line in range(rng.randint(1, 2)))


def pin(values):
    """Return the condition that the variables have these values, where process number 0 is called `n0`."""

    def write(value):
        if isinstance(value, frozenset):
            return "{" + ", ".join(f"n{number}" for number in sorted(value)) + "}"
        return str(value).lower()

    return " and ".join(f"{name} == {write(value)}" for name, value in zip(VARIABLES, values, strict=False))


def write_case(seed):
    rng = Random(seed)
    is_ordered, size = rng.random() < 0.25, rng.randint(1, 3)
    head, body = HEAD.replace(" ORDERED", " ordered" if is_ordered else ""), write_body(rng, is_ordered)
    numbers = (rng.choice([0, 0, 1, 2]), rng.randint(0, 2), rng.randint(0, 3), rng.randint(1, 2), rng.randint(-2, 2))
    sets = (frozenset(number for number in range(size) if rng.random() < 0.5) for _ in "st")
    before, me = (*numbers, rng.choice([None, 0, 1]), rng.random() < 0.5, *sets, False), rng.randrange(size)
    protocol = api.parse(f"{head}action go:\n{body}")
    model = Model(protocol, (size,), Caps({}, {}, 0), protocol.network, (), 2)
    after = on_request(model, Name("node", me), ProcessState(before, (), True), OnAction("go"), ()).process
    names = [f"n{number}" for number in range(size)]
    apart = [f"{low} {'<' if is_ordered else '!='} {high}" for at, low in enumerate(names) for high in names[at + 1 :]]
    guard = " and ".join([*apart, f"(forall z in node: z in {{{', '.join(names)}}})", f"self == n{me}", pin(before)])
    ending = "" if after is None else f"    hit := {pin(after.values)}\n"
    return f"{head}input go({', '.join(f'{name}: node' for name in names)}) if {guard}:\n{body}{ending}"


def is_proved(text):
    """Return whether all steps are proved for any number of processes, or None if the encoding refuses one."""

    def solve(script):
        solver = z3.Solver(ctx=z3.Context())
        solver.set("rlimit", SOLVER_STEPS)
        solver.from_string(script)
        return solver.check()

    protocol = api.parse(text)
    try:
        setting = make_setting(protocol, None, resolve_assumptions(protocol))
        obligations = build_obligations(setting, build_invariant(setting, ["never"]))
        return all(solve(render_combined_query(setting, item)) == z3.unsat for item in obligations if item.unit)
    except UnprovableError:
        return None


@pytest.mark.exhaustive_cases("many")
@pytest.mark.parametrize("seeds", [range(12), range(12, 200)], ids=["few", "many"])
def test_real_step_is_never_proved_impossible(seeds):
    answers = {seed: is_proved(write_case(seed)) for seed in seeds}
    assert [write_case(seed) for seed, answer in answers.items() if answer] == []
    assert 3 * list(answers.values()).count(False) >= len(seeds), "too many steps were refused"
    # Z3 rarely refutes these claims, so the same budget has to prove that a step with another result is impossible.
    twins = (text.replace("hit := a ==", "hit := a !=") for text in map(write_case, seeds) if "hit := a ==" in text)
    assert any(map(is_proved, twins))


@pytest.mark.exhaustive_cases("many")
@pytest.mark.parametrize("seeds", [range(4), range(4, 60)], ids=["few", "many"])
def test_rewrites_of_random_arithmetic_agree_with_the_text(seeds):
    specs = (
        api.parse(f"{HEAD.replace(' ORDERED', '')}action go:\n{write_body(Random(seed), False)}") for seed in seeds
    )
    assert any([check_rewrites(protocol, protocol).rewrites for protocol in specs])  # noqa: C419
