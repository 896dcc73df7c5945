"""Generate the C code that selects between the liveness properties of one program at run time."""

from __future__ import annotations

from collections.abc import Sequence


def emit_property_switch(bodies: Sequence[str]) -> str:
    """Return C statements that run the body at index `model_property`. Equal bodies are emitted only once."""
    distinct = dict.fromkeys(bodies)
    if len(distinct) == 1:
        return bodies[0]
    cases = (
        "".join(f"    case {index}:\n" for index, other in enumerate(bodies) if other == body)
        + f"    {{\n{body}\n    }}\n    break;"
        for body in distinct
    )
    return "\n".join(["    switch (model_property) {", *cases, "    }"])
