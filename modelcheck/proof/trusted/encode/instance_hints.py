"""Instantiate a hypothesis at the processes that a hint names. Solvers are slow to find instances of many variables.

The hint `clause/at/a=x,b=1` stands for the clause with the goal's variable `x` for its variable `a`, and with the
further process number 1 for `b`. The further processes differ from each other, and from the goal's variables that any
hint names. That is assumed only if the cluster has enough processes, so no hint can make a false goal provable.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, finite_values

SEPARATOR = "/at/"


def format_instance_hint(clause: str, values: Mapping[str, str | int]) -> str:
    """Return the hint that gives each named variable of a clause a variable of the goal or a further process."""
    return clause + SEPARATOR + ",".join(f"{variable}={value}" for variable, value in values.items())


def name_hinted_clause(hint: str) -> str:
    """Return the clause of which a hint names an instance. Any other hint is returned as it is."""
    return hint.partition(SEPARATOR)[0]


def apply_instance_hints(
    setting: Setting,
    hints: Iterable[str],
    hypotheses: Mapping[str, logic.Term],
    goal: logic.Term,
    skolems: Sequence[logic.Term],
) -> tuple[list[logic.Term], list[logic.Term]]:
    """Return the constants for the further processes, and the formulas to assert. Other hints are ignored."""
    pairs = zip(_list_variables(goal), skolems, strict=True)
    terms = {(_strip_counter(variable), variable.sort): skolem for variable, skolem in pairs}
    named: list[logic.Term] = []
    instances = []
    for clause, separator, text in (hint.partition(SEPARATOR) for hint in hints):
        if separator and clause in hypotheses and (variables := _list_variables(hypotheses[clause])):
            wanted, values = dict(pair.partition("=")[::2] for pair in text.split(",")), {}
            for variable in variables:
                if (value := wanted.get(_strip_counter(variable))) and finite_values(setting, variable.sort):
                    further = logic.apply(f"further/{len(terms)}", variable.sort)
                    values[variable] = terms.setdefault((value, variable.sort), further)
            named += values.values()
            body = logic.substitute(hypotheses[clause].arguments[-1], values)
            instances.append(logic.for_all((variable for variable in variables if variable not in values), body))
    constants = [term for term in dict.fromkeys(named) if term not in skolems]
    given = [term for term in skolems if term in named]
    return constants, [*_iter_differences(setting, given, constants), *instances]


def _iter_differences(
    setting: Setting, given: Sequence[logic.Term], constants: Sequence[logic.Term]
) -> Iterator[logic.Term]:
    """Yield that each new constant differs from all terms before it, as long as its sort has a value left."""
    for index, constant in enumerate(constants):
        earlier = [term for term in (*given, *constants[:index]) if term.sort == constant.sort]
        if len(earlier) < len(finite_values(setting, constant.sort) or ()):
            yield logic.conjunction(logic.negation(logic.equal(constant, term)) for term in earlier)


def _list_variables(formula: logic.Term) -> tuple[logic.Term, ...]:
    return formula.arguments[:-1] if formula.operator == "forall" else ()


def _strip_counter(variable: logic.Term) -> str:
    return variable.name.partition("!")[0]
