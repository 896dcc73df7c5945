"""Render a certificate's `report.md` from its manifest."""

from collections.abc import Iterator
from typing import Any

from oneleader.modelcheck.proof.trusted.certificate.layout import (
    COUNTERS,
    REDUCED,
)
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import ENTRY_PREFIX, RULE_TEXT, is_order_entry
from oneleader.modelcheck.proof.trusted.recovery.claims import DISCLAIMER, describe_recovery
from oneleader.modelcheck.proof.trusted.runtime_models.claims import SOME_STATE, describe_claim, list_assumptions
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM, THEOREM_TEXT
from oneleader.modelcheck.proof.trusted.solvers import UNSAT
from oneleader.modelcheck.source_check.result import SourceCheck

REWORDED_IN_VERSION_8 = {SOME_STATE: "a node without its state file reaches a peer that remembers it within a second"}
"""What the earlier versions assume instead, because their nodes could found a cluster without all members."""


def render_report(manifest: dict[str, Any]) -> str:
    """Return the text of `report.md`. `recheck` compares it exactly, so rewording it needs a new `VERSION`."""
    network = ", ".join(name for name, has in manifest["network"].items() if has) or "reliable"
    faults = ", ".join(map(_describe_fault, manifest["faults"]))
    beside = manifest.get("stated_without", [])
    proved = _list_proved_sizes(manifest)
    missing = manifest.get("left_open", [])
    compared = manifest.get("source_check")
    some = "some properties " if missing else ""
    named = "; ".join(dict.fromkeys(size for part in (manifest, *beside) for size in _list_proved_sizes(part)))
    named = named or "no cluster size"
    lines = [
        f"# {manifest['protocol']}: {some}proved for {named}" if proved or beside else f"# {manifest['protocol']}",
        "",
        f"- Spec: SHA-256 {manifest['spec_sha256']}",
        f"- Network: {network}. Faults: {faults or 'none'}. There is no bound on numbers, steps or messages.",
        *(f"- {line[:1].upper()}{line[1:]}." for line in manifest.get("time", [])),
        *(f"- Only for constants that satisfy {line}." for line in manifest.get("assume", [])),
        *_describe_counters(manifest.get("counters") or {}),
        f"- Proved for: {named}. {_describe_other_sizes(manifest.get('reduced'))}",
        f"- Solver: {manifest['solver']}. Written by {manifest['made_by']}.",
        *(f"- {line}" for line in (SourceCheck(**compared).describe() if compared else ())),
        *(f"- NOT proved: {line}." for line in missing),
        "",
    ]
    if proved:
        lines += _render_group(manifest, f"Properties that hold in every reachable state with {' or '.join(proved)}")
    for part in beside:
        without = " or ".join(part["without"])
        sizes = " or ".join(_list_proved_sizes(part))
        lines += _render_group(part, f"Properties that hold without {without}, in every reachable state with {sizes}")
        lines += [f"In addition to the assumptions above, these properties assume that no {without} occurs.", ""]
        if part.get("time", []) != manifest.get("time", []):
            lines += [*(f"- {line[:1].upper()}{line[1:]}." for line in part.get("time", [])), ""]
    if recovery := manifest.get("recovery"):
        claims = describe_recovery([(recovery_proof["goal"], recovery_proof["size"]) for recovery_proof in recovery])
        lines += ["## Recovery", "", *(f"- {claim}" for claim in claims), "", f"In each case, {DISCLAIMER}.", ""]
    guarantees = {Guarantee(claimed["name"]): claimed["largest_size"] for claimed in manifest.get("guarantees", ())}
    earlier = REWORDED_IN_VERSION_8 if manifest["version"] < 8 else {}
    for claimed in manifest.get("guarantees", ()):
        guarantee = Guarantee(claimed["name"])
        restored = claimed.get("basis", {}).get("restored", ())
        claim = f"In a generated node, {describe_claim(guarantee, claimed['largest_size'])}. This assumes that:"
        lines += [
            f"## Guarantee: {guarantee.value}",
            "",
            claim,
            "",
            *(f"- {earlier.get(line, line)}" for line in list_assumptions(guarantee, guarantees, restored)),
            "",
        ]
    scope = "It covers no other liveness property." if recovery else "It covers safety only, not liveness."
    lines += [
        "To verify this certificate with a second solver, run `oneleader recheck` on this directory.",
        "",
        "The proof covers the spec under the network and the faults above. It does not cover an implementation, or the",
        f"compiler, disk and machine that run it. {scope}",
    ]
    return "\n".join(lines) + "\n"


def _describe_other_sizes(reduced: dict[str, Any] | None) -> str:
    if not reduced:
        return "Other sizes are not covered."
    sizes, names = " or ".join(reduced["sizes"].values()), ", ".join(reduced["properties"])
    return f"For {sizes}, `{REDUCED}` proves only these properties: {names}."


def _describe_counters(counters: dict[str, Any]) -> Iterator[str]:
    for name in counters.get("sets", ()):
        yield f"- `proof.elect` replaces `{name}` by a set. `{COUNTERS}` proves that no sender is counted twice."
    for name in counters.get("ignored", ()):
        yield f"- `proof.elect` lets each test of `{name}` have any outcome."


def _describe_fault(fault: dict[str, Any]) -> str:
    of = f" of {fault['of']}" if "of" in fault else ""
    return f"{fault['kind']}{of}" + ("" if fault["up_to"] is None else f" up to {fault['up_to']}")


def _list_proved_sizes(part: dict[str, Any]) -> list[str]:
    return [size["description"] for size in part["sizes"] if size["size"] in part["proved"]]


def _render_group(part: dict[str, Any], heading: str) -> list[str]:
    """Render the properties, the invariant and the obligations of one group."""
    orders = list(filter(is_order_entry, part["invariant"]))
    clauses = ", ".join(f"`{name}`" for name in part["invariant"] if name not in (MEMBERSHIP_THEOREM, *orders))
    measured = all("seconds" in obligation for size in part["sizes"] for obligation in size["obligations"])
    lines = [
        f"## {heading}",
        "",
        *(f"- {line}" for line in part["properties"]),
        "",
        "## The invariant",
        "",
        *([f"The inductive invariant is in `proof.elect`. Its clauses are {clauses}."] if clauses else []),
        *([f"In addition, {THEOREM_TEXT}."] if MEMBERSHIP_THEOREM in part["invariant"] else []),
        *(f"For these clauses, {RULE_TEXT}. The order is `{entry.removeprefix(ENTRY_PREFIX)}`." for entry in orders),
        "The encoding's well-formedness conditions (types, queue positions) are proved as part of the invariant.",
        "",
        "## Obligations",
        "",
        f"| size | obligations | goals | proved | with a DRUP refutation |{' seconds |' if measured else ''}",
        f"|---|---|---|---|---|{'---|' if measured else ''}",
    ]
    for size in part["sizes"]:
        answers = [goal["answer"] for obligation in size["obligations"] for goal in obligation["goals"]]
        cells: list[int | str] = [len(answers), answers.count(UNSAT), len(size["refuted_propositionally"])]
        if measured:
            cells.append(f"{sum(obligation['seconds'] for obligation in size['obligations']):.2f}")
        lines.append(f"| {size['description']} | {len(size['obligations'])} | {' | '.join(map(str, cells))} |")
    return [*lines, ""]
