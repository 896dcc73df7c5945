"""`oneleader upgrade`: check that a cluster can switch from one spec to another."""

import json
import math
import shlex
import signal
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from click.exceptions import Exit

from oneleader.api.buildable import require_buildable
from oneleader.api.errors import InputError, UndecidedSpecError, UnsafeSpecError
from oneleader.api.scoping import choose_candidates, establish_scope
from oneleader.api.vetting import vet
from oneleader.cli.nodes.preflight import print_warnings
from oneleader.cli.options.comparing import UpgradeOptions
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    measure_width,
    print_note,
    print_verdict,
    read_checked,
    resolve_spec,
    show_context,
    show_report,
    write,
)
from oneleader.cli.output.saved_runs import save_mixed_run
from oneleader.cli.shared.nodes_option import resolve_deployed_sizes, resolve_rows_for_both
from oneleader.cli.shared.resume import open_run
from oneleader.cli.shared.time_limit import format_continuation, get_default_seconds, is_plain
from oneleader.modelcheck.base.budgets import CHECK_THRESHOLD_STATES
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.scheduler import Reason, Strategy
from oneleader.modelcheck.decide.inquiry import Inquiry, Plan
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.evidence.facts import Method, Open, Refuted
from oneleader.modelcheck.evidence.ledger import Ledger
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.modelcheck.native.compilation.build import OPTIMISED, QUICKLY_COMPILED
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.render.upgrade.as_json import upgrade_to_json
from oneleader.modelcheck.render.upgrade.as_text import describe_unaccepted, report
from oneleader.modelcheck.render.upgrade.summary import summarize_upgrade
from oneleader.modelcheck.search.options import EngineOptions, Options
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.upgrades.check import GRADES, Upgrade, build_scope, check_smallest_first, check_upgrade
from oneleader.modelcheck.upgrades.mixed_cluster import (
    MixedCluster,
    World,
    build_mixed_cluster,
    build_unchecked_cluster,
)
from oneleader.modelcheck.upgrades.proof import ProofAttempt, prove_upgrade, state_attempt
from oneleader.modelcheck.upgrades.transitions import UpgradeMode
from oneleader.outputs import kinds
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.analysis.upgrade import (
    IncompatibleSpecsError,
    SpecChange,
    compare_for_upgrade,
    list_upgrade_losses,
    parse_initializers,
)
from oneleader.spec.builtin import choose_display_names
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.overrides import parse_faults, parse_network

ARGUMENTS = ("old", "new", "begin", "discard", "back", "stop", "save")
"""The fields of the options that leave the default time limit in place, apart from those about the output."""
VETTING_SHARE = 0.5
"""The part of a time limit that the checks of the new spec alone may take."""


def run(request: UpgradeOptions) -> None:
    """Check the upgrade. Exit with status 1 if it is unsafe, and with 3 if that is unknown."""
    if request.seconds is not None and not request.seconds > 0:
        fail("--time: expected more than 0 seconds")
    if request.total_seconds is not None and not request.total_seconds > 0:
        fail("--total-time: expected more than 0 seconds")
    default = get_default_seconds() if is_plain(request, ARGUMENTS) else math.inf
    deadline = time.monotonic() + (request.total_seconds or default)
    if request.stop and request.prove:
        fail("--prove cannot be combined with --stop, because it applies only to rolling upgrades")
    old, new = read_checked(request.old), read_checked(request.new)
    with exit_on_error():
        world = World(
            None if request.network is None else parse_network(request.network, new, "--network"),
            None if request.faults is None else parse_faults(request.faults, new, "--faults"),
            resolve_rows_for_both(old, new, request.nodes, request.within),
            parse_initializers(request.begin, old, new),
        )
    with open_run(request, "upgrade", old.source.sha256, new.source.sha256) as context:
        _check_upgrade(old, new, world, request, context, deadline)


@dataclass
class _Steps:
    """The steps of the command. Each enters its facts in the ledger, and keeps what the output needs besides them.

    Attributes:
        options: The settings of the searches. Their context has the time limit, which does not apply to the proof.
        obstacle: Why no package can be generated, if that is so.
        problem_of_new: A violation of the new spec alone.
        is_vetting_cut_short: Whether the new spec is undecided because its share of the time is up.
    """

    request: UpgradeOptions
    old: Protocol
    new: Protocol
    world: World
    options: Options
    obstacle: str
    unaccepted: tuple[str, ...]
    problem_of_new: str = ""
    is_new_undecided: bool = False
    is_vetting_cut_short: bool = False
    scenarios: Upgrade | None = None
    proof: ProofAttempt | None = None

    def decide(self, context: RunContext) -> Upgrade:
        plan = Plan(
            (
                Strategy("", self._check_stored_data),
                Strategy("", self._check_new_spec),
                Strategy("", self._check_scenarios),
                Strategy("", self._prove, self._may_prove),
            ),
            needs_every_step=True,
        )
        # This ledger stores nothing, because a fact about a mixed cluster is none about the new spec.
        inquiry = Inquiry(Request(self.new), Ledger(self.new))
        inquiry.follow(plan, context)
        assert self.scenarios is not None
        return replace(
            self.scenarios,
            obstacle=self.obstacle,
            unaccepted=self.unaccepted,
            problem_of_new=self.problem_of_new,
            is_new_undecided=self.is_new_undecided,
            proof=self.proof,
            facts=tuple(inquiry.ledger.facts),
        )

    def _check_stored_data(self, inquiry: Inquiry, _: RunContext) -> Reason:
        if self.unaccepted:
            inquiry.ledger.add(Refuted("", build_scope(self.new), Method.SEARCH, describe_unaccepted(self.unaccepted)))
        return Reason.INCONCLUSIVE

    def _check_new_spec(self, inquiry: Inquiry, _: RunContext) -> Reason:
        run = self.options.run.take_share(VETTING_SHARE)
        try:
            self.problem_of_new = _find_own_problem(self.new, self.request, run)
        except InputError as error:
            self.obstacle = self.obstacle or error.message
        except UndecidedSpecError as error:
            if not self.obstacle:
                self.obstacle = str(error)
                self.is_new_undecided = True
                self.is_vetting_cut_short = run.is_expired
                inquiry.ledger.add(Open("", build_scope(self.new), Method.SEARCH, self.obstacle))
        if self.problem_of_new:
            inquiry.ledger.add(Refuted("", build_scope(self.new), Method.SEARCH, self.problem_of_new))
        if self.obstacle:
            print_warnings([f"no package can be generated for this upgrade: {self.obstacle}"])
        return Reason.INCONCLUSIVE

    def _check_scenarios(self, inquiry: Inquiry, run: RunContext) -> Reason:
        request = self.request
        if request.save is not None:
            mode = UpgradeMode.STOPPED if request.stop else UpgradeMode.FREELY
            cluster = exit_if_incompatible(lambda: build_mixed_cluster(self.old, self.new, self.world, mode))
            write(request.save, cluster.protocol.source.text, kinds.MIXED_SPEC)
        check = partial(
            check_upgrade,
            self.old,
            self.new,
            options=self.options,
            back=request.back,
            freely=request.back,
            stop=request.stop,
            on_scenario=run.report,
        )
        specs = self.old, self.new
        self.scenarios = exit_if_incompatible(lambda: check_smallest_first(check, specs, self.world, self.options.run))
        inquiry.ledger.add(*self.scenarios.state_scenarios())
        return Reason.INCONCLUSIVE

    def _may_prove(self, inquiry: Inquiry) -> bool:
        return self.request.prove and inquiry.ledger.tabulate(GRADES).answer is Answer.HOLDS

    def _prove(self, inquiry: Inquiry, run: RunContext) -> Reason:
        run.keep("upgrade", "the upgrade is safe within the bounds, but it is not proved")
        self.proof = _prove_upgrade(build_mixed_cluster(self.old, self.new, self.world, UpgradeMode.FREELY), run)
        inquiry.ledger.add(*state_attempt(self.proof))
        if self.request.save is not None:
            write(self.request.save, self.proof.protocol.source.text, kinds.MIXED_SPEC)
        return Reason.INCONCLUSIVE


def _check_upgrade(
    old: Protocol, new: Protocol, world: World, request: UpgradeOptions, context: RunContext, deadline: float
) -> None:
    names = choose_display_names(request.old, request.new)
    options = choose_search_options(world, context, request.resume, request.seconds or 0.0)
    context = options.run
    options = options.with_run(context.until(deadline))
    change = exit_if_incompatible(lambda: compare_for_upgrade(old, new, world.begun, talk=not request.stop))
    if request.back and not request.stop and find_constant_quorum(new) is not None:
        # The rollback would otherwise be refused only after the first search.
        exit_if_incompatible(lambda: build_unchecked_cluster(new, old, world.begun))
    unaccepted = list_unaccepted(change, request.discard)
    world = replace(world, sizes=resolve_deployed_sizes(new, request.nodes))
    steps = _Steps(request, old, new, world, options, obstacle=_find_obstacle(change), unaccepted=unaccepted)
    with exit_on_error():
        result = steps.decide(context)
    is_open = (result.answer is Answer.UNKNOWN and result.proof is None) or result.is_cause_open
    is_out_of_time = is_open and (options.run.is_expired or steps.is_vetting_cut_short)
    continuation = _format_continuation(request) if is_out_of_time else ""
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # a second Ctrl-C must not discard the result
    with handle_output_errors():
        if request.as_json:
            print(json.dumps(upgrade_to_json(result), indent=2))
        elif request.verbose:
            show_report(report(result, *names))
        else:
            show_summary(result, names, _format_bundle_command(request), continuation)
    if continuation and (request.as_json or request.verbose):
        print_note(f"the time was up; to continue from these results, run: {continuation}")
    if (
        result.violated_scenario is not None
        and result.violated_scenario.trace is not None
        and request.trace is not None
    ):
        inputs = (resolve_spec(request.old), resolve_spec(request.new))
        text = result.violated_scenario.mixed.protocol.source.text
        save_mixed_run(result.violated_scenario.trace, text, request.trace, inputs, "the run")
    raise Exit(result.table.exit_status)


def show_summary(result: Upgrade, names: tuple[str, str], command: str = "", continuation: str = "") -> None:
    """Print the short result, with the chart of a violation. `command` is suggested if the upgrade is safe."""
    summary = summarize_upgrade(result, *names, command, measure_width(), continuation)
    trace = None if result.violated_scenario is None else result.violated_scenario.trace
    show_context(summary.context, trace, cites_lines=False)
    print_verdict(summary.conclusion)


def _list_state_options(request: UpgradeOptions) -> list[str]:
    options = {"--begin": request.begin, "--discard": request.discard}
    return [word for option, values in options.items() for value in values for word in (option, value)]


def _format_continuation(request: UpgradeOptions) -> str:
    flags = [*(() if request.back else ("--no-back",)), *(("--stop",) if request.stop else ())]
    words = "upgrade", request.old, request.new, *flags, *_list_state_options(request)
    return format_continuation(words, request.jobs) if is_plain(request, ARGUMENTS) else ""


def _format_bundle_command(request: UpgradeOptions) -> str:
    options = [*_list_state_options(request), *(("--nodes", request.nodes) if request.nodes else ())]
    return shlex.join(
        ["oneleader", "bundle", str(request.new), "--upgrades", str(request.old), *options, "--out", "dist"]
    )


def choose_search_options(world: World, context: RunContext, resume: Path | None, seconds: float = 0.0) -> Options:
    """Return the options of an upgrade check. All commands use the same, so that each reuses the others' searches."""
    # Within the default bounds, the searches are shorter than an optimizing compilation.
    context = context.limit_optimization(QUICKLY_COMPILED if world.within is None else OPTIMISED)
    choice = EngineOptions(reduced_after=CHECK_THRESHOLD_STATES) if resume is None else EngineOptions()
    return Options(Limits(context.jobs, seconds=seconds, run=context), choice, checkpoint_directory=resume)


def list_unaccepted(change: SpecChange, accepted: Sequence[str]) -> tuple[str, ...]:
    """Return the variables that an upgrade discards without `--discard`. Exit with status 2 if that names another."""
    losses = list_upgrade_losses(change)
    for name in accepted:
        if name not in losses:
            candidates = ", ".join(f"`{loss}`" for loss in losses) or "none"
            fail(f"--discard: this upgrade does not discard `{name}`; candidates: {candidates}")
    return tuple(name for name in losses if name not in accepted)


def _find_own_problem(new: Protocol, request: UpgradeOptions, context: RunContext) -> str:
    """Return the violation for which `bundle` would refuse the new spec, if any.

    Raises:
        InputError: A check of the new spec cannot run.
        UndecidedSpecError: `bundle` would refuse the spec because its safety is not decided.
    """
    context.report(f"{new.name} alone")
    vetting = vet(new, str(request.new), context)
    print_warnings(vetting.warnings)
    if vetting.violations:
        return vetting.problem
    candidates = choose_candidates(new, deployed=resolve_deployed_sizes(new, request.nodes) if request.nodes else ())
    has_delay = new.timing is not None and new.timing.delay is not None
    if not has_delay and vetting.safe.issuperset((candidates.first, *candidates.required)):
        return ""  # The walks of the mixed cluster cover the other sizes.
    try:
        scope = establish_scope(new, str(request.new), vetting, candidates, context)
    except UnsafeSpecError as problem:
        return str(problem)
    if scope.overlap:
        print_warnings([f"{request.new}: {scope.overlap}, so its nodes may need `exclusive = false`"])
    return ""


def _find_obstacle(change: SpecChange) -> str:
    """Return why `generate --upgrades` would refuse an upgrade that is safe, or an empty string."""
    try:
        require_buildable(change.new, change)
    except InputError as error:
        return str(error)
    return ""


def exit_if_incompatible[ResultT](asked: Callable[[], ResultT]) -> ResultT:
    """Return the result of `asked()`. Exit with status 2 if the specs cannot share a cluster or no engine can run."""
    try:
        return asked()
    except IncompatibleSpecsError as error:
        stop = "\n  to check a full-cluster restart instead, run: oneleader upgrade OLD NEW --stop"
        fail(
            "the specs cannot run in one cluster: "
            + "\n  and ".join(error.reasons)
            + (stop if error.stop_may_do else "")
        )
    except EngineUnavailableError as error:
        fail(str(error))


def _prove_upgrade(cluster: MixedCluster, context: RunContext) -> ProofAttempt:
    """Prove the mixed cluster safe. Exit with status 3 if a solver is missing."""
    try:
        return prove_upgrade(cluster, context)
    except MissingSolverError as error:
        print_note(str(error))
        raise Exit(EXIT_STATUS[Answer.UNKNOWN]) from None
    except UnprovableError as error:
        return ProofAttempt(cluster.protocol, f"proofs do not support {error.reason}")
