"""Specs and helpers that `test_partial_order.py` shares with other test modules."""

import re
from collections.abc import Iterator
from dataclasses import replace
from random import Random

from hypothesis import strategies as st

from oneleader.modelcheck.analysis.reductions import ALL, compute_reductions, steps_commute
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch, build_explorer
from oneleader.modelcheck.native.partial_order.expand_trace import as_asked, expand_trace
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import is_hit_in_state
from oneleader.modelcheck.traces.shrink import is_hit
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.protocol import ProcessKind, Protocol
from oneleader.spec.types import BoolType, EnumType, IntType, NatType, OptionType, SetType
from tests.properties.engines_support import everything
from tests.properties.protocols import Explored, bounded, choosing, founding, in_full, texts

FAULTS = ("none", "restart", "restart", "restart up to 1", "crash", "crash up to 1", "disk loss", "disk loss up to 1")


def _facts(text: str, kind: ProcessKind, who: str, after: str = "{}") -> Iterator[str]:
    """Return statements about a process, which is `n.` or self. With `next({})`, they describe it after a step."""
    for variable in (one for one in kind.variables if re.search(rf"\b{one.name}:", text)):  # no part of a pair
        held = after.format(f"{who}{variable.name}")
        match variable.type:
            case BoolType():
                yield from (held, f"not {held}")
            case EnumType(values):
                yield from (f"{held} == {value}" for value in values)
            case IntType(low, high):
                yield from (f"{held} == {value}" for value in range(low, high + 1))
            case NatType():
                yield from (f"{held} == {value}" for value in range(3))
            case SetType():
                yield from (f"size({held}) == {value}" for value in range(3))
            case OptionType():
                yield from (f"{held} == none", f"{held} != none")
            case _:
                pass
    flags = [f"up({who.rstrip('.') or 'self'})", *(f"{who}armed({timer.name})" for timer in kind.timers)]
    yield from (f"{negated}{after.format(flag)}" for flag in flags for negated in ("", "not "))


def draw_claim(protocol: Protocol, number: int, chance: Random) -> str:
    word = chance.choice(["reachable", "safety", "step", "step"])

    def said(kind: ProcessKind, who: str) -> str:
        times = ["{}", "next({})"] if word == "step" else ["{}", "{}"]
        return " and ".join(chance.choice(list(_facts(protocol.source.text, kind, who, time))) for time in times)

    own = chance.choice(protocol.kinds) if chance.random() < 0.7 else None
    body, names = said(own, "") if own else "true", {own.name: ["self"]} if own else {}
    quantifiers = ""
    for other in range(chance.randint(0, 2) if own else chance.randint(2, 3)):
        kind, name = chance.choice(protocol.kinds), f"other{other}"
        apart = "".join(f"{name} != {before} and " for before in names.get(kind.name, ()) if chance.random() < 0.6)
        names.setdefault(kind.name, []).append(name)
        quantifiers += (
            f"{chance.choice(['exists', 'exists', 'exists', 'forall', 'not exists'])} {name} in {kind.name}: "
        )
        body += f" and {apart}{said(kind, f'{name}.')}"
    at = f" at {own.name}" if own and len(protocol.kinds) > 1 else ""
    return f"{word} aimed{number}{at}: {'' if word == 'reachable' else 'not '}({quantifiers}{body})\n"


def _relate_to_history(protocol: Protocol, chance: Random) -> Iterator[str]:
    """Yield properties that relate the variables of one process to the leadership history and the messages."""
    events = ["exists earlier led with its_token: true"] if protocol.leader else []
    if chance.random() < 0.3:  # A property about messages turns off parts of the reduction.
        for name, fields in re.findall(r"^message (\w+)\((.*)\)", protocol.source.text, flags=re.MULTILINE):
            names = ", ".join(f"field{number}" for number in range(fields.count(":")))
            events.append(f"exists {name}({names}) from origin to target: true")
    for number, event in enumerate(events * 3):
        kind = chance.choice(protocol.kinds)
        at = f" at {kind.name}" if len(protocol.kinds) > 1 else ""
        fact = chance.choice(list(_facts(protocol.source.text, kind, "")))
        yield f"reachable related{number}{at}: {fact} and {chance.choice(['', 'not '])}({event})\n"


def commuting(text: str, chance: Random) -> str | None:
    """The protocol on a network that forgets nothing, with more properties; None where a bound is missing."""
    faults = chance.choice(FAULTS)
    text = chance.choice([str, str, choosing, str if "disk" in faults else founding])(text)
    text = re.sub(r"^faults: .*\n", "", text, flags=re.MULTILINE)
    world = f"network: loss, duplication, reordering\nfaults: {faults}"
    text = re.sub(r"^network: .*", world, text, flags=re.MULTILINE)
    if (model := bounded(text)) is None:
        return None
    claims = [draw_claim(model.protocol, number, chance) for number in range(16)]
    return "".join([text, *claims, *_relate_to_history(model.protocol, chance)])


def commuting_models(limit: int = 1500) -> st.SearchStrategy[Explored]:
    changed = st.builds(commuting, texts(), st.integers(0, 2**32).map(Random))
    found = changed.map(lambda text: text and in_full(text, limit))
    return found.filter(lambda found: bool(found) and len(found.graph.successors) > 20)


def reduced_explorer(model: Model, wanted: frozenset[str] = ALL) -> Explorer:
    assert steps_commute(model)
    return build_explorer(model, replace(compute_reductions(model, wanted), partial_order=True))


def hold_against(model: Model, expected, wanted: frozenset[str]) -> int:
    """It finds what a full search finds, and has a run to each of the last. Says how many states it has stored."""
    native = reduced_explorer(model, wanted)
    outcome = everything(native)
    assert {hit.checked.name for hit in outcome.hits} == {hit.checked.name for hit in expected.hits}
    assert outcome.covered == expected.covered
    assert outcome.reached == expected.reached
    assert replace(everything(native, threads=2), seconds=0, bytes=0) == replace(outcome, seconds=0, bytes=0)
    with NativeSearch(native, Limits(stop_at_violation=False)) as search:
        search.run()
        for hit in sorted(outcome.hits, key=lambda hit: -hit.length)[:12]:
            trace, item = expand_trace(native, search.trace(hit), hit), as_asked(native, hit).checked
            assert is_behaviour(trace)
            if trace.steps:
                assert is_hit(model, item, trace.states[len(trace) - 1], trace.steps[-1])
            else:
                assert is_hit_in_state(model, item, trace.start)
    return outcome.states
