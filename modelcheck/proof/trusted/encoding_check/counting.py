"""Compare the queries about the quorums of any number of processes with real pairs of sets.

Such a query has no solution, so its assertions are compared one by one. The last two judge the sets `a` and `b`. The
others must admit every pair that the obligation is about.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import Literal, NamedTuple

from oneleader.modelcheck.proof.trusted.encode import counted_quorums
from oneleader.modelcheck.proof.trusted.encode.constant_counts import ClassCounter
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.quorum_systems import QuorumSystem
from oneleader.modelcheck.proof.trusted.encode.set_counts import CountTranslator
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encoding_check.evaluation import bind_definition, evaluate_formula
from oneleader.modelcheck.proof.trusted.encoding_check.formulas import Environment, read_script
from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import Interpretation
from oneleader.modelcheck.proof.trusted.encoding_check.mismatch import report_difference
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.initial_states import read_given_values
from oneleader.modelcheck.semantics.model import State
from oneleader.modelcheck.semantics.properties import meets_definition
from oneleader.spec.formatting.show import show_value
from oneleader.spec.protocol import Expression


class CountingQuery(NamedTuple):
    """The obligation for a claim about a quorum `a` of the system `first`, and a set `b` that `second` judges."""

    claim: Literal["intersect", "grow", "exist", "majority"]
    first: QuorumSystem
    second: QuorumSystem
    obligation: counted_quorums.QuorumObligation


def iter_counting_queries(setting: Setting) -> Iterator[CountingQuery]:
    with suppress(UnprovableError):
        for pair in setting.meeting_quorums:
            yield CountingQuery("intersect", *pair, counted_quorums.build_intersection_obligation(setting, *pair))
        for system in setting.quorum_systems.values():
            grow, exist, *_ = counted_quorums.iter_quorum_obligations(setting, system)
            yield CountingQuery("grow", system, system, grow)
            yield CountingQuery("exist", system, system, exist)
            yield CountingQuery("majority", system, system, counted_quorums.build_majority_obligation(setting, system))


def compare_counts(query: CountingQuery, cluster: Interpretation, state: State) -> None:
    """Compare a query on a chain of growing sets. The constants of `state` must satisfy the assumptions."""
    model, script = cluster.model, read_script(query.obligation.script)
    size, definition = model.size(query.first.kind), query.first.definition
    order, everyone = cluster.rng.sample(range(size), size), frozenset(range(size))
    parts = {"": everyone} | {f".{k}": part for k, part in enumerate(_list_parts(query, cluster, state), 1)}
    for length in (size,) if query.claim == "exist" else range(size + 1):
        end = cluster.rng.choice((length, cluster.rng.randint(length, size)))
        a = frozenset(order[:length])
        b = frozenset({"intersect": order[end:], "grow": order[:end]}.get(query.claim, a))
        is_first = meets_definition(model, definition, a, state)
        is_second = meets_definition(model, query.second.definition, b, state)
        expected = {
            "intersect": [is_first, is_second],
            "grow": [is_first, not is_second],
            "exist": [not is_first, True],
            "majority": [is_first, 2 * length <= size],
        }[query.claim]
        sets = {"n": everyone, "a": a, "b": b}
        counts: Environment = {name + suffix: len(sets[name] & parts[suffix]) for name in sets for suffix in parts}
        counts |= {name: bind_definition(name, item, counts) for name, item in script.definitions.items()}
        encoded = [evaluate_formula(assertion, counts) for assertion in script.assertions]
        if not all(encoded[:-2]) or encoded[-2:] != expected:
            pair = " and ".join(show_value(members, definition.parameters[0].type) for members in (a, b))
            wrong = f"a query that misjudges them, in the proof that {query.obligation.title}"
            raise report_difference(cluster, definition.span.line, f"the sets {pair}", wrong, state)


def _list_parts(query: CountingQuery, cluster: Interpretation, state: State) -> list[frozenset[int]]:
    """Return the processes of each class or fixed group that a query counts separately."""
    setting, model, kind = cluster.setting, cluster.model, query.first.kind
    definitions = query.first.definition, query.second.definition
    if setting.constant_quorum is not None and setting.constant_quorum in definitions:
        given, everyone = dict(read_given_values(model, state)), range(model.size(kind))
        return [
            frozenset(p for p in everyone if all(given[kind, name][p] == value for name, value in values.items()))
            for values in ClassCounter(setting.protocol, setting.constant_quorum).classes
        ]
    groups: dict[str, Expression] = {}
    for definition in definitions:
        CountTranslator(setting.protocol, definition, groups=groups).condition("a")
    return [evaluate(group, build_property_scope(model, state)) for group in groups.values()]
