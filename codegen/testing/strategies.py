"""Translate the types of the spec language to the source of Hypothesis strategies."""

from typing import assert_never

from oneleader.codegen.python.values import format_literal
from oneleader.spec import types


def format_strategy(type_: types.Type) -> str:
    """Return the source of a strategy for a type.

    The source refers to `sizes` and `processes`, which map each process type to its count and to a strategy.
    """
    match type_:
        case types.BoolType():
            return "st.booleans()"
        case types.EnumType(values):
            return f"st.sampled_from([{', '.join(map(format_literal, values))}])"
        case types.NatType():
            return "NATURALS"
        case types.IntType(low, high):
            return f"st.integers({low}, {high})"
        case types.ProcessType(kind):
            return f'processes["{kind}"]'
        case types.OptionType(inner):
            return f"st.none() | {format_strategy(inner)}"
        case types.SetType(inner):
            return f"st.frozensets({format_strategy(inner)})"
        case types.MapType(key, inner):
            return f'st.tuples(*[{format_strategy(inner)}] * sizes["{key.kind}"])'
        case types.NumberType():
            raise TypeError(f"nothing of type {type_} is stored")
        case _:
            assert_never(type_)
