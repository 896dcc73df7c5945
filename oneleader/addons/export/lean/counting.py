"""State the assumptions about quorums, process order and ballots as Lean type classes.

The classes are also instantiated for `n` processes with the spec's quorums. Lean proves the instances, so none of the
assumptions remains in the final theorem.
"""

from collections.abc import Iterator

from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.lean.constants import RING_OF_N, name_given_classes
from oneleader.addons.export.lean.names import LeanNames, iter_quorum_kinds
from oneleader.addons.export.lean.text import (
    PRODUCT,
    SUM,
    Text,
    application,
    apply_comparison,
    apply_left_associative,
    choice,
    comment,
    conjunction,
    disjunction,
    implication,
    negation,
)
from oneleader.spec import protocol as ir
from oneleader.spec.formatting.show import show
from oneleader.spec.types import is_number

OF_PARTS = """\
theorem QUORUM_if {KIND : Type} [Has_QUORUM KIND] (c : Prop) [Decidable c] (a b : KIND → Prop) :
    QUORUM (if c then a else b) = if c then QUORUM a else QUORUM b := by
  split <;> rfl

theorem QUORUM_of_nobody {KIND : Type} [Has_QUORUM KIND] : QUORUM (fun _ : KIND => False) = False := by
  simpa using fun nobody => ((QUORUM_meets _ _ nobody nobody).elim fun _ both => both.1)
"""

RANKED = """\
-- The proof uses only the rank of an ordered process: the number of processes before it.
class Ranked (node : Type) where
  many : Nat
  rank : node → Nat
  rank_below : ∀ p, rank p < many
  ranks_differ : ∀ p q, rank p = rank q → p = q
export Ranked (many rank rank_below ranks_differ)
grind_pattern rank_below => rank p
grind_pattern ranks_differ => rank p, rank q

-- `number * size(KIND) + size({n in KIND if n < process})`
def ballot {node : Type} [Ranked node] (number : Nat) (p : node) : Nat := number * many node + rank p

theorem ballots_differ {node : Type} [Ranked node] (r u : Nat) (p q : node) :
    (r < u → ballot r p < ballot u q) ∧ (u < r → ballot u q < ballot r p) ∧
    (r = u → (rank p < rank q ↔ ballot r p < ballot u q) ∧ (ballot r p = ballot u q → p = q)) := by
  have h1 := rank_below p
  have h2 := rank_below q
  have below (r u : Nat) (p q : node) (h : r < u) : ballot r p < ballot u q := by
    have := Nat.mul_le_mul_right (many node) (Nat.succ_le_of_lt h)
    have := rank_below p
    simp only [Nat.succ_mul, ballot] at *
    omega
  refine ⟨below r u p q, below u r q p, fun h => ?_⟩
  subst h
  exact ⟨by simp only [ballot]; omega, fun h => ranks_differ p q (by simp only [ballot] at h; omega)⟩
grind_pattern ballots_differ => ballot r p, ballot u q
"""

RANKS_OF_N = """\
instance (n : Nat) : Ranked (Fin n) where
  many := n
  rank p := p.val
  rank_below p := p.isLt
  ranks_differ _ _ := Fin.ext
"""

SIZES = """\
-- The size of a set of processes, out of n.
def size {n : Nat} (set : Fin n → Prop) : Nat := (List.finRange n).countP fun p => Decidable.decide (set p)

theorem size_apart {n : Nat} (a b : Fin n → Prop) (apart : ∀ p, ¬(a p ∧ b p)) : size a + size b ≤ n := by
  have counted (some_of_them : List (Fin n)) :
      some_of_them.countP (fun p => Decidable.decide (a p)) + some_of_them.countP (fun p => Decidable.decide (b p))
        ≤ some_of_them.length := by
    induction some_of_them with
    | nil => simp
    | cons p others known => have := apart p; grind
  have := counted (List.finRange n)
  simpa [size] using this

theorem size_grows {n : Nat} (a b : Fin n → Prop) (within : ∀ p, a p → b p) : size a ≤ size b := by
  exact List.countP_mono_left (by simpa using within)

theorem size_most {n : Nat} (a : Fin n → Prop) : size a ≤ n := by
  have := size_apart a (fun _ => False) (by simp)
  omega
"""


def emit_classes(lean_names: LeanNames) -> Iterator[str]:
    """Yield the type classes that the theorems assume of processes."""
    for kind, name in lean_names.quorums.items():
        yield "\n".join(
            [
                *comment(f"The only facts about {kind} quorums that the proof uses."),
                f"class Has_{name} ({lean_names.kinds[kind]} : Type) where",
                f"  {name} : ({lean_names.kinds[kind]} → Prop) → Prop",
                f"  {name}_meets : ∀ a b, {name} a → {name} b → ∃ n, a n ∧ b n",
                f"  {name}_grows : ∀ a b, {name} a → (∀ n, a n → b n) → {name} b",
                f"export Has_{name} ({name} {name}_meets {name}_grows)",
                "",
                OF_PARTS.replace("QUORUM", name).replace("KIND", lean_names.kinds[kind]),
            ]
        )
    if lean_names.ordered:
        yield RANKED


def format_instance_binders(lean_names: LeanNames) -> str:
    """Return the instance binders for the classes that the process types belong to."""
    binders = [f"[Has_{name} {lean_names.kinds[kind]}]" for kind, name in lean_names.quorums.items()]
    binders += [f"[Ranked {lean_names.kinds[kind]}]" for kind in lean_names.ordered]
    binders += [f"[In_a_ring {lean_names.kinds[kind]}]" for kind in lean_names.rings]
    binders += [f"[{name} {lean_names.kinds[kind]}]" for kind, name in name_given_classes(lean_names).items()]
    return "".join(f" {binder}" for binder in binders)


def emit_instances(lean_names: LeanNames) -> Iterator[str]:
    """Yield the instances of the classes for `Fin n`. A type with quorums needs at least one process."""
    if lean_names.quorums:
        yield SIZES
    for kind, definition in iter_quorum_kinds(lean_names.protocol):
        name = lean_names.quorums[kind]
        yield "\n".join(
            [
                *comment(f"quorum: {show(definition.body)}"),
                f"instance (n : Nat) [NeZero n] : Has_{name} (Fin n) where",
                f"  {name} s := {_translate_quorum(definition.body, definition, kind, lean_names).text}",
                f"  {name}_meets a b one other := by",
                "    have := size_apart a b",
                "    have := size_most a",
                "    have := size_most b",
                "    have := Nat.pos_of_neZero n",
                "    grind",
                f"  {name}_grows a b one within := by",
                "    have := size_grows a b within",
                "    have := size_most b",
                "    grind",
                "",
            ]
        )
    if lean_names.ordered:
        yield RANKS_OF_N
    if lean_names.rings:
        yield RING_OF_N


SIGNS = {
    ir.Comparison.EQUAL: "=",
    ir.Comparison.DIFFERENT: "≠",
    ir.Comparison.LESS: "<",
    ir.Comparison.LESS_EQUAL: "≤",
    ir.Comparison.GREATER: ">",
    ir.Comparison.GREATER_EQUAL: "≥",
}


def _translate_quorum(part: ir.Expression, definition: ir.Definition, kind: str, lean_names: LeanNames) -> Text:
    """Translate a quorum definition in terms of the size of the set `s` and the total `n`, using integers."""

    def visit(part: ir.Expression) -> Text:
        match part:
            case ir.Size(ir.Local() as counted) if counted.identity == definition.parameters[0].identity:
                return Text("(size s : Int)")
            case ir.Size(ir.Everyone(of_set)) if of_set.of.kind == kind:
                return Text("(n : Int)")
            case ir.Constant(bool() as truth, _):
                return Text("True" if truth else "False")
            case ir.Constant(int() as number, _):
                return Text(str(number)) if number >= 0 else Text(f"({number})")
            case ir.Arithmetic(operator, left, right) if operator.notation is ir.Notation.CALL:
                return application(operator.value, visit(left), visit(right))
            case ir.Arithmetic(operator, left, right):
                level = PRODUCT if operator.notation is ir.Notation.PRODUCT else SUM
                return apply_left_associative(visit(left), operator.value, visit(right), level)
            case ir.Compare(comparison, left, right) if is_number(left.type):
                return apply_comparison(visit(left), SIGNS[comparison], visit(right))
            case ir.Not(operand):
                return negation(visit(operand))
            case ir.Logical(ir.Connective.AND, left, right):
                return conjunction(visit(left), visit(right))
            case ir.Logical(ir.Connective.OR, left, right):
                return disjunction(visit(left), visit(right))
            case ir.Logical(ir.Connective.IMPLIES, left, right):
                return implication(visit(left), visit(right))
            case ir.Conditional(condition, yes, no):
                return choice(visit(condition), visit(yes), visit(no))
            case _:
                raise _make_quorum_error(part, definition, lean_names)

    return visit(part)


def _make_quorum_error(part: ir.Expression, definition: ir.Definition, lean_names: LeanNames) -> InexpressibleError:
    reason = f"the Lean export cannot express `{show(part)}` for any number of processes"
    return lean_names.refuse("a quorum that is not defined by its size", reason, definition.span)
