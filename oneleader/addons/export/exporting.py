"""Export a spec to TLA+, Murphi or Lean."""

from dataclasses import replace
from typing import Any, Literal

from oneleader.addons.export.instance import describe_omission, refuse_large_numbers
from oneleader.api.errors import InputError, public
from oneleader.modelcheck.search.models import build_models, describe_sizes
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT, find_disjoint_quorums
from oneleader.modelcheck.source_check.background import check_source
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Instance
from oneleader.spec.protocol import PropertyKind, Protocol
from oneleader.spec.typechecking.overrides import check_from, parse_faults, parse_timing


@immutable
class ExportResult:
    """The result of `export`.

    Attributes:
        files: The text of each file, by file name.
        warnings: What the user should know, such as the properties that the export leaves out.
    """

    files: dict[str, str]
    warnings: tuple[str, ...]

    def to_json(self) -> dict[str, Any]:
        """Return the attributes as a dictionary."""
        return {"files": dict(self.files), "warnings": list(self.warnings)}


@public
def export(
    protocol: Protocol,
    to: Literal["tla", "murphi", "lean"],
    *,
    within: str | None = None,
    faults: str | None = None,
    timed: str | None = None,
    symmetry: bool = False,
    inductive: bool = False,
) -> ExportResult:
    """Translate a spec for another model checker or prover. Nothing is written to disk.

    Args:
        protocol: The spec, from `load` or `parse`.
        to: The target language. Lean exports cover any number of processes; the others cover one bounded instance.
        within: The sizes and bounds of the instance. By default, those of the spec's first check apply.
        faults: Faults to use instead of the spec's.
        timed: Timing assumptions that extend or replace the spec's.
        symmetry: Whether to declare the processes interchangeable.
        inductive: For TLA+, whether to add the files that check that the spec's invariant is inductive.

    Raises:
        InputError: An argument does not apply to the target language.
        SpecError: The target language cannot express the spec, or an argument in the spec language is malformed.
    """
    if inductive and to != "tla":
        raise InputError("only TLA+ has checks of inductive invariants; use --to tla", "inductive")
    check_source(protocol)
    if to == "lean":
        for argument, given in (("within", within), ("timed", timed), ("symmetry", symmetry)):
            if given:
                raise InputError(
                    "not supported for Lean, whose export is untimed and covers any number of processes", argument
                )
        return _export_lean(protocol, faults)
    warnings = _validate_invariant(protocol) if inductive else []
    model = build_model(protocol, within, faults, timed)
    if has_several_sizes(protocol, within):
        warnings.append(f"the export covers only {describe_sizes(model)}, and ignores the other sizes")
    exported = {declared.name for declared in model.protocol.properties}
    instance = replace(model, left_out=tuple(prop for prop in protocol.properties if prop.name not in exported))
    refuse_large_numbers(protocol)
    if to == "tla":
        files = _export_tla(instance, symmetry=symmetry, with_inductive=inductive)
    elif to == "murphi":
        from oneleader.addons.export.murphi.program import export_murphi

        files = {f"{protocol.name}.m": export_murphi(instance, symmetry)}
    else:
        raise InputError(f"unknown language {to!r}; expected tla, murphi or lean", "to")
    if find_disjoint_quorums(model) is not None:
        # No state is needed to decide this property, so the exported model has no invariant for it.
        warnings.append(f"`{QUORUMS_INTERSECT}` is violated, but the export does not check it; run `oneleader check`")
    return ExportResult(files, (*warnings, *_describe_omissions(instance)))


def build_model(protocol: Protocol, within: str | None, faults: str | None = None, timed: str | None = None) -> Model:
    """Return the first model of `within` or of the spec's first check, with the properties stated under all faults."""
    if within is None and not protocol.checks:
        raise InputError(f"{protocol.source.name} has no check; pass one, such as --within '3 nodes'")
    check = protocol.checks[0] if within is None else check_from(within, protocol, "<within>")
    options = Options(
        faults=None if faults is None else parse_faults(faults, protocol, "<faults>"),
        timing=None if timed is None else parse_timing(timed, protocol, "<timed>"),
    )
    return build_models(protocol, check, options)[0]


def has_several_sizes(protocol: Protocol, within: str | None) -> bool:
    """Return whether `within` names sizes that `build_model` ignores."""
    return within is not None and sum(len(row.sizes) for row in check_from(within, protocol, "<within>").rows) > 1


def _export_tla(instance: Instance, *, symmetry: bool, with_inductive: bool) -> dict[str, str]:
    from oneleader.addons.export.tla.inductive import export_induction_check
    from oneleader.addons.export.tla.module import export_tla

    name = instance.protocol.name
    files = dict(zip((f"{name}.tla", f"{name}.cfg"), export_tla(instance, symmetry), strict=True))
    if with_inductive:
        check = export_induction_check(instance, symmetry)
        files[f"{check.name}.tla"] = check.module
        files[f"{check.name}_init.cfg"] = check.start
        files[f"{check.name}_step.cfg"] = check.step
    return files


def _export_lean(protocol: Protocol, faults: str | None) -> ExportResult:
    from oneleader.addons.export.lean_export import build_unbounded_instance, export_theory

    instance = build_unbounded_instance(
        protocol, None if faults is None else parse_faults(faults, protocol, "<faults>")
    )
    files, warnings = export_theory(instance)
    return ExportResult(files, (*_describe_omissions(instance), *warnings))


def _validate_invariant(protocol: Protocol) -> list[str]:
    """Reject a spec that has no state invariant at all, and warn if it has only safety properties."""
    kinds = {declared.kind for declared in protocol.properties}
    name = protocol.source.name
    if PropertyKind.INVARIANT in kinds:
        return []
    if PropertyKind.SAFETY not in kinds and protocol.leader is None:
        problem = f"{name} has no `invariant`, `safety` or `leader` declaration, so there is no invariant to check"
        raise InputError(problem, "inductive")
    advice = "infer one with `oneleader prove --invariant FILE`"
    return [f"{name} has no `invariant`, and safety properties are rarely inductive on their own; {advice}"]


def _describe_omissions(instance: Instance) -> list[str]:
    lines = []
    for omitted in instance.left_out:
        stated = ", ".join(str(fault) for fault in instance.faults if fault.kind not in omitted.without)
        lines.append(f"{describe_omission(omitted, instance)}; to export it, pass --faults '{stated or 'none'}'")
    return lines
