"""Assemble the `Report` value from the results that `collect` gathered."""

import hashlib
import shlex
from collections.abc import Iterator, Mapping
from contextlib import suppress
from importlib.metadata import PackageNotFoundError
from importlib.metadata import version as installed

import msgspec

from oneleader.build_id import describe_build
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.words import count
from oneleader.modelcheck.evidence.facts import Proved
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer, Table
from oneleader.modelcheck.fault_tolerance.excuses import list_excuses
from oneleader.modelcheck.native.compilation.build import find_quick_compiler
from oneleader.modelcheck.proof.trusted.clauses import USER_CLAUSES_HEADING
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.proof.trusted.solvers import z3_version
from oneleader.modelcheck.render.table_json import convert_table
from oneleader.modelcheck.search.no_compiler import has_compiler
from oneleader.report.archive import ENDING
from oneleader.report.assumptions import define_terms, describe_trusted_base, list_assumptions
from oneleader.report.changes import build_changes_section
from oneleader.report.checks import build_check_section
from oneleader.report.claims import has_safety_claim, list_claims
from oneleader.report.clauses import ClauseJustification
from oneleader.report.collect import CertificateArchive, ReportInputs, build_trace_section
from oneleader.report.crashes import evaluate_crashes
from oneleader.report.deployment import build_deployment_section, disclaim_settings
from oneleader.report.edit import build_edit_section, choose_purpose, disclaim_inherited
from oneleader.report.environment import build_environment_section, format_options
from oneleader.report.evidence import Evidence, require_coverage
from oneleader.report.findings import list_findings
from oneleader.report.grading import list_columns
from oneleader.report.guarantees import find_failover, list_lease_terms, list_runtime_assumptions
from oneleader.report.layout import choose_layout
from oneleader.report.limits import list_exclusions
from oneleader.report.losses import list_losses
from oneleader.report.model import (
    FORMAT,
    NO_INPUTS,
    Attachment,
    AuthorInputs,
    Clause,
    Fact,
    Mutant,
    OmittedSection,
    ProofPart,
    Report,
    Spec,
    TraceSection,
    state,
)
from oneleader.report.mutations import ORDER, MutationResults, convert_mutant
from oneleader.report.opening import add_opening, read_grading
from oneleader.report.optional_sections import Extras, build_comparison_section, build_simulation_section
from oneleader.report.promises import list_promises
from oneleader.report.proofs import build_proof_sections
from oneleader.report.properties import list_property_results
from oneleader.report.scenario import build_scenario_section
from oneleader.report.scope import Scope
from oneleader.report.tolerance import build_tolerance_section

CHECKS, REFUTATIONS, MISTAKES = "checks", "refutations", "mistakes"
COMPARISON, SIMULATION, NODE = "comparison", "simulation", "node"
PARTS = (CHECKS, REFUTATIONS, MISTAKES, COMPARISON, SIMULATION)
"""The optional sections, which are included only on request."""
UNFINISHED = "unfinished"
"""The part that stands for all that a time limit has left out."""
FIRST_CHECK = "first-check"
"""The request to give the later checks only the cheap search for a violation, because the time is limited."""


def report_of(
    inputs: ReportInputs,
    wanted: frozenset[str],
    impossible: Mapping[str, str],
    version: str,
    given: tuple[str, ...] = (),
    author: AuthorInputs = NO_INPUTS,
    run: RunContext = DEFAULT_RUN,
    *,
    scope: Scope = Scope(),
) -> tuple[Report, Table]:
    """Build the report, and return it with the table from which its verdict comes.

    `wanted` names the requested sections, and `impossible` maps unavailable ones to the reason. `given` holds the
    arguments of `--given`. The settings in `author` must be those of the evidence's deployment.
    """
    evidence, extras = inputs.evidence, inputs.extras
    protocol = evidence.protocol
    source = protocol.source
    node = extras.node
    table = evidence.table
    # A design is described even if some cells are open, because its results are still true.
    holds = table.answer is Answer.HOLDS or (table.answer is Answer.UNKNOWN and has_safety_claim(evidence))
    lost = list_losses(protocol, author.baseline, run.jobs, knows_register=scope.is_strict())
    losses = dict(lost) if holds and node is not None else {}
    deployment = build_deployment_section(evidence, holds=holds, lost_rejoining=losses.get(Guarantee.REJOIN))
    table = require_coverage(table, deployment)
    idle, properties = evidence.subject.idle_actions, list_property_results(evidence, table)
    changes = None if author.baseline is None else build_changes_section(author.baseline, source.text)
    scenario = tolerance = None
    if holds:
        scenario = build_scenario_section(evidence.subject, choose_purpose(protocol, changes))
        row, is_brief = scope.choose_crash_row(evidence.subject), FIRST_CHECK in wanted
        excuses = list_excuses(protocol) if scope.follows_deployment() else ()
        crashes = {}
        if row is not None:
            crashes = evaluate_crashes(
                evidence, row, extras.comparison, run, is_brief=is_brief, excuses=excuses, limit=inputs.limit
            )
        tolerance = build_tolerance_section(evidence, crashes, excuses)
    premises = [premise for verdict in evidence.verdicts for premise in verdict.unmet_premises]
    edit = build_edit_section(evidence, changes, properties, version, premises)
    cluster = evidence.subject.cluster if scope.prefers_deployed_sizes() else None
    report = Report(
        format=FORMAT,
        definitions=define_terms(protocol),
        made_by=f"Oneleader {describe_build(version)}",
        tools=tuple(_list_tool_versions(extras)),
        asked=tuple(part for part in (*PARTS, FIRST_CHECK) if part in wanted),
        spec=Spec(
            name=source.name,
            protocol=protocol.name,
            description=protocol.description,
            sha256=source.sha256,
            text=source.text,
        ),
        claims=list_claims(evidence, table, version),
        not_claimed=(*disclaim_settings(deployment), *disclaim_inherited(edit), *list_exclusions(evidence)),
        properties=properties,
        assumptions=(*list_assumptions(protocol), *list_runtime_assumptions(evidence)),
        lease_terms=tuple(list_lease_terms(evidence, find_failover(evidence, extras.comparison, cluster))),
        rests_on=tuple(describe_trusted_base(evidence)),
        checks=tuple(map(build_check_section, evidence.verdicts)),
        proofs=() if inputs.certified is None else tuple(_build_proofs(inputs, inputs.certified)),
        runs=tuple(_list_counterexamples(evidence)),
        left_out=tuple(_list_omissions(inputs, wanted, impossible, scope)),
        again=tuple(_list_commands(inputs, wanted, given, author)),
        given=given or msgspec.UNSET,
        node="" if node is None else state("node.validated", sizes=node.sizes, solver=node.solver),
        compared=build_comparison_section(extras.comparison, idle)
        if extras.comparison and COMPARISON in wanted
        else None,
        simulated=None if extras.simulation is None else build_simulation_section(protocol, extras.simulation, idle),
        mistakes=() if extras.mistakes is None else tuple(_list_mutants(extras.mistakes)),
        certificate=None if inputs.certified is None else _describe_attachment(inputs.certified, protocol.name),
        edit=edit,
        changes=changes,
        deployment=deployment,
        scenario=scenario,
        tolerance=tolerance,
        notes=author.notes,
        losses=tuple(losses.values()),
        violation=msgspec.UNSET if inputs.violation is None else inputs.violation.text,
        unfinished=tuple(sorted(inputs.limit.unfinished)) or msgspec.UNSET,
        table=tuple(convert_table(table, list_columns(protocol, table.sizes))),
        findings=list_findings(evidence, table, is_out_of_time=inputs.limit.has_cut(protocol.checks)),
        nodes=author.nodes,
        promises=tuple(list_promises(evidence)),
        environment=build_environment_section(evidence.subject, extras.comparison, impossible.get(COMPARISON, "")),
    )
    grading = read_grading(report, protocol, evidence.deployed)
    return add_opening(report, grading, choose_layout(grading), version), table


def _list_tool_versions(extras: Extras) -> Iterator[str]:
    yield z3_version()
    if has_compiler() and find_quick_compiler() is not None:  # TinyCC cannot build the engine.
        yield "TinyCC"
    if extras.comparison is not None:
        with suppress(PackageNotFoundError):
            yield f"matplotlib {installed('matplotlib')}"


def _build_proofs(gathered: ReportInputs, certified: CertificateArchive) -> Iterator[ProofPart]:
    """Yield the proof sections, with an explanation of why each clause is needed."""
    groups = [group for group in certified.claimed.groups if group.claims.proved]
    for group, part in zip(groups, build_proof_sections(certified.claimed, certified.whole), strict=True):
        needed = gathered.needed[group.directory]
        clauses = (_explain_clause(clause, needed.get(clause.name)) for clause in part.clauses)
        yield msgspec.structs.replace(part, clauses=tuple(clauses))


def _explain_clause(clause: Clause, needed: ClauseJustification | None) -> Clause:
    if needed is None:
        return clause
    fails = needed.counterexample
    if fails is None:
        return msgspec.structs.replace(clause, remark=needed.remark)
    title = f"Without {clause.name}, {fails.broken} would not follow"
    return msgspec.structs.replace(clause, fails=build_trace_section(title, fails.trace))


def _list_mutants(mutation_results: MutationResults) -> list[Mutant]:
    mutants = []
    for number, judged in enumerate(mutation_results.survey.results):
        mutant = convert_mutant(judged)
        trace = mutation_results.runs.get(number)
        if trace is not None:
            wrong, shows = trace.violation, trace.shows
            title = f"{wrong.property} is false after {count(len(trace), 'step')}" if wrong is not None else ""
            title = title or (shows.verdict if shows is not None else mutant.more)
            mutant = msgspec.structs.replace(mutant, shown=build_trace_section(title, trace))
        mutants.append(mutant)
    return sorted(mutants, key=lambda mutant: ORDER.index(mutant.answer))


def _list_counterexamples(evidence: Evidence) -> Iterator[TraceSection]:
    for refuted in evidence.refuted:
        if refuted.run is not None:
            yield build_trace_section(refuted.reason, refuted.run)


def _describe_attachment(certified: CertificateArchive, name: str) -> Attachment:
    content = certified.content
    digest = hashlib.sha256(content).hexdigest()
    return Attachment(name=f"{name}-certificate{ENDING}", sha256=digest, size=len(content))


# Commands ------------------------------------------------------------------------------------------------------------


def _list_omissions(
    gathered: ReportInputs, wanted: frozenset[str], impossible: Mapping[str, str], scope: Scope
) -> Iterator[OmittedSection]:
    evidence, protocol = gathered.evidence, gathered.evidence.protocol
    included = set(wanted)
    is_out_of_time = bool(gathered.limit.unfinished)
    if is_out_of_time and scope.proves_first():
        command = _format_command("report", protocol.source.name, "--total-time", "inf")
        yield OmittedSection(part=UNFINISHED, what=state("part.unfinished"), command=command)
    is_cut_short = (is_out_of_time and not scope.proves_first()) or any(
        search.outcome is not None and search.outcome.status is Status.MEMORY for search in evidence.explorations
    )
    if evidence.refuted or (len(evidence.verdicts) == len(protocol.checks) and not is_cut_short):
        included.add(CHECKS)
    if not any(isinstance(fact, Proved) for fact in evidence.proved):
        included.add(REFUTATIONS)  # there is no proof, so no refutations are missing
    if MISTAKES in wanted and gathered.extras.mistakes is None:
        yield OmittedSection(part=MISTAKES, what=state("part.spec_violated", part=state("part.mistakes")), command="")
    for part, reason in impossible.items():
        what = state("part.unavailable", part=state(f"part.{part}"), reason=reason)
        yield OmittedSection(part=part, what=what, command="")
    for part in PARTS:
        if part not in included and part not in impossible:
            yield offer_section(protocol.source.name, part)


def offer_section(spec: str, part: str) -> OmittedSection:
    return OmittedSection(
        part=part, what=state(f"part.{part}"), command=_format_command("report", spec, "--with", part)
    )


def _list_commands(
    gathered: ReportInputs, wanted: frozenset[str], given: tuple[str, ...], author: AuthorInputs
) -> Iterator[Fact]:
    name, extras, checks = gathered.evidence.protocol.source.name, gathered.extras, gathered.evidence.protocol.checks
    pace = gathered.evidence.pace
    delays = ("--round-trips", f"{pace.round_trip:g}ms") if pace.delays else ()
    for verdict in gathered.evidence.verdicts:
        yield Fact(
            about=state("command.check", name=verdict.check),
            text=_format_command("check", name, "--check", verdict.check, *delays),
        )
    clauses: tuple[str, ...] = ()
    if gathered.certified is not None:
        added = gathered.certified.whole.source.text[len(gathered.evidence.protocol.source.text.rstrip()) :]
        clauses = ("--clauses", "CLAUSES") if USER_CLAUSES_HEADING in added else ()
        folder = f"{gathered.evidence.protocol.name}-certificate"
        yield Fact(about=state("command.prove"), text=_format_command("prove", name, *clauses, "--out", folder))
        yield Fact(about=state("command.recheck"), text=_format_command("recheck", folder))
    elif gathered.violation is not None or not gathered.evidence.refuted:
        yield Fact(about=state("command.no_proof"), text=_format_command("prove", name))
    constants = tuple(word for values in given for word in ("--given", values))
    for part, command, options in (
        (extras.node, "generate", ("--out", "elector")),
        (extras.comparison, "compare", extras.comparison_options),
        (extras.simulation, "simulate", extras.simulation_options),
        (extras.mistakes, "mutate", ("--check", checks[0].name)),
    ):
        if part is not None:
            yield Fact(about=state(f"command.{command}"), text=_format_command(command, name, *options))
    flags = [word for part in PARTS if part in wanted for word in ("--with", part)]
    if author.baseline is not None:
        flags += ("--baseline", author.baseline.name if author.baseline.is_built_in else "BASELINE")
    if author.nodes:
        flags += ("--nodes", ",".join(str(count or "any") for count in author.nodes))
    flags += ("--config", "CONFIG") if author.settings is not None else ()
    if author.environment is not None:
        flags += format_options(author.environment)
        flags += (word for timer in author.environment.timers.items() for word in ("--timer", "=".join(timer)))
    flags += ("--notes", "NOTES") if author.notes else ()
    yield Fact(about=state("command.report"), text=_format_command("report", name, *clauses, *flags, *constants))


def _format_command(*words: str) -> str:
    return shlex.join(("oneleader", *words))
