"""Declare per-process constants and ring neighbours in Lean, assuming only what the spec states about them."""

from collections.abc import Iterator

from oneleader.addons.export.lean.handlers import emit_range_conditions
from oneleader.addons.export.lean.names import LeanNames
from oneleader.addons.export.lean.text import Text, comment, conjunction
from oneleader.spec.protocol import GivenConstraint

RING = """\
-- `successor(p)` and `predecessor(p)`: the order wraps around.
class In_a_ring (node : Type) [Ranked node] where
  successor : node → node
  predecessor : node → node
  rank_after : ∀ p, rank (successor p) = if rank p + 1 = many node then 0 else rank p + 1
  rank_before : ∀ p, rank (predecessor p) = if rank p = 0 then many node - 1 else rank p - 1
export In_a_ring (successor predecessor rank_after rank_before)
grind_pattern rank_after => successor p
grind_pattern rank_before => predecessor p
"""

RING_OF_N = """\
instance (n : Nat) : In_a_ring (Fin n) where
  successor p := ⟨if p.val + 1 = n then 0 else p.val + 1, by have := p.isLt; grind⟩
  predecessor p := ⟨if p.val = 0 then n - 1 else p.val - 1, by have := p.isLt; grind⟩
  rank_after _ := rfl
  rank_before _ := rfl
"""


def emit_constants(lean_names: LeanNames) -> Iterator[str]:
    """Yield the type classes for ring neighbours and for `given` constants."""
    if lean_names.rings:
        yield RING
    for kind, class_name in name_given_classes(lean_names).items():
        process_type = lean_names.kinds[kind]
        yield from comment(f"The `given` constants of {kind} processes. They may have any values that the spec allows.")
        yield f"class {class_name} ({process_type if kind not in lean_names.single else 'one'} : Type) where"
        facts, patterns = [], []
        for variable in lean_names.protocol.kind(kind).variables:
            if variable.given is None:
                continue
            name = lean_names.given[kind, variable.name]
            yield (
                f"  {name} : {process_type if kind not in lean_names.single else 'one'} → "
                f"{lean_names.translate_type(variable.type)}"
            )
            if limits := emit_range_conditions(Text(f"{name} p", 9), variable.type):
                facts.append(f"  {name}_in_range : ∀ p, {conjunction(*limits).text}")
                patterns.append(f"grind_pattern {name}_in_range => {name} p")
            if variable.given is GivenConstraint.DISTINCT:
                facts.append(f"  {name}_distinct : ∀ p q, {name} p = {name} q → p = q")
                patterns.append(f"grind_pattern {name}_distinct => {name} p, {name} q")
        yield from facts
        names = [fact.split()[0] for fact in facts]
        given = [lean_names.given[where] for where in lean_names.given if where[0] == kind]
        yield f"export {class_name} ({' '.join((*given, *names))})"
        yield from patterns
        yield ""


def name_given_classes(lean_names: LeanNames) -> dict[str, str]:
    """Return the name of the type class for each process type that has `given` constants."""
    return {kind: f"Given_to_{kind}" for kind, _ in lean_names.given}
