"""Decide at a fixed size whether quorums that read `given` constants intersect, for every assignment.

The solver's query is the proof. Enumerating assignments only serves to show two disjoint quorums to the user.
"""

from collections.abc import Iterable
from dataclasses import replace
from functools import lru_cache, partial

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.claims import (
    ASSUMED_PREFIX,
    list_assumption_claims,
    list_constant_claims,
)
from oneleader.modelcheck.proof.trusted.encode.counted_quorums import QuorumObligation
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import encode_is_quorum
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.smtlib import Printer, format_comment, render_preamble
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.values import Members
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, z3_values
from oneleader.modelcheck.semantics.initial_states import (
    Beginning,
    enumerate_given_values,
    find_violated_assumption,
    sample_given_values,
)
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import find_disjoint_quorums
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Protocol

SAMPLED_ASSIGNMENTS = 200
"""The number of assignments in which to look for disjoint quorums if there are too many to enumerate."""
QUERY_SECONDS = 10.0
SETS = ("in", "also-in")


def build_fixed_intersection_obligation(setting: Setting, kind: str) -> QuorumObligation:
    """Return the obligation that any two quorums intersect under the assumptions. Raises UnprovableError."""
    quorum = setting.constant_quorum
    assert quorum is not None
    if setting.any_number:
        raise UnprovableError(
            f"a quorum of {kind}s that reads constants, for any number of other processes", quorum.span
        )
    setting = replace(setting, quantified=False)
    first, second = (Members(kind, partial(logic.apply, f"{name}/{kind}", logic.BOOL)) for name in SETS)
    facts = [(f"quorum: {show(quorum.body)}", encode_is_quorum(setting, members)) for members in (first, second)]
    is_shared = setting.some(kind, lambda p: logic.conjunction((first.has(p), second.has(p))))
    facts.append(("and nobody is in both", logic.negation(is_shared)))
    declarations = (f"(declare-fun {name}/{kind} ({process_sort(kind)}) Bool)\n" for name in SETS)
    title = f"any two quorums of {setting.size[kind]} {kind}s have a {kind} in common"
    return QuorumObligation(f"quorums-of-{kind}-intersect", title, _render_query(setting, facts, declarations))


def find_model_with_disjoint_quorums(setting: Setting) -> Model | None:
    """Return the model of a fixed size with constants under which two quorums are disjoint, if one is found."""
    if setting.constant_quorum is None:
        return None if find_disjoint_quorums(setting.model) is None else setting.model
    given = _search_assignments(setting.model.protocol, setting.model.sizes) if setting.has_enough_values else None
    return None if given is None else replace(setting.model, given=given)


@lru_cache(maxsize=16)  # A proof asks once for every candidate invariant.
def _search_assignments(protocol: Protocol, sizes: tuple[int, ...]) -> Beginning | None:
    places = ((kind.name, variable.name) for kind in protocol.kinds for variable in kind.variables)
    try:
        assignments = enumerate_given_values(protocol, sizes, Caps(dict.fromkeys(places, max(sizes)), {}, 0))
    except SpecError:
        samples = sample_given_values(protocol, sizes, SAMPLED_ASSIGNMENTS)
        assignments = [given for given in samples if find_violated_assumption(protocol, sizes, given) is None]
    model = Model(protocol, sizes, Caps({}, {}, 0), protocol.network, (), 1)
    return next((given for given in assignments if find_disjoint_quorums(replace(model, given=given))), None)


@lru_cache(maxsize=8)
def has_only_proper_quorums(setting: Setting) -> bool:
    """Return whether it is proved for every assignment that the whole cluster is a quorum and the empty set is not.

    Otherwise a claim about every minimal quorum could hold vacuously. The setting must have one fixed size.
    """
    (kind,) = setting.kinds
    everyone, nobody = (
        encode_is_quorum(setting, Members(kind, lambda _, has=has: has))  # type: ignore[misc]
        for has in (logic.TRUE, logic.FALSE)
    )
    script = _render_query(setting, [("a wrong quorum", logic.disjunction((logic.negation(everyone), nobody)))])
    return z3_values(script, QUERY_SECONDS)[0] == UNSAT


def _render_query(setting: Setting, facts: list[tuple[str, logic.Term]], declarations: Iterable[str] = ()) -> str:
    """Render the query whether some commented formulas can hold for constants that satisfy the assumptions."""
    printer, view = Printer(setting), base_view(setting)
    types = (claim for claim in list_constant_claims(setting) if not claim.name.startswith(ASSUMED_PREFIX))
    known = [(claim.text, claim.holds(view)) for claim in (*types, *list_assumption_claims(setting))]
    assertions = (format_comment(text) + printer.render_assertion(formula) for text, formula in (*known, *facts))
    return "".join(("(set-logic ALL)\n", render_preamble(setting), *declarations, *assertions, "(check-sat)\n"))
