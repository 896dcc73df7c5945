"""Partial-order reduction on random automata that have many paths to each location and send messages along them.

Every combination of locations is a goal, so a state that is lost or invented changes the result.
"""

from itertools import product
from random import Random

import pytest

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.native.bindings.engine import build_explorer
from tests.compiler import needs_compiler
from tests.modelcheck.native import models
from tests.properties.engines_support import everything
from tests.properties.partial_order_support import hold_against

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

PLACES, WORDS, MOVES = 7, 5, 16
KINDS = ("one", "other")


def automata(chance: Random) -> str:
    """Most moves lead on, and some back; about half of them wait for a word of the other."""
    lines = ["protocol automata", "network: loss, duplication, reordering"]
    lines.append(f"faults: {chance.choice(['none', 'none', 'restart', 'restart up to 1', 'crash'])}")
    for kind, peer in (KINDS, KINDS[::-1]):
        lines.append(
            f"process {kind}:\n    {chance.choice(['durable ', 'durable ', ''])}place: int 0..{PLACES - 1} = 0"
        )
        lines.append(f"message of_{kind}(word: int 0..{WORDS - 1}) from {kind} to {peer}")
        heard = set()
        for number in range(MOVES):
            here = number % (PLACES - 1)
            there = (
                chance.randrange(here + 1, min(here + 4, PLACES)) if chance.random() < 0.9 else chance.randint(0, here)
            )
            word = chance.randrange(WORDS)
            if (number and chance.random() < 0.6) and (here, word) not in heard:
                heard.add((here, word))
                lines.append(f"on of_{peer}(word) from peer if place == {here} and word == {word}:")
            else:
                lines.append(f"action move_{kind}_{number} at {kind} if place == {here}:")
            lines.append(f"    place := {there}")
            lines += [f"    broadcast of_{kind}({word})" for word in range(WORDS) if chance.random() < 0.15]
    lines.append(f"leader at one if place == {chance.randrange(1, PLACES)} with token 0")
    for (here, there), led in product(product(range(PLACES), repeat=2), ("", "not ")):
        places = f"place == {here} and (exists peer in other: peer.place == {there})"
        lines.append(f"reachable {led.strip()}led_{here}_{there} at one: {places} and {led}(exists n led with t: true)")
    return "\n".join(lines) + "\n"


@pytest.mark.gate_cases("36")
@pytest.mark.parametrize("seed", range(40))
def test_por_matches_full_search_on_random_automata(seed: int) -> None:
    model = models.model(automata(Random(seed)), (1, 1))
    hold_against(model, everything(build_explorer(model)), ALL if seed % 2 else frozenset())
