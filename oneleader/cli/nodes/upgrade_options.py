"""The `--upgrades` and `--begin` options, for a package whose nodes replace those of another spec."""

import sys
from collections.abc import Mapping, Sequence
from contextlib import redirect_stdout

from click.exceptions import Exit

from oneleader.api.buildable import require_buildable
from oneleader.api.errors import InputError
from oneleader.cli.nodes.preflight import print_warnings
from oneleader.cli.nodes.upgrade import choose_search_options, exit_if_incompatible, list_unaccepted, show_summary
from oneleader.cli.options.nodes import BundleOptions, GenerateOptions
from oneleader.cli.output.console import exit_on_error, fail, print_prose, read_checked
from oneleader.cli.shared.nodes_option import resolve_rows_for_both
from oneleader.cli.shared.resume import open_run
from oneleader.codegen.python.package import Follows
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.render.labels import label_property
from oneleader.modelcheck.render.upgrade.as_text import (
    describe_constants,
    describe_discarded,
    describe_evidence,
    describe_unaccepted,
    warn_about_left_out,
)
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.upgrades.check import ScenarioResult, Upgrade, check_upgrade, get_violated_property
from oneleader.modelcheck.upgrades.mixed_cluster import SOMEBODY_CAN_LEAD, Sizes, World, build_unchecked_cluster
from oneleader.modelcheck.upgrades.timing import describe_timing
from oneleader.spec.analysis.upgrade import (
    IncompatibleSpecsError,
    SpecChange,
    compare_for_upgrade,
    is_founded_anew,
    list_upgrade_losses,
    parse_initializers,
)
from oneleader.spec.builtin import choose_display_names
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.shell import quote_path

SAME_TEXT = (
    "--upgrades has no effect, because the old spec has the same text as the new one; if a node refuses the state file "
    "of an earlier release, set `previous-spec` in its configuration"
)


@immutable
class VerifiedUpgrade:
    """A verified upgrade from an older spec.

    Attributes:
        back: Whether the properties also hold during a rollback, whose package can be built.
        sizes: The sizes that were checked or tested without a violation.
        refused: The sizes that have a known violation or could not be tested, each with the reason as a clause.
        evidence: Says which of the `sizes` were checked, and which were only tested.
    """

    follows: Follows
    back: bool
    sizes: tuple[Sizes, ...]
    refused: Mapping[Sizes, str]
    evidence: str


def verify_upgrade(
    request: GenerateOptions | BundleOptions, new: Protocol, sizes: Sequence[Sizes]
) -> VerifiedUpgrade | None:
    """Check the upgrade that `--upgrades` requests, and test it with `sizes`. Return None without that option.

    Exit unless a rolling upgrade or a full-cluster restart is shown to be safe.
    """
    if request.upgrades is None:
        for option in ("begin", "discard", "within", "resume"):
            if getattr(request, option) not in (None, ()):
                fail(f"--{option} requires --upgrades OLD")
        return None
    old = read_checked(request.upgrades)
    if old.source.sha256 == new.source.sha256:
        # This is also what a spec that was edited in place looks like, so it must not unlock any state file.
        print_warnings([SAME_TEXT])
    command = "generate" if isinstance(request, GenerateOptions) else "bundle"
    with open_run(request, command, old.source.sha256, new.source.sha256) as context:
        return _require_safe_upgrade(request, old, new, sizes, context)


def _require_safe_upgrade(
    request: GenerateOptions | BundleOptions, old: Protocol, new: Protocol, sizes: Sequence[Sizes], run: RunContext
) -> VerifiedUpgrade:
    with exit_on_error():
        world = World(
            within=resolve_rows_for_both(old, new, request.nodes, request.within),
            begun=parse_initializers(request.begin, old, new),
            sizes=tuple(sizes),
        )
        change = exit_if_incompatible(lambda: compare_for_upgrade(old, new, world.begun, talk=False))
        require_buildable(new, change)
        if unaccepted := list_unaccepted(change, request.discard):
            problem = f"the upgrade would discard stored data; {describe_unaccepted(unaccepted)}"
            print_prose(f"oneleader: nothing was written: {problem}", file=sys.stderr)
            raise Exit(EXIT_STATUS[Answer.VIOLATED])
        options = choose_search_options(world, run, request.resume)
        result = exit_if_incompatible(lambda: _check_upgrade(old, new, world, options))
    succession, stopped = result.rolling.mixed.succession, result.stopped
    verdicts = (item.verdict for item in (*result.scenarios, stopped) if item is not None)
    if any(item.is_interrupted for verdict in verdicts for item in verdict.explorations):
        print_prose("oneleader: nothing was written: the upgrade check was interrupted", file=sys.stderr)
        raise Exit(result.table.exit_status)
    print_warnings(warn_about_left_out(result))
    if not result.disjoint_quorums and result.rolling.answer is Answer.HOLDS and not result.is_restart_only:
        back = result.answer is Answer.HOLDS and _can_build_rollback(old, new, world)
        return _accept(result, result.rolling, back=back)
    if not result.disjoint_quorums and stopped is not None and stopped.answer is Answer.HOLDS:
        return _accept(result, stopped, back=False)
    assert request.upgrades is not None
    names = choose_display_names(request.upgrades, request.spec)
    losses = describe_discarded(succession, has_rollback=False)
    with redirect_stdout(sys.stderr):
        show_summary(result, names)
        print_prose(
            f"oneleader: nothing was written: {_describe_failure(result, *names)}; {losses}{losses and '; '}"
            "for more options, run: oneleader upgrade "
            f"{quote_path(request.upgrades)} {quote_path(request.spec)}{' --stop' if result.is_restart_only else ''}"
        )
    raise Exit(result.table.exit_status)


def _can_build_rollback(old: Protocol, new: Protocol, world: World) -> bool:
    """Return whether `--upgrades` accepts the two specs in the opposite order."""
    try:
        require_buildable(old, build_unchecked_cluster(new, old, world.begun).succession)
    except IncompatibleSpecsError, InputError:
        return False
    return True


def _describe_failure(result: Upgrade, old: str, new: str) -> str:
    cluster = f"a cluster that upgrades from {old} to {new}"
    if result.disjoint_quorums:
        return f"{cluster} can have two disjoint quorums"
    if result.violated_scenario is None:
        return f"{cluster} is not known to be safe ({result.rolling.decisive.reason})"
    name = get_violated_property(result.violated_scenario)
    outcome = "can fail to elect a leader" if name == SOMEBODY_CAN_LEAD else f"violates: {label_property(name)}"
    if result.violated_alone is not None:
        return f"even without an upgrade, {old if result.violated_alone is result.old else new} {outcome}"
    return f"{cluster} {outcome}"


def _accept(result: Upgrade, scenario: ScenarioResult, *, back: bool) -> VerifiedUpgrade:
    """Return the upgrade by a scenario that holds, and warn of what its election needs."""
    if scenario.needs:
        condition = describe_needs(scenario.needs)
        print_prose(f"oneleader: warning: in this upgrade, a leader can be elected {condition}", file=sys.stderr)
    untested = {sizes: f"the upgrade was not tested, because {reason}" for sizes, reason in scenario.untested.items()}
    return VerifiedUpgrade(
        follows=(scenario.mixed.succession, scenario is not result.stopped),
        back=back,
        sizes=(*scenario.checked, *scenario.tested),
        refused=untested | dict(result.excluded_quorums),
        evidence=describe_evidence(scenario),
    )


def _check_upgrade(old: Protocol, new: Protocol, world: World, options: Options) -> Upgrade:
    """Check a rolling upgrade or, if the old and new nodes cannot communicate, a full-cluster restart.

    Raises:
        IncompatibleSpecsError: The specs are incompatible even with a restart.
    """
    try:
        return check_upgrade(old, new, world, options, back=False, freely=True)
    except IncompatibleSpecsError as error:
        if not error.stop_may_do:
            raise
    return check_upgrade(old, new, world, options, back=False, freely=False, stop=True)


def print_upgrade_advice(found: VerifiedUpgrade | None) -> None:
    """Print how the new nodes can replace the old ones."""
    if found is None:
        return
    succession, is_rolling = found.follows
    method = "only by a full-cluster restart: stop all old nodes first"
    if is_rolling:
        method = f"by a rolling upgrade; {_describe_rollback(succession) if found.back else 'do not roll back'}"
    kept = "a part of its state" if describe_discarded(succession, has_rollback=False) else "its state"
    print_prose(f"  replaces {succession.old.title} and keeps {kept}, {method} ({found.evidence})")
    for line in describe_timing(succession, "the old spec", "the new spec", checks_rollback=False):
        print_prose(line)
    for line in describe_constants(succession):
        print_prose(f"  {line}")
    if is_founded_anew(succession):
        print_prose("  list all existing nodes as `founders` in every configuration")


def _describe_rollback(change: SpecChange) -> str:
    """Describe a rollback that violates no property. It is not called safe if either switch loses a stored value."""
    if losses := list_upgrade_losses(change):
        return f"a rollback does not restore {join_words(f'`{name}`' for name in losses)}"
    return describe_discarded(change, has_rollback=True) or "rollback is safe"
